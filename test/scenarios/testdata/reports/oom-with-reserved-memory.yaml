# On 8 GB nodes with 2 GB reserved, stress pods used up the memory; they restarted, the events showed System OOM, and the node stayed
# Ready. The number of pods is not given; here they exceed what is allocatable, but not the machine.
# Source: https://github.com/kubernetes/kubernetes/issues/74706
ksim: 1
name: oom-with-reserved-memory
duration: 4m
cluster: {kubernetes: v1.12.5, topology: single, workers: [{name: worker-1, memory: 8Gi}, {name: worker-2, memory: 8Gi}]}
steps:
  - name: memory is reserved
    on: admin
    run: |
      for m in worker-1 worker-2; do
        ssh $m "echo 'KUBELET_EXTRA_ARGS=--kube-reserved=cpu=100m,memory=2Gi --eviction-hard=memory.available<100Mi' > /etc/default/kubelet; systemctl restart kubelet"
      done; sleep 30
  - name: the pods want more than is left for them
    on: admin
    run: |
      kubectl apply -f - <<EOT
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: hog}
      spec:
        replicas: 18
        selector: {matchLabels: {app: hog}}
        template:
          metadata: {labels: {app: hog}}
          spec:
            containers: [{name: c, image: polinux/stress, command: [stress, --vm, "1", --vm-bytes, 800M, --vm-hang, "0"]}]
      EOT
      sleep 180; kubectl get pods; kubectl get events | grep -iE 'oom|evict' | tail
    output: 'System OOM encountered'
expect:
  - {name: pods restart, eventually: 'podsOf("hog").exists(p, p.status.?containerStatuses.orValue([]).exists(c, c.restartCount > 0))'}
  - {name: the nodes stay Ready, always: 'nodes.all(n, nodes[n].ready == "True")', between: [1m, 4m]}
