# The API server refuses malformed patches and negative limits of a CronJob, and keeps running.
ksim: 1
name: hostile-patches
cluster: {controlPlanes: 1, workers: 1}
duration: 5s
steps:
  - {at: 1s, run: "kubectl create cronjob tick --image=busybox --schedule='0 3 * * *'"}
  - run: |
      kubectl patch cronjob tick -p '{"spec": {"failedJobsHistoryLimit": -1}}' 2>&1 |
        grep 'spec.failedJobsHistoryLimit: Invalid value: -1: must be greater than or equal to 0'
  - run: |
      kubectl patch node worker-1 --subresource=status -p '{"status": {"conditions": [{"type": {}}]}}' 2>&1 |
        grep 'the patch cannot be applied'
  - run: |
      kubectl apply -f - <<EOF
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: things.example.com}
      spec:
        group: example.com
        scope: Cluster
        names: {kind: Thing, plural: things}
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
      EOF
  - run: |
      kubectl patch crd things.example.com -p '{"kind": 1}' 2>&1 | grep 'no kind'
  - run: |
      kubectl patch crd things.example.com -p '{"metadata": {"labels": {"a": "b"}}}' | grep patched
