ksim: 1
name: jobs
duration: 14m
cluster: {kubernetes: v1.36, topology: single, workers: 3}
manifests:
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: long}
    spec:
      template: {spec: {restartPolicy: Never, nodeSelector: {}, containers: [{name: c, image: busybox, command: [sleep, "3600"]}]}}
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: patient}
    spec:
      podReplacementPolicy: Failed
      template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, "3600"]}]}}
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: failing}
    spec:
      backoffLimit: 3
      ttlSecondsAfterFinished: 60
      template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sh, -c, "sleep 5; exit 3"]}]}}
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: policy}
    spec:
      backoffLimit: 3
      podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {operator: In, values: [42]}}, {action: Ignore, onPodConditions: [{type: DisruptionTarget}]}]}
      template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sh, -c, "sleep 30; exit 42"]}]}}
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: ok}
    spec:
      completions: 5
      parallelism: 2
      template: {spec: {restartPolicy: OnFailure, containers: [{name: c, image: busybox, command: [sleep, "10"]}]}}
steps:
  - {name: crash, at: 1m, run: fault crash worker-1 worker-2}
  - {name: start, at: 10m, run: fault start worker-1 worker-2}
expect:
  - {name: replaced when the pod is being deleted, eventually: 'pods.exists(p, p.metadata.name.startsWith("long-") && p.spec.nodeName == "worker-3" && p.status.phase == "Running")', between: [6m35s, 7m10s]}
  - {name: never two that are not being deleted, never: 'pods.filter(p, p.metadata.name.startsWith("long-") && !has(p.metadata.deletionTimestamp)).size() > 1'}
  - {name: a failure policy ends a Job at its first such failure, at: 1m, that: 'pods.filter(p, p.metadata.name.startsWith("policy-")).size() == 1'}
  - {name: failures that count stay counted until the Job goes, always: 'events.exists(e, e.reason == "BackoffLimitExceeded" && e.involvedObject.name == "failing")', between: [10m40s, 14m]}
  - {name: and not before its last pod has ended, never: 'events.exists(e, e.reason == "BackoffLimitExceeded")', between: [0s, 10m]}
  - {name: it goes with its pods after its time, finally: 'pods.filter(p, p.metadata.name.startsWith("failing-")).size() == 0'}
