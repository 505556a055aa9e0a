# nsupdate changes the record of DNS round robin; dig and connections follow when the TTL has passed.
ksim: 1
name: dns-record
duration: 40s
cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: dns, ttl: 10s}}
steps:
  - {run: dig lb +short | sort | xargs, output: '^10.0.0.11 10.0.0.12 10.0.0.13$'}
  - {run: 'printf "update delete lb A\nupdate add lb. 20 IN A 10.0.0.12\nsend\n" | nsupdate; sleep 11'}
  - {run: dig lb, output: '(?s)ANSWER: 1.*lb\. (20|1\d) IN A\s10.0.0.12'}
  - {run: 'curl -sk https://lb:6443/readyz', output: ok}
  - {run: echo 'update add lb A 10.0.0.11' | nsupdate, exit: 1, output: update add NAME TTL A ADDRESS}
  - {run: echo 'update add lb 5 A 10.0.0' | nsupdate, exit: 1, output: bad dotted quad}
  - {run: echo 'update delete cp-1 A' | nsupdate, exit: 1, output: only the name of the load balancer}
  - {run: echo 'update delete lb' | nsupdate; sleep 21; kubectl get nodes, exit: 1, output: no such host}
