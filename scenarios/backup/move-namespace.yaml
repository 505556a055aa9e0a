ksim: 1
name: move-namespace
title: The cluster has been rebuilt, and one namespace must move into it
level: intermediate
lesson: |
  Velero keeps its backups outside the cluster, so they outlive it. Unlike an etcd snapshot, they fit any cluster: Velero
  creates the objects anew through the API, and leaves out what belonged to the old one, such as Nodes and cluster IPs.

  Look into a backup before you rely on it: `velero backup describe NAME --details`. A backup that was made with a label
  selector lacks every object without that label. Restore only what you need, with `--include-namespaces`.

  A restore does not overwrite objects that exist. It still ends as Completed, and only `velero restore describe` shows
  the warning. Delete such an object first, or restore with `--existing-resource-policy=update`.

cluster: {topology: single, workers: 1}
vary: {orders: ["4711", "2718", "1618"]}
manifests:
  - |
    apiVersion: v1
    kind: Namespace
    metadata: {name: shop}
    ---
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: orders, namespace: shop}
    data: {last: "${orders}"}
    ---
    apiVersion: v1
    kind: Secret
    metadata: {name: payments, namespace: shop}
    stringData: {key: "key-${orders}"}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop, namespace: shop, labels: {app: shop}}
    spec:
      replicas: 2
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec:
          containers:
            - {name: shop, image: "nginx:1.28", ports: [{containerPort: 80}], envFrom: [{secretRef: {name: payments}}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: shop, namespace: shop, labels: {app: shop}}
    spec: {selector: {app: shop}, ports: [{port: 80}]}
    ---
    apiVersion: v1
    kind: Namespace
    metadata: {name: newsletter}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: mailer, namespace: newsletter}
    spec:
      selector: {matchLabels: {app: mailer}}
      template:
        metadata: {labels: {app: mailer}}
        spec: {containers: [{name: mailer, image: "nginx:1.28"}]}
traffic:
  - {name: shop, service: shop/shop, every: 500ms, timeout: 2s}

steps:
  - name: two backups are made
    at: 20s
    run: |
      velero backup create nightly --include-namespaces shop,newsletter --wait > /dev/null
      velero backup create shop-latest --include-namespaces shop --selector app=shop --wait > /dev/null
  - name: the cluster is rebuilt from nothing
    at: 1m
    run: |
      {
        ssh worker-1 kubeadm reset --force
        ssh cp-1 kubeadm reset --force
        ssh cp-1 kubeadm init
        ssh worker-1 "$(ssh cp-1 kubeadm token create --print-join-command --kubeconfig /etc/kubernetes/admin.conf)"
        scp cp-1:/etc/kubernetes/admin.conf ~/.kube/config
      } > rebuild.log 2>&1
  - name: a colleague starts to set the shop up by hand
    after: 1m
    run: |
      kubectl create namespace shop
      kubectl create configmap orders --namespace shop --from-literal last=0
  - {name: the new cluster is almost empty, after: 10s, run: kubectl get namespaces}

expect:
  - name: the new cluster has none of the old Deployments
    finally: '!deployments.exists(d, d.metadata.namespace in ["shop", "newsletter"]) && nodes["worker-1"].ready == "True"'

task: |
  The cluster has been rebuilt from nothing. Use Velero to bring the shop namespace back as it was, with its orders, so
  that users can reach the shop again. The newsletter namespace has been retired, and must not come back.
timeLimit: 20m
hints:
  - when: '!secrets.exists(s, s.metadata.name == "payments")'
    say: velero backup get lists the backups, and velero backup describe NAME --details shows what is in one. Which one has the Secret?
  - when: '!secrets.exists(s, s.metadata.name == "payments")'
    say: velero restore create --from-backup NAME --wait restores a backup. Its --help shows how to choose namespaces.
  - when: 'secrets.exists(s, s.metadata.name == "payments")'
    say: Are the orders the old ones? Read the warnings in velero restore describe, and look for a flag about existing resources.
grade:
  - name: the orders and the payment key are restored
    fatal: true
    finally: |
      configmaps.exists(c, c.metadata.namespace == "shop" && c.metadata.name == "orders" && c.data.last == "${orders}") &&
        secrets.exists(s, s.metadata.namespace == "shop" && s.metadata.name == "payments" && string(s.data.key) == "key-${orders}")
  - {name: users can reach the shop, points: 3, always: 'traffic["shop"].up && podsOf("shop/shop").serving("nginx").size() >= 2', between: [30s, 1m]}
  - {name: the newsletter stays retired, fatal: true, finally: '!namespaces.exists(n, n.metadata.name == "newsletter")'}
harm:
  - {name: the newsletter does not run in between, points: 2, never: 'pods.ready().exists(p, p.metadata.namespace == "newsletter")'}

causes:
  - name: cluster-rebuilt
    title: The new cluster lacks the shop, and only the older backup has all of it
    explanation: |
      The backup `shop-latest` was made with a label selector, so it lacks the Secret and the ConfigMap. Only `nightly`
      is complete, and it also contains the newsletter.
    evidence:
      - {run: 'kubectl get deployments -n shop', shows: 'No resources found'}
      - {run: 'velero backup get', shows: 'shop-latest.*app=shop'}
  - name: object-in-the-way
    title: A colleague has created the ConfigMap orders by hand, with a wrong value
    explanation: |
      A restore leaves objects that exist alone, unless it is told to update them. It still ends as Completed.
    evidence:
      - {run: 'kubectl get configmap orders -n shop -o yaml', shows: 'last: "0"'}

solutions:
  - name: existing objects are updated
    run: velero restore create --from-backup nightly --include-namespaces shop --existing-resource-policy update --wait
  - name: the colleague's namespace is deleted first
    run: |
      kubectl delete namespace shop
      velero restore create --from-backup nightly --exclude-namespaces newsletter --wait
wrong:
  - name: the whole backup, and the newsletter is deleted afterwards
    run: |
      velero restore create --from-backup nightly --existing-resource-policy update --wait
      sleep 60
      kubectl delete namespace newsletter
    fails: the newsletter does not run in between
  - name: the newest backup
    run: velero restore create --from-backup shop-latest --existing-resource-policy update --wait
    fails: the orders and the payment key are restored
  - name: the warning is overlooked
    run: velero restore create --from-backup nightly --include-namespaces shop --wait
    fails: the orders and the payment key are restored
  - name: the whole backup
    run: velero restore create --from-backup nightly --existing-resource-policy update --wait
    fails: the newsletter stays retired
