ksim: 1
name: kubectl-help
title: kubectl tells how it is used, and by name what is not there
duration: 10s
cluster: {topology: single, workers: 1}
steps:
  - {at: 1s, run: kubectl options, output: "^The following options can be passed to any command:\n\n    --as='':"}
  - {at: 2s, run: kubectl help rollout undo, output: "^Roll back to a previous rollout.\n"}
  - {at: 3s, run: kubectl rollout undo -h, output: "^Roll back to a previous rollout.\n"}
  - {at: 4s, run: kubectl top pods --containers, exit: 1, output: Metrics API not available}
