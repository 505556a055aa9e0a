ksim: 1
name: leader-killed
title: The active controller manager crashes
level: beginner
claims: [C33, C34]
lesson: |
  Each control plane node runs a controller manager, but only one of them is active. The others are on standby, which is
  called active-passive. They choose the active one by leader election: the leader holds a Lease object in the API, and
  renews it every 2 s (`--leader-elect-retry-period`).

  A process that crashes cannot release its Lease. The standbys see that it is no longer being renewed, and wait 15 s by
  their own clocks (`--leader-elect-lease-duration`). The first one to write its name into the Lease then becomes the
  new leader. The crashed process soon restarts, but as a standby: its identity has a new random suffix, so it no longer
  holds the Lease.

  During those seconds, lost pods are not replaced. Everything else keeps working. In real life, this is harmless, and
  you do not have to do anything.
duration: 2m
try: [leaseDurationSeconds=30]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 1
  addons: true

steps:
  - name: the lock names the leader
    at: 30s
    run: kubectl get lease -n kube-system kube-controller-manager
    output: ^kube-controller-manager +cp-
  - name: the active controller manager crashes
    at: 1m
    run: fault kill kube-controller-manager@holder/kube-controller-manager
  - name: the Lease names a new leader
    at: 1m30s
    run: kubectl get lease -n kube-system kube-controller-manager
    output: ^kube-controller-manager +cp-

expect:
  - name: at first, there is no leader
    always: leaders("kube-controller-manager").size() == 0
    between: [1m1s, 1m13s]
  - name: a standby takes over
    eventually: leaders("kube-controller-manager").size() == 1
    again: true
    between: [1m13s, 1m22s]
  - name: there are never two leaders
    never: leaders("kube-controller-manager").size() > 1
    steady: true

questions:
  - before: the active controller manager crashes
    ask: The active controller manager crashes. After how many seconds is there a leader again?
    measured: a standby takes over
    within: 5s
    because: |
      A standby waits until the Lease has not been renewed for 15 s. It checks the Lease every 2 to 4 s. The restarted
      process is a standby too, and may win.

stage:
  steps:
    - step: do/the-lock-names-the-leader
      sentence: The Lease names the leader.
