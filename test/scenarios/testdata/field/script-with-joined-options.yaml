# Only "sh -c" was recognized as a script: with "sh -ec", the form that many charts use, a pod ran for ever.
ksim: 1
name: script-with-joined-options
duration: 1m
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: plain}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "example.org/shop:1", command: [sh, -c, "migrate up; echo done"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: joined}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "example.org/shop:1", command: [sh, -ec, "migrate up; echo done"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: reversed}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "example.org/shop:1", command: [/bin/ash, -cx, "migrate up"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: apart}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "example.org/shop:1", command: [sh, -e, -c, --], args: ["migrate up"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: strict}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "example.org/shop:1", args: [bash, --noprofile, -euo, pipefail, -c, "migrate up"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: env}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "example.org/shop:1", command: [/usr/bin/env, bash, -ec, "migrate up"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: named}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "example.org/shop:1", command: [sh, -ec, 'test "$0 $1" = "zero one"', zero, one]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: errexit}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "example.org/shop:1", command: [sh, -ec, "migrate up; false; true"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: pipefail}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: "example.org/shop:1", command: [bash, -euo, pipefail, -c, "false | cat; true"]}]
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: probed}
    spec:
      containers:
        - name: c
          image: bash
          command: [sleep, "3600"]
          lifecycle: {postStart: {exec: {command: [bash, -euo, pipefail, -c, "touch /tmp/up"]}}}
          readinessProbe: {exec: {command: [bash, -euo, pipefail, -c, "cat /tmp/up | cat"]}}
expect:
  - {name: plain ends, finally: 'pods.exists(p, p.metadata.name == "plain" && p.status.phase == "Succeeded")'}
  - {name: joined ends, finally: 'pods.exists(p, p.metadata.name == "joined" && p.status.phase == "Succeeded")'}
  - {name: reversed ends, finally: 'pods.exists(p, p.metadata.name == "reversed" && p.status.phase == "Succeeded")'}
  - {name: apart ends, finally: 'pods.exists(p, p.metadata.name == "apart" && p.status.phase == "Succeeded")'}
  - {name: strict ends, finally: 'pods.exists(p, p.metadata.name == "strict" && p.status.phase == "Succeeded")'}
  - {name: env ends, finally: 'pods.exists(p, p.metadata.name == "env" && p.status.phase == "Succeeded")'}
  - {name: named ends, finally: 'pods.exists(p, p.metadata.name == "named" && p.status.phase == "Succeeded")'}
  - {name: errexit ends, finally: 'pods.exists(p, p.metadata.name == "errexit" && p.status.phase == "Failed")'}
  - {name: pipefail ends, finally: 'pods.exists(p, p.metadata.name == "pipefail" && p.status.phase == "Failed")'}
  - {name: hooks and probes take options, finally: 'pods.filter(p, p.metadata.name == "probed").ready().size() == 1'}
