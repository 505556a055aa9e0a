ksim: 1
name: even-split
title: Four etcd members are in two zones, and the link between the zones is cut
level: intermediate
claims: [C44, C46, C47, C50]
lesson: |
  There are two zones with two etcd members each. When the link between them is cut, each side sees two of the four
  members. Neither side has a quorum, so nothing can be written anywhere, even though no machine has failed. This is by
  design: if both sides kept going, there would be two clusters with different data.

  With one member fewer, there are two members on one side and one on the other, and the side with two keeps working.
  When an odd number of members is split in two, one side always has a majority.

  But if the zone with the majority loses power, the other zone stops too. With only two zones, there is always one
  whose loss stops the cluster.

  In real life, spread three members across three zones. A third location is worth more than a fourth member.
duration: 4m
try: [etcd=5]

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: [{name: cp-1, zone: a}]
  etcd: [{name: etcd-1, zone: a}, {name: etcd-2, zone: a}, {name: etcd-3, zone: b}, {name: etcd-4, zone: b}]
  workers: [{name: worker-1, zone: a}]
  zones: [a, b]
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 1
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.28"}]}

files:
  admin:
    etcd.env: |
      export ETCDCTL_ENDPOINTS=https://etcd-1:2379,https://etcd-2:2379
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
      export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

traffic:
  - {name: writes, api: write, every: 500ms}

steps:
  - name: the link between the zones is cut
    at: 30s
    run: fault partition zone/a zone/b
  - name: nothing can be created
    at: 50s
    run: kubectl create configmap note --request-timeout 10s
    exit: 1
    output: ^error
  - name: the link is repaired
    at: 1m30s
    run: fault heal
  - name: etcd-4 leaves the cluster
    at: 2m
    run: |
      . ./etcd.env
      etcdctl member remove $(etcdctl member list | grep etcd-4, | cut -d, -f1)
  - name: the link is cut again
    at: 2m30s
    run: fault partition zone/a zone/b
  - name: zone a still accepts writes
    at: 3m
    run: kubectl create configmap second-note --request-timeout 10s
    output: created

expect:
  - name: split two and two, neither side has a quorum
    always: '!etcd.quorum'
    between: [31s, 1m29s]
  - name: split two and one, the larger side keeps working
    always: etcd.members.size() == 3 && etcd.quorum
    between: [2m10s, 4m]
  - name: on that side, writes succeed again after a few seconds
    always: traffic["writes"].up
    between: [2m45s, 4m]
    steady: true
  - name: without a quorum, no write succeeds
    always: '!traffic["writes"].up'
    between: [45s, 1m29s]
  - name: the application keeps running
    always: machines["worker-1"].containers.exists(c, c.pod.startsWith("web-") && c.running && c.restarts == 0)
    steady: true

questions:
  - before: the link between the zones is cut
    ask: >-
      The link between the zones is cut, leaving two of four etcd members on each side. The only API server is in zone
      a. Which side keeps working?
    choices: [the one with the leader, the one with the API server, both, neither]
    answer: 4
    shown: split two and two, neither side has a quorum
    at: 30s
    holds:
      - etcd.quorum
      - traffic["writes"].up
      - etcd.quorum
      - '!etcd.quorum && !traffic["writes"].up'
    because: The quorum of four members is three. A leader that can reach only one other member steps down.
  - before: the link is cut again
    ask: Now there are three members, two in zone a and one in zone b. The link is cut again. Which side keeps working?
    choices: [zone a, zone b, neither]
    answer: 1
    shown: split two and one, the larger side keeps working
    at: 30s
    holds:
      - etcd.quorum && etcd.leader in ["etcd-1", "etcd-2"]
      - etcd.quorum && etcd.leader == "etcd-3"
      - '!etcd.quorum'
    because: Two of three members form a quorum.

stage:
  steps:
    - step: do/etcd-4-leaves-the-cluster
      reason: Three members are left, and their quorum is two.
    - {step: shown/split-two-and-one-the-larger-side-keeps-working, lesson: false}
    - step: do/zone-a-still-accepts-writes
      lesson: true
      reason: It has two of the three members, and that is a quorum.
