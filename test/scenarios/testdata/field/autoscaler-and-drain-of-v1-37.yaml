# Since v1.37, an autoscaler acts as soon as it is created or changed, and the dry run of a drain does not wait for deleted pods.
ksim: 1
name: autoscaler-and-drain-of-v1-37
duration: 30s
cluster: {kubernetes: v1.37, controlPlanes: 1, workers: 1}
steps:
  - {at: 0s, run: kubectl create deployment web --image nginx && kubectl autoscale deployment web --min 3 --max 9}
  - {at: 3s, run: kubectl get deployment web, output: '/3 '}
  - at: 4s
    run: kubectl patch hpa web -p '{"spec":{"minReplicas":6}}'
  - {at: 7s, run: kubectl get deployment web, output: '/6 '}
  - {at: 8s, run: kubectl get hpa web -o yaml, output: 'observedGeneration: 2'}
  - {at: 10s, run: kubectl drain worker-1 --disable-eviction --dry-run=server --timeout 10s}
