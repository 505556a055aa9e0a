# AWS resets the connections to a target that has become unhealthy; Azure and Google leave them to the client, which
# gives up after 45 s. The watch goes to cp-1, because the other two servers are stopped at that time.
# also: kind=azure least=40s most=60s
ksim: 1
name: cloud-balancer-connections
params: {kind: aws, least: 25s, most: 32s}
duration: 70s
cluster: {install: systemd, controlPlanes: 3, workers: 1, loadBalancer: {kind: "${kind}", inter: 5s, fall: 2}}
steps:
  - {at: 0s, run: 'for n in 2 3; do ssh cp-$n "systemctl stop --no-block kube-apiserver; pkill -KILL kube-apiserver"; done'}
  - {at: 12s, run: kubectl get configmaps --watch, background: true, exit: any}
  - {at: 13s, run: 'for n in 2 3; do ssh cp-$n systemctl start kube-apiserver; done'}
  - {at: 15s, run: fault isolate cp-1}
expect:
  - {name: the watch ends, eventually: 't > duration("15s") && !("kubectl" in machines["admin"].processes)', between: ["${least}", "${most}"]}
