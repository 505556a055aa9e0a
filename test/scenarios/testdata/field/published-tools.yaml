ksim: 1
name: published-tools
title: Commands that published procedures type, each as it is printed there
cluster: {kubernetes: v1.36, controlPlanes: 1, workers: 1}
duration: 40s
files:
  cp-1:
    /root/e: |
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl snapshot save /root/snap.db 2>/dev/null >/dev/null
steps:
  - name: a snapshot has a size
    after: 1s
    on: cp-1
    run: |
      . /root/e
      ls -l /root/snap.db
    output: 'root +[1-9][0-9]+ '
  - {name: etcdctl in the container without an API server, after: 1s, on: cp-1, run: ". /root/e; crictl exec $(crictl ps -q --name etcd) etcdctl version", output: "etcdctl version"}
  - {name: a running container is removed, after: 1s, on: cp-1, run: "crictl rm -f $(crictl ps -q --name kube-scheduler)"}
  - {name: certificates are copied, after: 1s, on: cp-1, run: "scp -r /etc/kubernetes/pki worker-1:/tmp/"}
  - {name: the API server's health by curl, after: 1s, on: cp-1, run: "curl -k https://localhost:6443/livez?verbose", output: "livez check passed"}
  - {name: a backup of the certificates, after: 1s, on: cp-1, run: "tar czf /root/pki.tgz /etc/kubernetes/pki"}
  - {name: the size of a file by its path, after: 1s, on: cp-1, run: "ls -l /etc/kubernetes/admin.conf", output: "root +[1-9][0-9]+ "}
  - {name: etcd's health by its port for metrics, after: 1s, on: cp-1, run: "curl http://127.0.0.1:2381/health", output: '"health":"true"'}
  - {name: old backups go, after: 1s, on: cp-1, run: "find /root -name '*.db' -mtime +7 -delete; find /root -name '*.db' -mmin -1", output: /root/snap.db}
  - {name: a port is tried, after: 1s, on: worker-1, run: "nc -zv cp-1 6443 && nc -zv cp-1 1", exit: 1, output: "(?s)succeeded!.*Connection refused"}
  - {name: random bytes, after: 1s, run: "head -c 100 /dev/urandom | wc -c; tr -dc a-z < /dev/urandom | head -c 5 | wc -c; dd if=/dev/urandom bs=1024 count=1 2>/dev/null | wc -c", output: "^100\n5\n1024$"}
  - name: a member of etcd is run by hand
    after: 1s
    on: worker-1
    run: |
      nohup etcd --data-dir /tmp/x >/tmp/l 2>&1 &
      sleep 5
      etcdctl --endpoints=:2379 endpoint status
    output: ":2379, 8e9e05c52164694d"
