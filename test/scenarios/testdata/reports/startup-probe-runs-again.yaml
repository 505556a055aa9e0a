# Report 33 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/125397
ksim: 1
name: startup-probe-runs-again
title: After a restart of the kubelet, a pod is not ready until its startup probe has run again
cluster: {kubernetes: v1.30, controlPlanes: 1, workers: 1}
duration: 5m
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: slow}
    spec:
      containers:
        - name: slow
          image: busybox
          args: [/bin/sh, -c, "touch /tmp/healthy; sleep infinity"]
          startupProbe:
            exec: {command: [/bin/sh, -c, "sleep 10; cat /tmp/healthy"]}
            initialDelaySeconds: 6
            timeoutSeconds: 15
            periodSeconds: 60
steps:
  - {at: 2m, run: ssh worker-1 systemctl restart kubelet}
expect:
  - {name: it was ready, at: 1m59s, that: 'pods.on("worker-1").ready().size() == 1'}
  - {name: it is not ready for a while, eventually: 'pods.on("worker-1").ready().size() == 0', again: true, between: [2m, 3m5s]}
  - {name: it is ready again, finally: 'pods.on("worker-1").ready().size() == 1'}
