ksim: 1
name: nospace
title: etcd's quota is used up
params: {release: v1.36}
cluster:
  kubernetes: "${release}"
  controlPlanes: 3
  workers: 2
  flags: {etcd: {quota-backend-bytes: 4000000}}
duration: 10m
traffic:
  - {name: writes, api: write}
  - {name: reads, api: read}
files:
  cp-1:
    /root/e: |
      export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=https://cp-1:2379,https://cp-2:2379,https://cp-3:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
steps:
  - name: somebody writes much
    at: 30s
    run: |
      seq 10000 > /tmp/big
      i=0
      while kubectl create configmap big-$i --from-file=/tmp/big >/dev/null; do i=$((i+1)); done
      echo $i were written
    output: 'etcdserver: mvcc: database space exceeded'
  # A file that large values have filled has free pages, which defrag gives back: it can be written again, for a while.
  - name: defrag alone gives some room
    at: 2m
    run: |
      kubectl delete configmap big-0
      ssh cp-1 '. /root/e; etcdctl defrag; etcdctl alarm disarm'
      sleep 20
      kubectl create configmap note --from-literal=a=b
    output: configmap/note created
  - name: which large values use up soon
    after: 1s
    run: |
      for i in $(seq 100 120); do kubectl create configmap big-$i --from-file=/tmp/big >/dev/null || break; done
    output: database space exceeded
  - name: the big ones are deleted, which goes without space
    at: 4m
    run: kubectl delete configmaps $(kubectl get cm -o name | grep big | cut -d/ -f2) | tail -1
    output: deleted from default namespace
  - name: what the maintainers say
    at: 5m
    on: cp-1
    run: |
      . /root/e
      rev=$(etcdctl endpoint status --write-out="json" | egrep -o '"revision":[0-9]*' | egrep -o '[0-9].*' | head -1)
      etcdctl compact $rev
      etcdctl defrag
      etcdctl alarm disarm
  - name: it can be written again
    after: 30s
    run: kubectl create configmap note2 --from-literal=a=b
expect:
  - name: reads go on while nothing can be written
    at: 1m50s
    that: 'traffic["reads"].up && !traffic["writes"].up'
  - name: all is well in the end
    finally: 'traffic["writes"].up && configmaps.exists(c, c.metadata.name == "note2") && nodes["worker-1"].ready == "True"'
