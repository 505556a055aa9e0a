# Objects that are put straight into etcd must be valid, but may lack defaults and what API servers add.
ksim: 1
name: written-into-etcd
cluster: {topology: single, workers: 1}
files:
  cp-1:
    put: >-
      etcdctl --cacert /etc/kubernetes/pki/etcd/ca.crt --cert /etc/kubernetes/pki/etcd/server.crt
      --key /etc/kubernetes/pki/etcd/server.key put /registry/$1/default/a < $1
    controllers: '{"metadata": {"namespace": "default", "name": "a"}, "spec": {"selector": {"a": "b"}}}'
    cronjobs: |
      {"metadata": {"namespace": "default", "name": "a", "uid": "1"}, "spec": {"schedule": "* * * * *", "jobTemplate": {"spec":
        {"template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "busybox"}]}}}}}}
steps:
  - {at: 1s, run: "ssh cp-1 bash put controllers 2>&1 || true", output: "would refuse: .*spec.template: Required value"}
  - {run: ssh cp-1 bash put cronjobs} # it has missed every minute since the year 1
  - {at: 5s, run: kubectl get jobs, output: '^a-\d+ '}
