ksim: 1
exam: week-7
minutes: 90
drills:
  - {drill: wrong-image, points: 3}
  - {drill: node-repair, points: 7}
