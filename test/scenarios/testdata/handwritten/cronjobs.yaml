ksim: 1
name: cronjobs
duration: 14m
cluster: {kubernetes: v1.36, topology: single, workers: 3}
manifests:
  - |
    apiVersion: batch/v1
    kind: CronJob
    metadata: {name: quick}
    spec:
      schedule: "*/2 * * * *"
      successfulJobsHistoryLimit: 2
      jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: b, command: [sleep, "5"]}]}}}}
  - |
    apiVersion: batch/v1
    kind: CronJob
    metadata: {name: one}
    spec:
      schedule: "* * * * *"
      concurrencyPolicy: Forbid
      jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: b, command: [sleep, "150"]}]}}}}
  - |
    apiVersion: batch/v1
    kind: CronJob
    metadata: {name: newest}
    spec:
      schedule: "* * * * *"
      concurrencyPolicy: Replace
      jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: b, command: [sh, -c, "trap 'exit 0' TERM; sleep 3600 & wait"]}]}}}}
  - |
    apiVersion: batch/v1
    kind: CronJob
    metadata: {name: each}
    spec:
      schedule: "* * * * *"
      startingDeadlineSeconds: 30
      jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: b, command: [sleep, "1000"]}]}}}}
  - |
    apiVersion: v1
    kind: ReplicationController
    metadata: {name: old}
    spec:
      replicas: 6
      selector: {app: old}
      template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, image: b}]}}
steps:
  - {name: manager gone, at: 4m10s, run: "mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/", on: cp-1}
  - {name: manager back, at: 7m15s, run: "mv /root/kube-controller-manager.yaml /etc/kubernetes/manifests/", on: cp-1}
  - {name: scaled, at: 12m, run: "kubectl scale rc old --replicas 2"}
expect:
  - {name: never two at once where that is forbidden, never: 'pods.filter(p, p.metadata.name.startsWith("one-") && p.status.phase == "Running").size() > 1'}
  - {name: the older one goes where it is replaced, at: 4m5s, that: 'pods.filter(p, p.metadata.name.startsWith("newest-") && !has(p.metadata.deletionTimestamp)).size() == 1'}
  - {name: else they run beside each other, at: 4m5s, that: 'pods.filter(p, p.metadata.name.startsWith("each-")).size() == 4'}
  - {name: without a controller manager there are no new ones, always: 'pods.filter(p, p.metadata.name.startsWith("each-")).size() == 4', between: [4m10s, 7m15s]}
  - {name: of the times that were missed one at most is made up for, at: 8m55s, that: 'pods.filter(p, p.metadata.name.startsWith("each-")).size() in [5, 6]'}
  - {name: finished ones beyond the limit go, finally: 'pods.filter(p, p.metadata.name.startsWith("quick-")).size() == 2'}
  - {name: a ReplicationController keeps its number, always: 'pods.filter(p, p.metadata.name.startsWith("old-")).size() == 6', between: [0s, 12m]}
  - {name: and takes the new one, finally: 'pods.filter(p, p.metadata.name.startsWith("old-") && p.status.phase == "Running").size() == 2'}
