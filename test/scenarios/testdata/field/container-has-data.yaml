# The data of data= lives on its volume. It survives an upgrade, kubeadm reset and a lost disk, and reaches a new replica.
# Neither an empty volume nor another image has it, and clients with needs= notice.
# Source: docs/scenarios.md, "What runs on it"
ksim: 1
name: container-has-data
cluster: {workers: 3}
manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      serviceName: db
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}, annotations: {container.ksim.dev/db: "data=/data/orders"}}
        spec: {containers: [{name: db, image: "postgres:17", volumeMounts: [{name: data, mountPath: /data}]}]}
      volumeClaimTemplates:
        - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: db}
    spec: {selector: {app: db}, ports: [{port: 5432}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: shop, labels: {app: shop}, annotations: {container.ksim.dev/shop: "needs=db:5432/orders"}}
    spec: {nodeName: cp-1, containers: [{name: shop, image: "nginx:1.28"}]}
steps:
  - {name: an upgrade, at: 10s, run: kubectl set image statefulset/db db=postgres:17.6}
  - name: a reset and a lost disk
    at: 1m
    run: |
      node=$(kubectl get pod db-0 -o jsonpath='{.spec.nodeName}')
      ssh $node kubeadm reset --force
      fault lose-disk $node
      fault crash $node
      kubectl taint node $node node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
  - {name: a second replica, at: 4m, run: kubectl scale statefulset db --replicas=2}
  - {name: one replica again, at: 5m, run: kubectl scale statefulset db --replicas=1}
  - {name: another image, at: 5m30s, run: kubectl set image statefulset/db db=redis:8}
  - {name: the image again, at: 6m30s, run: kubectl set image statefulset/db db=postgres:17}
  - {name: an empty volume, at: 7m30s, run: "kubectl delete pvc data-db-0 --wait=false\nkubectl delete pod db-0"}
  - {at: 9m, run: kubectl logs db-0, output: 'the data in /data/orders is missing'}
  - {run: kubectl logs shop, output: 'cannot reach db:5432: the server does not have the data "orders"'}
expect:
  - {name: the upgrade keeps the data, at: 50s, that: 'podsOf("db").serving("postgres:17.6").size() == 1 && pods.serving("nginx").size() == 1'}
  - {name: a version is matched by whole parts, at: 50s, that: 'pods.serving("postgres:17").size() == 1 && pods.serving("postgres:1").size() == 0'}
  - {name: the volume outlives its machine, at: 3m50s, that: 'podsOf("db").serving("postgres").size() == 1 && pods.serving("nginx").size() == 1'}
  - {name: the replica copies the data, at: 4m50s, that: 'podsOf("db").serving("postgres").size() == 2'}
  - {name: another image cannot read it, at: 6m20s, that: 'podsOf("db").ready().size() == 1 && pods.serving("redis").size() == 0'}
  - {name: the data is still there, at: 7m20s, that: 'podsOf("db").serving("postgres").size() == 1 && pods.serving("nginx").size() == 1'}
  - name: an empty database is ready, but does not serve
    finally: 'podsOf("db").ready().size() == 1 && pods.serving("postgres").size() == 0 && pods.serving("nginx").size() == 0'
