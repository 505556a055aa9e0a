# Pods for exec, attach, logs and port-forward.
ksim: 1
name: streams
cluster: {topology: single, workers: 1}
manifests:
  - |
    {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: c, image: nginx}]}}
    ---
    {apiVersion: v1, kind: Pod, metadata: {name: redis}, spec: {containers: [{name: c, image: redis}]}}
    ---
    {apiVersion: v1, kind: Pod, metadata: {name: mine},
     spec: {containers: [{name: c, image: example.com/mine, ports: [{containerPort: 80}]}]}}
    ---
    {apiVersion: v1, kind: Pod, metadata: {name: tick},
     spec: {containers: [{name: c, image: busybox, command: [sh, -c, 'i=0; while true; do echo tick $((i+=1)); sleep 1; done']}]}}
