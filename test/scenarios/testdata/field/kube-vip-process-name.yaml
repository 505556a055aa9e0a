# kube-vip's manifest has only arguments. The program is the image's entrypoint.
ksim: 1
name: kube-vip-process-name
cluster: {controlPlanes: 3, workers: 0, loadBalancer: {kind: kube-vip}}
duration: 6m
steps:
  - {name: pgrep finds it, on: cp-1, run: pgrep -a kube-vip, output: /kube-vip manager}
