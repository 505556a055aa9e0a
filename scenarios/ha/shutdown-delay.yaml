ksim: 1
name: shutdown-delay
title: An API server closes its port before the load balancer can notice
level: advanced
lesson: |
  By default, an API server closes its port as soon as it is told to stop. A cloud load balancer needs several failed
  health checks to notice, and does not retry another target in the meantime. So every planned restart, such as during
  an upgrade, causes some refused connections. haproxy hides this, because it tries the next server.

  With `--shutdown-delay-duration`, the API server first makes `/readyz` fail, and **keeps serving** for that long. The
  load balancer takes it out of rotation before the port closes, and no request is lost.

  This only works if the load balancer checks `/readyz` (try `--set check=tcp`), and if the delay is longer than the
  health checks take, here 2 × 5 s. OpenShift waits 70 s. A delay of 30 s or more also needs a longer
  `terminationGracePeriodSeconds` in the static pod.

  Each restart takes about 45 s, because the old process waits for its open watches until the kubelet kills it. cp-1's
  kubelet uses that API server, so its node may be NotReady for a moment.
params: {check: /readyz}
duration: 3m
try: [fall=4]

cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: gcp, check: "${check}"}}

traffic:
  - {name: users, api: read, every: 100ms, timeout: 2s}

steps:
  - name: adding a shutdown delay restarts cp-1's API server, still without the delay
    at: 10s
    on: cp-1
    run: sed -i 's/^    - kube-apiserver$/&\n    - --shutdown-delay-duration=15s/' /etc/kubernetes/manifests/kube-apiserver.yaml
  - name: another change restarts it, now with the delay
    at: 1m30s
    on: cp-1
    run: sed -i 's/^    - kube-apiserver$/&\n    - --event-ttl=2h/' /etc/kubernetes/manifests/kube-apiserver.yaml

expect:
  - name: requests fail during the first restart
    eventually: traffic["users"].failed > 0
    between: [10s, 40s]
  - name: the API server reports that it is not ready
    eventually: '!api.ready["cp-1"]'
    again: true
    between: [1m30s, 1m55s]
  - name: no request fails during the second restart
    always: traffic["users"].up
    between: [1m30s, 3m]
    steady: true

questions:
  - before: adding a shutdown delay restarts cp-1's API server, still without the delay
    ask: >-
      One of three API servers behind a cloud load balancer is restarted cleanly. The load balancer checks /readyz every
      5 s. Do any requests fail?
    choices: ["no, because the restart is clean", "yes, some"]
    answer: 2
    shown: requests fail during the first restart
    at: 5s
    holds:
      - traffic["users"].failed == 0
      - traffic["users"].failed > 0
    because: The port closes immediately, and the load balancer keeps sending connections to it until two health checks have failed.

stage:
  steps:
    - {step: failing/users, lesson: true}
    - step: do/another-change-restarts-it-now-with-the-delay
      lesson: true
    - step: balancer-drops/cp-1/2
      lesson: true
      reason: This time the API server is still serving, so no request has failed.
