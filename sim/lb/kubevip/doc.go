// Package kubevip models the static pod that gives the control plane one address: the node whose instance holds a Lease
// has the address.
//
// Models kube-vip v1.2 in ARP mode (pkg/manager/manager.go, pkg/cluster/clusterLeaderElection.go, pkg/arp,
// pkg/loadbalancer/ipvs.go). Leaves out: BGP, WireGuard and routing tables, addresses for Services, the election in
// etcd, flags instead of variables, and other versions.
//
// What always holds: an instance asks only the API server of its own node. So no node has the address while etcd has no
// majority.
//
// It is driven by a coroutine for the election, and by callbacks in its process's scope.
//
// Start reading at Main.
package kubevip
