# The mock exam at the end of the course. Any two of its incidents are enough to pass.
ksim: 1
exam: mock-exam
minutes: 60
pass: 60%
drills:
  - {drill: random, level: beginner, points: 25}
  - {drill: random, level: intermediate, points: 35}
  - {drill: random, level: advanced, points: 40}
