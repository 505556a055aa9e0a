ksim: 1
name: node-repair
title: A worker is NotReady, though its machine runs
cluster: {workers: 3}
vary: {victim: [worker-1, worker-2, worker-3]}
steps:
  - {name: a service is switched off, at: 30s, run: 'ssh ${victim} "systemctl disable --now kubelet"'}
  - {name: the node is NotReady, when: 'nodes["${victim}"].ready == "Unknown"', run: kubectl get nodes}
expect:
  - {name: NotReady comes, eventually: 'nodes["${victim}"].ready == "Unknown"'}
questions:
  - {before: a service is switched off, ask: After how many seconds does the node become NotReady?, measured: NotReady comes, within: 10s}
task: A worker is NotReady. Bring it back, so that it also survives a reboot.
hints: [kubectl get nodes names it; ssh leads there.]
grade:
  - {name: all nodes are Ready in the end, points: 3, finally: 'nodes.all(n, nodes[n].ready == "True")'}
harm:
  - {name: no node is deleted, fatal: true, always: nodes.size() == 4}
then:
  - {after: 1m, run: 'fault reboot ${victim}'}
solutions:
  - {name: enabled and started, run: 'ssh ${victim} "systemctl enable --now kubelet"'}
wrong:
  - {name: only started, run: 'ssh ${victim} "systemctl start kubelet"', fails: all nodes are Ready in the end}
  - {name: deleted, run: 'kubectl delete node ${victim}', fails: no node is deleted}
