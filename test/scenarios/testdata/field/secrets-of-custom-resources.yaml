# Operators that ksim does not run make the Secrets of their custom resources in any namespace, if their accounts may.
ksim: 1
name: secrets-of-custom-resources
duration: 2m
cluster: {topology: single, workers: 1}
files:
  admin:
    operator.sh: |
      # installs an operator: its name, its image, the group and the kind of its custom resource
      name=$1 image=$2 group=$3 kind=$4 plural=$(echo $4 | tr A-Z a-z)s
      kubectl apply -f - <<END
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: $plural.$group}
      spec:
        group: $group
        scope: Namespaced
        names: {plural: $plural, singular: $(echo $kind | tr A-Z a-z), kind: $kind}
        versions: [{name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
      END
      kubectl create namespace $name
      kubectl create serviceaccount $name -n $name
      kubectl create clusterrole $name --verb=get,list,watch,create,update --resource=secrets,$plural.$group,$plural.$group/status
      kubectl create clusterrolebinding $name --clusterrole=$name --serviceaccount=$name:$name
      kubectl create deployment $name -n $name --image=$image
      kubectl set serviceaccount deployment $name $name -n $name
      kubectl rollout status deployment $name -n $name
    objects.yaml: |
      apiVersion: cert-manager.io/v1
      kind: Certificate
      metadata: {name: shop}
      spec: {secretName: shop-tls, dnsNames: [shop.example], issuerRef: {name: own}}
      ---
      apiVersion: external-secrets.io/v1
      kind: ExternalSecret
      metadata: {name: shop}
      spec: {data: [{secretKey: password, remoteRef: {key: shop}}]}
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: shop}
      spec:
        containers: [{name: c, image: nginx, volumeMounts: [{name: tls, mountPath: /tls}], env: [{name: P, valueFrom: {secretKeyRef: {name: shop, key: password}}}]}]
        volumes: [{name: tls, secret: {secretName: shop-tls}}]
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: lost}
      spec:
        containers: [{name: c, image: nginx, envFrom: [{secretRef: {name: nobody-makes-it}}]}]
steps:
  - {at: 5s, run: sh operator.sh cert-manager quay.io/jetstack/cert-manager-controller:v1.19.1 cert-manager.io Certificate}
  - {after: 1s, run: sh operator.sh external-secrets ghcr.io/external-secrets/external-secrets:v1.0.0 external-secrets.io ExternalSecret}
  - {after: 40s, run: kubectl apply -f objects.yaml}
  - {after: 1s, run: kubectl wait certificate shop --for=condition=Ready --timeout=10s, output: condition met}
  - {after: 1s, run: kubectl wait pod shop --for=condition=Ready --timeout=30s, output: condition met}
  - {after: 1s, run: kubectl get pod lost, output: CreateContainerConfigError}
  - {name: an ExternalSecret takes its Secret along, after: 1s, run: kubectl delete externalsecret shop; sleep 1; kubectl get secret -o name, output: ^secret/shop-tls$}
