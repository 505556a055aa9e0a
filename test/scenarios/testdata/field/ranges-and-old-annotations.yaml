# API servers refuse what lies outside the cluster's ranges, and old annotations still count.
ksim: 1
name: ranges-and-old-annotations
duration: 20s
cluster: {topology: single, workers: 1}
files:
  admin:
    service.sh: |
      echo "{apiVersion: v1, kind: Service, metadata: {name: s}, spec: {selector: {a: b}, $1}}" | kubectl apply -f -
    old.yaml: |
      apiVersion: v1
      kind: PersistentVolume
      metadata: {name: slow, annotations: {volume.beta.kubernetes.io/storage-class: slow}}
      spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data}}
      ---
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data, annotations: {volume.beta.kubernetes.io/storage-class: slow}}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - {at: 1s, run: "sh service.sh 'type: NodePort, ports: [{port: 80, nodePort: 8080}]'", exit: 1, output: 'nodePort: Invalid value: 8080: provided port is not in the valid range. The range of valid ports is 30000-32767'}
  - {after: 0s, run: "sh service.sh 'clusterIP: 10.0.0.10, ports: [{port: 80}]'", exit: 1, output: 'failed to allocate IP 10.0.0.10: the provided network does not match the current range'}
  - {after: 0s, run: "sh service.sh 'ipFamilies: [IPv6], ports: [{port: 80}]'", exit: 1, output: 'spec.ipFamilies\[0\]: Invalid value: "IPv6": not configured on this cluster'}
  - {after: 0s, run: "sh service.sh 'ipFamilyPolicy: RequireDualStack, ports: [{port: 80}]'", exit: 1, output: this cluster is not configured for dual-stack services}
  - {after: 0s, run: "sh service.sh 'type: ExternalName, externalName: example.com'"}
  - name: a Service that is no ExternalName any more gets an address
    after: 0s
    run: "sh service.sh 'type: LoadBalancer, allocateLoadBalancerNodePorts: false, ipFamilyPolicy: PreferDualStack, ports: [{port: 80}]'; kubectl get service s"
    output: 'LoadBalancer +10\.\S+ +<pending> +80/TCP'
  - {after: 0s, run: kubectl apply -f old.yaml; sleep 2; kubectl get pvc, output: 'data +Bound +slow +1Gi +RWO +slow'}
  - after: 0s
    run: kubectl run p --image nginx --annotations container.apparmor.security.beta.kubernetes.io/other=unconfined
    exit: 1
    output: 'Invalid value: "other": container not found'
