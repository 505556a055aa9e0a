# kube-proxy takes an endpoint without the condition "serving" to be serving, and falls back to it while it terminates.
ksim: 1
name: endpoint-serves-by-default
duration: 50s
cluster: {controlPlanes: 1, workers: 1}
steps:
  - {at: 0s, run: kubectl run web --image nginx}
  - at: 30s
    run: |
      kubectl apply -f - <<END
      apiVersion: v1
      kind: Service
      metadata: {name: web}
      spec: {clusterIP: 10.96.0.77, ports: [{port: 80}]}
      ---
      apiVersion: discovery.k8s.io/v1
      kind: EndpointSlice
      metadata: {name: web, labels: {kubernetes.io/service-name: web}}
      addressType: IPv4
      ports: [{port: 80}]
      endpoints:
        - addresses: [$(kubectl get pod web -o jsonpath={.status.podIP})]
          conditions: {ready: false, terminating: true}
      END
  - {at: 40s, run: ssh worker-1 curl -sSI 10.96.0.77, output: 200 OK}
