# What kubectl refuses or warns of by itself, and what it finds out from files and from several types at once.
ksim: 1
name: kubectl-refusals
duration: 1m
cluster: {topology: single, workers: 1}
files:
  admin:
    web.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec: {containers: [{name: c, image: nginx}]}
    agent.yaml: |
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: agent, annotations: {kubernetes.io/change-cause: first version}}
      spec:
        selector: {matchLabels: {app: agent}}
        template:
          metadata: {labels: {app: agent}}
          spec: {containers: [{name: c, image: "registry.k8s.io/pause:3.10"}]}
steps:
  - {name: a file is enough for expose, at: 5s, run: kubectl expose -f web.yaml --port=80, output: ^service/web exposed$}
  - {name: and for autoscale, after: 1s, run: kubectl autoscale -f web.yaml --max=3 --dry-run=client, output: 'horizontalpodautoscaler.autoscaling/web created \(dry run\)'}
  - {name: several types with one name, after: 1s, run: 'kubectl apply -f web.yaml -f agent.yaml; kubectl label deployment,service web tier=front; kubectl delete deployment,service web', output: '(?s)deployment.apps/web labeled\nservice/web labeled\ndeployment.apps "web" deleted.*service "web" deleted'}
  - {name: the cause of a change, after: 1s, run: kubectl rollout history daemonset agent, output: '^REVISION  CHANGE-CAUSE\n1         first version$'}
  - {name: a name that is no image, after: 1s, run: kubectl run x --image=InvalidImageName, exit: 1, output: '^error: Invalid image name "InvalidImageName": invalid reference format$'}
  - {name: commands run in pods, after: 1s, run: kubectl exec configmap/kube-root-ca.crt -- date, exit: 1, output: 'cannot attach to \*v1.ConfigMap: selector for \*v1.ConfigMap not implemented'}
  - {name: so does attach, after: 1s, run: kubectl attach configmap/kube-root-ca.crt, exit: 1, output: 'cannot attach to \*v1.ConfigMap'}
  - {name: Jobs come from CronJobs, after: 1s, run: kubectl create job j --from=daemonset/agent, exit: 1, output: 'unknown object type \*v1.DaemonSet'}
  - {name: whoami has formats, after: 1s, run: kubectl auth whoami -o json, output: '"kind": "SelfSubjectReview"'}
  - {name: URLs have no subresources, after: 1s, run: kubectl auth can-i get /logs/ --subresource=log, exit: 1, output: '--subresource can not be used with NonResourceURL'}
  - {name: the group of a type that is not there, after: 1s, run: kubectl create role r --verb=get --resource=deployments.shop, exit: 1, output: 'the server doesn''t have a resource type "deployments" in group "shop"'}
  - {name: a verb for roles, after: 1s, run: kubectl create role r --verb=bind --resource=pods, exit: 1, output: "can not perform 'bind' on 'pods' in group ''"}
  - {name: a namespace is in none, after: 1s, run: kubectl create ns n; kubectl delete ns n -n default, output: 'Warning: deleting cluster-scoped resources, not scoped to the provided namespace'}
  - {name: another word for get, after: 1s, run: kubectl list, exit: 1, output: '(?s)unknown command "list".*Did you mean this\?\n\s+get$'}
  - {name: a user that is not configured, after: 1s, run: kubectl get pods --user=nobody, exit: 1, output: '^error: auth info "nobody" does not exist$'}
  - {name: a cluster that is not, after: 1s, run: kubectl get pods --cluster=none, exit: 1, output: '^Error in configuration: no server found for cluster "none"$'}
  - {name: nobody may do nothing, after: 1s, run: kubectl config set-context --current --user=nobody; kubectl get pods, exit: 1, output: 'User "system:anonymous" cannot list resource "pods"'}
