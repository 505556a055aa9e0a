ksim: 1
name: lose
title: Components of your choice fail one by one; what still works for users?
level: advanced
lesson: |
  Five probes test what users expect from a cluster: the API accepts writes, the API serves reads, a deleted pod is
  replaced, a new pod is scheduled, and an application responds. The probes run on the administrator's machine, which
  never fails. Like an external load balancer, that machine learns from the API which pods are ready, and sends
  application requests straight to them.

  `--set fail=` takes machines, zones and the other targets in `ksim help faults`. The failures are 7 minutes apart.
  Afterwards, the components come back in reverse order. `--set topology=` takes a name from `ksim topology list`, or
  your own file. Try these:

      ksim run lose --set fail=lb-1
      ksim run lose --set fail='cp-1 cp-2'
      ksim run lose --set topology=two-locations --set fail=zone/a
      ksim run lose --set topology=stacked-3-kube-vip --set fail='$(ssh lb hostname)'   # the node with the virtual IP

  The order matters. If a worker fails first and the load balancer later, the application's users hardly notice. The
  other way round, the API cannot find out that the worker is dead, and some requests fail until the load balancer is
  back.

  `--set from=worker-1` sends the API requests from inside the cluster. This matters with `stacked-3-per-node`, where
  only the nodes have a load balancer.

params:
  topology: stacked-3
  fail: cp-1                 # one component, or several that fail in turn; comma-separated ones fail together
  fault: fault crash $it     # another fault: --set fault='fault partition zone/a zone/b'
  repair: fault start $it    # and its repair: --set repair='fault heal'
  settle: 7m                 # long enough for a dead node's pods to be replaced, after 50 s + 300 s
  recover: 5m                # how long the cluster gets to recover after each repair
  replicas: 3                # number of application pods
  spread: ScheduleAnyway     # spread pods across workers where possible; DoNotSchedule makes it mandatory
  from: admin                # the machine that sends the API requests
  constraints:               # the application's topologySpreadConstraints; set [] for a release before v1.18
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: "${spread}", labelSelector: {matchLabels: {app: shop}}}
try: [fail=lb-1]

cluster: {topology: "${topology}"}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: ${replicas}
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}, annotations: {container.ksim.dev/shop: "ports=80"}}
        spec:
          containers: [{name: shop, image: "shop:1.4", ports: [{containerPort: 80}]}]
          topologySpreadConstraints: ${constraints}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 80}]}

traffic:
  - {name: write, api: write, timeout: 2s, from: "${from}"}
  - {name: read, api: read, timeout: 2s, from: "${from}"}
  - {name: repair, api: repair, every: 10s, from: "${from}"}
  - {name: schedule, api: schedule, every: 10s, from: "${from}"}
  - {name: app, service: shop, every: 500ms, timeout: 2s, from: admin}

steps:
  - name: components fail one by one
    at: 1m
    run: for it in ${fail}; do ${fault}; down="$it $down"; sleep ${settle}; done
  - name: the components come back in reverse order
    run: for it in $down; do ${repair}; sleep ${recover}; done

expect:
  - name: something is down
    eventually: machines.exists(m, !machines[m].up) || "${fault}" != "fault crash $it"
  - name: everything works again after the repairs
    finally: '["write", "read", "repair", "schedule", "app"].all(p, traffic[p].up)'
    steady: true
