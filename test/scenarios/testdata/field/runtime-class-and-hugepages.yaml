# A RuntimeClass adds its overhead and scheduling rules to a pod. Quotas count the overhead, and huge pages.
ksim: 1
name: runtime-class-and-hugepages
duration: 30s
cluster: {controlPlanes: 1, workers: 2}
steps:
  - at: 0s
    run: |
      kubectl taint node worker-2 sandbox=true:NoSchedule
      kubectl create quota small --hard requests.cpu=2,hugepages-2Mi=2Mi
      kubectl apply -f - <<END
      {apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: kata}, handler: kata, overhead: {podFixed: {cpu: 250m}},
        scheduling: {nodeSelector: {kubernetes.io/hostname: worker-2}, tolerations: [{key: sandbox, operator: Exists}]}}
      END
      pod() { kubectl apply -f - <<END
      {apiVersion: v1, kind: Pod, metadata: {name: $1},
        spec: {$2, containers: [{name: c, image: nginx, resources: {limits: {cpu: 100m, $3}}}]}}
      END
      }
  - {at: 5s, run: "pod sandboxed 'runtimeClassName: kata'"}
  - {at: 15s, run: kubectl get pods -o wide, output: 'sandboxed +1/1 .*worker-2'}
  - {at: 16s, run: kubectl get quota, output: 'requests.cpu: 350m/2'}
  - at: 17s
    run: "pod elsewhere 'runtimeClassName: kata, nodeSelector: {kubernetes.io/hostname: worker-1}' 2>&1 || true"
    output: 'conflict: runtimeClass.scheduling.nodeSelector\[kubernetes.io/hostname\] = worker-2; pod.spec.* = worker-1'
  - at: 18s
    run: "pod huge 'restartPolicy: Never' 'hugepages-2Mi: 4Mi' 2>&1 || true"
    output: 'exceeded quota: small, requested: hugepages-2Mi=4Mi'
