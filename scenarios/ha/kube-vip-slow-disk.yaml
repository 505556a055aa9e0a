ksim: 1
name: kube-vip-slow-disk
title: etcd's disks stall for a few seconds, and kube-vip with a short Lease restarts
level: advanced
lesson: |
  With a 5 s Lease, kube-vip moves the virtual IP quickly when a node fails. But it then has to renew the Lease within
  3 s, and each renewal is a write that waits for etcd's disks.

  Here the disks stall for about 6 s, as can happen when a backup starts or there is a noisy neighbour in the cloud. The
  controller manager and the scheduler have 10 s to renew, so they keep their Leases. kube-vip **drops the virtual IP
  and restarts**. A stall that would only have delayed writes now makes the API unreachable, and if another node takes
  over the virtual IP, every kubelet loses its connection. If kube-vip keeps restarting, check
  `etcd_disk_wal_fsync_duration_seconds` first.

  With kube-vip's own defaults, the virtual IP stays in place:

      ksim run kube-vip-slow-disk --set lease='{duration: 15s, renewDeadline: 10s, retryPeriod: 2s}'
duration: 1m10s
try: ["lease={duration: 15s, renewDeadline: 10s, retryPeriod: 2s}"]

params:
  lease: {duration: 5s, renewDeadline: 3s, retryPeriod: 1s}

cluster:
  controlPlanes: 3
  workers: 2
  loadBalancer: {kind: kube-vip, lease: "${lease}"}

steps:
  - name: the disks of all control plane nodes stall
    at: 20s
    run: fault slow-disk role/control-plane 6s
  - name: new writes to the disks are fast again, but those under way still take 6 s
    at: 21s
    run: fault heal

expect:
  - name: kube-vip drops the virtual IP
    eventually: '!machines.exists(m, "lb" in machines[m].addresses)'
    between: [23s, 29s]
  - name: kube-vip has restarted
    finally: machines.exists(m, machines[m].containers.exists(c, c.name == "kube-vip" && c.restarts > 0))
  - name: the controller manager keeps its Lease
    always: leaders("kube-controller-manager").size() == 1
    steady: true
  - name: a node has the virtual IP again
    finally: machines.exists(m, "lb" in machines[m].addresses)
    steady: true

questions:
  - before: the disks of all control plane nodes stall
    ask: No machine fails, but etcd cannot write for about 6 seconds. kube-vip has a 5-second Lease. What happens?
    choices:
      - writes are delayed, and nothing else happens
      - kube-vip drops the virtual IP and restarts
    answer: 2
    shown: kube-vip drops the virtual IP
    at: 45s
    holds:
      - '!machines.exists(m, machines[m].containers.exists(c, c.name == "kube-vip" && c.restarts > 0))'
      - machines.exists(m, machines[m].containers.exists(c, c.name == "kube-vip" && c.restarts > 0))
    because: kube-vip gives up if it cannot renew its Lease for 3 s, and each renewal is a write to etcd.
