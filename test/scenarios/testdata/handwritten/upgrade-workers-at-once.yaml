ksim: 1
name: upgrade-workers-at-once
title: All workers are upgraded at once, and for that time nobody answers
claims: [C18, C19]
params: {from: v1.35, to: 1.36.0, upgrade: kubeadm upgrade node}
cluster: {kubernetes: "${from}", controlPlanes: 1, workers: 2}
manifests:
  - dep.yaml
steps:
  - name: the master comes first
    on: cp-1
    run: sed -i s/v1.../v$(echo ${to} | cut -c1-4)/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm=${to} > /dev/null && kubeadm upgrade apply -y v${to}
    output: 'SUCCESS!'
  - name: its kubelet is still the old one
    run: kubectl get nodes cp-1
    output: 'cp-1 +Ready +\S+ +\S+ +${from}\.0'
  - name: all workers are drained
    after: 30s
    run: kubectl drain worker-1 worker-2 --ignore-daemonsets
    output: 'node/worker-2 (drained|evicted)'
  - name: and upgraded
    run: |
      for node in worker-1 worker-2; do
        ssh $node "sed -i s/v1.../v$(echo ${to} | cut -c1-4)/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm=${to} kubelet=${to} && ${upgrade} && systemctl restart kubelet"
      done
      sleep 15; kubectl uncordon worker-1 worker-2
    output: 'node/worker-2 uncordoned'
  - name: all are of the new release
    after: 30s
    run: kubectl get nodes --no-headers | grep -c "worker.*v${to}"
    output: ^2$
expect:
  - name: nobody answers for a while
    eventually: podsOf("dep").ready().size() == 0
  - name: everybody runs in the end
    finally: podsOf("dep").ready().size() == 3
