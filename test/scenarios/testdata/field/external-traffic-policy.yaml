# Source: kube-proxy sends traffic from the node and from pods to the cluster-wide chain (pkg/proxy/iptables/proxier.go).
ksim: 1
name: external-traffic-policy
title: A node without an endpoint drops only the connections of other machines to a Local node port
cluster: {workers: 2, kubernetes: v1.36}
duration: 30s
manifests:
  - "{apiVersion: v1, kind: Pod, metadata: {name: web, labels: {app: web}}, spec: {nodeName: worker-1, containers: [{name: c, image: nginx}]}}"
  - "{apiVersion: v1, kind: Pod, metadata: {name: client}, spec: {nodeName: cp-1, containers: [{name: c, image: nginx}]}}"
  - "{apiVersion: v1, kind: Service, metadata: {name: web},
    spec: {type: NodePort, externalTrafficPolicy: Local, selector: {app: web}, ports: [{port: 80, nodePort: 30080}]}}"
steps:
  - {run: "curl -m 2 worker-1:30080"}
  - {run: "curl -m 2 cp-1:30080", exit: 28}
  - {run: "ssh worker-2 curl -m 2 cp-1:30080", exit: 28}
  - {run: "ssh cp-1 curl -m 2 cp-1:30080"}
  - {run: "kubectl exec client -- curl -m 2 10.0.0.11:30080"}
