ksim: 1
name: addons-proxy-gone
title: Without its DaemonSet no kube-proxy is left, and Services work until something changes
duration: 6m
cluster: {topology: single, workers: 3}
manifests:
  - dep.yaml
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: dep}
    spec: {selector: {app: dep}, ports: [{port: 80}]}
traffic:
  - {name: web, service: dep, every: 200ms, timeout: 2s, from: worker-3}
steps:
  - {name: the add-on is installed, at: 10s, on: cp-1, run: kubeadm init phase addon kube-proxy, output: 'Applied essential addon: kube-proxy'}
  - name: its pods have taken over
    after: 10s
    run: ssh worker-3 systemctl is-active kube-proxy
    exit: 3
    output: inactive
  - {name: one is killed, at: 30s, run: fault kill kube-proxy@worker-3}
  - {name: the DaemonSet is deleted, at: 1m, run: kubectl -n kube-system delete daemonset kube-proxy}
  - {name: the pods are replaced, at: 2m, run: kubectl delete pod -l app=dep --wait=false}
  - {name: it is installed again, at: 4m, on: cp-1, run: kubeadm init phase addon kube-proxy}
expect:
  - {name: the pod's kube-proxy was started again, at: 59s, that: 'podsOf("kube-system/kube-proxy").on("worker-3").exists(p, p.status.containerStatuses[0].restartCount == 1)'}
  - {name: none of that is felt, always: 'traffic["web"].failed == 0', between: [0s, 2m]}
  - {name: there is none any more, at: 1m30s, that: '!machines.exists(m, machines[m].processes.exists(p, p == "kube-proxy"))'}
  - {name: the rules lead to pods that are gone, always: '!traffic["web"].up', between: [2m10s, 4m]}
  - {name: a new one writes them anew, always: 'traffic["web"].up', between: [4m10s, 6m]}
