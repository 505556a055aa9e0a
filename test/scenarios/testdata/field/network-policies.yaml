# NetworkPolicies decide who reaches whom: directly, through Services, and at the cluster's DNS.
ksim: 1
name: network-policies
duration: 100s
# also: addons=true
params: {addons: false}
cluster: {topology: single, workers: 2, addons: "${addons}"}
manifests:
  - |
    {apiVersion: v1, kind: Namespace, metadata: {name: other, labels: {team: b}}}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: web, labels: {app: web}}
    spec:
      nodeName: worker-1
      containers: [{name: c, image: nginx, ports: [{name: http, containerPort: 80}], readinessProbe: {httpGet: {port: 80}, periodSeconds: 1}}]
    ---
    {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8080, targetPort: 80}]}}
    ---
    {apiVersion: v1, kind: Pod, metadata: {name: friend, labels: {role: friend}}, spec: {nodeName: worker-2, containers: [{name: c, image: busybox, command: [sleep, 1h]}]}}
    ---
    {apiVersion: v1, kind: Pod, metadata: {name: stranger}, spec: {nodeName: worker-1, containers: [{name: c, image: busybox, command: [sleep, 1h]}]}}
    ---
    {apiVersion: v1, kind: Pod, metadata: {name: friend, namespace: other, labels: {role: friend}}, spec: {containers: [{name: c, image: busybox, command: [sleep, 1h]}]}}
files:
  admin:
    policy.sh: |
      echo "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p}, spec: {$1}}" | kubectl apply -f -
      for pod in friend stranger "friend -n other"; do
        kubectl exec $pod -- wget -T 1 -qO /dev/null web.default:8080 2>/dev/null && printf ' yes' || printf ' no'
      done
      echo
traffic:
  - {name: outside, service: web, from: admin, timeout: 1s}
  - {name: own-node, service: web, from: worker-1}
steps:
  - {at: 5s, run: "sh policy.sh 'podSelector: {}'", output: ^ no no no$}
  - {after: 0s, run: kubectl exec friend -- wget -T 1 -qO- web:8080, exit: 1, output: timed out}
  - {after: 0s, run: "sh policy.sh 'podSelector: {}, ingress: [{from: [{podSelector: {matchLabels: {role: friend}}}], ports: [{port: http}]}]'", output: ^ yes no no$}
  - {after: 0s, run: "sh policy.sh 'podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {team: b}}}], ports: [{port: 70, endPort: 90}]}]'", output: ^ no no yes$}
  - {name: the port is that of the pod, after: 0s, run: "sh policy.sh 'podSelector: {}, ingress: [{ports: [{port: 8080}, {port: 80, protocol: UDP}]}]'", output: ^ no no no$}
  - {name: a block of addresses, at: 30s, run: "sh policy.sh 'podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.244.0.0/16]}}]}]'", output: ^ no no no$}
  - name: egress that forgets DNS
    at: 40s
    run: |
      sh policy.sh 'podSelector: {matchLabels: {role: friend}}, policyTypes: [Egress], egress: [{to: [{podSelector: {}}]}]'
      kubectl exec friend -- nc -z -w 1 $(kubectl get pod web -o jsonpath={.status.podIP}) 80 && echo by address
      kubectl exec friend -- nslookup web
    exit: 1
    output: (?s) no yes yes\nby address.*no servers could be reached
  - name: and that allows it
    after: 0s
    run: "sh policy.sh 'podSelector: {matchLabels: {role: friend}}, policyTypes: [Egress], egress: [{to: [{podSelector: {}}]}, {to: [{namespaceSelector: {}, podSelector: {matchLabels: {k8s-app: kube-dns}}}], ports: [{port: 53, protocol: UDP}]}]'"
    output: ^ yes yes yes$
expect:
  - {name: requests from outside are dropped, always: '!traffic["outside"].up', between: [8s, 30s]}
  - {name: until an ipBlock admits them, always: 'traffic["outside"].up', between: [33s, 100s]}
  - {name: the pod's node and its probes always pass, always: 'traffic["own-node"].failed == 0 && pods.exists(p, p.metadata.name == "web" && p in pods.ready())', between: [4s, 100s]}
