# A variable for an annotation that the pod lacks is set and empty, also if the pod has no annotations at all.
ksim: 1
name: downward-api-of-missing-annotation
duration: 1m
cluster: {topology: single, workers: 1}
steps:
  - name: a pod without annotations is created
    at: 0s
    run: |
      kubectl create -f - <<END
      apiVersion: v1
      kind: Pod
      metadata: {name: app}
      spec:
        containers:
          - name: app
            image: nginx
            env: [{name: OWNER, valueFrom: {fieldRef: {fieldPath: "metadata.annotations['owner']"}}}]
      END
  - {name: the variable is set, at: 40s, run: kubectl exec app -- env, output: "OWNER="}
