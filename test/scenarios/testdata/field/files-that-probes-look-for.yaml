# A container turns sick when its command removes the file that its probe looks for, and is ready when somebody makes it.
ksim: 1
name: files-that-probes-look-for
duration: 100s
cluster: {controlPlanes: 1, workers: 1}
files:
  admin:
    pods.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: sickly}
      spec:
        terminationGracePeriodSeconds: 5
        containers:
        - name: c
          image: busybox
          args: [/bin/sh, -c, "touch /tmp/fine && sleep 20; rm -f /tmp/fine; sleep 600"]
          livenessProbe: {exec: {command: [cat, /tmp/fine]}, periodSeconds: 5}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: waits-for-a-hand}
      spec:
        containers:
        - name: c
          image: busybox
          command: [sleep, "3600"]
          readinessProbe: {exec: {command: [sh, -c, "test -f /tmp/go"]}, periodSeconds: 5}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: server-with-its-own-files}
      spec:
        containers:
        - {name: c, image: example.com/database, readinessProbe: {exec: {command: [cat, /tmp/.ready]}}}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: marks-a-volume}
      spec:
        restartPolicy: Never
        containers: [{name: c, image: busybox, command: [sh], args: [-c, "touch /mnt/done && exit 0 || exit 1"]}]
steps:
  - {at: 0s, run: kubectl apply -f pods.yaml}
  - {at: 15s, run: kubectl get pods, output: '(?s)marks-a-volume +0/1 +Completed.*server-with-its-own-files +1/1 +Running.*sickly +1/1 +Running +0 .*waits-for-a-hand +0/1 +Running'}
  - {at: 20s, run: kubectl exec waits-for-a-hand -- touch /tmp/go}
  - {at: 30s, run: kubectl get pod waits-for-a-hand, output: 1/1}
  - {at: 31s, run: kubectl exec waits-for-a-hand -- rm /tmp/go}
  - {at: 60s, run: kubectl get pods, output: '(?s)sickly +1/1 +Running +1 .*waits-for-a-hand +0/1'}
  - {at: 61s, run: kubectl get events, output: "Liveness probe failed: cat: can't open '/tmp/fine': No such file or directory"}
