# A program that ksim does not run, and that may create Secrets, makes those that pods of its namespace wait for. Others
# stay missing.
ksim: 1
name: secrets-of-operators
duration: 20s
cluster: {workers: 1}
files:
  admin:
    app.yaml: |
      apiVersion: v1
      kind: ServiceAccount
      metadata: {name: certs}
      ---
      apiVersion: rbac.authorization.k8s.io/v1
      kind: Role
      metadata: {name: certs}
      rules: [{apiGroups: [""], resources: [secrets], verbs: [get, create]}]
      ---
      apiVersion: rbac.authorization.k8s.io/v1
      kind: RoleBinding
      metadata: {name: certs}
      roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: certs}
      subjects: [{kind: ServiceAccount, name: certs, namespace: default}]
      ---
      apiVersion: batch/v1
      kind: Job
      metadata: {name: certs}
      spec:
        template:
          spec: {restartPolicy: Never, serviceAccountName: "${account}", containers: [{name: c, image: certgen}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: webhook}
      spec:
        containers: [{name: c, image: nginx, volumeMounts: [{name: certs, mountPath: /certs}]}]
        volumes: [{name: certs, secret: {secretName: webhook-certs}}]
# also: account=default runs=false
params: {account: certs, runs: true}
steps:
  - {at: 1s, run: 'sed -i "s/[$]{account}/${account}/" app.yaml && kubectl apply -f app.yaml'}
expect:
  - {name: the pod runs if the Job may make its Secret, finally: 'pods.exists(p, p.metadata.name == "webhook" && p.status.phase == "Running") == ${runs}'}
