// Package cluster builds a running cluster from a spec: the machines with their files and services, the faults that can
// be injected into them, and the ground truth that observers read.
//
// Most components live elsewhere: in sim/controlplane, sim/raft and separate packages for the kubelet, containerd,
// kube-proxy, systemd, load balancers and kubeadm. This package itself enforces NetworkPolicies, creates the Secrets of
// operators and Jobs that ksim does not run, and generates background load on etcd.
//
// Invariants: components interact through the network and their machine's files, except that NetworkPolicies and DNS records
// are read from the ground truth; the ground truth is read-only; and everything an installer would write is in the file
// where an administrator expects it.
//
// The cluster is event-driven: New powers the machines on, and the caller steps the kernel.
//
// Start reading at New.
package cluster
