ksim: 1
name: kubelet-08b-static-pods-rename
title: A static pod's manifest is written, changed, moved, broken and removed
# Recorded: running after 0.07 s; changed, the old one stops at once and the new one starts 11.7-15.7 s after the change;
# moved away and back within a second, it starts again after 3.7 s; unreadable, it is stopped by the next full read, each
# 20 s; its mirror pod deleted, it is back after 0.02 s, by force only after 60 to 90 s, and the container never notices.
duration: 10m
cluster: {topology: single, workers: 1}
files:
  worker-1:
    one.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: st, annotations: {container.ksim.dev/c: stops=2s}}
      spec: {containers: [{name: c, image: "app:1"}]}
    two.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: st, annotations: {container.ksim.dev/c: stops=2s}}
      spec: {containers: [{name: c, image: "other:1"}]}
    bad.yaml: "kind: [Pod"
steps:
  - {name: written, at: 30s, on: worker-1, run: cp one.yaml /etc/kubernetes/manifests/st.yaml}
  - {name: changed, at: 1m, on: worker-1, run: cp two.yaml /etc/kubernetes/manifests/st.yaml}
  - {name: moved away and back, at: 2m, on: worker-1, run: "mv /etc/kubernetes/manifests/st.yaml /root/st.yaml && sleep 0.5 && mv /root/st.yaml /etc/kubernetes/manifests/st.yaml"}
  - {name: its mirror is deleted, at: 3m, run: kubectl delete pod st-worker-1}
  - {name: and by force, at: 4m, run: kubectl delete pod st-worker-1 --force --grace-period=0}
  - {name: broken, at: 7m, on: worker-1, run: cp bad.yaml /etc/kubernetes/manifests/st.yaml}
  - {name: good again, at: 8m, on: worker-1, run: cp two.yaml /etc/kubernetes/manifests/st.yaml}
  - {name: removed, at: 9m, on: worker-1, run: rm /etc/kubernetes/manifests/st.yaml}
expect:
  - {name: it runs at once, eventually: 'pods.ready().exists(p, p.metadata.name == "st-worker-1")', between: [30s, 30s200ms]}
  - {name: the change stops it, eventually: 't > duration("1m") && !machines["worker-1"].containers.exists(c, c.pod == "st-worker-1" && c.running)', between: [1m2s, 1m2s200ms]}
  - {name: and another starts, eventually: 't > duration("1m2s") && machines["worker-1"].containers.exists(c, c.pod == "st-worker-1" && c.running)', between: [1m10s, 1m17s]}
  - {name: with a mirror of its own, at: 1m20s, that: 'pods.ready().exists(p, p.metadata.name == "st-worker-1" && p.spec.containers[0].image == "other:1")'}
  - {name: moved and back it stops as well, eventually: 't > duration("2m") && !machines["worker-1"].containers.exists(c, c.pod == "st-worker-1" && c.running)', between: [2m2s, 2m2s200ms]}
  - {name: and starts again, eventually: 't > duration("2m2s") && machines["worker-1"].containers.exists(c, c.pod == "st-worker-1" && c.running && c.restarts == 1)', between: [2m2s200ms, 2m6s200ms]}
  - {name: a deleted mirror is there again, at: 3m1s, that: 'pods.exists(p, p.metadata.name == "st-worker-1" && !has(p.metadata.deletionTimestamp))'}
  - {name: one deleted by force comes at the pod's next sync, eventually: 't > duration("4m1s") && pods.exists(p, p.metadata.name == "st-worker-1")', between: [4m2s, 5m32s]}
  - {name: the container ran all the time, always: 'machines["worker-1"].containers.exists(c, c.pod == "st-worker-1" && c.running && c.restarts == 1)', between: [2m10s, 7m]}
  - {name: a broken one is stopped by the next full read, eventually: 't > duration("7m") && !machines["worker-1"].containers.exists(c, c.pod == "st-worker-1" && c.running)', between: [7m2s, 7m22s500ms]}
  - {name: and starts when it is mended, eventually: 't > duration("8m") && machines["worker-1"].containers.exists(c, c.pod == "st-worker-1" && c.running)', between: [8m, 8m200ms]}
  - {name: removed, eventually: 't > duration("9m") && !machines["worker-1"].containers.exists(c, c.pod == "st-worker-1" && c.running)', between: [9m2s, 9m2s200ms]}
  - {name: and forgotten, finally: '!pods.exists(p, p.metadata.name == "st-worker-1")'}
