ksim: 1
name: certificates-renewed
title: Certificates of a control plane are looked at and renewed, and its pods restarted by hand
params: {kubernetes: v1.36, certs: kubeadm certs}
cluster: {kubernetes: "${kubernetes}", topology: single, workers: 1}
manifests: [dep.yaml]
steps:
  - name: how long they are good
    on: cp-1
    run: ${certs} check-expiration
    output: 'apiserver +Jan 01, 2027 00:00 UTC +364d'
  - name: all are renewed
    on: cp-1
    at: 3m
    run: ${certs} renew all
    output: 'certificate for serving the Kubernetes API renewed'
  - name: a year from now on
    on: cp-1
    run: ${certs} check-expiration
    output: 'etcd-server +Jan 01, 2027 00:03 UTC'
  - name: the static pods are restarted by taking their manifests away for a while
    on: cp-1
    run: |
      mkdir /tmp/manifests && mv /etc/kubernetes/manifests/*.yaml /tmp/manifests/
      sleep 20
      mv /tmp/manifests/*.yaml /etc/kubernetes/manifests/
  - name: the administrator's copy is a new one, too
    on: cp-1
    after: 1m
    run: cp /etc/kubernetes/admin.conf $HOME/.kube/config && kubectl get nodes
    output: 'cp-1 +Ready'
expect:
  - {name: the API is back, finally: 'api.ready["cp-1"]'}
  - {name: pods run all the time, always: 'podsOf("dep").ready().size() == 3'}
