ksim: 1
name: cel
duration: 3m
cluster: {topology: stacked, workers: 2, zones: [x, y]}
manifests: [dep.yaml]
traffic: [{name: a, api: read, every: 1s}]
steps: [{name: s, at: 1m, run: "fault kill pod/nope -n default", exit: any}]
expect:
  - {name: t, eventually: t >= duration("90s"), between: [1m30s, 1m30s]}
  - {name: t2, always: 't >= duration("0s") && t <= duration("3m")'}
  - {name: etcd, at: 30s, that: 'etcd.leader in ["cp-1","cp-2","cp-3"] && etcd.term > 0 && etcd.revision > 10 && etcd.clusterID != "" && etcd.members["cp-1"].role in ["leader", "follower"] && etcd.members["cp-1"].term == etcd.term && etcd.members["cp-1"].commit > 0 && etcd.members["cp-1"].applied > 0'}
  - {name: one leader, always: 'etcd.members.filter(m, etcd.members[m].role == "leader").size() == 1'}
  - {name: machines, at: 1s, that: 'machines["worker-1"].up && machines["worker-1"].zone in ["x","y"] && machines["worker-1"].containers.size() >= 1 && machines["worker-1"].containers[0].running && machines["worker-1"].containers[0].restarts == 0 && machines["worker-1"].containers.exists(c, c.namespace == "default" && c.pod.startsWith("dep-"))'}
  - {name: processes, at: 1s, that: '"kubelet" in machines["worker-1"].processes && "containerd" in machines["worker-1"].processes'}
  - {name: lb, at: 1s, that: '"haproxy" in machines["lb-1"].processes'}
  - {name: deployments, at: 1s, that: 'deployments[0].status.readyReplicas == 3 && deployments[0].metadata.name == "dep"'}
  - {name: holder, always: 'holder("kube-scheduler") == leaders("kube-scheduler")[0]'}
  - {name: traffic, finally: 'traffic["a"].ok >= 179 && traffic["a"].failed == 0 && traffic["a"].up && traffic["a"].longestOutage < duration("2s")'}
  - {name: chain, at: 2s, that: 'pods.on("worker-1").ready().running().size() + pods.on("worker-2").ready().running().size() + pods.filter(p, p.spec.nodeName.startsWith("cp-")).size() == pods.size()'}
  - {name: api, always: 'api.ready["cp-1"] && api.ready["cp-2"] && api.ready["cp-3"]'}
  - {name: nodes, finally: 'nodes["cp-1"].spec.taints.exists(t, t.key == "node-role.kubernetes.io/control-plane" && t.effect == "NoSchedule")'}
