# Roles are aggregated, Secrets get tokens, cluster-info is signed, volumes grow, and a missing controller is named.
ksim: 1
name: small-controllers
cluster: {topology: single, workers: 1}
files:
  admin:
    token.yaml: |
      apiVersion: v1
      kind: Secret
      type: kubernetes.io/service-account-token
      metadata: {name: robot, annotations: {kubernetes.io/service-account.name: robot}}
    claims.yaml: |
      apiVersion: storage.k8s.io/v1
      kind: StorageClass
      metadata: {name: elastic}
      provisioner: disks.example.com
      allowVolumeExpansion: true
      ---
      apiVersion: storage.k8s.io/v1
      kind: StorageClass
      metadata: {name: rigid}
      provisioner: disks.example.com
      ---
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: elastic}
      spec: {storageClassName: elastic, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      ---
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: rigid}
      spec: {storageClassName: rigid, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
  - at: 1s
    run: |
      kubectl create serviceaccount robot
      kubectl create rolebinding robot --clusterrole edit --serviceaccount default:robot
      kubectl apply -f token.yaml -f claims.yaml
      kubectl create clusterrole quotas --verb delete --resource resourcequotas
      ssh cp-1 sudo kubeadm token create abcdef.0123456789abcdef
  - {at: 5s, run: "kubectl auth can-i delete quota --as system:serviceaccount:default:robot", exit: 1}
  - {at: 6s, run: kubectl label clusterrole quotas rbac.authorization.k8s.io/aggregate-to-view=true}
  - {at: 7s, run: "kubectl auth can-i delete quota --as system:serviceaccount:default:robot"}
  - at: 8s
    run: kubectl config set-credentials robot --token $(kubectl get secret robot -o jsonpath={.data.token} | base64 -d) > /dev/null; kubectl auth whoami --user robot
    output: system:serviceaccount:default:robot
  - {at: 9s, run: kubectl delete serviceaccount robot}
  - {at: 10s, run: kubectl get secret robot, exit: 1}
  - {at: 11s, run: kubectl get cm cluster-info -n kube-public -o yaml, output: 'jws-kubeconfig-abcdef: eyJ\w+\.\.'}
  - at: 12s
    run: kubectl patch pvc rigid elastic -p '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}'
    exit: 1
    output: '"rigid" is forbidden: only dynamically provisioned pvc can be resized'
  - {at: 13s, run: kubectl get pvc elastic, output: 'Bound .* 2Gi'}
  - at: 14s
    run: kubectl patch pvc elastic -p '{"spec":{"resources":{"requests":{"storage":"1Gi"}}}}'
    exit: 1
    output: can not be less than
  - {at: 15s, run: kubectl create service loadbalancer web --tcp 80, output: 'Warning: ksim has no cloud provider'}
  - at: 16s
    run: ssh cp-1 "sudo sed -i 's/--controllers=\*/&,-ttl,-autoscaler/' /etc/kubernetes/manifests/kube-controller-manager.yaml"
  - at: 40s
    run: kubectl logs -n kube-system kube-controller-manager-cp-1
    output: 'autoscaler." is not in the list of known controllers'
duration: 45s
