// Package containerd models a machine's container runtime: pod sandboxes, containers and images behind the verbs of
// the CRI.
//
// It leaves out cgroups, namespaces and the network plugin beyond handing out addresses. A container is a script, a
// server that the table of package images or its Behaviour describes, or a simulated program such as kube-apiserver.
//
// What always holds: containers belong to the machine, so that they outlive the kubelet and containerd itself but not
// the machine; after a power loss those that ran are found exited 255, "Unknown"; without the daemon every verb
// fails; a container ends once, and whoever subscribed is told when it starts and ends.
//
// The verbs are for processes (they take virtual time); containers are driven by callbacks in scopes of the machine.
//
// Start reading at Runtime, then Runtime.StartContainer, then userland.go, offer.go and contents.go.
package containerd
