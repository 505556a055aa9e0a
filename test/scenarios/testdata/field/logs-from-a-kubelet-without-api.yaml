ksim: 1
name: logs-from-a-kubelet-without-api
title: A kubelet that has not reached an API server does not know a new pod whose logs are requested
cluster: {controlPlanes: 1, workers: 1}
duration: 30s
steps:
  - run: ssh worker-1 'sed -i s/6443/6553/ /etc/kubernetes/kubelet.conf; systemctl restart kubelet'; sleep 5
  - run: kubectl run web --image nginx; sleep 5
  - {run: kubectl logs web 2>&1, exit: 1, output: pod "web" does not exist}
