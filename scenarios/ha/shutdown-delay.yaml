ksim: 1
name: shutdown-delay
title: An API server restarts faster than the load balancer can notice
level: advanced
lesson: |
  By default an API server closes its port as soon as it is told to stop. A cloud's load balancer needs several failed
  checks to notice, and does not try another target meanwhile. So during each planned restart, as in an upgrade, some connections
  are refused. haproxy hides this, because it tries the next server.

  With `--shutdown-delay-duration`, the API server first makes `/readyz` fail, and **goes on serving** for that long. The
  load balancer takes it out before the port closes, and no request is lost.

  This works only if the load balancer checks `/readyz` (try `--set check=tcp`), and if the delay is longer than its
  checks take: here 2 × 5 s. OpenShift waits 70 s. A delay of 30 s or more also needs a longer
  `terminationGracePeriodSeconds` in the static pod.
params: {check: /readyz}
duration: 2m
try: [fall=4]

cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: gcp, check: "${check}"}}

traffic:
  - {name: users, api: read, every: 100ms, timeout: 2s}

steps:
  - name: the API server on cp-1 gets a delay, and restarts once more without it
    at: 10s
    on: cp-1
    run: sed -i 's/^    - kube-apiserver$/&\n    - --shutdown-delay-duration=15s/' /etc/kubernetes/manifests/kube-apiserver.yaml
  - name: another change restarts it, now with the delay
    at: 1m
    on: cp-1
    run: sed -i 's/^    - kube-apiserver$/&\n    - --v=2/' /etc/kubernetes/manifests/kube-apiserver.yaml

expect:
  - name: the first restart loses requests
    eventually: traffic["users"].failed > 0
    between: [10s, 40s]
  - name: the API server says that it is not ready
    eventually: '!api.ready["cp-1"]'
    again: true
    between: [1m, 1m25s]
  - name: the second restart loses none
    always: traffic["users"].up
    between: [1m, 2m]
    steady: true

questions:
  - before: the API server on cp-1 gets a delay, and restarts once more without it
    ask: One of three API servers behind a cloud's load balancer is restarted cleanly. The load balancer checks /readyz every 5 s. Do requests fail?
    choices: ["no, because the restart is clean", "yes, some"]
    answer: 2
    shown: the first restart loses requests
    at: 40s
    holds:
      - traffic["users"].failed == 0
      - traffic["users"].failed > 0
    because: The port closes at once, and the load balancer sends connections there until two checks have failed.
