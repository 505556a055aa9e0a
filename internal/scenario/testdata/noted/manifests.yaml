ksim: 1
name: noted
cluster: {kubernetes: v1.28, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: List
    items:
      - apiVersion: rbac.authorization.k8s.io/v1
        kind: Role
        metadata: {name: reader}
        rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
      - apiVersion: batch/v1
        kind: CronJob
        metadata: {name: tick}
        spec:
          schedule: "* * * * *"
          jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          hostPID: true
          securityContext: {runAsNonRoot: true, runAsUser: 1000}
          initContainers: [{name: side, image: i, restartPolicy: Always}]
          containers:
            - name: web
              image: nginx
              resources: {limits: {memory: 64Mi}}
              lifecycle:
                preStop:
                  exec: {command: [nginx, -s, quit]}
          volumes:
            - {name: a, nfs: {server: x, path: /}}
            - {name: b, nfs: {server: x, path: /}}
  - beside.yaml
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: waits, annotations: {container.ksim.dev/migrates: "runs=2s"}}
    spec:
      initContainers:
      - {name: resolves, image: busybox, command: [sh, -c, "until nslookup db; do sleep 1; done"]}
      - {name: migrates, image: app}
      - {name: proxy, image: envoy, restartPolicy: Always}
      containers: [{name: c, image: app}]
files:
  admin:
    later.yaml: |
      apiVersion: node.k8s.io/v1
      kind: RuntimeClass
      metadata: {name: gvisor}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: Broken}
      spec: {runtimeClassName: gvisor}
    notes.txt: "apiVersion: v1"
