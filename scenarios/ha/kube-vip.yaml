ksim: 1
name: kube-vip
title: kube-vip gives the API one address, and the node that has it fails
level: intermediate
lesson: |
  **kube-vip** is a static pod on each control plane node. The instances compete for the Lease `plndr-cp-lock`, as
  controller managers do for theirs, and the winner adds the shared address to its node. No extra machine is needed.
  But there is no load balancing: all requests go to the API server of that node.

  When the node loses power, the others wait until the Lease has not changed for 15 s. So the API is unreachable for 13 to
  about 20 s, although two API servers work all the time. The node does not take the address back when it returns.

  Each instance asks only the API server of its own node. If that one stops, kube-vip cannot renew the Lease, drops the
  address after 10 s, and restarts. The others still wait for the Lease to expire, so this takes as long as a power cut.

  kubeadm's guide and kubespray shorten the Lease to 5 s, and the outage to between 4 and about 8 s.
  `ksim run kube-vip-slow-disk` shows the drawback. To change the times here, edit `vip_leaseduration`, `vip_renewdeadline` and
  `vip_retryperiod` in `/etc/kubernetes/manifests/kube-vip.yaml`.
duration: 2m40s
try: [leaseDurationSeconds=5]

cluster:
  controlPlanes: 3
  workers: 2
  loadBalancer: {kind: kube-vip}

traffic:
  - {name: users, api: read, every: 250ms, timeout: 1s}

steps:
  - name: the node that has the address loses power
    at: 20s
    run: |
      first=$(kubectl get lease -n kube-system plndr-cp-lock -o jsonpath='{.spec.holderIdentity}')
      fault crash $first
  - name: that node is switched on again
    at: 50s
    run: fault start $first
  - name: the API server stops on the node that has the address now
    at: 2m
    run: ssh lb mv /etc/kubernetes/manifests/kube-apiserver.yaml /root

expect:
  - name: no node has the address until the Lease has expired
    never: machines.exists(m, "lb" in machines[m].addresses)
    between: [21s, 32s]
  - name: another node takes the address
    eventually: machines.exists(m, "lb" in machines[m].addresses)
    again: true
    between: [32s, 45s]
  - name: the node that returns disturbs nobody
    always: traffic["users"].up
    between: [50s, 2m]
    steady: true
  - name: the node without an API server drops the address
    eventually: '!machines.exists(m, "lb" in machines[m].addresses)'
    again: true
    between: [2m9s, 2m15s]
  - name: users reach the API again
    eventually: traffic["users"].up
    again: true
    between: [2m12s, 2m25s]

questions:
  - before: the node that has the address loses power
    ask: kube-vip has its default settings. How long does it take until another node has the address?
    measured: another node takes the address
    within: 7s
    because: The others wait until they have seen no renewal of the Lease for 15 s, and they look only every 2 to 4.4 s.
  - before: the API server stops on the node that has the address now
    ask: The node stays up, and so does its kube-vip. Only its API server stops. What happens?
    choices:
      - kube-vip sends the requests to the other API servers, and users notice nothing
      - the address moves to another node after about 15 seconds
      - the address stays, and the API is unreachable until somebody intervenes
    answer: 2
    shown: the node without an API server drops the address
    at: 30s
    holds:
      - traffic["users"].failed < 100
      - traffic["users"].failed >= 100 && traffic["users"].up
      - '!traffic["users"].up'
    because: kube-vip renews the Lease through the API server of its own node. Without that server, the Lease expires.
