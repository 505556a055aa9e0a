ksim: 1
name: cloud-checks
title: A control plane node dies behind a cloud load balancer with default health checks
level: intermediate
lesson: |
  A cloud load balancer does not run on your machines and rarely fails, but it only reacts as fast as its health checks.
  This AWS Network Load Balancer checks every 30 s, and takes a target out of rotation after three failures (the default
  in 2022; today it is two). It passes packets through and never retries another target, so until then a third of all
  new connections hang.

  That is why Kubernetes installers configure their own health checks. Try Cluster API's with
  `--set inter=10s --set check=/readyz`, and the other clouds' defaults with `--set cloud=gcp --set inter=5s`.

  When AWS takes a target out of rotation, it resets the connections to it. Azure and Google leave them open, so on
  those clouds a kubelet waits 45 s before it reconnects.

  The default check only opens a TCP connection, which succeeds even if the API server cannot serve requests: see
  `ksim run tcp-check`. In real life, choose HTTPS, the path `/readyz`, and an interval of 10 s or less.
params: {cloud: aws, inter: 30s, check: tcp}
duration: 2m40s
try: [inter=10s]

cluster:
  controlPlanes: 3
  workers: 2
  loadBalancer: {kind: "${cloud}", inter: "${inter}", check: "${check}"}

traffic:
  - {name: users, api: read, every: 500ms, timeout: 400ms}

steps:
  - name: cp-1 loses power
    at: 20s
    run: fault crash cp-1

expect:
  - name: a third of the requests fail for 70 to 100 s
    finally: traffic["users"].failed > 30 && traffic["users"].failed < 95
  - name: then the load balancer stops using cp-1
    always: traffic["users"].up
    between: [2m3s, 2m40s]
    steady: true

questions:
  - before: cp-1 loses power
    ask: >-
      The load balancer checks each of three API servers every 30 s, and removes one after three failed checks. One
      machine dies. What do users notice?
    choices: [nothing, a third of their requests fail for a few seconds, a third of their requests fail for more than a minute]
    answer: 3
    shown: a third of the requests fail for 70 to 100 s
    at: 2m
    holds:
      - traffic["users"].failed == 0
      - traffic["users"].failed > 0 && traffic["users"].failed <= 30
      - traffic["users"].failed > 30
    because: The first check runs up to 30 s after the failure. The third runs 60 s later, and waits 10 s for a response.
