ksim: 1
name: apply-moves-to-the-server
title: An object that kubectl applied itself is applied on the server from now on
cluster: {kubernetes: v1.36, topology: single, workers: 1}
files:
  admin:
    /root/web.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web, labels: {app: web, gone: "1"}}
      spec:
        replicas: 1
        strategy: {}
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec:
            containers:
            - {name: web, image: nginx, env: [{name: A, value: "1"}, {name: GONE, value: "2"}]}
            - {name: gone, image: busybox}
steps:
  - name: what was taken out of the file goes, and nobody is in the way of what has changed
    at: 5s
    run: |
      kubectl apply -f web.yaml
      sed -i 's/, gone: "1"//; s/, {name: GONE, value: "2"}//; /busybox/d; s/image: nginx/image: nginx:1.27/; s/replicas: 1/replicas: 2/' web.yaml
      kubectl apply --server-side -f web.yaml
      kubectl get deployment web -o json | jq -c '.metadata.labels, .spec.replicas, [.spec.template.spec.containers[] | [.name, .image, (.env | length)]]'
    output: "(?s)serverside-applied\n{\"app\":\"web\"}\n2\n\\[\\[\"web\",\"nginx:1.27\",1\\]\\]"
  - name: an object that cannot be made as wanted is put back
    after: 1s
    run: |
      sed -i 's/matchLabels: {app: web}/matchLabels: {app: other}/' web.yaml
      kubectl apply --force -f web.yaml
      kubectl get deployment web
    output: "(?s)web +./2.*is invalid"
  - name: a custom resource and its definition are deleted together
    after: 1s
    run: |
      cat > crd.yaml <<EOF
      apiVersion: example.com/v1
      kind: Thing
      metadata: {name: one}
      ---
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: things.example.com}
      spec:
        group: example.com
        scope: Namespaced
        names: {plural: things, singular: thing, kind: Thing}
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
      EOF
      kubectl apply -f crd.yaml 2>/dev/null
      sleep 2
      kubectl apply -f crd.yaml
      kubectl delete --timeout=20s -f crd.yaml
    output: "(?s)thing.example.com \"one\" deleted.*customresourcedefinition.apiextensions.k8s.io \"things.example.com\" deleted"
duration: 40s
