ksim: 1
name: upgrade-systemd
title: A control plane of services is upgraded by putting the new binaries in the place of the old ones
claims: [C15, C16]
params: {from: v1.35, to: v1.36.0, etcd: 3.6.8}
cluster: {kubernetes: "${from}", install: systemd, topology: single, workers: 2}
manifests: [dep.yaml]
traffic:
  - {name: api, api: read, every: 500ms}
steps:
  - name: the binaries of the release are fetched
    on: cp-1
    run: |
      for NAME in kube-apiserver kube-controller-manager kube-scheduler; do
        curl -LO https://dl.k8s.io/release/${to}/bin/linux/amd64/$NAME
      done
      chmod +x kube-*
      ./kube-apiserver --version
    output: Kubernetes ${to}
  - name: the file of a program that runs cannot be written
    on: cp-1
    run: cp kube-apiserver /usr/local/bin/
    exit: 1
    output: "cannot create regular file '/usr/local/bin/kube-apiserver': Text file busy"
  - name: another one can take its place, and changes nothing yet
    on: cp-1
    run: |
      sudo mv kube-apiserver kube-controller-manager kube-scheduler /usr/local/bin/
      kubectl get --raw /version
    output: 'gitVersion": "${from}\.'
  - name: the API server is first
    on: cp-1
    run: sudo systemctl restart kube-apiserver && sleep 10 && kubectl get --raw /version
    output: 'gitVersion": "${to}"'
  - name: the others follow
    on: cp-1
    run: sudo systemctl restart kube-controller-manager kube-scheduler
  - name: etcd comes from its own page
    after: 30s
    on: cp-1
    run: |
      wget -q --https-only "https://github.com/etcd-io/etcd/releases/download/v${etcd}/etcd-v${etcd}-linux-amd64.tar.gz"
      tar -xzf etcd-v${etcd}-linux-amd64.tar.gz
      systemctl stop etcd
      mv etcd-v${etcd}-linux-amd64/etcd* /usr/local/bin/
      systemctl start etcd
      sleep 10
      ETCDCTL_API=3 etcdctl --cacert=/etc/etcd/ca.crt --cert=/etc/etcd/etcd-server.crt --key=/etc/etcd/etcd-server.key \
        endpoint status
    output: ', ${etcd},'
  - name: a kubelet is a binary, too
    on: worker-1
    run: |
      KUBELET=https://storage.googleapis.com/kubernetes-release/release/${to}/bin/linux/amd64/kubelet
      curl -s "$KUBELET" -o kubelet && sudo install -o root -m 0755 kubelet /usr/local/bin/kubelet
      systemctl restart kubelet
  - name: what nobody has published is not there
    on: cp-1
    run: curl -fLO https://dl.k8s.io/release/v1.99.0/bin/linux/amd64/kube-apiserver
    exit: 22
    output: 'The requested URL returned error: 404'
expect:
  - name: that node is of the new release
    finally: nodes["worker-1"].status.nodeInfo.kubeletVersion == "${to}"
  - name: the pods run all the time
    always: podsOf("dep").ready().size() == 3
  - name: the API was away for at most the minute in which the old server waits for its watches
    finally: traffic["api"].up && traffic["api"].longestOutage < duration("80s")
  - name: somebody controls and schedules again
    finally: leaders("kube-controller-manager") == ["cp-1"] && leaders("kube-scheduler") == ["cp-1"]
