# A kubelet measures initial delays, deadlines and crash backoffs on the wall clock, which can jump.
ksim: 1
name: kubelet-follows-a-clock-jump
cluster: {controlPlanes: 1, workers: 3}
duration: 4m
steps:
  - name: a pod waits for its first probe while the clock is set back
    run: |
      kubectl run probed --image nginx --overrides '{"spec": {"nodeName": "worker-1", "containers": [
        {"name": "a", "image": "nginx", "readinessProbe": {"initialDelaySeconds": 20, "httpGet": {"port": 80}}}]}}'
      kubectl run limited --image nginx --overrides '{"spec": {"nodeName": "worker-2", "activeDeadlineSeconds": 1800}}'
      fault skew-clock worker-3 1h
      kubectl run crashing --image busybox --overrides '{"spec": {"nodeName": "worker-3"}}' -- false
  - {at: 10s, run: fault skew-clock worker-1 -1h; fault skew-clock worker-2 1h}
  - {at: 25s, run: fault heal}
expect:
  - {name: probes resume, at: 1m, that: 'pods.on("worker-1").ready().exists(p, p.metadata.name == "probed")'}
  - {name: the deadline has passed, at: 24s, that: 'pods.exists(p, p.metadata.name == "limited" && p.status.phase == "Failed")'}
  - name: the backoff lasts until the clock has caught up
    finally: pods.exists(p, p.metadata.name == "crashing" && p.status.containerStatuses[0].restartCount == 2)
