ksim: 1
name: cloud-fails-open
title: The health check has never worked, and nobody notices until a node dies
level: advanced
lesson: |
  This cluster was hardened with `--anonymous-auth=false`. The load balancer's `/readyz` health check sends no
  credentials, so every API server returns 401 and all targets count as unhealthy. Yet everything works: when no target
  is healthy, AWS and Google load balancers **fail open** and send connections to all targets.

  So the health check has no effect. When a node dies, it keeps getting a third of the connections until somebody
  repairs it. Azure would not have forwarded any connections, so the mistake would have been found on the first day.

  The same thing happens when etcd loses its quorum: `/readyz` fails everywhere, and the dead nodes get connections
  again.

  In real life, set an alert for when the number of healthy targets is too low, even if requests succeed.
duration: 2m30s
try: [fall=6]

cluster:
  install: systemd
  controlPlanes: 3
  workers: 1
  loadBalancer: {kind: aws, check: /readyz, inter: 10s}
  flags: {kube-apiserver: {anonymous-auth: false}}

traffic:
  - {name: users, api: read, every: 500ms, timeout: 400ms}

steps:
  - name: the health check endpoint requires credentials
    at: 35s
    run: curl -sk https://lb:6443/readyz
    output: Unauthorized
  - name: cp-1 loses power
    at: 40s
    run: fault crash cp-1

expect:
  - name: all requests succeed, although no target is healthy
    at: 39s
    that: traffic["users"].failed == 0
    steady: true
  - name: a third of the requests keep failing
    finally: traffic["users"].failed > 45

questions:
  - before: cp-1 loses power
    ask: >-
      The AWS load balancer checks every 10 s, and all three targets have failed every check so far. Now one of them
      dies. What do clients of the API notice?
    choices: [nothing, a third of their requests fail for about half a minute, a third of their requests fail until somebody intervenes]
    answer: 3
    shown: a third of the requests keep failing
    at: 1m45s
    holds:
      - traffic["users"].failed == 0
      - traffic["users"].failed > 0 && traffic["users"].failed <= 45
      - traffic["users"].failed > 45
    because: No target is healthy, so the load balancer sends connections to all of them, including the dead one.

stage:
  steps:
    - {step: balancer-drops/cp-2, lesson: false}
    - {step: balancer-drops/cp-3, lesson: true}
