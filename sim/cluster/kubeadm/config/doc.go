// Package config implements kubeadm's configuration: the files passed with --config and the copy that kubeadm stores in
// its ConfigMap.
//
// It models the kubeadm API versions that each release reads and writes. Every field is either supported, unknown or
// not modeled, and the last two cases are reported to the user.
//
// Start reading at Read.
package config
