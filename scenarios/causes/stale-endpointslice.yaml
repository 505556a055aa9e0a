ksim: 1
cause: stale-endpointslice
title: A hand-written EndpointSlice adds a server that no longer exists to the Service ${app}
topics: [services]
level: advanced
complaint: site-flaky
touches: [service, app]
vary: {address: [10.0.0.201, 10.0.0.187, 10.0.0.240]}
steps:
  - name: a slice from the migration to Kubernetes is applied again
    run: |
      kubectl create -f - <<END
      apiVersion: discovery.k8s.io/v1
      kind: EndpointSlice
      metadata:
        name: ${app}-vm
        namespace: ${namespace}
        labels: {kubernetes.io/service-name: ${app}, endpointslice.kubernetes.io/managed-by: staff}
      addressType: IPv4
      ports: [{name: "$(kubectl -n ${namespace} get service ${app} -o jsonpath='{.spec.ports[0].name}')", port: 80}]
      endpoints: [{addresses: [${address}]}]
      END
evidence:
  - {run: 'kubectl -n ${namespace} get endpointslices', shows: '${app}-vm .*${address}'}
  - {run: 'ssh ${otherWorker} curl -sS -m 5 ${address}', shows: 'curl: .*(${address}|timed out)'}
  - {run: 'kubectl -n ${namespace} describe endpointslice ${app}-vm', shows: managed-by=staff}
hints:
  - Every pod of ${app} responds. Are these pods all that the Service sends requests to?
  - kube-proxy reads EndpointSlices, not Endpoints. Compare their addresses with those of the pods.
  - The EndpointSlice ${app}-vm lists ${address}, where nothing responds. Delete that slice.
repair: |
  kubectl -n ${namespace} delete endpointslice ${app}-vm
explanation: |
  kube-proxy combines all EndpointSlices that carry a Service's name in the label `kubernetes.io/service-name`. The
  controller maintains only the slices that it manages itself, and nobody probes the addresses in the others. The older
  `kubectl get endpoints` does not show such an address; `kubectl get endpointslices` does.
wrong:
  - {name: kube-proxy is restarted, run: kubectl -n kube-system rollout restart daemonset kube-proxy}
