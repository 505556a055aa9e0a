ksim: 1
name: flags
cluster:
  kubernetes: v1.36
  flags:
    kube-controller-manager: {node-monitor-grace-period: fast, pod-eviction-timeout: 1m, node-monitor-graze-period: 1s}
    kube-apiserver: {default-unreachable-toleration-seconds: -x, audit-log-path: /x}
    kube-scheduler: {leader-elect: maybe}
    kubelet: {node-status-update-frequency: 10}
    etcd: {heartbeat-interval: 500, election-timeout: 1000, snapshot-cuont: 3}
    kube-proxy: {v: 1}
