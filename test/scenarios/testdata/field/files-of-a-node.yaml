ksim: 1
name: files-of-a-node
title: What kubeadm's own output names, and courses look at, is there from the start
params: {release: v1.36, kubelets: kubelet-config}
# also: release=v1.20 kubelets=kubelet-config-1.20
cluster: {kubernetes: "${release}", controlPlanes: 1, workers: 1}
duration: 1m
steps:
  - name: kubeadm's configuration
    run: |
      kubectl -n kube-system get cm kubeadm-config -o yaml
      kubectl -n kube-system get cm ${kubelets} -o name
      kubectl -n kube-public get cm cluster-info -o name
    output: 'kubernetesVersion: ${release}.0'
  - name: files of the worker
    on: worker-1
    run: ls /var/lib/kubelet/pki/kubelet-client-current.pem /etc/cni/net.d/*.conflist /etc/apt/sources.list.d/kubernetes.list
  - name: logs of a control plane whose API server does not answer
    on: cp-1
    run: |
      ls /var/log/containers | grep -c 'etcd-cp-1_kube-system_etcd-.*log'
      cat /var/log/pods/kube-system_etcd-cp-1_*/etcd/0.log
    output: '^1\n20\S+Z stderr F .*etcd'
expect:
  - {name: nothing else changes, finally: 'nodes["worker-1"].ready == "True"'}
