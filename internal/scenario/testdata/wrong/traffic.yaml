ksim: 1
name: traffic
duration: 5m
cluster: {topology: single, install: systemd, workers: 2, loadBalancer: true}
manifests:
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{name: http, port: 80}, {name: dns, port: 53, protocol: UDP}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: headless}
    spec: {clusterIP: None, selector: {app: web}, ports: [{port: 80}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: outside, namespace: kube-system}
    spec: {type: ExternalName, externalName: example.com}
traffic:
  - {name: a, service: web, from: worker-9}
  - {name: b, service: web, from: cp-1}
  - {name: c, service: web, from: lb-1}
  - {name: d, service: web, from: admin}
  - {name: e, service: "web:443"}
  - {name: f, service: "web:https"}
  - {name: g, service: "web:dns"}
  - {name: h, service: headless}
  - {name: i, service: kube-system/outside}
  - {name: j, service: a/b/c}
  - {name: k, service: "Web"}
  - {name: l, service: "web:"}
  - {name: m, service: "web:99999"}
  - {name: n, service: "web:-x"}
  - {name: o, service: ""}
  - {name: p, service: web, api: read}
  - {name: q, service: web, every: 0s, timeout: 0s}
  - {name: r, service: [web]}
  - {name: s}
