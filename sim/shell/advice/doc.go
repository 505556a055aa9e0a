// Package advice works out what to type instead of a command that has failed for a common reason, such as a command
// copied from course notes for another release or another kind of installation.
//
// The simulated programs first print what the real ones print, and then one program.Advice from here. Advice is derived
// from the files of the machines, so that the suggested command works on the cluster at hand. This package only reads:
// it changes nothing, sends no requests and takes no virtual time.
//
// There is a file for each subject: services.go (systemctl), packages.go (apt and kubeadm) and etcd.go.
package advice
