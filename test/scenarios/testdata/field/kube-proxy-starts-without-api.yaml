# A kube-proxy that starts during an API outage does not open its health port. Up to v1.33 it goes on after 31 s.
# also: release=v1.33 later=ok log=Failed
ksim: 1
name: kube-proxy-starts-without-api
params: {release: v1.36, later: closed, log: Waiting for caches to sync}
cluster: {kubernetes: "${release}", install: kubeadm, controlPlanes: 1, workers: 1, addons: true}
steps:
  - {on: cp-1, run: mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/; sleep 90}
  - {on: worker-1, run: pkill kube-proxy; sleep 20; curl -s localhost:10256/healthz, exit: 7}
  - {on: worker-1, run: sleep 40; curl -s localhost:10256/healthz || echo closed, output: "^${later}"}
  - {on: worker-1, run: crictl logs $(crictl ps -q --name kube-proxy), output: "${log}"}
  - {on: cp-1, run: mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/; sleep 120}
  - {on: worker-1, run: curl -s localhost:10256/healthz, output: ^ok}
