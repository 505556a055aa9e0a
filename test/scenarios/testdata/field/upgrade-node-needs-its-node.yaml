# kubeadm upgrade node needs the Node and the API server's mirror pod on a control plane node, and since v1.34.2 a worker's Node.
# also: release=v1.33 worker=successfully
ksim: 1
name: upgrade-node-needs-its-node
params: {release: v1.36, worker: 'nodes "worker-1" not found'}
cluster: {kubernetes: "${release}", install: kubeadm, controlPlanes: 3, workers: 1}
steps:
  - run: kubectl delete node cp-3 worker-1
  - {on: worker-1, run: kubeadm upgrade node 2>&1 || true, output: "${worker}"}
  - on: cp-3
    run: kubeadm upgrade node
    exit: 1
    output: 'unable to fetch the kubeadm-config ConfigMap: failed to get node registration: .* nodes "cp-3" not found'
  - run: ssh cp-2 systemctl stop kubelet; kubectl -n kube-system delete pod kube-apiserver-cp-2 --force
  - {on: cp-2, run: kubeadm upgrade node, exit: 1, output: could not retrieve API endpoints for node "cp-2"}
