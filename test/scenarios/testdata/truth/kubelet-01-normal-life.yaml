ksim: 1
name: kubelet-01-normal-life
title: Pods come and go on a healthy node
# Recorded, from the binding: Ready after 0.45 s, 1.8 s with a pull of 1 s, 2.6 s with an init container of 2 s. From the
# deletion: one that takes 2 s to stop has Succeeded after 2.03 s and is gone after 2.84 s; one that ignores SIGTERM
# is killed after its grace of 30 s and gone after 30.9 s; a forced one is gone at once, its container 2 s later.
duration: 2m
cluster: {topology: single, workers: 1}
files:
  admin:
    pods.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: present, annotations: {container.ksim.dev/c: stops=2s}}
      spec: {nodeName: worker-1, containers: [{name: c, image: "app:1"}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: pull, annotations: {container.ksim.dev/c: pulls=1s stops=never}}
      spec: {nodeName: worker-1, containers: [{name: c, image: "other:1"}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: init, annotations: {container.ksim.dev/first: runs=2s, container.ksim.dev/c: stops=never}}
      spec:
        nodeName: worker-1
        initContainers: [{name: first, image: "app:1"}]
        containers: [{name: c, image: "app:1"}]
steps:
  - {name: pods come, at: 20s, run: kubectl apply -f pods.yaml}
  - {name: they are deleted, at: 50s, run: "kubectl delete pod present pull --wait=false"}
  - {name: one by force, at: 52s, run: "kubectl delete pod init --force --grace-period=0"}
expect:
  - {name: the image is there, eventually: 'pods.ready().exists(p, p.metadata.name == "present")', between: [20s250ms, 20s800ms]}
  - {name: a pull of 1 s, eventually: 'pods.ready().exists(p, p.metadata.name == "pull")', between: [21s250ms, 22s]}
  - name: the other containers wait for the init container
    at: 21s
    that: 'pods.exists(p, p.metadata.name == "init" && p.status.phase == "Pending" && p.status.containerStatuses[0].state.waiting.reason == "PodInitializing")'
  - {name: an init container of 2 s, eventually: 'pods.ready().exists(p, p.metadata.name == "init")', between: [22s300ms, 23s700ms]}
  - {name: Ready while it stops, always: 'pods.terminating().ready().exists(p, p.metadata.name == "present")', between: [50s500ms, 51s900ms]}
  - name: stopped, it has Succeeded
    eventually: 'pods.exists(p, p.metadata.name == "present" && p.status.phase == "Succeeded")'
    between: [52s, 52s200ms]
  - name: then its object goes (0.8 s later)
    eventually: 't > duration("50s") && !pods.exists(p, p.metadata.name == "present")'
    between: [52s050ms, 53s300ms]
  - {name: the grace period is waited for, always: 'pods.exists(p, p.metadata.name == "pull" && p.status.phase == "Running")', between: [50s500ms, 1m20s]}
  - name: killed, it has Failed, and goes
    eventually: 't > duration("50s") && !pods.exists(p, p.metadata.name == "pull")'
    between: [1m20s050ms, 1m21s300ms]
  - {name: the forced one is gone at once, at: 52s500ms, that: '!pods.exists(p, p.metadata.name == "init")'}
  - name: its container gets 2 s
    always: 'machines["worker-1"].containers.exists(c, c.pod == "init" && c.name == "c" && c.running)'
    between: [52s500ms, 53s900ms]
  - {name: and no more, at: 55s, that: '!machines["worker-1"].containers.exists(c, c.pod == "init" && c.running)'}
