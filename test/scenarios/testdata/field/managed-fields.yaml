ksim: 1
name: managed-fields
title: Objects say who has set which field, and server-side apply respects that
cluster: {kubernetes: v1.34, topology: single, workers: 1}
files:
  admin:
    /root/web.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        replicas: 1
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec: {containers: [{name: nginx, image: nginx}]}
    /root/names.yaml: |
      apiVersion: v1
      kind: Service
      metadata: {name: names}
      spec:
        ports: [{name: tcp, port: 53}, {name: udp, port: 53, protocol: UDP}]
    /root/things.yaml: |
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: things.example.com}
      spec:
        group: example.com
        scope: Namespaced
        names: {plural: things, singular: thing, kind: Thing}
        versions:
        - name: v1
          served: true
          storage: true
          subresources: {scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}}
          schema:
            openAPIV3Schema:
              type: object
              properties:
                spec:
                  type: object
                  properties:
                    size: {type: integer}
                    tags: {type: array, items: {type: string}, x-kubernetes-list-type: set}
steps:
  - name: commands and components have their entries, although nobody has applied anything on the server
    at: 1s
    run: |
      kubectl create deployment web --image=nginx
      sleep 5
      kubectl scale deployment web --replicas=2
      kubectl set image deployment/web nginx=nginx:1.27
      kubectl get deployment web --show-managed-fields -o json | jq -c '[.metadata.managedFields[] | [.manager, .subresource]] | sort'
      kubectl get pods -o jsonpath='{.items[0].metadata.managedFields[*].manager}'
    output: '(?s)\[\["kube-controller-manager","status"\],\["kubectl","scale"\],\["kubectl-create",null\],\["kubectl-set",null\]\]\nkube-controller-manager kube'
  - name: they are in the way of an apply
    after: 1s
    run: kubectl apply --server-side -f web.yaml 2>&1 | head -4
    output: |-
      2 conflicts: conflicts with "kubectl" with subresource "scale" using apps/v1:
      - .spec.replicas
      conflicts with "kubectl-set" using apps/v1:
      - .spec.template.spec.containers\[name="nginx"\].image
  - name: force takes their fields, and an edit takes one back
    after: 1s
    run: |
      kubectl apply --server-side --force-conflicts -f web.yaml
      kubectl diff --server-side -f web.yaml
      KUBE_EDITOR='sed -i s/image:.nginx/image:\ httpd/' kubectl edit deployment web
      kubectl get deployment web --show-managed-fields -o json | jq -c '[.metadata.managedFields[].manager] | sort'
    output: 'edited\n\["kube-controller-manager","kubectl","kubectl-create","kubectl-edit"\]'
  - name: a port is known by its number and its protocol, which is TCP if it is left out
    after: 1s
    run: kubectl apply --server-side -f names.yaml && kubectl apply --server-side -f names.yaml
    output: "serverside-applied\nservice/names serverside-applied"
  - name: a custom resource is merged and scaled as its definition says
    after: 1s
    run: |
      kubectl apply -f things.yaml
      sleep 1
      thing() {
        printf 'apiVersion: example.com/v1\nkind: Thing\nmetadata: {name: t}\nspec: %s\n' "$2" > thing.yaml
        kubectl apply --server-side --field-manager=$1 -f thing.yaml 2>&1 | grep -v Warning | head -1
      }
      thing one '{size: 1, tags: [a]}'
      thing two '{tags: [b]}'
      kubectl scale thing t --current-replicas=1 --replicas=3
      thing one '{size: 1}'
      kubectl get thing t -o jsonpath='{.spec}'
    output: '(?s)conflict with "kubectl" with subresource "scale" using example.com/v1: .spec.size\n\{"size":3,"tags":\["a","b"\]\}'
duration: 20s
