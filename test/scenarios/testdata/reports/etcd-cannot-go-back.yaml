# A downgrade of a single-node cluster failed because etcd cannot go from v3.3 back to v3.2 (the wording of the error is from kubernetes
# issue 54027; only the change of etcd is replayed).
# Source: https://github.com/scality/metalk8s/issues/1750
# differs: etcd v3.2.24 exits on the unknown flag --listen-metrics-urls, which ksim has in the manifest of v1.14. Without that flag it
# refuses the data of v3.3 as reported.
ksim: 1
name: etcd-cannot-go-back
cluster: {kubernetes: v1.14, topology: single, workers: 0}
steps:
  - name: the older etcd refuses the data
    on: cp-1
    run: |
      f=/etc/kubernetes/manifests/etcd.yaml; grep image: $f; sed -i 's/etcd:3.*/etcd:3.2.24/' $f; sleep 120
      crictl logs $(crictl ps -a -q --name etcd | head -1)
    output: '(?s)etcd:3\.3.*cluster cannot be downgraded'
