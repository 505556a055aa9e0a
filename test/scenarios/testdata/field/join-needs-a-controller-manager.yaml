# The controller manager signs cluster-info for each new token, deletes expired tokens, and signs the kubelet's certificate.
ksim: 1
name: join-needs-a-controller-manager
cluster: {topology: single, workers: 1}
duration: 25m
steps:
  - name: a worker leaves, and the controller manager stops after it has signed three tokens
    run: |
      ssh worker-1 kubeadm reset -f; kubectl delete node worker-1
      ssh cp-1 kubeadm token create aaaaaa.0123456789abcdef
      ssh cp-1 kubeadm token create bbbbbb.0123456789abcdef --ttl 1m
      ssh cp-1 kubeadm token create cccccc.0123456789abcdef
      sleep 5
      ssh cp-1 mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/
      sleep 70
      ssh cp-1 kubeadm token delete cccccc
      export JOIN="kubeadm join cp-1:6443 --discovery-token-unsafe-skip-ca-verification --token"
  - name: a new token gets no signature
    run: |
      ssh cp-1 kubeadm token create dddddd.0123456789abcdef
      ssh worker-1 $JOIN dddddd.0123456789abcdef
    exit: 1
    output: could not find a JWS signature in the cluster-info ConfigMap for token ID "dddddd"
  - name: a wrong secret does not match the signature
    run: ssh worker-1 $JOIN aaaaaa.fedcba9876543210
    exit: 1
    output: failed to verify JWS signature
  - name: an expired token is refused although it still has a signature
    run: ssh worker-1 $JOIN bbbbbb.0123456789abcdef
    exit: 1
    output: 'failed to get config map: Unauthorized'
  - name: so is a deleted token
    run: ssh worker-1 $JOIN cccccc.0123456789abcdef
    exit: 1
    output: 'failed to get config map: Unauthorized'
  - name: with a good token, the kubelet gets no certificate
    run: ssh worker-1 $JOIN aaaaaa.0123456789abcdef
    exit: 1
    output: (?s)Waiting for the kubelet to perform the TLS Bootstrap.*timed out
  - name: a join that is waiting succeeds when the controller manager returns
    run: |
      ssh cp-1 mv /root/kube-controller-manager.yaml /etc/kubernetes/manifests/
      ssh worker-1 $JOIN dddddd.0123456789abcdef
    output: This node has joined the cluster
expect:
  - name: the worker is back
    finally: nodes["worker-1"].ready == "True"
