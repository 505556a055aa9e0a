ksim: 1
name: kube-vip-slow-disk
title: The disks of etcd stall for a few seconds, and kube-vip with a short Lease restarts
level: advanced
lesson: |
  With a Lease of 5 s, kube-vip moves the address quickly when a node fails. But it must then renew the Lease within 3 s,
  and each renewal is a write that waits for the disks of etcd.

  Here the disks stall for about 6 s, as they do when a backup starts or a neighbour in the cloud is busy. The controller manager
  and the scheduler have 10 s for a renewal, and keep their locks. kube-vip **drops the address and restarts**. A stall that
  would only have delayed writes now takes the API off the network, and if another node takes the address, every kubelet
  loses its connection. If kube-vip restarts again and again, look at `etcd_disk_wal_fsync_duration_seconds` first.

  With kube-vip's own defaults the address stays:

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
  - name: the disks are fast again
    at: 21s
    run: fault heal

expect:
  - name: kube-vip drops the address
    eventually: '!machines.exists(m, "lb" in machines[m].addresses)'
    between: [23s, 29s]
  - name: kube-vip has restarted
    finally: machines.exists(m, machines[m].containers.exists(c, c.name == "kube-vip" && c.restarts > 0))
  - name: the controller manager keeps its lock
    always: leaders("kube-controller-manager").size() == 1
    steady: true
  - name: a node has the address again
    finally: machines.exists(m, "lb" in machines[m].addresses)
    steady: true

questions:
  - before: the disks of all control plane nodes stall
    ask: No machine fails, but for about 6 seconds etcd cannot write. kube-vip has a Lease of 5 seconds. What happens?
    choices:
      - writes are late, and nothing else happens
      - kube-vip drops the address and restarts
    answer: 2
    shown: kube-vip drops the address
    at: 45s
    holds:
      - '!machines.exists(m, machines[m].containers.exists(c, c.name == "kube-vip" && c.restarts > 0))'
      - machines.exists(m, machines[m].containers.exists(c, c.name == "kube-vip" && c.restarts > 0))
    because: kube-vip gives up when it could not renew its Lease for 3 s, and a renewal is a write to etcd.
