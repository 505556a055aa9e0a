# Report 15 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/131115
ksim: 1
name: phantom-pod
title: After a restore, a kubelet that was not restarted keeps a pod that the API does not know
cluster: {kubernetes: v1.32, controlPlanes: 1, workers: [{name: worker-1, cpu: 2}]}
duration: 6m
steps:
  - name: a snapshot, then a pod
    at: 10s
    on: cp-1
    run: |
      export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl snapshot save /root/snap.db
      big() {
        kubectl run $1 --image=nginx --dry-run=client -o json |
          jq '.spec.containers[0].resources.requests.cpu = "1500m"' | kubectl create -f -
      }
      big phantom; kubectl wait --for=condition=Ready pod/phantom
  - name: the restore
    on: cp-1
    run: |
      mkdir /root/off; mv /etc/kubernetes/manifests/*.yaml /root/off/
      while crictl ps | grep -q 'etcd\|kube-'; do sleep 1; done
      rm -rf /var/lib/etcd
      etcdutl snapshot restore /root/snap.db --name cp-1 --data-dir /var/lib/etcd \
        --initial-advertise-peer-urls https://cp-1:2380 --initial-cluster cp-1=https://cp-1:2380
      mv /root/off/*.yaml /etc/kubernetes/manifests/
  - {name: the API does not know the pod, at: 4m, run: kubectl get pod phantom, exit: 1, output: NotFound}
  - {name: it still runs, run: ssh worker-1 crictl ps, output: phantom}
  - name: and takes the room of a new one
    run: |
      kubectl run next --image=nginx --dry-run=client -o json |
        jq '.spec.containers[0].resources.requests.cpu = "1500m"' | kubectl create -f -
      sleep 30; kubectl get pod next
    output: OutOfcpu
expect:
  - {name: the node is Ready, finally: 'nodes["worker-1"].ready == "True"'}
