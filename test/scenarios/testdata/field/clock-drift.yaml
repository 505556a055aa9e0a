ksim: 1
name: clock-drift
title: A master's clock is wrong; the members of etcd whose clocks are ahead of another one's say so again and again
params: {release: v1.28, skew: 5m, says: cp-2, "line": prober found high clock drift}
# also: skew=-5m says=cp-1
# also: release=v1.14 line=the.clock.difference.against.peer
cluster: {kubernetes: "${release}", controlPlanes: 3, workers: 1}
duration: 5m
steps:
  - {at: 10s, run: "fault skew-clock cp-2 ${skew}"}
  - name: each half minute, of each connection
    at: 4m
    on: ${says}
    run: |
      crictl logs $(crictl ps -q --name etcd) 2>&1 | grep -c '${line}'
      crictl logs $(crictl ps -q --name etcd) 2>&1 | grep '${line}' | tail -1
    output: '^(16|32)\n.*5m0s'
