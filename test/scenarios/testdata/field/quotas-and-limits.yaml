# A namespace's LimitRange completes and refuses pods, its ResourceQuota counts what there is and refuses what is too much.
ksim: 1
name: quotas-and-limits
cluster: {topology: single, workers: 2}
files:
  admin:
    limits.yaml: |
      apiVersion: v1
      kind: ResourceQuota
      metadata: {name: team}
      spec: {hard: {pods: "3", limits.cpu: "2", services: "1", count/deployments.apps: "2", persistentvolumeclaims: "0"}}
      ---
      apiVersion: v1
      kind: LimitRange
      metadata: {name: sizes}
      spec: {limits: [{type: Container, default: {cpu: 500m}, max: {cpu: "1"}}]}
    big.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: big}
      spec: {containers: [{name: c, image: nginx, resources: {limits: {cpu: 1500m}}}]}
    claim.yaml: |
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - {at: 1s, run: "kubectl create quota strict --hard=limits.memory=1Gi"}
  - at: 3s
    run: kubectl run early --image nginx
    exit: 1
    output: 'Error from server \(Forbidden\): pods "early" is forbidden: failed quota: strict: must specify limits.memory for: early'
  - {at: 4s, run: kubectl delete quota strict}
  - {at: 5s, run: kubectl apply -f limits.yaml}
  - {at: 10s, run: kubectl create deployment web --image nginx --replicas 5}
  - {at: 20s, run: kubectl get deploy web, output: 'web +3/5'}
  - at: 21s
    run: "kubectl get pods -o jsonpath='{.items[0].metadata.annotations}'"
    output: 'LimitRanger plugin set: cpu request for container nginx; cpu limit for container nginx'
  - at: 22s
    run: kubectl get events --field-selector reason=FailedCreate
    output: 'is forbidden: exceeded quota: team, requested: pods=1, used: pods=3, limited: pods=3'
  - {at: 23s, run: kubectl apply -f big.yaml, exit: 1, output: 'maximum cpu usage per Container is 1, but limit is 1500m'}
  - at: 24s
    run: kubectl apply -f claim.yaml
    exit: 1
    output: 'exceeded quota: team, requested: persistentvolumeclaims=1, used: persistentvolumeclaims=0, limited: persistentvolumeclaims=0'
  - {at: 25s, run: kubectl describe quota team, output: 'limits.cpu +1500m +2\npersistentvolumeclaims +0 +0\npods +3 +3'}
  - name: a change is charged, too
    at: 26s
    run: |
      kubectl create quota ports --hard services.nodeports=0; sleep 1
      kubectl label service kubernetes a=b && kubectl patch service kubernetes -p '{"spec": {"type": "NodePort"}}'
    exit: 1
    output: '(?s)labeled.*exceeded quota: ports, requested: services.nodeports=1, used: services.nodeports=0'
  - {at: 30s, run: kubectl delete deployment web}
  - {at: 50s, run: kubectl describe quota team, output: 'count/deployments.apps +0 +2\nlimits.cpu +0 +2'}
duration: 1m
