# A volume with a volumeClaimTemplate gets a claim that belongs to the pod and goes with it; a claim of that name that is
# not the pod's keeps the pod waiting.
ksim: 1
name: volumes-with-claims-of-their-own
duration: 90s
cluster: {controlPlanes: 1, workers: 1}
files:
  admin:
    scratch.yaml: |
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: cache}
      spec:
        selector: {matchLabels: {app: cache}}
        template:
          metadata: {labels: {app: cache}}
          spec:
            containers: [{name: cache, image: example.com/cache, volumeMounts: [{name: scratch, mountPath: /scratch}]}]
            volumes:
            - name: scratch
              ephemeral:
                volumeClaimTemplate:
                  metadata: {labels: {kind: scratch}}
                  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      ---
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: taken-scratch}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: taken}
      spec:
        containers: [{name: a, image: example.com/a}]
        volumes:
        - name: scratch
          ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}
steps:
  - {at: 0s, run: kubectl apply -f scratch.yaml}
  - {at: 30s, run: kubectl get pods -l app=cache, output: 'cache-\w+ +1/1 +Running'}
  - {at: 31s, run: kubectl get pvc -l kind=scratch, output: 'cache-\w+-scratch +Bound .* 1Gi'}
  - {at: 32s, run: kubectl get events, output: 'ephemeral volume scratch: PVC default/taken-scratch was not created for pod default/taken \(pod is not owner\)'}
  - {at: 32s, run: kubectl get pod taken, output: 'taken +0/1 +Pending'}
  - {at: 33s, run: kubectl delete pvc -l kind=scratch --wait=false}
  - {at: 50s, run: kubectl get pods -l app=cache, output: 'cache-\w+ +1/1 +Running'}
  - {at: 51s, run: kubectl delete daemonset cache}
  - {at: 80s, run: kubectl get pvc -l kind=scratch, output: No resources found}
