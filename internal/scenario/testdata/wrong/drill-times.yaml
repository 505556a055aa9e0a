ksim: 1
name: drill-times
timeLimit: 10m
grade: [{name: on, points: 1, finally: 'machines["worker-1"].up'}]
harm:
  - {name: at the end, points: 1, between: [5m, 20m], always: 'machines["worker-1"].up'}
  - {name: too late, points: 1, between: [11m, 20m], always: 'machines["worker-1"].up'}
  - {name: too late as well, points: 1, at: 11m, that: 'machines["worker-1"].up'}
