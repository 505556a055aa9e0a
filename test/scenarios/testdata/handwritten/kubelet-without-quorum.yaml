ksim: 1
name: kubelet-without-quorum
title: A kubelet that starts while etcd has no quorum looks after static pods alone
# From v1.35 on informers begin with the newest state, which the API server cannot know without a quorum; before, its cache
# was good enough for half a minute.
duration: 4m30s
cluster: {topology: external, install: systemd, controlPlanes: 1, etcd: 3, workers: 1, loadBalancer: false}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: crash, annotations: {container.ksim.dev/c: runs=100s exits=1}}
    spec: {nodeName: worker-1, containers: [{name: c, image: "app:1"}]}
steps:
  - {name: two of three members go, at: 1m, run: fault crash etcd-1 etcd-2}
  - {name: a kubelet is new, at: 1m5s, on: worker-1, run: systemctl restart kubelet}
  - {name: a member is back, at: 3m, run: fault start etcd-1}
expect:
  - name: what crashes is not started again
    at: 3m
    that: 'machines["worker-1"].containers.all(c, !c.running && c.restarts == 0)'
  - {name: until there is a quorum, finally: 'machines["worker-1"].containers.exists(c, c.running && c.restarts == 1)'}
