ksim: 1
complaint: upgrade-unfinished
reports:
  - 'A colleague: "I upgraded the cluster from v1.35 to v1.36, but the inventory still finds something that runs v1.35."'
  - 'Monitoring: "Different versions of Kubernetes components have been running since the upgrade to v1.36."'
goal: all Kubernetes components run v1.36
stage: applications
open: machines.exists(m, machines[m].releases.exists(c, machines[m].releases[c].startsWith("v1.35.")))
setup:
  - name: the control plane is upgraded
    run: |
      for node in ${controlPlanes}; do
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update && apt-get install -y kubeadm"
      done
      ssh ${controlPlane} kubeadm upgrade apply --yes v1.36.0
      for node in ${controlPlanes}; do
        test $node = ${controlPlane} || ssh $node kubeadm upgrade node
      done
      for node in ${controlPlanes}; do
        ssh $node "apt-get install -y kubelet kubectl && systemctl daemon-reload && systemctl restart kubelet"
      done
  - name: all workers but one are upgraded
    run: |
      for node in ${workers}; do
        test $node = ${worker} && continue
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update && apt-get install -y kubeadm"
        ssh $node "kubeadm upgrade node && apt-get install -y kubelet kubectl && systemctl daemon-reload && systemctl restart kubelet"
      done
      sleep 30
symptom:
  - name: a component runs the old release
    when: machines.exists(m, machines[m].releases.exists(c, machines[m].releases[c].startsWith("v1.35.")))
    timeout: 1m
    run: kubectl get nodes
check:
  - name: all components run the new release
    when: >-
      nodes.all(n, "kubelet" in machines[n].releases && machines[n].releases.all(c, machines[n].releases[c].startsWith("v1.36.")))
    timeout: 3m
    run: kubectl get nodes
