ksim: 1
name: ha-05-quorum-lost
title: Two of three machines lose their control plane
# Recorded: nothing written or read for 186 s; the survivor DOWN after 11.7 s, killed by its liveness after 105.3 s, its successor
# exits 255 after 62.2 s. One back after 180 s: quorum after 0.9 s, first write after 6.1 s, locks taken after 19.0 and
# 20.6 s. Nobody NotReady, nobody evicted.
duration: 7m
cluster: {topology: stacked, controlPlanes: 3, workers: 4}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 8
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: c, image: nginx}]}
traffic:
  - {name: writes, api: write, every: 500ms}
  - {name: reads, api: read, every: 500ms}
steps:
  # As there, what restarts the programs of a machine has forgotten its back-off when the machine is back.
  - {name: nobody restarts what ends, at: 59s, run: ssh cp-2 systemctl stop kubelet && ssh cp-3 systemctl stop kubelet}
  - {name: cp-2 and cp-3 are gone, at: 1m, run: "fault kill etcd@cp-2 kube-apiserver@cp-2 kube-controller-manager@cp-2 kube-scheduler@cp-2 etcd@cp-3 kube-apiserver@cp-3 kube-controller-manager@cp-3 kube-scheduler@cp-3"}
  - {name: cp-2 is back, at: 4m, run: ssh cp-2 systemctl start kubelet}
  - {name: cp-3 is back, at: 5m40s, run: ssh cp-3 systemctl start kubelet}
expect:
  - {name: no leader, always: 'etcd.leader == "" && !etcd.quorum', between: [1m2s100ms, 4m]}
  - {name: nothing is written or read, always: '!traffic["writes"].up && !traffic["reads"].up', between: [1m11s, 4m]}
  - {name: nobody leads, always: 'leaders("kube-controller-manager").size() == 0 && leaders("kube-scheduler").size() == 0', between: [1m17s500ms, 4m]}
  - name: the survivor's API server is killed (105.3)
    eventually: '!("kube-apiserver" in machines["cp-1"].processes) && t > duration("1m")'
    between: [2m40s, 2m54s]
  - {name: quorum with the second, eventually: 't > duration("4m") && etcd.quorum', between: [4m200ms, 4m3s]}
  - {name: requests again, eventually: 't > duration("4m") && traffic["writes"].up && traffic["reads"].up', between: [4m2s, 4m9s]}
  - {name: a controller manager, eventually: 't > duration("4m") && leaders("kube-controller-manager").size() == 1', between: [4m, 4m32s]}
  - {name: a scheduler, eventually: 't > duration("4m") && leaders("kube-scheduler").size() == 1', between: [4m, 4m32s]}
  - {name: nobody is evicted, never: 'podsOf("web").terminating().size() > 0'}
  - {name: all is well, finally: 'api.ready.all(m, api.ready[m]) && etcd.members.all(m, etcd.members[m].up) && nodes.all(n, nodes[n].ready == "True")'}
  - name: no worker is suspected
    never: '["worker-1", "worker-2", "worker-3", "worker-4"].exists(n, nodes[n].ready != "True")'
