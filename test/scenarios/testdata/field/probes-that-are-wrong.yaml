# Probes meet what the image has: its port, its pages, its files, its programs. Sources: pkg/probe/http/http.go,
# pkg/kubelet/prober/prober.go, v1.36; kubernetes/kubernetes#109537 (httpd without /health).
ksim: 1
name: probe-wrong
duration: 40s
cluster: {topology: single, workers: 1}
files:
  admin:
    pods.sh: |
      pod() { # name, image, the rest of its container, annotation
        echo "{apiVersion: v1, kind: Pod, metadata: {name: $1, annotations: {container.ksim.dev/c: '$4'}},
          spec: {containers: [{name: c, image: '$2', $3}]}}" | kubectl apply -f -
      }
      pod wrong-port nginx 'ports: [{containerPort: 8080}], readinessProbe: {httpGet: {path: /, port: 8080}}'
      pod wrong-path nginx 'readinessProbe: {httpGet: {path: /healthz, port: 80}}'
      pod wrong-file nginx 'readinessProbe: {exec: {command: [cat, /tmp/healthy]}}'
      pod wrong-tcp redis 'readinessProbe: {tcpSocket: {port: 6380}}'
      pod wrong-program redis 'readinessProbe: {exec: {command: [pg_isready]}}'
      pod wrong-protocol redis 'readinessProbe: {httpGet: {port: 6379}}'
      pod wrong-grpc nginx 'readinessProbe: {grpc: {port: 80}}'
      pod wrong-scheme nginx 'readinessProbe: {httpGet: {port: 80, scheme: HTTPS}}'
      pod wrong-name shop 'readinessProbe: {httpGet: {port: http}}'
      pod wrong-described shop 'readinessProbe: {httpGet: {path: /ready, port: 8080}}' 'ports=8080 paths=/healthz'
      pod wrong-described-port shop 'readinessProbe: {tcpSocket: {port: 53}}' 'ports=8080,53/udp'
      pod wrong-described-program shop 'readinessProbe: {exec: {command: [check]}}' 'programs=redis-cli'
      pod restarts httpd 'livenessProbe: {httpGet: {path: /health, port: 80}, periodSeconds: 2}'
      pod right-tcp redis 'args: [--port, "6380"], readinessProbe: {tcpSocket: {port: 6380}}'
      pod right-client redis 'readinessProbe: {exec: {command: [sh, -c, "redis-cli ping | grep PONG"]}}'
      pod right-described shop 'readinessProbe: {httpGet: {path: /healthz, port: 8080}}' 'ports=8080 paths=/healthz'
      pod right-file shop 'readinessProbe: {exec: {command: [cat, /etc/app.conf]}}' 'files=/etc/app.conf'
      pod right-unknown shop 'readinessProbe: {httpGet: {path: /any, port: 81}}'
      pod right-grpc registry.k8s.io/etcd:3.5.1-0 'command: [etcd], readinessProbe: {grpc: {port: 2379}}'
      pod loses-its-page nginx 'readinessProbe: {httpGet: {port: 80}, periodSeconds: 2}'
steps:
  - {name: the unknown image is warned of once, at: 0s, run: bash pods.sh 2>&1 | grep -c 'does not know what shop serves', output: ^1$}
  - {at: 20s, run: "kubectl get pods | grep -c '^right-.* 1/1'", output: ^6$}
  - {after: 0s, run: kubectl get pod loses-its-page, output: 1/1}
  - {after: 0s, run: kubectl exec loses-its-page -- rm /usr/share/nginx/html/index.html; kubectl get events > events}
  - {after: 0s, run: grep wrong-port events, output: 'Readiness probe failed: Get "http://[0-9.]+:8080/": dial tcp [0-9.]+:8080: connect: connection refused'}
  - {after: 0s, run: grep wrong-path events, output: 'HTTP probe failed with statuscode: 404'}
  - {after: 0s, run: grep wrong-file events, output: 'cat: /tmp/healthy: No such file or directory'}
  - {after: 0s, run: grep wrong-tcp events, output: ':6380: connect: connection refused'}
  - {after: 0s, run: grep wrong-program events, output: 'exec: "pg_isready": executable file not found'}
  - {after: 0s, run: grep wrong-name events, output: 'probe errored .*parsing "http": invalid syntax'}
  - {at: 35s, run: kubectl get events | grep loses-its-page, output: 'statuscode: 403'}
expect:
  - {name: no wrong probe succeeds, never: 'pods.ready().exists(p, p.metadata.name.startsWith("wrong-"))'}
  - {name: httpd is restarted, finally: 'pods.exists(p, p.metadata.name == "restarts" && p.status.containerStatuses[0].restartCount >= 2)'}
  - {name: a probe notices that a page is gone, finally: '!pods.ready().exists(p, p.metadata.name == "loses-its-page")'}
