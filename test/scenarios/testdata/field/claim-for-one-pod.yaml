# A ReadWriteOncePod claim has one user at a time. The next pod starts when that one is gone, or preempts it.
ksim: 1
name: claim-for-one-pod
duration: 3m
cluster: {controlPlanes: 1, workers: 2}
steps:
  - at: 0s
    run: |
      kubectl create priorityclass urgent --value 1000
      kubectl apply -f - <<END
      {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
        spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 1Gi}}}}
      END
      user() { kubectl apply -f - <<END
      {apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {priorityClassName: "$2", containers: [{name: c, image: nginx}],
        volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
      END
      }
      user first
  - {at: 10s, run: user second}
  - {at: 30s, run: kubectl get pods, output: '(?s)first +1/1 .*second +0/1 +Pending'}
  - {at: 31s, run: kubectl get events, output: '2 node.s. unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode'}
  - {at: 32s, run: kubectl delete pod first}
  - {at: 80s, run: kubectl get pods, output: 'second +1/1'}
  - {at: 81s, run: user third urgent}
  - {at: 150s, run: kubectl get pods, output: 'AGE\nthird +1/1 [^\n]*\n$'}
