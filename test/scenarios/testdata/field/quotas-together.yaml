# A pod that one quota refuses is charged to none. An update can move a pod into the scope of a quota, and a claim can be in a scope.
# Source: pkg/admission/plugin/resourcequota/controller.go of k8s.io/apiserver, pkg/quota/v1/evaluator/core
ksim: 1
name: quotas-together
cluster: {topology: single, workers: 1}
manifests:
  - '{apiVersion: v1, kind: ResourceQuota, metadata: {name: a}, spec: {hard: {pods: 10}}}'
  - '{apiVersion: v1, kind: ResourceQuota, metadata: {name: b}, spec: {hard: {count/pods: 2}}}'
  - '{apiVersion: v1, kind: ResourceQuota, metadata: {name: c}, spec: {hard: {pods: 0}, scopes: [Terminating]}}'
  - |
    {apiVersion: v1, kind: ResourceQuota, metadata: {name: d}, spec: {hard: {persistentvolumeclaims: 0},
      scopeSelector: {matchExpressions: [{scopeName: VolumeAttributesClass, operator: In, values: [gold]}]}}}
steps:
  - {at: 1s, run: kubectl create deployment web --image nginx --replicas 8}
  - {at: 30s, run: kubectl get quota a, output: 'pods: 2/10'}
  - run: 'kubectl patch $(kubectl get pods -o name | head -1) -p "spec: {activeDeadlineSeconds: 600}"'
    exit: 1
    output: 'exceeded quota: c'
  - run: |
      echo '{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: x}, spec: {volumeAttributesClassName: gold,
        accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}' | kubectl create -f -
    exit: 1
    output: 'exceeded quota: d'
