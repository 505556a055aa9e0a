ksim: 1
name: two-causes
cluster: {controlPlanes: 1, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.28"}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
traffic: [{name: users, service: web}]
steps:
  - {run: kubectl scale deployment web --replicas 0}
  - {run: ssh worker-2 systemctl disable --now kubelet}
  - {when: 'nodes["worker-2"].ready != "True"', run: "true"}
task: Users get errors, and a node is NotReady.
then: [{name: worker-2 is rebooted, run: fault reboot worker-2}]
grade:
  - {name: users are served, points: 2, finally: 'traffic["users"].up'}
  - {name: all nodes are Ready, points: 2, finally: 'nodes.all(n, nodes[n].ready == "True")'}
solutions:
  - name: enabled and scaled up
    run: |
      ssh worker-2 systemctl enable --now kubelet
      kubectl scale deployment web --replicas 1
wrong:
  - name: the kubelet is only started
    run: |
      ssh worker-2 systemctl start kubelet
      kubectl scale deployment web --replicas 1
      sleep 30
    fails: all nodes are Ready
causes:
  - name: kubelet-disabled
    title: The kubelet on worker-2 was <b>disabled</b>
    explanation: A disabled unit does not start at boot.
    evidence:
      - {run: kubectl get nodes, shows: NotReady}
      - {run: ssh worker-2 systemctl status kubelet, shows: "; disabled|inactive"}
    repair: ssh worker-2 systemctl enable --now kubelet
  - name: scaled-to-zero
    title: The Deployment was scaled to 0
    evidence: [{run: kubectl get deployment web, shows: 0/0}]
