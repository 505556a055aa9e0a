ksim: 1
name: mirror
duration: 12m
cluster: {topology: single, workers: 3}
files:
  worker-1:
    /etc/kubernetes/manifests/stat.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: stat}
      spec: {containers: [{name: c, image: x}]}
steps:
  - {name: delete the mirror, at: 1m, run: kubectl delete pod stat-worker-1}
  - {name: crash, at: 3m, run: fault crash worker-1}
  - {name: forced, at: 10m, run: kubectl delete pod stat-worker-1 --force --grace-period=0}
  - {name: back, at: 11m, run: fault start worker-1}
expect:
  - {name: never restarted, always: 'machines["worker-1"].containers.filter(c, c.pod == "stat-worker-1" && c.running && c.restarts == 0).size() == 1', between: [10s, 3m]}
  - {name: mirror stays, always: 'pods.exists(p, p.metadata.name == "stat-worker-1" && !has(p.metadata.deletionTimestamp))', between: [2m, 10m]}
  - {name: forced it goes, at: 10m30s, that: '!pods.exists(p, p.metadata.name == "stat-worker-1")'}
  - {name: and comes back with the machine, finally: 'pods.exists(p, p.metadata.name == "stat-worker-1" && p.status.phase == "Running")'}
