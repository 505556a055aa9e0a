// Package keepalived models the program that lets several load balancers share one address: one of them has it, and
// another one takes it over when the advertisements of the first stop.
//
// Models keepalived 2.2: one instance of VRRP version 2 (keepalived/vrrp/vrrp.c, vrrp_scheduler.c; RFC 3768).
// Leaves out: sync groups, unicast peers, authentication, IPv6, LVS and its health checks.
//
// What always holds: a machine takes the address when it hears no other machine with the same or a higher priority. So
// both have it while the network between them is cut.
//
// It is driven by callbacks in its process's scope.
//
// Start reading at Main, then instance.hear.
package keepalived
