// Package kubeproxy models kube-proxy, the agent that programs a node's Service rules from the API, and the node's
// kernel, which applies those rules.
//
// Models kube-proxy in iptables mode (cmd/kube-proxy, pkg/proxy/iptables/proxier.go, pkg/proxy/runner, v1.36): it
// watches Services and EndpointSlices (Endpoints in older releases) and syncs the rules at most once per second, and
// the kernel keeps the rules after the process exits. It runs as a systemd service or in a pod of kubeadm's DaemonSet.
// Leaves out: other proxy modes, load balancer addresses, the periodic full resync, failed syncs, metrics, and the request for
// its own Node: a starting proxy waits for Services instead, so its errors name those, and a missing Node does not delay it.
// It does not exit when its Node is deleted or gets another address, as that of v1.37 does.
//
// The health port opens once an API server has answered, or up to v1.33 after 31 s at the latest.
//
// No rules are written until both informers have synced. Rules survive the process and API outages, so they can become
// stale, but they do not survive a reboot.
//
// The proxy is driven by callbacks in its process's scope. The rules are evaluated whenever a process dials an address.
// In a large cluster, proxies share their watches, and sync.go replays what a proxy has done only when its rules are needed.
//
// Start reading at Main, then Rule, then RuleTable.
package kubeproxy
