ksim: 1
name: disk-tail
title: etcd's disks begin to stall now and then
level: advanced
lesson: |
  Half of all fsyncs still take 3 ms, so the median of the disk looks fine. But one in a hundred takes more than 100 ms,
  as on a network disk that is shared with a busy neighbour.

  A write needs an fsync on the leader and on one other member. And ten times a second each member commits its database,
  with two more fsyncs during which it serves nothing. Every request that arrives during a stall waits for it. So in a
  busy cluster far more than one request in a hundred is slow. A stall of more than a second could also cause an
  election, because the leader sends no heartbeats meanwhile.

  In real life, watch the p99 of `etcd_disk_wal_fsync_duration_seconds`, not its average. etcd advises less than 10 ms.
  Give etcd a disk of its own.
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
  - name: the disks of the control plane get a long tail
    at: 20s
    run: fault slow-disk role/control-plane 3ms --p99 100ms

expect:
  - name: at first no write takes more than 100 ms
    at: 20s
    that: traffic["writes"].late == 0
    steady: true
  - name: then more than one write in ten does
    finally: 10 * traffic["writes"].late > traffic["writes"].ok
  - name: the slowest write takes more than 300 ms
    finally: traffic["writes"].max > duration("300ms")

questions:
  - before: the disks of the control plane get a long tail
    ask: Most fsyncs still take 3 ms, but one in a hundred takes more than 100 ms. How many writes take that long?
    choices: [none, about one in a hundred, about three in a hundred, more than one in ten]
    answer: 4
    shown: then more than one write in ten does
    at: 59s
    holds:
      - traffic["writes"].late == 0
      - traffic["writes"].late > 0 && 50 * traffic["writes"].late <= traffic["writes"].ok
      - 50 * traffic["writes"].late > traffic["writes"].ok && 10 * traffic["writes"].late <= traffic["writes"].ok
      - 10 * traffic["writes"].late > traffic["writes"].ok
    because: A busy etcd syncs all the time, and every request that arrives during a stall has to wait for it.
