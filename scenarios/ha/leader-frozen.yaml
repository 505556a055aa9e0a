ksim: 1
name: leader-frozen
title: The active controller manager freezes, and wakes up after 30 seconds
level: advanced
claims: [C33, C34]
lesson: |
  A process can freeze without dying, for example while its virtual machine is being migrated or the host is out of
  memory. Meanwhile its leader election Lease expires, and after about 15 s a standby takes over.

  The frozen controller manager does not know this. When it wakes up, it carries on as before. It tries to renew the
  Lease, and keeps trying for 10 s (`--leader-elect-renew-deadline`). Then it gives up, exits, and restarts as a
  standby. So even with leader election, two instances can be active at once, though only rarely and briefly.

  This does little harm. The API server rejects an update based on an outdated version of an object (a conflict), and
  extra pods are deleted. If you write software that uses leader election, be just as careful: do not assume that only
  one instance is active.
duration: 2m30s
try: [leaseDurationSeconds=60]

cluster:
  kubernetes: v1.36
  topology: stacked
  controlPlanes: 3
  workers: 1
  addons: true

steps:
  - name: the active controller manager freezes for 30 seconds
    at: 1m
    run: fault pause kube-controller-manager@holder/kube-controller-manager --for 30s
  - name: another instance holds the Lease
    at: 1m25s
    run: kubectl get lease -n kube-system kube-controller-manager
    output: ^kube-controller-manager +cp-

expect:
  - name: a standby takes over
    eventually: leaders("kube-controller-manager").size() == 2
    between: [1m13s, 1m22s]
  - name: the one that wakes up still thinks it is the leader
    always: leaders("kube-controller-manager").size() == 2
    between: [1m30s, 1m39s]
  - name: it gives up after 10 seconds
    eventually: leaders("kube-controller-manager").size() == 1
    again: true
    between: [1m39s, 1m41s]

questions:
  - before: another instance holds the Lease
    ask: A standby has taken over, and the frozen controller manager is about to wake up. How long does it keep working then?
    choices: [it stops immediately, for about 10 seconds, for about a minute, until somebody stops it]
    times: [5s, 15s, 1m5s, ~] # it wakes up 5 s after the step
    answer: 2
    shown: it gives up after 10 seconds
    because: A leader only stops once it has failed to renew its Lease for 10 s. That timer starts when it wakes up.
