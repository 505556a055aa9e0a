# After a rolling change of --secure-port, the kubernetes Service still points at the old port, as with two real v1.34 servers.
ksim: 1
name: endpoints-keep-the-old-port
duration: 5m
cluster: {controlPlanes: 2, workers: 0}
steps:
  - {at: 10s, run: ssh cp-2 sed -i s/6443/6444/ /etc/kubernetes/manifests/kube-apiserver.yaml}
  - {at: 1m40s, run: ssh cp-1 sed -i s/6443/6444/ /etc/kubernetes/manifests/kube-apiserver.yaml}
  - {at: 3m30s, run: 'kubectl -s https://cp-1:6444 get endpoints', output: ':6443,.*:6443'}
  - {name: a server that finds its stale key corrects the port, run: fault kill kube-apiserver@cp-2}
  - {at: 4m30s, run: 'kubectl -s https://cp-1:6444 get endpoints', output: ':6444,.*:6444'}
