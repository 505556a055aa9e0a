ksim: 1
name: upgrade-waits-for-etcd
title: A master's disk hangs from the restart of its etcd on; kubeadm speaks of success only when etcd answers again
params: {from: v1.21, to: "1.22.0"}
# also: from=v1.12 to=1.13.0
# also: from=v1.35 to=1.36.0
cluster: {kubernetes: "${from}", controlPlanes: 3, workers: 1}
duration: 30m
files:
  cp-1:
    /root/e: |
      export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=https://cp-1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
steps:
  - {name: kubeadm of the next release, at: 20s, on: cp-1, run: "sed -i s/v1.../v$(echo ${to} | cut -c1-4)/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm=${to}"}
  - name: the upgrade
    at: 1m
    run: |
      (until ssh cp-1 ls /etc/kubernetes/tmp 2>/dev/null | grep -q backup; do sleep 1; done
       fault slow-disk cp-1 30s; sleep 420; fault heal) &
      if ssh cp-1 kubeadm upgrade apply -y v${to} >/tmp/up.log 2>&1; then
        ssh cp-1 '. /root/e; etcdctl endpoint status' && echo fine: its etcd answers
      else
        grep -q 'FATAL\|fatal error' /tmp/up.log && echo fine: kubeadm has noticed
      fi
    output: 'fine: '
expect:
  - name: the two others keep quorum
    always: etcd.quorum
