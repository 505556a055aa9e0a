// Package configfile reads the kubelet's configuration file as the kubelet does.
//
// It leaves out defaults, and checks of what has no effect in ksim.
//
// It knows of no machine: it gets a text. Start reading at Decode.
package configfile
