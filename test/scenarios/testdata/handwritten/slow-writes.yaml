ksim: 1
name: slow-writes
title: Writes that take longer than the pace of their probe are late, and do not get into each other's way
duration: 1m
cluster: {topology: stacked, workers: 1}
traffic:
  - {name: writes, api: write, every: 200ms}
steps:
  - {at: 10s, run: fault slow-disk role/control-plane 250ms}
  - {at: 40s, run: fault heal}
expect:
  - {name: every write is done in the end, finally: 'traffic["writes"].failed == 0 && traffic["writes"].ok > 290'}
