ksim: 1
name: expectations
cluster: {workers: 2}
duration: 5m
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 2
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec: {containers: [{name: shop, image: nginx}]}
files:
  admin:
    /root/break.sh: |
      fault crash worker-2
steps:
  - {name: a step makes one, at: 1m, run: kubectl create deployment later --image nginx}
  - {name: too late to show anything, at: 5m, run: fault crash worker-1}
expect:
  - {name: misspelt, never: podsOf("shpo").terminating().size() > 0}
  - {name: misspelt in another namespace, finally: 'podsOf("default/shopp").all(p, p.spec.nodeName != "worker-1")'}
  - {name: made by a step, finally: podsOf("later").size() == 1}
  - {name: of the cluster, finally: podsOf("kube-system/kube-proxy").size() == 0}
  - {name: nobody decides it, always: 1 == 1}
  - {name: a list is never shorter, never: pods.size() < 0}
  - {name: it has no chance, finally: "false"}
  - {name: no size is below 0, always: '!(podsOf("shop").size() + pods.terminating().size() < 0) && -1 < nodes.size()'}
  - {name: this can fail, always: podsOf("shop").size() >= 0 && 1 <= podsOf("shop").size()}
then:
  - {name: the clock after a drill is its own, after: 10m, run: kubectl get nodes}
