ksim: 1
name: again
title: What has held before can be expected to hold again, after it was gone
cluster: {workers: 1}
duration: 5m
steps:
  - {name: crash, at: 30s, run: fault crash worker-1}
  - {name: start, at: 3m, run: fault start worker-1}
expect:
  - {name: the node is Ready again, eventually: 'nodes["worker-1"].ready == "True"', again: true, between: [3m, 4m]}
