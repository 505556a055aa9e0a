// Package keepalived models keepalived, which lets several load balancers share a virtual IP (VIP). One of them holds
// the VIP, and another takes over when its advertisements stop.
//
// Models keepalived 2.2: a single VRRP version 2 instance (keepalived/vrrp/vrrp.c, vrrp_scheduler.c; RFC 3768). Leaves
// out: sync groups, unicast peers, IPSEC-AH, IPv6, LVS with its health checks, the faster start of an instance with
// priority 255, the child process (which releases the VIP if only its parent is killed), and the quicker takeover after the interface loses
// its own address.
//
// A machine takes the VIP when it receives no advertisements of equal or higher priority. Both machines therefore hold
// the VIP while the network between them is partitioned.
//
// Check scripts run in coroutines; everything else is driven by callbacks in the process's scope.
//
// Start reading at Main, then vrrpInstance.onAdvert.
package keepalived
