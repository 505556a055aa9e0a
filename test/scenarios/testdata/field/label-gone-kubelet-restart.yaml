ksim: 1
name: label-gone-kubelet-restart
title: A kubelet that restarts refuses a pod whose node has lost the label that it selects
params: {v: v1.36, reason: NodeAffinity, left: 0}
# also: v=v1.27
# also: v=v1.24 left=1
# also: v=v1.17 reason=MatchNodeSelector
duration: 3m
cluster: {kubernetes: "${v}", topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec: {nodeSelector: {disk: ""}, containers: [{name: c, image: "app:1"}]}
steps:
  - {at: 5s, run: kubectl label node worker-1 disk=}
  - {at: 30s, run: "kubectl label node worker-1 disk-"}
  - {at: 60s, run: kubectl get pods, output: Running}
  - {at: 70s, run: ssh worker-1 systemctl restart kubelet}
  - {at: 150s, run: kubectl get pods, output: "${reason}"}
expect:
  - name: its containers are killed, but not in v1.22 to v1.26
    finally: 'machines["worker-1"].containers.filter(c, c.pod == "web" && c.running).size() == ${left}'
