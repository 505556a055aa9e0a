ksim: 1
name: etcd-nospace
title: etcd's quota is reached, and space is won back as its documentation says
level: advanced
duration: 8m
cluster: {topology: external, controlPlanes: 1, etcd: 3, workers: 1, install: systemd}
steps:
  - name: a small quota on all members
    at: 5s
    run: |
      for m in etcd-1 etcd-2 etcd-3; do
        ssh $m "sed -i 's#--name=#--quota-backend-bytes=4194304 --name=#' /etc/systemd/system/etcd.service; systemctl daemon-reload; systemctl restart etcd"
        sleep 5
      done
  - name: it fills up
    at: 1m
    on: etcd-1
    run: |
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379,https://etcd-2:2379,https://etcd-3:2379 ETCDCTL_CACERT=/etc/etcd/ca.crt
      export ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
      etcdctl get /registry --prefix > /root/part
      for i in 1 2 3 4 5 6 7 8 9 10; do cat /root/part >> /root/all; done
      for i in 1 2 3 4 5 6 7 8; do for j in 1 2 3 4 5 6; do etcdctl put /fill < /root/all; done; done
      etcdctl endpoint status -w table
      etcdctl alarm list
    output: 'alarm:NOSPACE(.|\n)*database space exceeded'
  - name: users cannot write
    at: 2m
    run: kubectl create configmap refused
    exit: 1
    output: "etcdserver: mvcc: database space exceeded"
  - name: disarmed too early, it is raised again
    at: 140s
    on: etcd-1
    run: etcdctl alarm disarm; etcdctl put /fill < /root/all
    exit: 1
    output: database space exceeded
  - name: compacted, defragmented, disarmed
    at: 3m
    on: etcd-1
    run: |
      rev=$(etcdctl endpoint status -w json | grep -o '"revision":[0-9]*' | head -1 | cut -d: -f2)
      etcdctl compact $rev
      etcdctl defrag
      etcdctl alarm disarm
      etcdctl alarm list
    output: 'compacted revision \d+\n(Finished defragmenting etcd member.*\n){3}memberID:\d+ alarm:NOSPACE'
  - {name: users write again, at: 4m, run: kubectl create configmap accepted}
expect:
  - {name: what was refused is not there, finally: '!configmaps.exists(c, c.metadata.name == "refused")'}
  - {name: what was accepted is, finally: 'configmaps.exists(c, c.metadata.name == "accepted") && nodes["worker-1"].ready == "True"'}
