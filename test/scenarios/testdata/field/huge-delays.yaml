ksim: 1
name: huge-delays
title: A delay of centuries neither ends at once nor is refused
cluster: {workers: 1}
duration: 1m
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: idle}
    spec:
      tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 9223372036}]
      containers:
        - {name: seconds, image: busybox, command: [sleep, "9999999999"]}
        - {name: days, image: busybox, command: [sh, -c, sleep 999999d]}
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: forever}
    spec:
      tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 9223372036854775807}]
      containers: [{name: c, image: nginx}]
steps:
  - {at: 1s, run: "kubectl taint node worker-1 a=b:NoExecute"}
  - {run: timeout 5 sleep 99999999999999999999, exit: 124}
  - {at: 50s, run: kubectl get pod idle --request-timeout 2562047h47m16s, output: '2/2 +Running +0 '}
  - {run: kubectl get pod forever -o yaml, output: 'tolerationSeconds: 9223372036854775807$'}
