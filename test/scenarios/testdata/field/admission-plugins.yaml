# Admission plugins that a flag switches on, and the default class of Ingresses.
ksim: 1
name: admission-plugins
duration: 10s
cluster:
  topology: single
  workers: 2
  flags: {kube-apiserver: {enable-admission-plugins: "AlwaysPullImages,PodNodeSelector"}}
manifests:
  - |
    {apiVersion: v1, kind: Namespace, metadata: {name: team, annotations: {scheduler.alpha.kubernetes.io/node-selector: kubernetes.io/hostname=worker-2}}}
    ---
    {apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: own, annotations: {ingressclass.kubernetes.io/is-default-class: "true"}}, spec: {controller: example.com/own}}
steps:
  - {at: 1s, run: "kubectl run a -n team --image nginx:1.27 -o jsonpath='{.spec.nodeSelector} {..imagePullPolicy}'", output: 'worker-2"} Always'}
  - after: 0s
    run: |
      kubectl run b -n team --image nginx --overrides '{"spec": {"nodeSelector": {"kubernetes.io/hostname": "worker-1"}}}'
    exit: 1
    output: conflicts with its namespace node label selector
  - {after: 0s, run: "kubectl create ingress i --rule a/b=c:80 -o jsonpath={.spec.ingressClassName}", output: ^own}
