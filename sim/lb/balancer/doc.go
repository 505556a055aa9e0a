// Package balancer models the load balancers in front of the API servers: haproxy, nginx, that of k3s, and those of
// clouds. They share a list of servers with health checks (servers.go) and differ by a policy. All but the clouds' are
// the same TCP proxy (session.go).
//
// Models HAProxy 2.6 (configuration manual: mode tcp, balance roundrobin and leastconn, option httpchk, option
// redispatch, retries, timeout connect/client/server/check, default-server inter fall rise). Leaves out: HTTP mode,
// ACLs, weights, slow start, queues, stick tables, statistics.
//
// What always holds: a connection stays on the server that was chosen for it until it ends. A server that is DOWN gets
// no new connections and loses none, unless the policy says otherwise.
//
// It is driven by callbacks in its process's scope.
//
// Start reading at HAProxy, then policy.
package balancer
