ksim: 1
name: resource-backup
title: All resources saved with kubectl come back into an empty cluster, but for what "all" leaves out
claims: [C24]
cluster: {topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: nginx}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
    ---
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: settings}
    data: {colour: red}
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}
steps:
  - name: back up
    at: 5s
    run: kubectl get all --all-namespaces -o yaml > all-resources.yaml
  - name: etcd loses everything while the control plane is down
    at: 10s
    run: |
      ssh cp-1 "mkdir /root/m && mv /etc/kubernetes/manifests/*.yaml /root/m/ && sleep 45"
      ssh cp-1 "rm -r /var/lib/etcd/member && mv /root/m/*.yaml /etc/kubernetes/manifests/"
  - name: kubelets register once per process
    after: 1s
    run: |
      ssh worker-1 systemctl restart kubelet
      ssh worker-2 systemctl restart kubelet
      ssh cp-1 systemctl restart kubelet
  - name: admin.conf gets its permissions back
    after: 1m
    on: cp-1
    run: |
      kubectl --kubeconfig /etc/kubernetes/super-admin.conf create clusterrolebinding kubeadm:cluster-admins \
        --clusterrole cluster-admin --group kubeadm:cluster-admins
  - name: nothing is left
    after: 0s
    run: kubectl get deployments,configmaps --field-selector metadata.name!=kube-root-ca.crt
    output: No resources found
  - name: restore
    after: 0s
    run: kubectl apply -f all-resources.yaml
    exit: 1 # objects of the control plane itself are there already, changed
    output: "deployment.apps/web created"
  - name: look
    after: 1m
    run: kubectl get configmaps,pdb
    output: "kube-root-ca.crt"
expect:
  - name: the Deployment is back, and pods of an owner that is gone are collected
    finally: podsOf("web").ready().size() == 3 && pods.filter(p, p.metadata.namespace == "default").size() == 3
  - {name: and its Service, finally: 'services.exists(s, s.metadata.name == "web")'}
  - {name: ConfigMaps are not in "all", finally: '!configmaps.exists(c, c.metadata.name == "settings")'}
  - {name: budgets are not either, finally: pdbs.size() == 0}
