apiVersion: v1
kind: Node
metadata: {name: n1}
status:
  addresses: [{type: InternalIP, address: 10.0.0.1}]
  allocatable: {cpu: "4", memory: 8Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
---
{apiVersion: example.com/v1, kind: Queue, metadata: {name: queue, namespace: default, uid: cr, annotations: {ksim.dev/quorum: "2"}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: queue
  namespace: default
  uid: queue
  annotations: {ksim.dev/quorum: majority}
  ownerReferences: [{apiVersion: example.com/v1, kind: Queue, name: queue, uid: cr, controller: true}]
spec:
  replicas: 2
  selector: {matchLabels: {app: queue}}
  template:
    metadata: {labels: {app: queue}}
    spec: {containers: [{name: c, image: nginx}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: queue-0
  namespace: default
  labels: {app: queue}
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: queue, uid: queue, controller: true}]
spec: {nodeName: n1, containers: [{name: c, image: nginx}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: queue-1
  namespace: default
  labels: {app: queue}
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: queue, uid: queue, controller: true}]
spec: {nodeName: n1, containers: [{name: c, image: nginx}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: web
  namespace: default
  uid: web
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: c, image: nginx}], volumes: [{name: d, persistentVolumeClaim: {claimName: shared}}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-0
  namespace: default
  labels: {app: web}
  annotations: {ksim.dev/needs: queue}
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: web, uid: web, controller: true}]
spec: {nodeName: n1, containers: [{name: c, image: nginx}], volumes: [{name: d, persistentVolumeClaim: {claimName: shared}}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nfs
  namespace: default
  uid: nfs
spec:
  replicas: 1
  selector: {matchLabels: {app: nfs}}
  template:
    metadata: {labels: {app: nfs}}
    spec: {containers: [{name: c, image: nginx}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: nfs-0
  namespace: default
  labels: {app: nfs}
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: nfs, uid: nfs, controller: true}]
spec: {nodeName: n1, containers: [{name: c, image: nginx}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Service
metadata: {name: nfs, namespace: default}
spec: {clusterIP: 10.96.0.50, selector: {app: nfs}, ports: [{port: 2049}]}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: shared}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteMany], claimRef: {namespace: default, name: shared}, nfs: {server: 10.96.0.50, path: /}}
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shared, namespace: default}
spec: {volumeName: shared, storageClassName: "", accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: archive}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteMany], claimRef: {namespace: default, name: archive}, nfs: {server: 10.0.0.1, path: /}}
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: archive, namespace: default}
spec: {volumeName: archive, storageClassName: "", accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}
status: {phase: Bound}
---
apiVersion: v1
kind: Pod
metadata: {name: bare, namespace: default, annotations: {ksim.dev/quorum: none}}
spec: {nodeName: n1, containers: [{name: c, image: nginx}]}
status: {phase: Running}
