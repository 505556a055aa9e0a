# Report 8 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/115804
ksim: 1
name: last-api-server-stays-listed
title: The last API server that shuts down leaves its address in the Endpoints
params: {release: v1.26, left: 1}
# also: release=v1.28 left=0
cluster: {kubernetes: "${release}", controlPlanes: 1, workers: 0}
duration: 2m
steps:
  - name: the API server is stopped, and etcd is asked
    at: 10s
    on: cp-1
    run: |
      export ETCDCTL_API=3 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      ip=$(kubectl get endpoints kubernetes -o jsonpath='{.subsets[0].addresses[0].ip}')
      mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
      sleep 60
      echo "listed: $(etcdctl get /registry/services/endpoints/default/kubernetes | grep -c -F $ip)"
    output: 'listed: ${left}'
expect:
  - {name: it is down, finally: '!api.ready["cp-1"]'}
