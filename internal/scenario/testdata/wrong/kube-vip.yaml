ksim: 1
name: kube-vip
cluster:
  install: systemd
  controlPlanes: 3
  loadBalancer: {kind: kube-vip, fall: 2, script: {rise: 1}, lease: {duration: 5s, retryPeriod: 500ms}}
