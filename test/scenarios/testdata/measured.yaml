# What was measured on real programs, for each scenario of testdata/truth. docs/accuracy.md is made from it.
#
# A figure is in seconds from the beginning of the step, or from the expectation, `since` (default: the first step); failed
# and evicted are numbers. `real` is what was measured: one value, or the least and the most of n. ksim's value is one of
#   expect: the time when the expectation came true whose name begins so
#   took:   how long the step ran whose name begins so
#   outage, failed: of that probe of the scenario's traffic
#   evicted: how many pods the taint manager had deleted by the end
setups:
  - name: control plane
    programs: kube-apiserver, kube-controller-manager, kube-scheduler and kubectl v1.36.0, etcd 3.6.16
    how: >-
      The programs ran as processes on one machine with two shared cores, with all timing flags at their defaults. The
      kubelets were small programs that sent what a kubelet sends; no container ran. Times are good to about 0.1 s.
  - name: etcd
    programs: etcd 3.6.16
    how: >-
      The members ran as processes on one machine and talked over its loopback interface, with default settings. A client
      wrote every 10 ms.
  - name: three machines
    programs: >-
      kube-apiserver, kube-controller-manager and kube-scheduler v1.36.0, etcd 3.6.16, haproxy 2.6.12
    how: >-
      Three control planes ran as processes on one machine, behind haproxy (TCP mode, an HTTPS check of /healthz every 2 s,
      down after 3 and up after 2). Four kubelets (the real code with a fake container runtime) used haproxy. A program in
      the kubelet's place restarted what ended. Clients wrote and read every 0.2 s, each time over a new connection.
  - name: kubelet
    programs: kubelet, kube-apiserver, kube-controller-manager, kube-scheduler and kubectl v1.36.0, etcd 3.6.16
    how: >-
      Thirteen real kubelets ran on one machine, with default settings and a container runtime that only pretends to run
      containers. A proxy in front of each kubelet refused or held back its connections. Times below a second are upper
      bounds.
  - name: two load balancers
    programs: keepalived 2.2.7
    how: >-
      Two hosts shared an address by VRRP with advert_int 1, priorities 100 and 90, and preemption. A client opened a new
      connection every 50 ms. There were two or three rounds of each failure.

recordings:
  - scenario: 00-detection
    title: A worker dies
    setup: control plane
    runs: 36 deaths
    repeat: switch a worker off, and watch `kubectl get nodes -w`
    figures:
      - {what: the node becomes NotReady, real: [43.1, 53.0], n: 36, expect: Unknown after the 50 s}
  - scenario: 01-node-failure
    title: A worker dies and returns seven minutes later
    setup: control plane
    runs: one run
    repeat: switch a worker off, and watch `kubectl get pods -o wide -w`
    figures:
      - {what: the node becomes NotReady, real: [51.4], expect: Unknown (51.4}
      - {what: its pods are marked for deletion, real: [351.7], expect: then all but the DaemonSet's}
      - {what: the ReplicaSet has created a new pod, real: [351.7], expect: only the ReplicaSet makes another}
  - scenario: 04-most-nodes-down
    title: Four of six workers die
    setup: control plane
    runs: one run
    repeat: switch four of six workers off at once, and watch `kubectl get pods -o wide -w`
    figures:
      - {what: the first node becomes NotReady and is tainted, real: [44.8], expect: the first is Unknown}
  - scenario: 06-manager-failover
    title: The controller manager that leads is lost
    setup: control plane
    runs: 21 kills, 5 stops
    repeat: >-
      on the machine that `kubectl -n kube-system get lease kube-controller-manager` names, run
      `kill -9 $(pidof kube-controller-manager)`, and watch that lease with `-w`
    figures:
      - {what: "killed: another one leads", real: [14.4, 20.8], n: 21, expect: 15 s after its last look, since: cp-1's is killed}
      - {what: "stopped with SIGTERM: another one leads", real: [13.9, 19.8], n: 5, expect: a stopped one does not release, since: cp-2's is stopped}
  - scenario: 07-etcd-leader-kill
    title: The leader of etcd is killed
    setup: etcd
    runs: 100 kills
    repeat: >-
      find the leader with `etcdctl endpoint status --cluster -w table`, run `kill -9 $(pidof etcd)` on its machine, and
      write with `etcdctl put` in a loop
    figures:
      - {what: a new leader is elected, real: [0.88, 1.72], n: 100, expect: 10 to 19 ticks}
      - {what: longest time without a successful write, real: [0.89, 1.74], n: 100, outage: writes}
  - scenario: 08-etcd-quorum-loss
    title: Two of three etcd members are lost for four minutes
    setup: control plane
    runs: one run
    repeat: run `kill -9 $(pidof etcd)` on two of three etcd machines, where nothing restarts it; start it again after 4 minutes
    figures:
      - {what: "`kubectl create` right after the loss fails after", real: [7.5], took: a write sent while}
      - {what: "`kubectl create` 20 s later fails after", real: [34.5, 37.2], n: 2, took: a write without a leader}
      - {what: "`kubectl get pods` fails after", real: [60.3], took: a read without a cache}
      - {what: the controller manager exits, real: [10.9], expect: the controller manager gives up}
      - {what: the scheduler exits, real: [16.6], expect: the scheduler 5 s later}
      - {what: "one member is back: a controller manager leads", real: [19.9], expect: a controller manager leads, since: one is back}
      - {what: "one member is back: a scheduler leads", real: [18, 50], n: 2, expect: so does a scheduler, since: one is back}
  - scenario: 10-drain
    title: Drains that a budget or a dead kubelet holds up
    setup: control plane
    runs: one run
    repeat: type the commands of the scenario
    figures:
      - {what: "a blocked drain with `--timeout=23s` ends after", real: [25.1], took: the budget is in the way}
      - {what: a drain whose budget is relaxed after 12 s ends after, real: [17.3], took: the drain is patient}
      - {what: "a drain of a dead node with `--timeout=75s` ends after", real: [75.3], took: nobody there can say}
  - scenario: 12-etcd-snapshot-restore
    title: etcd is restored from a snapshot
    setup: control plane
    runs: one run
    repeat: type the commands of the scenario
    figures:
      - {what: two restored members accept writes, real: [1.7], expect: two members are enough, since: a new member of cp-1}
  - scenario: 16-apiserver-start-without-quorum
    title: An API server is started while etcd has no quorum
    setup: control plane
    runs: one run
    repeat: stop two of three etcd members, run `kill -9 $(pidof kube-apiserver)`, and read `crictl ps -a`
    figures:
      - {what: it exits again after, real: [64.9], expect: and ends, since: the API server is killed}
  - scenario: 18-scheduler-down
    title: The scheduler is away for 40 s
    setup: control plane
    runs: one run
    repeat: move `kube-scheduler.yaml` out of `/etc/kubernetes/manifests` for 40 s, and create pods meanwhile
    figures:
      - {what: the new scheduler leads, real: [17.2], expect: until the lock of the dead, since: a scheduler again}
  - scenario: ha-01d2-machine-loss-all-roles
    title: The control plane node that leads everything loses its processes
    setup: three machines
    runs: one run (13 takeovers by controller managers and 12 by schedulers in all recordings of this setup)
    repeat: run `kill -9` on etcd, kube-apiserver, kube-controller-manager and kube-scheduler of that machine
    figures:
      - {what: etcd has a new leader, real: [1.06], expect: etcd elects, since: its processes are killed}
      - {what: another controller manager leads, real: [14.4, 17.2], n: 13, expect: another controller manager, since: its processes are killed}
      - {what: another scheduler leads, real: [15.1, 20.6], n: 12, expect: another scheduler, since: its processes are killed}
      - {what: longest time without a successful write, real: [1.28], outage: writes}
      - {what: writes that fail, real: [5], failed: writes}
      - {what: reads that fail, real: [0], failed: reads}
  - scenario: ha-02a-local-etcd-lost
    title: An API server loses the etcd member on its own machine
    setup: three machines
    runs: one run
    repeat: move `etcd.yaml` out of `/etc/kubernetes/manifests` and run `kill -9 $(pidof etcd)`
    figures:
      - {what: the controller manager beside it exits, real: [11.8], expect: the controller manager there, since: its member of etcd}
      - {what: the scheduler beside it exits, real: [16.3], expect: "the scheduler, too", since: its member of etcd}
      - {what: the API server is killed by its liveness probe, real: [105.1], expect: the API server is killed, since: its member of etcd}
  - scenario: ha-03-apiserver-lost-with-locks
    title: Only the API server beside the leading managers is killed
    setup: three machines
    runs: one run
    repeat: move `kube-apiserver.yaml` out of `/etc/kubernetes/manifests` and run `kill -9 $(pidof kube-apiserver)`
    figures:
      - {what: the controller manager beside it exits, real: [11.7], expect: they ask their own, since: its API server is killed}
      - {what: the scheduler beside it exits, real: [11.2], expect: "refused, the scheduler", since: its API server is killed}
      - {what: writes that fail, real: [1], failed: writes}
  - scenario: ha-05-quorum-lost
    title: Two of three control plane nodes are lost for three minutes
    setup: three machines
    runs: one run
    repeat: kill all four programs on two machines, and start them again after 3 minutes
    figures:
      - {what: the remaining API server is killed by its liveness probe, real: [105.3], expect: the survivor's API server, since: cp-2 and cp-3}
      - {what: "one node is back: etcd has a quorum", real: [0.9], expect: quorum with the second, since: cp-2 is back}
      - {what: "one node is back: requests succeed", real: [6.1], expect: requests again, since: cp-2 is back}
      - {what: "one node is back: a controller manager leads", real: [19.0], expect: a controller manager, since: cp-2 is back}
      - {what: "one node is back: a scheduler leads", real: [20.6], expect: a scheduler, since: cp-2 is back}
  - scenario: ha-06b-one-machine-sigterm
    title: All four programs of the leading machine are stopped at once
    setup: three machines
    runs: one run
    repeat: move all four manifests out of `/etc/kubernetes/manifests`
    figures:
      - {what: etcd hands its leadership over, real: [7.0], expect: the lead is handed over, since: SIGTERM}
      - {what: another controller manager leads, real: [14.4, 17.2], n: 13, expect: another controller manager, since: SIGTERM}
      - {what: another scheduler leads, real: [15.1, 20.6], n: 12, expect: another scheduler, since: SIGTERM}
      - {what: the API server has to be killed, real: [30.0], expect: its API server has, since: SIGTERM}
  - scenario: ha-08a-haproxy-lost
    title: The only load balancer is lost for one minute
    setup: three machines
    runs: one run
    repeat: run `systemctl stop haproxy` on the load balancer for one minute, and watch `kubectl get nodes -w`
    figures:
      - {what: all workers are NotReady, real: [49.5], expect: all workers are Unknown}
      - {what: all are Ready again, real: [27], expect: Ready again, since: it is back}
      - {what: pods that are evicted, real: [0], evicted: true}
  - scenario: ha-balancer-lost-local-mode
    title: The only load balancer is lost for 400 s, as installed since v1.33
    note: The kubelets of the control plane nodes used the API server on their own machine, as kubeadm sets them up since v1.33.
    setup: three machines
    runs: one run
    repeat: run `systemctl stop haproxy` on the load balancer for 400 s, and watch `kubectl get pods -w`
    figures:
      - {what: all workers are NotReady, real: [54.7], expect: the workers are Unknown}
      - {what: all pods are marked for deletion, real: [365.1], expect: then all are}
      - {what: pods that are evicted (of 9), real: [9], evicted: true}
  - scenario: ha-balancer-lost-old-mode
    title: The only load balancer is lost for 400 s, as installed up to v1.32
    note: >-
      All kubelets used the load balancer, as kubeadm sets them up until v1.32. The programs were those of v1.36.0.
    setup: three machines
    runs: one run
    repeat: the same, with the balancer's address in `/etc/kubernetes/kubelet.conf` of each control plane node
    figures:
      - {what: all nodes are NotReady, real: [44.8], expect: all nodes are Unknown}
      - {what: pods that are evicted (of 9), real: [4], evicted: true}
  - scenario: ha-two-balancers
    title: One of two load balancers with a virtual IP is lost
    setup: two load balancers
    runs: 2 or 3 rounds
    repeat: >-
      switch off the machine that has the address, or run `systemctl stop keepalived` or `pkill -9 keepalived` on it, and
      look at `ip address` on the other one
    figures:
      - {what: "power cut: the other one has the address", real: [3.44, 3.47], expect: lb-2 has heard}
      - {what: "power cut: longest time without a new connection", real: [3.3], outage: reads}
      - {what: "keepalived is stopped: the other one has the address", real: [0.67, 0.85], expect: stopped, since: its keepalived is stopped}
      - {what: "keepalived is killed: the other one has the address", real: [3.31, 3.34], expect: killed, since: its keepalived is killed}
  - scenario: ha-09b-worker-lost-only
    title: A worker dies behind three control plane nodes
    setup: three machines
    runs: one run
    repeat: switch a worker off, and watch `kubectl get nodes -w`
    figures:
      - {what: the node becomes NotReady, real: [47.2], expect: Unknown}
  - scenario: ha-11d-power-loss-all-roles
    title: The control plane node that leads everything loses power
    setup: three machines
    runs: one run
    repeat: switch that machine off
    figures:
      - {what: etcd has a new leader, real: [1.22], expect: etcd elects, since: it loses power}
      - {what: another controller manager leads, real: [14.4, 17.2], n: 13, expect: another controller manager, since: it loses power}
      - {what: another scheduler leads, real: [15.1, 20.6], n: 12, expect: another scheduler, since: it loses power}
      - {what: longest time without a successful read, real: [1.84], outage: reads}
      - {what: reads that fail, real: [0], failed: reads}
  - scenario: kubelet-01-normal-life
    title: Pods start and stop on a healthy node
    setup: kubelet
    runs: one run
    repeat: "`kubectl apply` and `kubectl delete` pods like those of the scenario"
    figures:
      - {what: "Ready, the image is there", real: [0.45], expect: the image is there}
      - {what: "Ready, with a pull of 1 s", real: [1.8], expect: a pull of 1 s}
      - {what: "Ready, with an init container of 2 s", real: [2.6], expect: an init container of 2 s}
      - {what: "deleted: gone when it needs 2 s to stop", real: [2.84], expect: then its object goes, since: they are deleted}
      - {what: "deleted: gone when it ignores SIGTERM (grace 30 s)", real: [30.9], expect: "killed, it has Failed", since: they are deleted}
  - scenario: kubelet-02-crashloop
    title: A container exits again and again
    setup: kubelet
    runs: one run
    repeat: run a pod whose command is `exit 1`, and watch `kubectl get pod -w`
    figures:
      - {what: from the 1st to the 2nd restart, real: [10.8, 13.8], n: 5, expect: the second, since: the first restart}
      - {what: from the 2nd to the 3rd, real: [21.0, 27.0], n: 5, expect: the third, since: the second}
      - {what: from the 3rd to the 4th, real: [43.0, 59.0], n: 4, expect: the fourth, since: the third}
      - {what: from the 4th to the 5th, real: [82.0, 85.0], n: 4, expect: the fifth, since: the fourth}
      - {what: from the 5th to the 6th, real: [161.0, 165.0], n: 4, expect: the sixth, since: the fifth}
      - {what: from the 6th to the 7th, real: [308.0, 319.0], n: 4, expect: the seventh, since: the sixth}
  - scenario: kubelet-03a-refused-30s
    title: The API server refuses a node for 30 s
    setup: kubelet
    runs: one run
    repeat: reject the node's packets to port 6443 with iptables for 30 s
    figures:
      - {what: "after the return: a new pod is Ready", real: [9.4], expect: the pod watch is back, since: the API is back}
  - scenario: kubelet-03b-refused-3min
    title: The API server refuses a node for three minutes
    setup: kubelet
    runs: one run
    repeat: reject the node's packets to port 6443 with iptables for 3 minutes
    figures:
      - {what: "after the return: the node is Ready", real: [10, 49], n: 12, expect: Ready comes when, since: the API is back}
      - {what: "after the return: its pods are Ready again", real: [59.5], expect: the others are Ready again, since: the API is back}
  - scenario: kubelet-04a-cut-30s
    title: A node's network is silent for 30 s
    setup: kubelet
    runs: one run
    repeat: drop the node's packets with iptables for 30 s
    figures:
      - {what: "after the return: a new pod is Ready", real: [0.4], expect: then the new pod starts, since: healed}
  - scenario: kubelet-05a-restart-10s
    title: A kubelet is killed, and a new one starts 10 s later
    setup: kubelet
    runs: one run
    repeat: run `kill -9 $(pidof kubelet)` on a worker
    figures:
      - {what: "a container that crashed meanwhile runs again, after the kill", real: [11.7], expect: then it runs again}
  - scenario: kubelet-05c-restart-apidown
    title: A kubelet is restarted while the API server is away
    setup: kubelet
    runs: one run
    repeat: reject the node's packets to port 6443 with iptables, and run `systemctl restart kubelet`
    figures:
      - {what: "after the return: the node is Ready", real: [3.3], expect: Ready when it has registered, since: the API is back}
      - {what: "after the return: its pods are looked after", real: [44], expect: the pods when its watches, since: the API is back}
  - scenario: kubelet-07-node-deleted
    title: The Node object of a healthy node is deleted
    setup: kubelet
    runs: one run
    repeat: run `kubectl delete node`, and watch `kubectl get pods -w`
    figures:
      - {what: its pods are deleted, real: [57], expect: then they go}
  - scenario: kubelet-08b-static-pods-rename
    title: A static pod's manifest is changed and moved
    setup: kubelet
    runs: one run
    repeat: change a file in `/etc/kubernetes/manifests`
    figures:
      - {what: the changed pod runs, real: [11.7, 15.7], n: 2, expect: and another starts, since: changed}
      - {what: moved away and back within a second it runs again, real: [3.7], expect: and starts again, since: moved away}
  - scenario: kubelet-10-probes
    title: A liveness probe fails
    setup: kubelet
    runs: one run
    repeat: run a pod like `live` of the scenario
    figures:
      - {what: "killed (the probe fails from 31 s on)", real: [60.4], expect: the third failure in a row}
      - {what: a startup probe that succeeds from 31 s on makes it Ready, real: [35.5], expect: started and Ready}
  - scenario: kubelet-12b-drain
    title: A drain waits for slow pods
    setup: kubelet
    runs: one run
    repeat: run `kubectl drain` on a node whose pods need 20 s to stop
    figures:
      - {what: the drain returns after, real: [21.1], took: drain}

# Recordings that are played and have no time to compare.
alike:
  - {scenario: ha-04b-external-etcd-follower-lost, what: "A follower of an external etcd is killed: no request fails."}
  - {scenario: 02-node-reboot, what: "A node is away for two minutes: no pod is deleted, and the same pods run again."}
  - {scenario: 13-etcd-even-odd, what: "Of 1 to 7 members 0, 0, 1, 1, 2, 2 and 3 may be killed."}
  - {scenario: kubelet-01b-heartbeats, what: A healthy kubelet renews its lease every 10 to 10.4 s and posts an unchanged status every 5 minutes.}
  - {scenario: kubelet-03d-refused-spread, what: "Four nodes return after 100 s of refused connections: all are Ready again within 72 s."}
  - {scenario: kubelet-04c-dead-30s, what: A kubelet gives a dead connection up after 45 s and goes on over a new one.}
  - {scenario: kubelet-06b-reboot-60s, what: "A node loses power for a minute: the same pods run again, with one restart more."}
  - {scenario: kubelet-09-force-deleted-while-cut, what: A pod that is deleted by force while its node is cut off runs on until the node is back.}
  - {scenario: kubelet-11-admission, what: "A kubelet rejects pods that do not fit, with the recorded reasons: OutOfcpu, NodeAffinity, NodePorts ..."}

never:
  - "Real machines: all programs of a recording ran on one machine, so no real disk, switch, clock or power supply took part."
  - "Real containers: no recording had a real container runtime, a network plugin or kube-proxy."
  - "Failures in other releases: only those of v1.36.0 were measured. For v1.11 to v1.35 and v1.37, ksim follows their source code and release notes. v1.38 has its own API, but otherwise behaves like v1.37."
  - "A running installation with kubeadm (only the files that it writes were compared), an upgrade, or a certificate that expires."
  - "Failures in clusters with more than 13 nodes, or with any load."
  - "Load balancers other than haproxy and keepalived: kube-vip, a proxy on each node, DNS round robin, and those of cloud providers. keepalived was measured without a check script."
  - "Lost packets and limited bandwidth."
