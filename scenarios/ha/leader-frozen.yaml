ksim: 1
name: leader-frozen
title: The active controller manager freezes, and wakes up after 30 seconds
level: advanced
claims: [C33, C34]
lesson: |
  A process can freeze without dying, for example while its virtual machine is migrated or the host is out of memory.
  Meanwhile its lock expires, and after about 15 s a standby takes over.

  The frozen controller manager does not know that. When it wakes up, it continues as before. It tries to renew the
  lock, and keeps trying for 10 s (`--leader-elect-renew-deadline`). Then it gives up, exits, and is restarted as a
  standby. So with leader election, two active instances at once are rare and brief, but not impossible.

  This does little harm. The API server refuses a change that was made from an old version of an object (a conflict),
  and surplus pods are deleted again. If you write software that uses such a lock, be just as careful: do not assume
  that only one instance is active.
duration: 2m30s
try: [leaseDurationSeconds=60]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 1

steps:
  - name: the active controller manager freezes for 30 seconds
    at: 1m
    run: fault pause kube-controller-manager@holder/kube-controller-manager --for 30s
  - name: it is awake again, but another one holds the lock
    at: 1m31s
    run: kubectl get lease -n kube-system kube-controller-manager

expect:
  - name: a standby takes over
    eventually: leaders("kube-controller-manager").size() == 2
    between: [1m13s, 1m22s]
  - name: the one that wakes up still believes that it leads
    always: leaders("kube-controller-manager").size() == 2
    between: [1m30s, 1m39s]
  - name: it gives up after 10 seconds
    eventually: leaders("kube-controller-manager").size() == 1
    again: true
    between: [1m39s, 1m41s]

questions:
  - before: it is awake again, but another one holds the lock
    ask: The frozen controller manager is awake again, but another one holds the lock now. How long does the old one keep working?
    choices: [it stops at once, for about 10 seconds, for about a minute, until somebody stops it]
    times: [0s, 10s, 1m, ~]
    answer: 2
    shown: it gives up after 10 seconds
    because: A leader stops only when it has failed to renew its lock for 10 s. It starts counting when it wakes up.
