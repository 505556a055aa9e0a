// Package cluster builds a running cluster from a spec: the machines with their files and services, the faults that can
// be injected into them, and the ground truth that observers read.
//
// The components themselves live elsewhere: in sim/controlplane, sim/raft and separate packages for the kubelet,
// containerd, kube-proxy, systemd, load balancers and kubeadm.
//
// Invariants: components interact only through the network and their machine's files; only World sees the ground truth,
// and it is read-only; and everything an installer would write is in the file where an administrator expects it.
//
// The cluster is event-driven: New powers the machines on, and the caller steps the kernel.
//
// Start reading at New.
package cluster
