# Up to v1.12 the pods of a lost node are told NodeLost; a DaemonSet's stay, and read Running again when the node is back.
ksim: 1
name: node-back-v112
duration: 9m
cluster: {kubernetes: v1.12, topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata: {labels: {app: agent}}
        spec: {containers: [{name: c, image: nginx}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: bare}
    spec:
      nodeSelector: {kubernetes.io/hostname: worker-1}
      containers: [{name: c, image: nginx}]
steps:
  - {name: crash, at: 1m, run: fault crash worker-1}
  - {name: lost, at: 7m, run: kubectl get pods --field-selector spec.nodeName=worker-1, output: '(?s)agent-\w+ +1/1 +NodeLost .*bare +1/1 +Unknown '}
  - {name: a type is not said twice, at: 7m10s, run: kubectl delete pod pod/bare, exit: 1, output: there is no need to specify a resource type}
  - {name: back, at: 7m30s, run: fault start worker-1}
expect:
  - {name: the agent is the same and reads Running, finally: 'pods.on("worker-1").all(p, p.metadata.name.startsWith("agent") && !has(p.status.reason) && p.status.containerStatuses[0].restartCount == 1)'}
  - {name: and ready, finally: 'podsOf("agent").ready().size() == 2'}
