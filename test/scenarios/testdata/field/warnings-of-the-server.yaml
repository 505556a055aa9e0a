# API servers warn of what is deprecated or contradicts itself, in the words of their release; kubectl says each once.
ksim: 1
name: warnings-of-the-server
duration: 10s
cluster: {workers: 1}
files:
  admin:
    bom.yaml: "\uFEFFapiVersion: v1\nkind: ConfigMapList\nitems: [{metadata: {name: a}}, {metadata: {name: b}}]\n"
    hpa.yaml: |
      apiVersion: autoscaling/v1
      kind: HorizontalPodAutoscaler
      metadata: {name: web}
      spec: {maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, targetCPUUtilizationPercentage: 80}
      status: {currentCPUUtilizationPercentage: 12, currentReplicas: 1, desiredReplicas: 1}
    old.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: old}
      spec:
        selector: {matchLabels: {a: b}}
        template:
          metadata: {labels: {a: b}}
          spec:
            nodeSelector: {beta.kubernetes.io/os: linux}
            containers:
              - {name: c, image: nginx, ports: [{containerPort: 80}], env: [{name: X, value: "1"}, {name: X, value: "2"}]}
              - {name: d, image: nginx, ports: [{containerPort: 80}]}
    ep.yaml: |
      apiVersion: v1
      kind: Endpoints
      metadata: {name: outside}
      subsets: [{addresses: [{ip: 10.1.2.3}], ports: [{port: 5432}]}]
    two.yaml: |
      {apiVersion: example.com/v1, kind: Boat, metadata: {name: one}}
      ---
      {apiVersion: example.com/v1, kind: Boat, metadata: {name: two}}
      ---
      {apiVersion: v1, kind: ConfigMap, metadata: {name: c, namespace: nowhere}}
steps:
  - {at: 1s, run: kubectl apply -f bom.yaml, output: '^configmap/a created\nconfigmap/b created\n$'}
  - {at: 2s, run: kubectl apply -f hpa.yaml, output: 'autoscaling/web created'}
  - at: 3s
    run: kubectl apply -f old.yaml
    output: |-
      ^deployment.apps/old created
      Warning: spec.template.spec.nodeSelector\[beta.kubernetes.io/os\]: deprecated since v1.14; use "kubernetes.io/os" instead
      Warning: spec.template.spec.containers\[0\].env\[1\]: hides previous definition of "X", which may be dropped when using apply
      Warning: spec.template.spec.containers\[1\].ports\[0\]: duplicate port definition with spec.template.spec.containers\[0\].ports\[0\]
  - at: 4s
    run: kubectl apply -f ep.yaml
    output: '^endpoints/outside created\nWarning: v1 Endpoints is deprecated in v1.33\+; use discovery.k8s.io/v1 EndpointSlice\n$'
  - at: 5s
    run: kubectl apply -f two.yaml
    exit: 1
    output: '^\[resource mapping not found for name: "one" (.*\n)*ensure CRDs are installed first\]\nError from server \(NotFound\)'
