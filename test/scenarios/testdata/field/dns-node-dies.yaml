# The node of the only CoreDNS pod dies, and another pod takes over while two clients wait. kube-proxy deletes the UDP
# flow to the endpoint that is gone, so the resolver's next attempt on the same socket is answered. A TCP connection keeps
# sending its SYN to the dead pod. Sources: pkg/proxy/conntrack/cleanup.go, v1.36; resolv/res_send.c of glibc.
ksim: 1
name: dns-node-dies
duration: 100s
cluster: {topology: single, workers: 2, addons: true}
manifests:
  - |
    {apiVersion: v1, kind: Pod, metadata: {name: t}, spec: {nodeName: worker-1,
      containers: [{name: c, image: "registry.k8s.io/e2e-test-images/jessie-dnsutils:1.3", command: [sleep, infinity]}]}}
  - |
    {apiVersion: v1, kind: Pod, metadata: {name: patient}, spec: {nodeName: worker-1, dnsConfig: {options: [{name: timeout, value: "30"}]},
      containers: [{name: c, image: busybox, command: [sleep, infinity]}]}}
  - |
    {apiVersion: v1, kind: Service, metadata: {name: alias}, spec: {type: ExternalName, externalName: kubernetes.default.svc.cluster.local}}
steps:
  - name: CoreDNS runs on worker-2 alone
    at: 0s
    run: |
      kubectl -n kube-system patch deployment coredns -p '{"spec": {"replicas": 1, "template": {"spec": {"nodeName": "worker-2"}}}}'
      kubectl -n kube-system rollout status deployment coredns; sleep 10
  - {after: 0s, run: kubectl exec t -- dig +short +search +tcp alias, output: "^kubernetes.default.svc.cluster.local.\n10.96.0.1$"}
  - {after: 0s, run: kubectl exec t -- nslookup 10.96.0.10, output: name = kube-dns.kube-system.svc.cluster.local.}
  - {name: dig does not search, after: 0s, run: kubectl exec t -- dig kubernetes, output: "status: NXDOMAIN"}
  - {name: other servers do not know the cluster, after: 0s, run: kubectl exec t -- nslookup kubernetes 8.8.8.8, exit: 1, output: NXDOMAIN}
  - {after: 0s, run: fault crash worker-2}
  - {name: a datagram is lost, after: 0s, run: kubectl exec t -- dig +tries=1 +time=2 alias, exit: 9, output: "communications error to 10.96.0.10#53: timed out"}
  - name: UDP finds the new pod, and TCP does not
    after: 0s
    run: |
      kubectl exec patient -- nc -zv kubernetes 443 > udp 2>&1 &
      kubectl exec t -- dig +tcp +tries=1 +time=35 alias > tcp 2>&1 &
      sleep 1
      kubectl -n kube-system patch deployment coredns -p '{"spec": {"template": {"spec": {"nodeName": "worker-1"}}}}'
      wait; cat udp tcp
    output: "(?s)kubernetes \\(10.96.0.1:443\\) open.*Connection to 10.96.0.10#53.* failed: timed out"
  - name: without endpoints the refusal comes at once
    when: nodes["worker-2"].ready == "Unknown"
    run: kubectl -n kube-system scale deployment coredns --replicas 0; sleep 10; timeout 2 kubectl exec t -- nslookup kubernetes
    exit: 1
    output: connection refused
