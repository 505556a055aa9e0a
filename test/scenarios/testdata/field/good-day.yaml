ksim: 1
name: good-day
title: Nothing fails, so nothing moves
duration: 2m
cluster: {topology: single, workers: 1}
expect:
  - name: the worker stays Ready
    always: nodes["worker-1"].ready == "True"
