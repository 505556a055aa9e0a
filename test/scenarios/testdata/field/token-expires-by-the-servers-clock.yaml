# The API server judges a bootstrap token by its own clock, so a new token is valid even if that clock is slow.
ksim: 1
name: token-expires-by-the-servers-clock
cluster: {topology: single, workers: 1, certificateAge: 24h}
duration: 3m
steps:
  - name: a worker leaves, and the control plane's clock falls behind
    run: |
      ssh worker-1 kubeadm reset -f; kubectl delete node worker-1
      fault skew-clock cp-1 -4m
  - name: the worker joins with a token that has expired by the true time
    run: ssh worker-1 $(ssh cp-1 kubeadm token create --ttl 2m --print-join-command)
    output: This node has joined the cluster
expect:
  - name: the worker is back
    finally: nodes["worker-1"].ready == "True"
