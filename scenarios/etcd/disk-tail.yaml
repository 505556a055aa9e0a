ksim: 1
name: disk-tail
title: etcd's disks start to stall occasionally
level: advanced
lesson: |
  Half of all fsyncs still take 3 ms, so the disk's median latency looks fine. But one in a hundred takes more than
  100 ms, as can happen on a network disk shared with a noisy neighbour.

  A write needs an fsync on the leader and on one other member. In addition, each member commits its database ten times
  a second, which takes two more fsyncs during which it serves no requests. Every request that arrives during a stall
  has to wait, so in a busy cluster far more than one request in a hundred is slow. A stall of more than a second could
  also trigger an election, because the leader sends no heartbeats during that time.

  In real life, monitor the p99 of `etcd_disk_wal_fsync_duration_seconds`, not the average. etcd recommends less than
  10 ms. Give etcd a dedicated disk.
duration: 1m20s
try: [controlPlanes=1]

cluster:
  topology: stacked
  controlPlanes: 3
  workers: 1
  disk: {fsync: 3ms}
  load: {nodes: 500, writes: 20}

traffic:
  - {name: writes, api: write, every: 200ms, late: 100ms}

steps:
  - name: the control plane disks develop high tail latency
    at: 20s
    run: fault slow-disk role/control-plane 3ms --p99 100ms

expect:
  - name: at first, no write takes more than 100 ms
    at: 20s
    that: traffic["writes"].late == 0
    steady: true
  - name: later, more than one write in ten takes over 100 ms
    finally: 10 * traffic["writes"].late > traffic["writes"].ok
  - name: the slowest write takes more than 300 ms
    finally: traffic["writes"].max > duration("300ms")

questions:
  - before: the control plane disks develop high tail latency
    ask: Most fsyncs still take 3 ms, but one in a hundred takes more than 100 ms. How many writes take that long?
    choices: [none, about one in a hundred, about three in a hundred, more than one in ten]
    answer: 4
    shown: later, more than one write in ten takes over 100 ms
    at: 59s
    holds:
      - traffic["writes"].late == 0
      - traffic["writes"].late > 0 && 50 * traffic["writes"].late <= traffic["writes"].ok
      - 50 * traffic["writes"].late > traffic["writes"].ok && 10 * traffic["writes"].late <= traffic["writes"].ok
      - 10 * traffic["writes"].late > traffic["writes"].ok
    because: A busy etcd is constantly syncing to disk, and every request that arrives during a stall has to wait.
