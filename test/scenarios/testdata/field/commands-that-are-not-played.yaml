# An init container, a Job and a script in a pod that runs once end after a moment if ksim cannot play their commands, and
# whoever makes them is told. Loops that nothing leaves do not end.
ksim: 1
name: commands-that-are-not-played
duration: 30s
cluster: {workers: 1}
files:
  admin:
    pods.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: prepared}
      spec:
        initContainers: [{name: copy, image: example.com/tools, command: [sh, -c, "fill-cache /tools/x && chmod +x /tools/x"]}]
        containers: [{name: c, image: nginx}]
      ---
      apiVersion: batch/v1
      kind: Job
      metadata: {name: writer}
      spec:
        template:
          spec:
            restartPolicy: Never
            containers: [{name: c, image: registry.example.com/migrate:3}]
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: with-sidecar}
      spec:
        initContainers: [{name: proxy, image: envoy, restartPolicy: Always}]
        containers: [{name: c, image: nginx}]
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: once}
      spec:
        restartPolicy: Never
        containers: [{name: c, image: example.com/data, command: [sh, -c, "migrate-data && echo done"]}]
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: load}
      spec:
        restartPolicy: Never
        containers: [{name: c, image: busybox, command: [sh, -c, "while true; do wget -qO- http://web; done"]}]
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: server-once}
      spec: {restartPolicy: OnFailure, containers: [{name: c, image: nginx}]}
steps:
  - at: 1s
    run: kubectl apply -f pods.yaml
    output: 'does not run fill-cache of the init container copy: it is assumed to end with status 0 after 2s\n(.*\n)*.*does not run the program of the container c'
expect:
  - name: the pod runs after its init container
    eventually: pods.exists(p, p.metadata.name == "prepared" && p.status.phase == "Running")
    between: [3s, 6s]
  - name: the Job completes
    eventually: pods.exists(p, p.metadata.name.startsWith("writer-") && p.status.phase == "Succeeded")
    between: [3s, 6s]
  - name: the sidecar runs on
    finally: pods.exists(p, p.metadata.name == "with-sidecar" && p.status.initContainerStatuses[0].started)
  - name: a script ends in a pod that runs once
    eventually: pods.exists(p, p.metadata.name == "once" && p.status.phase == "Succeeded")
    between: [3s, 6s]
  - name: a loop without an end and a server run on
    finally: pods.filter(p, p.metadata.name in ["load", "server-once"]).all(p, p.status.phase == "Running")
