// Package configfile parses the kubelet's configuration file the way the real kubelet does.
//
// It leaves out defaulting, and validation of settings that have no effect in ksim.
//
// The package works on text and does not depend on a simulated machine. Start reading at Decode.
package configfile
