ksim: 1
name: stage
stage:
  lens: rafts
  steps:
    - {step: not-ready/worker-1, sentence: "One.\nTwo."}
    - {step: not-ready/worker-1, deciding: "("}
    - {step: evicted/worker-1}
    - {reason: It has no ID., lesson: maybe}
