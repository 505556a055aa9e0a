# crictl stops and removes pod sandboxes, and neither it nor systemctl ignores a filter.
# Source: cri-tools cmd/crictl/sandbox.go; systemctl(1)
ksim: 1
name: crictl-acts-on-sandboxes
cluster: {topology: single, workers: 1}
steps:
  - {at: 1s, run: 'kubectl run web --image nginx; kubectl wait pod web --for condition=Ready'}
  - {run: ssh worker-1 crictl rmp -a, exit: 1, output: please stop it first}
  - {run: "ssh worker-1 'crictl stopp $(crictl pods -q --name web); sleep 20; crictl pods --state notready'", output: web}
  - {run: "ssh worker-1 'crictl rmp -af; sleep 20; crictl ps'", output: 'Running +web'}
  - {run: ssh worker-1 crictl ps --state stopped, exit: 1, output: should be one of}
  - {run: "ssh worker-1 systemctl list-units 'kubel*'", output: '\n1 loaded units'}
  - {run: "ssh worker-1 'crictl rmp -f $(crictl pods -q --name nosuch)'"}
