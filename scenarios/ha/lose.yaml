ksim: 1
name: lose
title: Parts of your choice fail, one after the other; what still works for users?
level: advanced
lesson: |
  Five probes test what users expect of a cluster: the API accepts writes, it answers reads, a deleted pod is replaced, a new pod
  gets a node, and an application answers. The probes run on the administrator's machine, which never fails. Like an external load
  balancer, that machine learns from the API which pods are ready, and sends requests for the application straight to them.

  `--set fail=` takes machines, zones and the other targets in `ksim help faults`. After each failure 7 minutes pass before
  the next one. Then the parts come back, the last one first. `--set topology=` takes a name from `ksim topology list`, or
  your own file. Try these:

      ksim run lose --set fail=lb-1
      ksim run lose --set fail='cp-1 cp-2'
      ksim run lose --set topology=two-locations --set fail=zone/a
      ksim run lose --set topology=stacked-3-kube-vip --set fail='$(ssh lb hostname)'   # the node that has the address

  The order matters. If a worker fails first and the load balancer later, users of the application hardly notice. The
  other way round, the API cannot learn that the worker is dead, and some of the requests fail until the load balancer
  is back.

  `--set from=worker-1` sends the requests to the API from inside the cluster. That matters with `stacked-3-per-node`, where only
  the nodes have a load balancer.

params:
  topology: stacked-3
  fail: cp-1                 # one part, or several that fail one after the other; with a comma between them: together
  fault: fault crash $it     # another fault: --set fault='fault partition zone/a zone/b'
  repair: fault start $it    # and its repair: --set repair='fault heal'
  settle: 7m                 # long enough for the pods of a dead node to be replaced, after 50 s + 300 s
  replicas: 3                # of the application
  spread: ScheduleAnyway     # over the workers, as far as possible; DoNotSchedule: or not at all
  from: admin                # the machine that sends the requests to the API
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
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ${spread}
              labelSelector: {matchLabels: {app: shop}}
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
  - name: parts fail, one after the other
    at: 1m
    run: for it in ${fail}; do ${fault}; down="$it $down"; sleep ${settle}; done
  - name: the parts come back, the last one first
    run: for it in $down; do ${repair}; sleep 5m; done

expect:
  - name: something is down
    eventually: machines.exists(m, !machines[m].up) || "${fault}" != "fault crash $it"
  - name: all is well again once everything is repaired
    finally: '["write", "read", "repair", "schedule", "app"].all(p, traffic[p].up)'
    steady: true
