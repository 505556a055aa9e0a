ksim: 1
name: upgrade-master
title: One master goes to the next release as a course prints it
claims: [C15, C16, C17]
params: {from: v1.12, to: 1.13.0, apart: 1.15.0}
cluster: {kubernetes: "${from}", controlPlanes: 1, workers: 2}
manifests: [dep.yaml]
traffic:
  - {name: api, api: read, every: 500ms}
steps:
  - name: kubeadm is upgraded, and then the master
    on: cp-1
    run: |
      $ sed -i s/v1.../v$(echo ${to} | cut -c1-4)/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null
      $ apt-get upgrade -y kubeadm=${to}
      $ kubeadm upgrade apply v${to}

      # if the master node also runs containers, and hence a kubelet process, upgrade the kubelet on the master as follows:

      $ apt-get upgrade -y kubelet=${to}
      $ systemctl restart kubelet
    output: 'SUCCESS! .*cluster was upgraded to "v${to}"'
  - name: the master says what its kubelet is
    after: 15s
    run: kubectl get nodes
    output: 'cp-1 +Ready +\S+ +\S+ +v${to}\nworker-1 +Ready +<none> +\S+ +${from}\.0'
  - name: one minor at a time
    on: cp-1
    run: sed -i s/v1.../v$(echo ${apart} | cut -c1-4)/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y --allow-downgrades kubeadm=${apart} > /dev/null; kubeadm upgrade apply v${apart}
    exit: 1
    output: 'only supports deploying clusters with the control plane version >= 1.14.0|kubeadm can downgrade only 1 minor version'
expect:
  - name: for a while nobody controls or schedules
    eventually: leaders("kube-controller-manager").size() == 0 && leaders("kube-scheduler").size() == 0
  - name: the pods of the workers run all the time
    always: podsOf("dep").size() == 3 && podsOf("dep").ready().size() == 3
  - name: there is a window without API
    finally: traffic["api"].longestOutage > duration("5s") && traffic["api"].longestOutage < duration("2m")
  - name: no node is given up
    never: nodes.exists(n, nodes[n].ready == "Unknown")
