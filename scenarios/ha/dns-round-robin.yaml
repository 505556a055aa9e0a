ksim: 1
name: dns-round-robin
title: One DNS name points to three API servers, and one of them dies
level: intermediate
lesson: |
  DNS round robin needs no load balancer, but **it has no health checks**. A third of all new connections try the dead
  address first, until somebody updates the record and the cached responses expire.

  Go programs, such as kubectl and the kubelet, try the addresses in turn and split their timeout between them. They
  have 30 s to connect, so the dead address costs 10 s, and then the request succeeds. Each address gets at least 2 s,
  so a client with a shorter timeout never tries the second address. Clients in other languages may try only the first
  one.

  An API server that has merely stopped causes no delay, because its machine refuses the connection immediately. One
  that accepts connections but cannot respond is never skipped.

  In real life, keep the TTL short, and automate the removal of dead addresses from the record.
duration: 3m
try: [controlPlanes=2]

cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: dns, ttl: 1m}}

traffic:
  - {name: patient, api: read, timeout: 30s, late: 9s}
  - {name: hasty, api: read, timeout: 900ms}

steps:
  - name: the name resolves to three addresses
    at: 10s
    run: dig lb +short
  - name: cp-1 loses power
    at: 20s
    run: fault crash cp-1
  - name: the administrator removes its address
    at: 1m20s
    run: echo 'update delete lb A 10.0.0.11' | nsupdate

expect:
  - name: a third of the patient requests take 10 s
    at: 1m20s
    that: traffic["patient"].late > 6 && traffic["patient"].late < 30
  - name: a third of the hasty requests fail
    at: 1m20s
    that: traffic["hasty"].failed > 8 && traffic["hasty"].failed < 36
  - name: requests succeed again once the TTL has expired
    always: traffic["hasty"].up
    between: [2m23s, 3m]
    steady: true

questions:
  - before: cp-1 loses power
    ask: >-
      The API's DNS name has three addresses, and one machine dies. What happens to new connections from a client with a
      30 s timeout, such as kubectl?
    choices: [nothing, a third of them are delayed by 10 seconds, a third of them fail]
    answer: 2
    shown: a third of the patient requests take 10 s
    at: 59s
    holds:
      - traffic["patient"].late == 0 && traffic["patient"].failed < 4
      - traffic["patient"].late > 0 && traffic["patient"].failed < 4
      - traffic["patient"].failed >= 4
    because: Go gives each of the three addresses a third of the 30 s timeout before it tries the next one.
