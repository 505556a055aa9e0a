ksim: 1
name: kube-vip
title: kube-vip gives the API a virtual IP, and the node that holds it fails
level: intermediate
lesson: |
  **kube-vip** runs as a static pod on each control plane node. The instances use leader election, just as controller
  managers do: whichever holds the Lease `plndr-cp-lock` adds the virtual IP to its node. No extra machine is needed,
  but there is no load balancing: all requests go to that node's API server.

  When that node loses power, the others wait until the Lease has not been renewed for 15 s. The new holder then takes
  up to 3 s to announce the virtual IP with ARP. So the API is unreachable for 13 to about 23 s, even though two API
  servers are healthy the whole time. When the node comes back, it does not reclaim the virtual IP.

  Each instance talks only to its local API server. If that server stops, kube-vip cannot renew the Lease, drops the
  virtual IP after 10 s, and restarts. The others still wait for the Lease to expire, so failover takes as long as after
  a power cut.

  The kubeadm guide and kubespray shorten the Lease to 5 s, which cuts the outage to between 4 and about 11 s.
  `ksim run kube-vip-slow-disk` shows the drawback. To change the timings here, edit `vip_leaseduration`,
  `vip_renewdeadline` and `vip_retryperiod` in `/etc/kubernetes/manifests/kube-vip.yaml`.
duration: 2m40s
try: [leaseDurationSeconds=5]

cluster:
  controlPlanes: 3
  workers: 2
  loadBalancer: {kind: kube-vip}

traffic:
  - {name: users, api: read, every: 250ms, timeout: 1s}

steps:
  - name: the node with the virtual IP loses power
    at: 20s
    run: |
      first=$(kubectl get lease -n kube-system plndr-cp-lock -o jsonpath='{.spec.holderIdentity}')
      fault crash $first
  - name: that node is switched on again
    at: 50s
    run: fault start $first
  - name: the API server stops on the node that now has the virtual IP
    at: 2m
    run: ssh lb mv /etc/kubernetes/manifests/kube-apiserver.yaml /root

expect:
  - name: no node has the virtual IP until the Lease expires
    never: machines.exists(m, "lb" in machines[m].addresses)
    between: [21s, 32s]
  - name: another node takes over the virtual IP
    eventually: machines.exists(m, "lb" in machines[m].addresses)
    again: true
    between: [32s, 45s]
  - name: the returning node causes no disruption
    always: traffic["users"].up
    between: [50s, 2m]
    steady: true
  - name: the node without an API server drops the virtual IP
    eventually: '!machines.exists(m, "lb" in machines[m].addresses)'
    again: true
    between: [2m9s, 2m15s]
  - name: users can reach the API again
    eventually: traffic["users"].up
    again: true
    between: [2m12s, 2m28s]

questions:
  - before: the node with the virtual IP loses power
    ask: With kube-vip's default settings, how long does it take for another node to take over the virtual IP?
    measured: another node takes over the virtual IP
    within: 7s
    because: The others wait until the Lease has not been renewed for 15 s, and they only check it every 2 to 4.4 s.
  - before: the API server stops on the node that now has the virtual IP
    ask: The node stays up, and so does its kube-vip. Only its API server stops. What happens?
    choices:
      - kube-vip sends the requests to the other API servers, and users notice nothing
      - the virtual IP moves to another node after about 15 seconds
      - the virtual IP stays, and the API is unreachable until somebody intervenes
    answer: 2
    shown: the node without an API server drops the virtual IP
    at: 30s
    holds:
      - traffic["users"].failed < 100
      - traffic["users"].failed >= 100 && traffic["users"].up
      - '!traffic["users"].up'
    because: kube-vip renews the Lease through its local API server. Without that server, the Lease expires.

stage:
  steps:
    - {step: virtual-ip/cp-2, lesson: true}
