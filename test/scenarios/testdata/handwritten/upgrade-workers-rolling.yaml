ksim: 1
name: upgrade-workers-rolling
title: Workers go to the next release one after the other, drained first, as a course prints it
claims: [C08, C20, C22]
params: {from: v1.12, to: 1.13.0, upgrade: kubeadm upgrade node config --kubelet-version 1.13.0}
cluster: {kubernetes: "${from}", controlPlanes: 1, workers: 3}
manifests:
  - dep.yaml
steps:
  - name: the master comes first
    on: cp-1
    run: sed -i s/v1.../v$(echo ${to} | cut -c1-4)/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get upgrade -y kubeadm=${to} > /dev/null && kubeadm upgrade apply -y v${to}
    output: 'SUCCESS!'
  - name: each worker is drained, upgraded and taken back
    after: 30s
    run: |
      for node in worker-1 worker-2 worker-3; do
        # drain the worker node
        kubectl drain $node || exit
        ssh $node "
          sed -i s/v1.../v$(echo ${to} | cut -c1-4)/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get upgrade -y kubeadm=${to}
          apt-get upgrade -y kubelet=${to}
          ${upgrade}
          systemctl restart kubelet"
        sleep 15
        kubectl uncordon $node
        sleep 15
      done
    output: 'node/worker-3 uncordoned'
  - name: all are of the new release
    run: kubectl get nodes --no-headers | grep worker | grep -c v${to}
    output: ^3$
expect:
  - name: there is always somebody to answer
    never: podsOf("dep").ready().size() == 0
  - name: everybody runs in the end
    finally: podsOf("dep").ready().size() == 3
