ksim: 1
name: upgrade-workers-new-nodes
title: New nodes of the new release come, and old ones go
claims: [C21]
params: {from: v1.35, to: 1.36.0}
cluster: {kubernetes: "${from}", controlPlanes: 1, workers: 3}
manifests:
  - dep.yaml
steps:
  - name: the master comes first, and worker-3 is a machine that is no node yet
    run: |
      ssh worker-3 kubeadm reset -f && kubectl delete node worker-3
      ssh cp-1 "sed -i s/v1.../v$(echo ${to} | cut -c1-4)/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm=${to} && kubeadm upgrade apply -y v${to}"
    output: 'SUCCESS!'
  - name: the new machine joins with the new release
    after: 20s
    run: |
      ssh worker-3 "sed -i s/v1.../v$(echo ${to} | cut -c1-4)/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm=${to} kubelet=${to}"
      ssh worker-3 $(ssh cp-1 kubeadm token create --print-join-command)
      sleep 15; kubectl get nodes worker-3
    output: 'worker-3 +Ready +<none> +\S+ +v${to}'
  - name: an old one is emptied and goes
    run: |
      kubectl drain worker-1 --ignore-daemonsets && kubectl delete node worker-1
      ssh worker-1 kubeadm reset -f
    output: 'node "worker-1" deleted'
expect:
  - name: there is always somebody to answer
    never: podsOf("dep").ready().size() == 0 && t < duration("10m")
  - name: what the old node had runs on the others
    finally: podsOf("dep").ready().size() == 3 && pods.on("worker-1").size() == 0
