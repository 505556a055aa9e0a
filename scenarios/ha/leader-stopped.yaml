ksim: 1
name: leader-stopped
title: The active scheduler is stopped, and then the active controller manager
level: intermediate
claims: [C33, C34]
lesson: |
  The active scheduler and the active controller manager each hold a Lease, the API object used for leader election. A
  standby acquires the Lease when its holder has not renewed it for 15 s (`--leader-elect-lease-duration`).

  A scheduler that is stopped cleanly, with SIGTERM, releases its Lease first: it removes its name and sets the duration
  to 1 s. So another scheduler takes over within a few seconds. The controller manager exits without doing this, and the
  standby has to wait just as it would after a crash.

  Both delays are short compared with others in a cluster, so you can restart or upgrade control plane nodes one at a
  time without special precautions. Just wait about 20 s between nodes, so that there is a new leader before the next
  one stops.
duration: 2m

cluster:
  kubernetes: v1.36
  install: systemd
  topology: stacked
  controlPlanes: 3
  workers: 1

files:
  admin:
    leader: |
      # prints the machine of the active instance: leader kube-scheduler
      kubectl get lease -n kube-system $1 -o jsonpath='{.spec.holderIdentity}' | cut -d_ -f1

steps:
  - name: the active scheduler is stopped
    at: 1m
    run: ssh $(bash leader kube-scheduler) systemctl stop kube-scheduler
  - name: the active controller manager is stopped
    at: 1m30s
    run: ssh $(bash leader kube-controller-manager) systemctl stop kube-controller-manager

expect:
  - name: another scheduler takes over within a few seconds
    eventually: leaders("kube-scheduler").size() == 1
    again: true
    between: [1m, 1m6s]
  - name: another controller manager takes over after 15 seconds
    eventually: leaders("kube-controller-manager").size() == 1
    again: true
    between: [1m43s, 1m53s]
  - name: there are never two leaders for the same component
    never: leaders("kube-scheduler").size() > 1 || leaders("kube-controller-manager").size() > 1
    steady: true

questions:
  - before: the active scheduler is stopped
    ask: The active scheduler is stopped cleanly. After how many seconds does another one take over?
    measured: another scheduler takes over within a few seconds
    within: 3s
    because: It releases its Lease before it exits, and the others check the Lease every 2 to 4 s.
  - before: the active controller manager is stopped
    ask: The active controller manager is stopped just as cleanly. After how many seconds does another one take over?
    measured: another controller manager takes over after 15 seconds
    within: 5s
    because: It exits without releasing its Lease, so the others have to wait 15 s for the Lease to expire.
