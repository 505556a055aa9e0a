// Package phases implements the steps by which kubeadm sets up a node: the certificates, kubeconfig files and manifests
// that it writes to a machine, and the objects that it creates in the cluster.
//
// Both the initial cluster installation (sim/cluster) and the interactive kubeadm commands (sim/shell/kubeadm) use it,
// so they produce identical clusters. A phase takes no simulated time and sends no requests; waiting and sending are
// left to the caller.
//
// Start reading at Node.
package phases
