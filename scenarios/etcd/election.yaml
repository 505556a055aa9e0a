ksim: 1
name: election
title: "The etcd leader loses power: how is the next one elected?"
level: intermediate
claims: [C42, C43]
lesson: |
  The etcd leader sends heartbeats to the other members, here once a second (`--heartbeat-interval`). As long as the
  heartbeats arrive, those members remain followers.

  Each follower has an election timer, which every heartbeat resets. The timeout is random, here 10 to 20 s
  (`--election-timeout` is the lower limit), so that two timers rarely expire at the same time. The first follower whose
  timer expires asks the others whether they would vote for it (the pre-vote). If a majority would, it becomes a
  candidate and requests the real votes. Each election has a number, called the term.

  With the defaults of 100 ms and 1 s, an election takes 1 to 2 s. Nothing can be written during that time.

  In real life, keep the defaults unless the members are far apart. The election timeout must be at least ten times the
  round-trip time between members.
seed: 5                          # etcd-3 wins: with etcd-1, it would look as if the lowest number decided
duration: 1m30s
try: [election-timeout=1000]

cluster:
  kubernetes: v1.36
  topology: external
  controlPlanes: 1
  etcd: 3
  workers: 0
  flags:
    etcd: {heartbeat-interval: 1000, election-timeout: 10000}
  addons: true

steps:
  - name: the leader loses power
    at: 30s
    run: fault crash etcd/leader
  - name: the logs show how the new leader was elected
    at: 1m
    run: |
      for m in etcd-1 etcd-2 etcd-3; do
        ssh $m journalctl -u etcd --since '-35s' | grep -E 'became .* at term' | sed -E 's/^.{7}(.{15}).*"msg":"[0-9a-f]+ (.*)"}/\1 \2/'
      done
    exit: any
    output: pre-candidate(.|\n)*candidate(.|\n)*leader

expect:
  - name: no election starts while heartbeats arrive
    never: etcd.members.exists(m, etcd.members[m].role == "candidate")
    between: [0s, 30s]
    steady: true
  - name: a follower becomes a candidate when its timer expires
    eventually: etcd.members.exists(m, etcd.members[m].role == "candidate")
    between: [38s, 50s]
  - name: a new leader is soon elected
    eventually: etcd.leader != ""
    again: true
    between: [38s, 1m]

questions:
  - before: the leader loses power
    ask: The etcd leader is about to lose power. How is the next one chosen?
    choices:
      - the leader has named a deputy, which takes over at once
      - an administrator appoints one
      - the first follower to time out asks the others for their votes
    answer: 3
    shown: a follower becomes a candidate when its timer expires
    times: [0s, ~, 15s]
    at: 30s
    holds:
      - ~
      - etcd.leader == ""
      - etcd.leader != ""
    because: Each follower has a random election timeout. The first one to go that long without a heartbeat becomes a candidate.

stage:
  steps:
    - step: do/the-logs-show-how-the-new-leader-was-elected
      sentence: The members' logs tell the same story.
