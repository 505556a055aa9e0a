# Which zones count as domains of a hard spread constraint: zone c has one node, which is tainted and of another pool.
ksim: 1
name: spread-domains
duration: 1m
cluster:
  install: systemd
  topology: single
  workers:
    - {name: a1, zone: a}
    - {name: a2, zone: a}
    - {name: b1, zone: b}
    - {name: c1, zone: c, taints: ["gpu=yes:NoSchedule"], labels: {pool: other}}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: taints-ignored}
    spec:
      replicas: 4
      selector: {matchLabels: {app: taints-ignored}}
      template:
        metadata: {labels: {app: taints-ignored}}
        spec:
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: taints-ignored}}}
          containers: [{name: c, image: nginx}]
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: taints-honoured}
    spec:
      replicas: 4
      selector: {matchLabels: {app: taints-honoured}}
      template:
        metadata: {labels: {app: taints-honoured}}
        spec:
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor, labelSelector: {matchLabels: {app: taints-honoured}}}
          containers: [{name: c, image: nginx}]
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: four-domains}
    spec:
      replicas: 4
      selector: {matchLabels: {app: four-domains}}
      template:
        metadata: {labels: {app: four-domains}}
        spec:
          tolerations: [{key: gpu, operator: Exists}]
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, minDomains: 4, labelSelector: {matchLabels: {app: four-domains}}}
          containers: [{name: c, image: nginx}]
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: affinity-honoured}
    spec:
      replicas: 4
      selector: {matchLabels: {app: affinity-honoured}}
      template:
        metadata: {labels: {app: affinity-honoured}}
        spec:
          affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: DoesNotExist}]}]}}}
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: affinity-honoured}}}
          containers: [{name: c, image: nginx}]
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: affinity-ignored}
    spec:
      replicas: 4
      selector: {matchLabels: {app: affinity-ignored}}
      template:
        metadata: {labels: {app: affinity-ignored}}
        spec:
          affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: pool, operator: DoesNotExist}]}]}}}
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, nodeAffinityPolicy: Ignore, labelSelector: {matchLabels: {app: affinity-ignored}}}
          containers: [{name: c, image: nginx}]
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: by-revision}
    spec:
      replicas: 3
      selector: {matchLabels: {app: by-revision}}
      template:
        metadata: {labels: {app: by-revision}}
        spec:
          tolerations: [{key: gpu, operator: Exists}]
          topologySpreadConstraints:
          - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, matchLabelKeys: [pod-template-hash], labelSelector: {matchLabels: {app: by-revision}}}
          containers: [{name: c, image: nginx}]
steps:
  - {name: all three anew at once, at: 20s, run: kubectl set image deployment/by-revision c=nginx:2}
expect:
  - {name: "a tainted zone is a domain, empty for ever: one pod in each other", finally: 'podsOf("taints-ignored").ready().size() == 2'}
  - {name: unless taints are honoured, finally: 'podsOf("taints-honoured").ready().size() == 4'}
  - {name: "with fewer domains than minDomains, one pod in each", finally: 'podsOf("four-domains").ready().size() == 3'}
  - {name: a zone that node affinity leaves out is none, finally: 'podsOf("affinity-honoured").ready().size() == 4'}
  - {name: unless affinity is ignored, finally: 'podsOf("affinity-ignored").ready().size() == 2'}
  - {name: the new revision is spread by itself, finally: '["a", "b", "c"].all(z, podsOf("by-revision").exists(p, p.spec.nodeName.startsWith(z)))'}
