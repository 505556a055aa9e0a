# Certificates have a beginning: five minutes before the cluster was made. A machine whose clock was behind that used to
# join. A client checks the dates only when it connects; a server checks them for each request.
ksim: 1
name: clock-before-the-certificates
cluster: {kubernetes: v1.30, topology: single, workers: 2}
duration: 6m
steps:
  - {at: 1s, on: cp-1, run: openssl x509 -in /etc/kubernetes/pki/apiserver.crt -noout -startdate, output: 'Dec 31 23:55:00 2025'}
  - {run: ssh worker-2 kubeadm reset -f; kubectl delete node worker-2; fault skew-clock worker-2 -1h; fault skew-clock worker-1 9000h}
  - run: 'ssh worker-2 "$(ssh cp-1 kubeadm token create --print-join-command)"'
    exit: 1
    output: 'error execution phase preflight: .*x509: certificate has expired or is not yet valid: current time \S+ is before 2025-12-31T23:55:00Z'
  - {at: 5m30s, run: fault skew-clock cp-1 -1h; kubectl get nodes, exit: 1, output: Unauthorized}
  - {run: 'ssh cp-1 date -s "@$(date +%s)" && kubectl get nodes', output: worker-1 +Ready}
expect:
  - {name: a kubelet that is connected does not check the dates again, always: 'nodes["worker-1"].ready == "True"', between: [0s, 5m30s]}
  - {name: the other machine does not join, finally: '!("worker-2" in nodes)'}
