# An API server exits if it cannot create a missing default role. A full etcd 3.4.13 also refuses to delete objects.
ksim: 1
name: default-roles-cannot-be-written
duration: 90s
cluster: {kubernetes: v1.21, install: systemd, topology: single, workers: 1, flags: {etcd: {quota-backend-bytes: 4194304}}}
steps:
  - {at: 0s, run: kubectl delete clusterrole view}
  - run: |
      head -c 400000 /dev/zero | tr '\0' x > data
      for i in $(seq 20); do kubectl create configmap f$i --from-file=data || break; done
  - {at: 15s, run: kubectl delete configmap f1, exit: 1, output: database space exceeded}
  - {at: 20s, run: fault kill kube-apiserver@cp-1}
  - {at: 50s, run: kubectl get namespaces}
  - {at: 80s, run: ssh cp-1 journalctl -u kube-apiserver, output: unable to initialize roles}
