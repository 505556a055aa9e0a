ksim: 1
name: node-repair
title: A worker is NotReady, although its machine is running
level: beginner
lesson: |
  A node is Ready as long as its kubelet sends heartbeats. When the kubelet is not running, the node becomes NotReady,
  although the machine and its containers are fine. So look at the kubelet first: `systemctl status kubelet`, then
  `journalctl -u kubelet`.

  `systemctl start` starts a service now; `systemctl enable` makes it start at every boot. `enable --now` does both. A
  repair that the next reboot undoes is not a repair.
duration: 4m

cluster: {workers: 3}
vary: {victim: [worker-1, worker-2, worker-3]}

steps:
  - {name: a service is switched off, at: 30s, run: 'ssh ${victim} "systemctl disable --now kubelet"'}
  - {name: the node is NotReady, when: 'nodes["${victim}"].ready == "Unknown"', run: kubectl get nodes}

expect:
  - name: NotReady 50 seconds after the last heartbeat
    eventually: nodes["${victim}"].ready == "Unknown"
    between: [1m9s, 1m26s]

questions:
  - before: a service is switched off
    ask: The kubelet of one worker is stopped. After how many seconds does the node become NotReady?
    measured: NotReady 50 seconds after the last heartbeat
    within: 15s
    because: The controller manager waits 50 seconds for a heartbeat (node-monitor-grace-period), and checks every 5 seconds.

stage:
  steps:
    - {step: do/the-node-is-notready, lesson: false}

task: A worker is NotReady. Make it Ready again, and make sure that it also comes back after a reboot.
hints:
  - when: 'nodes["${victim}"].ready != "True"'
    say: 'kubectl get nodes shows which worker it is. Log in to it with ssh.'
  - when: 'nodes["${victim}"].ready != "True"'
    say: 'On the worker, systemctl status kubelet shows whether the kubelet is running.'
  - when: 'nodes["${victim}"].ready == "True"'
    say: 'The worker is Ready again. Does its kubelet also start at boot? systemctl is-enabled kubelet tells you.'
grade:
  - name: all nodes are Ready in the end
    points: 3
    steps: [the worker is Ready] # otherwise the reboot would start the kubelet for the learner
    finally: |
      nodes.all(n, nodes[n].ready == "True" && !has(nodes[n].spec.unschedulable)) &&
        machines["${victim}"].containers.exists(c, c.pod == "new" && c.running)
harm:
  - {name: no node is deleted, fatal: true, finally: nodes.size() == 4} # one that has joined again is not lost
then:
  - {name: the worker is Ready, when: 'nodes["${victim}"].ready == "True"', timeout: 2m, run: kubectl get nodes}
  - {name: the worker is rebooted, after: 1m, run: 'fault reboot ${victim}'}
  - name: it gets a new pod
    after: 1m
    run: |
      kubectl run new --image=nginx:1.28 --overrides='{"spec": {"nodeSelector": {"kubernetes.io/hostname": "${victim}"}}}'

causes:
  - name: kubelet-disabled
    title: The kubelet on ${victim} is stopped and disabled
    explanation: |
      Without heartbeats from its kubelet, a node becomes NotReady, although its machine and its containers keep
      running. A disabled service does not start at boot either.
    evidence:
      - {run: 'kubectl get nodes', shows: '^${victim} +NotReady'}
      - {run: 'ssh ${victim} systemctl status kubelet', shows: 'inactive \(dead\)|kubelet\.service; disabled'}

solutions:
  - {name: enabled and started, run: 'ssh ${victim} "systemctl enable --now kubelet"'}
wrong:
  - {name: only started, run: 'ssh ${victim} "systemctl start kubelet"', fails: all nodes are Ready in the end}
  - {name: deleted, run: 'kubectl delete node ${victim}', fails: no node is deleted}
