ksim: 1
name: cloud-checks
title: A control plane node dies behind a cloud's load balancer with its default checks
level: intermediate
lesson: |
  A cloud's load balancer does not run on your machines, and hardly ever fails. But it is only as quick as its health checks.
  This AWS Network Load Balancer checks every 30 s, and takes a target out after three failures (the default in 2022;
  today it is two). It passes packets through and never tries a second target, so until then a third of all new connections hang.

  The installers of Kubernetes therefore set their own checks. Try those of Cluster API with
  `--set inter=10s --set check=/readyz`, and the defaults of the other clouds with `--set cloud=gcp --set inter=5s`.

  When AWS takes a target out, it resets the connections to it. Azure and Google leave them open, so a kubelet there
  waits 45 s before it connects again.

  The default check only opens a TCP connection, which succeeds even if the API server cannot answer: see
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
  - name: then the load balancer avoids cp-1
    always: traffic["users"].up
    between: [2m3s, 2m40s]
    steady: true

questions:
  - before: cp-1 loses power
    ask: The load balancer checks each of three API servers every 30 s, and needs three failures. One machine dies. What do users notice?
    choices: [nothing, a third of their requests fail for some seconds, a third of their requests fail for more than a minute]
    answer: 3
    shown: a third of the requests fail for 70 to 100 s
    at: 2m
    holds:
      - traffic["users"].failed == 0
      - traffic["users"].failed > 0 && traffic["users"].failed <= 30
      - traffic["users"].failed > 30
    because: The first check comes up to 30 s after the failure, the third one 60 s later, and it waits 10 s for an answer.
