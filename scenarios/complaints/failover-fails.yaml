ksim: 1
complaint: failover-fails
reports:
  - 'A colleague: "We have just tested a power cut on a control plane node, and the rest of the cluster did not carry on as it should."'
  - 'An auditor: "The cluster should survive the loss of any one control plane node. In our test it did not. The node is on again."'
goal: with any one control plane node off, kubectl works, the workers stay Ready, and a scheduler and a controller manager are active
stage: control-plane
symptom:
  - {name: a control plane node loses power, run: "fault crash ${controlPlane}\nsleep 90"}
  - name: the cluster does not carry on
    run: |
      kubectl wait node ${workers} --for=condition=Ready --timeout=5s &&
        ! kubectl get leases -n kube-system kube-scheduler kube-controller-manager | grep " ${controlPlane}_"
    exit: 1
  - name: the node is switched on again
    run: |
      fault start ${controlPlane}
      until kubectl --server https://${controlPlane}:6443 get --raw /readyz; do sleep 5; done
      sleep 60
check:
  - name: each control plane node loses power in turn
    run: |
      failed=
      for node in ${controlPlanes}; do
        works=yes
        fault crash $node
        sleep 90
        kubectl wait node ${workers} --for=condition=Ready --timeout=5s || works=no
        if kubectl get leases -n kube-system kube-scheduler kube-controller-manager | grep " $node"_; then works=no; fi
        # A long grace period would keep a silent worker Ready, so its heartbeats must really arrive.
        before=$(kubectl get leases -n kube-node-lease ${workers} -o yaml | grep renewTime) || works=no
        sleep 15
        if kubectl get leases -n kube-node-lease ${workers} -o yaml | grep -F "$before"; then works=no; fi
        if [ $works = no ]; then failed="$failed $node"; fi
        fault start $node
        sleep 90
      done
      if [ -n "$failed" ]; then echo "the cluster does not carry on without:$failed" >&2; exit 1; fi
