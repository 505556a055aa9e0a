ksim: 1
name: service-answers
title: What a Service answers, asked by its cluster IP, a pod's IP and a node's port
# also: v=v1.20
params: {v: v1.36}
cluster: {kubernetes: "${v}", topology: single, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, nodePort: 30080}]}
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: wrong-port}
    spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: nobody}
    spec: {selector: {app: nobody}, ports: [{port: 80}]}
steps:
  - name: the administrator writes down where everything is
    at: 20s
    run: |
      for s in web wrong-port nobody; do kubectl get svc $s -o jsonpath='{.spec.clusterIP}' > /tmp/$s; done
      kubectl get pods -o jsonpath='{.items[0].status.podIP}' > /tmp/pod
      scp /tmp/web /tmp/wrong-port /tmp/nobody /tmp/pod worker-1:/root/
  - {name: by its cluster IP, after: 1s, on: worker-1, run: curl -s $(cat web), output: Welcome to nginx!}
  - {name: by the pod's IP, after: 1s, on: worker-1, run: "curl -sI $(cat pod):80", output: "Server: nginx"}
  - {name: by a port of each node, after: 1s, on: worker-1, run: "curl -s localhost:30080 && curl -s worker-2:30080", output: "(?s)Welcome.*Welcome"}
  - {name: from outside, after: 1s, run: "curl -so /dev/null -w '%{http_code}' worker-2:30080/nope", output: "^404$"}
  - {name: at a port where nginx does not listen, after: 1s, on: worker-1, run: curl $(cat wrong-port), exit: 7, output: "curl: \\(7\\) Failed to connect"}
  - {name: without endpoints, after: 1s, on: worker-1, run: curl $(cat nobody), exit: 7, output: "curl: \\(7\\) Failed to connect"}
  - {name: by its name, after: 1s, on: worker-1, run: curl http://web.default.svc.cluster.local, exit: 6, output: "Could not resolve host: web.default.svc.cluster.local"}
  - {name: from a machine that is no node, after: 1s, run: curl -m 5 $(cat /tmp/web), exit: 28, output: Connection timed out after 5}
  - {name: wget, after: 1s, on: worker-1, run: wget -qO- $(cat web), output: Welcome to nginx!}
duration: 1m
