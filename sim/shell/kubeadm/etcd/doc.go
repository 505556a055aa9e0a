// Package etcd is kubeadm's client for a stacked etcd cluster. It discovers members, checks their health, and adds,
// promotes and removes them.
//
// A member is healthy only if it responds itself, and the cluster is healthy only if all its members are.
//
// Start reading at Client.
package etcd
