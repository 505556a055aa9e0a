# API servers call webhooks over the network, for the requests that rules and selectors name.
ksim: 1
name: webhooks
duration: 40s
cluster: {topology: single, workers: 2}
files:
  admin:
    hook.sh: |
      # makes a configuration: its kind, its name, a rule's operation and resource, further fields
      kubectl apply -f - <<END
      apiVersion: admissionregistration.k8s.io/v1
      kind: ${1}WebhookConfiguration
      metadata: {name: $2}
      webhooks:
      - {name: $2.example.com, sideEffects: None, admissionReviewVersions: [v1], $5
         clientConfig: {service: {namespace: default, name: hook, path: /check}},
         rules: [{operations: [$3], apiGroups: ["*"], apiVersions: [v1], resources: ["$4"]}]}
      END
      sleep 1
steps:
  - {at: 1s, run: "sh hook.sh Validating maps CREATE configmaps 'timeoutSeconds: 3,'", output: one that answers allows every request}
  - name: the Service is missing
    after: 0s
    run: kubectl create configmap a
    exit: 1
    output: 'Internal error occurred: failed calling webhook "maps.example.com": failed to call webhook: Post "https://hook.default.svc:443/check\?timeout=3s": service "hook" not found'
  - {name: other kinds pass, after: 0s, run: "kubectl create service clusterip hook --tcp 443:8443; sleep 2"}
  - {name: it has no endpoints, after: 0s, run: kubectl create configmap a, exit: 1, output: 'dial tcp 10.\S+:443: connect: connection refused'}
  - after: 0s
    run: |
      kubectl run hook --image hook -l app=hook --overrides '{"spec": {"nodeName": "worker-1"}}'
      kubectl wait pod hook --for condition=Ready; sleep 2
  - {name: it answers, after: 0s, run: kubectl create configmap a, output: created}
  - after: 0s
    run: |
      kubectl create secret generic plain; kubectl create secret generic guarded; kubectl label secret guarded guard=yes
      sh hook.sh Mutating secrets DELETE secrets 'timeoutSeconds: 1, objectSelector: {matchLabels: {guard: "yes"}},'
      sh hook.sh Mutating slow-1 UPDATE secrets 'timeoutSeconds: 2, failurePolicy: Ignore,'
      sh hook.sh Mutating slow-2 UPDATE secrets 'timeoutSeconds: 2, failurePolicy: Ignore,'
      sh hook.sh Validating slow-3 UPDATE secrets 'timeoutSeconds: 3, failurePolicy: Ignore,'
      sh hook.sh Validating slow-4 UPDATE secrets 'timeoutSeconds: 3, failurePolicy: Ignore,'
      sh hook.sh Validating evictions CREATE pods/eviction 'timeoutSeconds: 1, namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: default}},'
      fault crash worker-1
  - {name: its node is dead, after: 0s, run: kubectl create configmap b, exit: 1, output: 'timeout=3s": context deadline exceeded'}
  - name: ignored webhooks cost their time, mutating ones in turn and validating ones side by side
    after: 0s
    run: from=$(date +%s%N); kubectl label secret plain a=b; echo took $(( ($(date +%s%N) - from) / 1000000000 ))
    output: (?s)labeled.*took 7$
  - {name: an objectSelector sees the old object, after: 0s, run: kubectl delete secret plain guarded, exit: 1, output: '(?s)"plain" deleted.*webhook "secrets.example.com"'}
  - {name: a subresource, after: 0s, run: kubectl drain worker-1 --force --timeout 3s, exit: 1, output: webhook "evictions.example.com"}
  - name: a webhook for everything does not guard its own configuration
    after: 0s
    run: |
      sh hook.sh Validating all '"*"' '*' 'namespaceSelector: {matchLabels: {a: b}},'
      kubectl delete validatingwebhookconfigurations --all; sleep 1; kubectl create configmap b
    output: configmap/b created
