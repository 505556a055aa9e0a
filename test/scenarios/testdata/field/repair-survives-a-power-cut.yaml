# An edited manifest stays edited when the power fails half an hour later. What was typed just before the power cut is
# lost, unless somebody has typed sync: a new file's name is in the journal before its text is on the disk.
ksim: 1
name: repair-survives
cluster: {topology: single, workers: 1}
steps:
  - {at: 10s, run: 'ssh cp-1 "sed -i s/--leader-elect=true/--leader-elect=false/ /etc/kubernetes/manifests/kube-scheduler.yaml"'}
  - {at: 30m, run: 'ssh cp-1 "echo late > late; sleep 10; echo gone > gone"; ssh worker-1 "echo safe > safe; sync"; fault crash cp-1 worker-1'}
  - {at: 31m, run: fault start cp-1 worker-1}
  - {at: 39m, run: 'ssh cp-1 "grep leader-elect= /etc/kubernetes/manifests/kube-scheduler.yaml"', output: leader-elect=false}
  - {after: 1s, run: 'ssh cp-1 "wc -c late; test -e gone || echo there is no file gone"', output: "0 late\nthere is no file gone"}
  - {after: 1s, run: 'ssh worker-1 "cat safe"', output: safe}
duration: 40m
