ksim: 1
name: kubelet-10-probes
title: Probes that fail, succeed and wait
# Recorded with default probes, failing from 31 s on: failures at 40.4, 50.4 and 60.4 s, Killing at 60.38 s, the exit 2 s
# later and the next start with it; the next run, which fails from the start, is killed at 90.4 s. A startup probe each 5 s
# that succeeds from 31 s on: started and Ready at 35.5 s.
duration: 3m
cluster: {topology: single, workers: 1}
files:
  admin:
    pods.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: live, annotations: {container.ksim.dev/c: healthy=31s stops=2s}}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1", livenessProbe: {httpGet: {port: 80}}}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: startup, annotations: {container.ksim.dev/c: ready=31s}}
      spec:
        nodeName: worker-1
        containers:
          - name: c
            image: "app:1"
            startupProbe: {httpGet: {port: 80}, periodSeconds: 5, failureThreshold: 10}
            readinessProbe: {httpGet: {port: 80}}
            livenessProbe: {httpGet: {port: 80}}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: delay}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1", readinessProbe: {httpGet: {port: 80}, initialDelaySeconds: 15}}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: unready}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1", readinessProbe: {exec: {command: ["false"]}}}]}
steps:
  - {name: pods come, at: 20s, run: kubectl apply -f pods.yaml}
expect:
  - {name: the third failure in a row kills, eventually: 'events.exists(e, e.reason == "Killing" && e.message == "Container c failed liveness probe, will be restarted")', between: [1m20s200ms, 1m20s800ms]}
  - {name: Ready until then, always: 'pods.ready().exists(p, p.metadata.name == "live")', between: [22s, 1m20s]}
  - {name: the restart comes with the exit, eventually: 'machines["worker-1"].containers.exists(c, c.pod == "live" && c.running && c.restarts == 1)', between: [1m22s200ms, 1m22s900ms]}
  - {name: not started, always: '!pods.ready().exists(p, p.metadata.name == "startup")', between: [20s, 51s]}
  - {name: started and Ready, eventually: 'pods.ready().exists(p, p.metadata.name == "startup")', between: [51s, 57s]}
  - {name: its liveness was not asked before, finally: 'pods.exists(p, p.metadata.name == "startup" && p.status.containerStatuses[0].restartCount == 0)'}
  - {name: the first probe waits for initialDelaySeconds, eventually: 'pods.ready().exists(p, p.metadata.name == "delay")', between: [35s, 46s500ms]}
  - {name: a readiness probe kills nobody, finally: 'pods.exists(p, p.metadata.name == "unready" && p.status.phase == "Running" && p.status.containerStatuses[0].restartCount == 0 && !p.status.containerStatuses[0].ready)'}
