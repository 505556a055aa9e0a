// Package kubevip models kube-vip, the static pod that gives the control plane a virtual IP (VIP). The VIP is assigned
// to the node whose instance holds a Lease.
//
// Models kube-vip v1.2 in ARP mode (pkg/manager/manager.go, pkg/cluster/clusterLeaderElection.go, pkg/arp,
// pkg/loadbalancer/ipvs.go). Leaves out: BGP, WireGuard and routing table modes, addresses for Services, leader
// election through etcd, configuration by flags instead of environment variables, and other versions.
//
// Each instance runs its leader election against the API server on its own node, so no node holds the VIP while etcd
// has no quorum.
//
// Leader election and the health checks of backends run in coroutines; everything else is driven by callbacks in the
// process's scope.
//
// Start reading at Main.
package kubevip
