ksim: 1
cause: kube-proxy-wrong-api-server
title: kube-proxy cannot reach the API server, so the nodes send requests to pods that no longer exist
topics: [services]
level: advanced
complaint: site-down
touches: [service, dns, app, api]
vary: {host: [k8s-api.internal, api.staging.example.com, kube-api]}
steps:
  - name: somebody edits kube-proxy's kubeconfig and restarts it
    run: |
      kubectl -n kube-system get configmap kube-proxy -o yaml | sed 's#server: .*#server: https://${host}:6443#' | kubectl replace -f -
      kubectl -n kube-system rollout restart daemonset kube-proxy
      kubectl -n kube-system rollout status daemonset kube-proxy
  - name: the application is rolled out
    after: 20s
    run: |
      kubectl -n ${namespace} rollout restart deployment ${app}
      kubectl -n ${namespace} rollout status deployment ${app}
evidence:
  - {run: 'kubectl -n ${namespace} get endpointslices', shows: '^${app}-\w+ +IPv4 +80 '}
  - {run: 'ssh ${otherWorker} iptables-save -t nat | grep "${namespace}/${app}.*DNAT"', shows: to-destination}
  - {run: kubectl -n kube-system logs daemonset/kube-proxy --tail=2, shows: 'Failed to watch.*${host}'}
  - {run: 'kubectl -n kube-system get configmap kube-proxy -o yaml | grep server:', shows: 'server: https://${host}'}
hints:
  - The pods respond at their own addresses, and the Service lists them. What turns a cluster IP into a pod's address?
  - Compare iptables-save on a worker with the Service's endpoints, and read the logs of kube-proxy.
  - >-
    The kubeconfig in the ConfigMap kube-proxy names the server ${host}, which does not exist. Put in the address that
    kubectl cluster-info shows, and restart the DaemonSet.
repair: |
  server=$(kubectl config view --minify -o jsonpath='{.clusters[0].cluster.server}')
  kubectl -n kube-system get configmap kube-proxy -o yaml | sed "s#server: .*#server: $server#" | kubectl replace -f -
  kubectl -n kube-system rollout restart daemonset kube-proxy
  kubectl -n kube-system rollout status daemonset kube-proxy
explanation: |
  kube-proxy watches Services and EndpointSlices, and writes the rules that the kernel applies to each connection. If it
  cannot reach the API server, its pod keeps running and the old rules stay in place. Everything works until pods are
  replaced, so the outage begins with an innocent rollout, long after the mistake. kube-proxy reads its kubeconfig only
  when it starts.
wrong:
  - {name: kube-proxy is only restarted, run: kubectl -n kube-system rollout restart daemonset kube-proxy}
