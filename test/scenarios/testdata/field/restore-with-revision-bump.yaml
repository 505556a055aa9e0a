ksim: 1
name: restore-with-revision-bump
title: The recommended restore - the revision raised by a billion - under a running API server
params: {release: v1.36, bump: 1000000000}
cluster: {kubernetes: "${release}", controlPlanes: 1, workers: 1}
duration: 6m
steps:
  - name: a snapshot, and something later
    at: 30s
    run: |
      ssh cp-1 'ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt \
        ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key \
        etcdctl snapshot save /root/snap.db'
      kubectl create configmap later --from-literal=a=b
  - name: the restore
    at: 1m
    on: cp-1
    run: |
      mkdir /root/off
      mv /etc/kubernetes/manifests/etcd.yaml /root/off/
      while crictl ps | grep -q ' etcd '; do sleep 1; done
      rm -rf /var/lib/etcd
      etcdutl snapshot restore /root/snap.db --bump-revision ${bump} --mark-compacted --name cp-1 \
        --data-dir /var/lib/etcd --initial-advertise-peer-urls https://cp-1:2380 --initial-cluster cp-1=https://cp-1:2380
      mv /root/off/etcd.yaml /etc/kubernetes/manifests/
  - name: the API server's cache has noticed by itself
    at: 4m
    run: kubectl get --raw '/api/v1/namespaces/default/configmaps?resourceVersion=0' | jq -r '.items[].metadata.name'
    output: '^kube-root-ca.crt\n?$'
expect:
  - name: the revision never goes back
    finally: etcd.revision > ${bump}
