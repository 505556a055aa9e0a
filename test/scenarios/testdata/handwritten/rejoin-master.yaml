ksim: 1
name: rejoin-master
title: A master is taken out of the cluster and joins it again as a new one
cluster: {controlPlanes: 3, workers: 1}
steps:
  - name: it leaves
    run: ssh cp-3 kubeadm reset -f && kubectl delete node cp-3
    output: 'node "cp-3" deleted'
  - name: it cannot come back without the key of the certificates
    after: 10s
    run: |
      export JOIN=$(ssh cp-1 kubeadm token create --print-join-command)
      ssh cp-3 $JOIN --control-plane
    exit: 1
    output: couldn't load the certificate file
  - name: it joins
    run: |
      KEY=$(ssh cp-1 kubeadm init phase upload-certs --upload-certs | tail -1)
      ssh cp-3 $JOIN --control-plane --certificate-key $KEY
    output: A new etcd member was added to the local/stacked etcd cluster
  - name: a wrong token does not get far
    run: ssh worker-1 "kubeadm reset -f; kubeadm join lb-1:6443 --token abcdef.0123456789abcdef --discovery-token-unsafe-skip-ca-verification"
    exit: 1
    output: could not find a JWS signature
expect:
  - name: etcd keeps its quorum
    always: etcd.quorum || etcd.leader == ""
  - name: its node is ready
    finally: nodes["cp-3"].ready == "True" && api.ready["cp-3"]
