# Taken at 14:00, as the node's heartbeat shows.
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: Node
  metadata: {name: w1, creationTimestamp: "2026-06-01T00:00:00Z"}
  status:
    allocatable: {cpu: "4", memory: 8Gi, pods: "110"}
    conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-06-10T14:00:00Z"}]
    nodeInfo: {kubeletVersion: v1.36.0}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: web, namespace: default, uid: web, creationTimestamp: "2026-06-01T00:00:00Z"}
  spec:
    minReadySeconds: 300
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: web, image: nginx, env: [{name: BUILT, value: "2026-05-05T05:05:05Z"}]}]}
- apiVersion: v1
  kind: Pod
  metadata:
    name: web-1
    namespace: default
    creationTimestamp: "2026-06-01T00:00:00Z"
    labels: {app: web}
    ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}]
  spec: {nodeName: w1, containers: [{name: web, image: nginx, env: [{name: BUILT, value: "2026-05-05T05:05:05Z"}]}]}
  status: {phase: Running, conditions: [{type: Ready, status: "True", lastTransitionTime: "2026-06-01T00:01:00Z"}]}
- apiVersion: v1
  kind: Pod
  metadata: {name: limited, namespace: default, creationTimestamp: "2026-06-10T13:05:00Z"}
  spec: {nodeName: w1, activeDeadlineSeconds: 3600, containers: [{name: main, image: nginx}]}
  status: {phase: Running, startTime: "2026-06-10T13:05:00Z", conditions: [{type: Ready, status: "True"}]}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: nightly, namespace: default, creationTimestamp: "2026-06-01T00:00:00Z"}
  spec:
    schedule: 0 22 * * *
    jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: busybox}]}}}}
  status: {lastScheduleTime: "2026-06-09T22:00:00Z"}
