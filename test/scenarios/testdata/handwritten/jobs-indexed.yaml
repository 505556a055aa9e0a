ksim: 1
name: jobs-indexed
duration: 16m
cluster: {kubernetes: v1.36, topology: single, workers: 3}
manifests:
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: parts}
    spec:
      completionMode: Indexed
      completions: 6
      parallelism: 3
      template: {spec: {restartPolicy: Never, containers: [{name: c, image: b, command: [sleep, "70"]}]}}
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: bad}
    spec:
      completionMode: Indexed
      completions: 3
      parallelism: 3
      backoffLimitPerIndex: 1
      template: {spec: {restartPolicy: Never, containers: [{name: c, image: b, command: [sh, -c, "sleep 3; exit 1"]}]}}
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: leader}
    spec:
      completionMode: Indexed
      completions: 4
      parallelism: 2
      successPolicy: {rules: [{succeededIndexes: "1", succeededCount: 1}]}
      template: {spec: {restartPolicy: Never, containers: [{name: c, image: b, command: [sleep, "40"]}]}}
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
  - {name: done, at: 15m, run: "kubectl get jobs parts -o yaml", output: "completedIndexes: 0-5"}
  - {name: bad, at: 15m10s, run: "kubectl get jobs bad -o yaml", output: "failedIndexes: 0-2"}
expect:
  - {name: each index has a pod of its own, never: 'pods.filter(p, p.metadata.name.startsWith("parts-0-") && !has(p.metadata.deletionTimestamp)).size() > 1'}
  - {name: an index on a dead node is done anew elsewhere, finally: 'jobs.exists(j, j.metadata.name == "parts" && j.status.succeeded == 6)'}
  - {name: an index may fail once more than its limit, finally: 'jobs.exists(j, j.metadata.name == "bad" && j.status.failed == 6 && j.status.conditions.exists(c, c.reason == "FailedIndexes"))'}
  - {name: one success can be enough, eventually: 'jobs.exists(j, j.metadata.name == "leader" && j.status.conditions.exists(c, c.type == "Complete" && c.reason == "SuccessPolicy"))', between: [40s, 1m15s]}
