# A restarted HAProxy drops a dead server after one check. The HAProxy that boots with the cluster does not, or it would drop every server
# before the API servers are up.
ksim: 1
name: haproxy-first-check
cluster: {controlPlanes: 3, workers: 0}
steps:
  - {on: lb-1, run: journalctl -u haproxy | grep -c DOWN || true, output: '^[012]'}
  - {on: cp-1, run: mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/; sleep 90}
  - on: lb-1
    run: systemctl restart haproxy; sleep 1; journalctl -u haproxy -n 2
    output: (?s)Started.*cp-1 is DOWN
