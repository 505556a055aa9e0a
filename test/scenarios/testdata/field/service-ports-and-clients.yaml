# A node port follows the name of its port and serves only its protocol. Session affinity is per client. A Service that becomes an
# ExternalName frees its cluster IP.
# Source: pkg/registry/core/service/storage, pkg/proxy/iptables/proxier.go
ksim: 1
name: service-ports-and-clients
cluster: {topology: single, workers: 1}
steps:
  - at: 1s
    run: |
      service() { echo "{apiVersion: v1, kind: Service, metadata: {name: $1}, spec: {selector: {app: web}, $2}}" | kubectl ${3:-create} -f -; }
      kubectl create deployment web --image nginx --replicas 4
      service web 'sessionAffinity: ClientIP, ports: [{port: 80}]'
      service moved 'type: NodePort, ports: [{name: http, port: 80, nodePort: 30001}]'
      service udp 'type: NodePort, ports: [{port: 80, protocol: UDP, nodePort: 30002}]'
      service both 'type: NodePort, ports: [{name: t, port: 53, nodePort: 30003}, {name: u, port: 53, protocol: UDP}]'
      service fixed 'clusterIP: 10.96.0.50, ports: [{port: 80}]'
      for i in 1 2 3 4 5 6 7 8; do kubectl run c$i --image busybox -- sleep 1h; done
  - {run: "service moved 'type: NodePort, ports: [{name: http, port: 8080}]' replace; kubectl get service moved", output: '8080:30001/TCP'}
  - {run: kubectl get service both, output: '53:30003/TCP,53:30003/UDP'}
  - run: |
      kubectl patch service fixed -p 'spec: {type: ExternalName, externalName: example.com}'
      sleep 1
      service again 'clusterIP: 10.96.0.50, ports: [{port: 80}]'
  - run: |
      kubectl patch service fixed -p 'spec: {type: ClusterIP, externalName: null, clusterIP: 10.96.0.50}'
    exit: 1
    output: already allocated
  - run: "kubectl delete service again --dry-run=server; sleep 1; service third 'clusterIP: 10.96.0.50, ports: [{port: 80}]'"
    exit: 1
    output: already allocated
  - run: "kubectl patch service again -p 'metadata: {finalizers: [example.com/hold]}'; kubectl delete service again --wait=false"
  - {run: "sleep 1; service third 'clusterIP: 10.96.0.50, ports: [{port: 80}]'", exit: 1, output: already allocated}
  - run: "kubectl patch service again -p 'metadata: {finalizers: null}'; sleep 1; service third 'clusterIP: 10.96.0.50, ports: [{port: 80}]'"
  - {at: 30s, run: "curl -s worker-1:30002", exit: 7}
  - run: |
      for pod in $(kubectl get pods -l app=web -o name); do kubectl exec $pod -- sh -c 'hostname > /usr/share/nginx/html/index.html'; done
      for i in 1 2 3 4 5 6 7 8; do kubectl exec c$i -- wget -qO- web; done | sort -u | wc -l
    output: '^[234]\s*$'
  - {run: "for i in 1 2 3 4 5 6 7 8; do kubectl exec c1 -- wget -qO- web; done | sort -u | wc -l", output: '^1\s*$'}
