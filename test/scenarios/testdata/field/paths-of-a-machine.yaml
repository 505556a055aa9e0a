# Pods that mount what every Linux machine has start; what it has not keeps them waiting.
# also: path=/sys/fs/cgroup
# also: path=/var/run/containerd/containerd.sock type=Socket
# also: path=/var/log/pods
# also: path=/dev/null type=CharDevice
# also: path=/etc/machine-id type=File
# also: path=/var/run/docker.sock type=Socket runs=false
# also: path=/etc/hostname type=Directory runs=false
# also: path=/dev/null type=File runs=false
ksim: 1
name: paths-of-a-machine
duration: 10s
params: {path: /proc, type: Directory, runs: true}
cluster: {workers: 1}
files:
  admin:
    pod.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: agent}
      spec:
        containers: [{name: c, image: nginx, volumeMounts: [{name: v, mountPath: /v}]}]
        volumes: [{name: v, hostPath: {path: PATH, type: TYPE}}]
steps:
  - {at: 0s, run: 'sed -i "s#PATH#${path}#; s/TYPE/${type}/" pod.yaml && kubectl apply -f pod.yaml'}
expect:
  - {name: it runs if the machine has that, finally: '(pods.running().size() == pods.size()) == ${runs}'}
