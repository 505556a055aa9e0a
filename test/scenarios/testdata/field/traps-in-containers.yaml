# A trap runs when the foreground command has ended, or at once in wait (bash(1), SIGNALS). A container whose shell does
# not get to its trap is killed after the grace period of 30 s.
ksim: 1
name: traps-in-containers
duration: 1m
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: scripts}
    data: {run.sh: "#!/bin/sh\ntrap 'exit 0' TERM\nsleep 3600 & wait\n"}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: foreground}
    spec:
      containers: [{name: c, image: busybox, command: [sh, -c, "trap 'exit 0' TERM; sleep 3600"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: waiting}
    spec:
      containers: [{name: c, image: busybox, command: [sh, -c, "trap 'exit 0' TERM; sleep 3600 & wait"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: errexit}
    spec:
      containers: [{name: c, image: busybox, command: [sh, -ec, "trap 'sleep 3600' TERM; sleep 3600 & wait"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: reset}
    spec:
      containers: [{name: c, image: busybox, command: [sh, -c, "trap 'exit 0' TERM; trap - TERM; sleep 3600 & wait"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: file}
    spec:
      containers: [{name: c, image: busybox, command: [sh, /scripts/run.sh], volumeMounts: [{name: s, mountPath: /scripts}]}]
      volumes: [{name: s, configMap: {name: scripts, defaultMode: 493}}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: shebang}
    spec:
      containers: [{name: c, image: busybox, command: [/scripts/run.sh], volumeMounts: [{name: s, mountPath: /scripts}]}]
      volumes: [{name: s, configMap: {name: scripts, defaultMode: 493}}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: exec}
    spec:
      containers: [{name: c, image: busybox, command: [sh, -c, "exec sh /scripts/run.sh"], volumeMounts: [{name: s, mountPath: /scripts}]}]
      volumes: [{name: s, configMap: {name: scripts, defaultMode: 493}}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: child}
    spec:
      containers: [{name: c, image: busybox, command: [sh, -c, "sh /scripts/run.sh; true"], volumeMounts: [{name: s, mountPath: /scripts}]}]
      volumes: [{name: s, configMap: {name: scripts, defaultMode: 493}}]
steps:
  - {at: 10s, run: kubectl delete pods --all --wait=false}
expect:
  - {name: foreground is killed, eventually: '!pods.exists(p, p.metadata.name == "foreground")', between: [39s, 45s]}
  - {name: waiting stops at once, eventually: '!pods.exists(p, p.metadata.name == "waiting")', between: [10s, 15s]}
  - {name: errexit is killed, eventually: '!pods.exists(p, p.metadata.name == "errexit")', between: [39s, 45s]}
  - {name: reset is killed, eventually: '!pods.exists(p, p.metadata.name == "reset")', between: [39s, 45s]}
  - {name: file stops at once, eventually: '!pods.exists(p, p.metadata.name == "file")', between: [10s, 15s]}
  - {name: shebang stops at once, eventually: '!pods.exists(p, p.metadata.name == "shebang")', between: [10s, 15s]}
  - {name: exec stops at once, eventually: '!pods.exists(p, p.metadata.name == "exec")', between: [10s, 15s]}
  - {name: child is killed, eventually: '!pods.exists(p, p.metadata.name == "child")', between: [39s, 45s]}
