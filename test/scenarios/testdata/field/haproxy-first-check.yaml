# A restarted HAProxy drops a dead server after one check. Building the cluster leaves no such failures in its log.
ksim: 1
name: haproxy-first-check
cluster: {controlPlanes: 3, workers: 0}
steps:
  - {on: lb-1, run: journalctl -u haproxy | grep DOWN, exit: 1}
  - {on: cp-1, run: mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/; sleep 90}
  - on: lb-1
    run: systemctl restart haproxy; sleep 1; journalctl -u haproxy -n 2
    output: (?s)Started.*cp-1 is DOWN
