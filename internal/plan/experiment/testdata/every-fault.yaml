ksim: 1
name: every-fault
duration: 3s
cluster: {controlPlanes: 3, workers: 2, zones: [a, b]}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: db}
    spec:
      nodeSelector: {kubernetes.io/hostname: worker-2}
      containers: [{name: postgres, image: postgres}]
traffic: [{name: reads, api: read}]
steps:
  - at: 0s
    run: |
      fault kill pod/db
      fault kill kubelet@worker-2
      fault pause kube-scheduler@cp-2 --for 1m30s
      fault slow-link cp-1 cp-2 200ms --jitter=50ms
      fault drop-link cp-1 cp-3 20%
      fault partition admin,worker-1 cp-3 --one-way
      fault partition worker-2 lb-1 --reject
      fault slow-disk cp-3 500ms
      fault full-disk worker-2
      fault skew-clock worker-1 -30s
      fault isolate worker-2
      fault crash worker-1
      fault reboot lb-1
  - at: 2s
    run: fault heal cp-3; fault start zone/a
