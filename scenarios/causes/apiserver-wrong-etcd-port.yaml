ksim: 1
cause: apiserver-wrong-etcd-port
title: The API server looks for etcd on port ${etcdPort}
topics: [control-plane, etcd]
level: intermediate
complaint: kubectl-fails
clusters: [single]
touches: [api, etcd, "${controlPlane}"]
vary: {etcdPort: ["2739", "2397", "4001"]}
steps:
  - name: somebody edits the API server's manifest
    run: |
      ssh ${controlPlane} "sed -i '/--etcd-servers/s/:2379/:${etcdPort}/' /etc/kubernetes/manifests/kube-apiserver.yaml"
      sleep 90
evidence:
  - {run: 'ssh ${controlPlane} crictl ps -a --name kube-apiserver', shows: Exited +kube-apiserver}
  - run: ssh ${controlPlane} 'crictl logs --tail 5 $(crictl ps -aq --name kube-apiserver | tail -1)'
    shows: ":${etcdPort}: connect: connection refused"
  - run: ssh ${controlPlane} "grep -e etcd-servers -e listen-client-urls /etc/kubernetes/manifests/*"
    shows: etcd-servers=.*:${etcdPort}
hints:
  - Without an API server, kubectl cannot help. On ${controlPlane}, crictl ps -a lists the containers, and crictl logs shows their logs.
  - The API server cannot connect to something. Compare the address in its log with the one on which etcd listens.
  - In /etc/kubernetes/manifests/kube-apiserver.yaml, --etcd-servers must be https://127.0.0.1:2379.
repair: |
  ssh ${controlPlane} "sed -i '/--etcd-servers/s/:${etcdPort}/:2379/' /etc/kubernetes/manifests/kube-apiserver.yaml"
  until kubectl get --raw /readyz; do sleep 5; done
explanation: |
  The API server keeps all its data in etcd, and exits if it cannot connect within about 20 seconds of its start. The kubelet restarts
  it again and again, so it may look healthy for a moment in `crictl ps`. The log of the exited container names the address that it tried.
  etcd serves clients on port 2379 and other members on 2380.
wrong:
  - {name: the kubelet is restarted, run: 'ssh ${controlPlane} systemctl restart kubelet'}
