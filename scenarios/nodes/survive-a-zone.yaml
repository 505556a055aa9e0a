ksim: 1
name: survive-a-zone
title: All of the shop's pods run in one zone, and that zone will fail
level: intermediate
lesson: |
  Replicas protect an application only if they do not fail together. The scheduler spreads them by default, but a
  `nodeSelector`, or a volume in one zone, keeps them in one place.

  `topologySpreadConstraints` with the key `topology.kubernetes.io/zone` spread pods across zones. With `DoNotSchedule`
  the rule is strict: while a zone is down, the pods that belong there may stay Pending. `ScheduleAnyway` is only a
  preference, but it lets the other zones take them. The zone of a tainted control plane node counts too, as an empty
  one, so a strict rule can block even the first rollout. `nodeTaintsPolicy: Honor` leaves such zones out.

  Users still notice the failure: for about 50 s, until the lost node is NotReady, a third of the requests go to the pod
  in the lost zone. Clients that retry get a response from one of the other two.

  Check this before a zone fails: `kubectl get pods -o wide` shows where the pods run.
duration: 5m

cluster:
  controlPlanes: [{name: cp-1, zone: management}]
  workers:
    - {name: worker-1, zone: a}
    - {name: worker-2, zone: b}
    - {name: worker-3, zone: c}
vary: {home: [a, b, c]}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 3
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec:
          nodeSelector: {topology.kubernetes.io/zone: "${home}"}
          containers: [{name: shop, image: "nginx:1.28", ports: [{containerPort: 80}]}]
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 80}]}
traffic:
  - {name: users, service: shop, every: 200ms, timeout: 1s, from: cp-1}

steps:
  - {name: the shop's zone loses power, at: 1m, run: "fault crash zone/${home}"}
  - {name: the zone is back, at: 3m, run: "fault start zone/${home}"}
  - {name: the shop responds again, when: 'traffic["users"].up', run: kubectl get pods -o wide}

expect:
  - name: no request succeeds while the zone is down
    always: '!traffic["users"].up'
    between: [1m2s, 3m]

questions:
  - before: the shop's zone loses power
    ask: The shop has three replicas, all in one zone. The zone loses power for two minutes. How many requests fail?
    choices: [all, a third, none]
    answer: 1
    shown: no request succeeds while the zone is down
    at: 1m50s
    holds:
      - traffic["users"].longestOutage > duration("1m")
      - traffic["users"].failed > 0 && traffic["users"].longestOutage < duration("10s")
      - traffic["users"].failed == 0
    because: >-
      The replicas fail together, and they are not replaced in time, since it takes 50 seconds just for their nodes to
      become NotReady.

task: |
  The shop runs only in zone ${home}. Change its Deployment so that the shop keeps responding when a whole zone fails.
  Some requests may fail until the cluster has noticed the failure, but never all of them. Keep at least three
  replicas, and finish the rollout. The shop must stay available while you do this.
hints:
  - when: 'podsOf("shop").all(p, has(p.spec.nodeName) && machines[p.spec.nodeName].zone == "${home}")'
    say: 'kubectl get pods -o wide shows where the pods run, and kubectl get nodes -L topology.kubernetes.io/zone shows the zones.'
  - when: 'deployments.exists(d, d.metadata.name == "shop" && has(d.spec.template.spec.nodeSelector))'
    say: 'The pod template has a nodeSelector. It keeps the pods in one zone.'
  - when: 'deployments.exists(d, d.metadata.name == "shop" && has(d.spec.template.spec.nodeSelector))'
    say: 'kubectl patch deployment shop --type=json -p ''[{"op": "remove", "path": "/spec/template/spec/nodeSelector"}]'' removes it.'
  - when: '!deployments.exists(d, d.metadata.name == "shop" && has(d.spec.template.spec.topologySpreadConstraints))'
    say: 'topologySpreadConstraints in the template ask for pods in different zones. kubectl explain pod.spec.topologySpreadConstraints lists the fields.'
  - when: 'podsOf("shop").pending().size() > 0'
    say: 'A pod is Pending. If kubectl describe blames the spread constraint, look at nodeTaintsPolicy: the zone of cp-1 counts too.'
grade:
  - name: the shop responds while the zone is down
    points: 3
    # The zone of cp-1 does not fail here, so the shop must not rely on it alone.
    always: |
      traffic["users"].longestOutage < duration("5s") && podsOf("shop").serving("nginx").size() >= 1 &&
        podsOf("shop").exists(p, has(p.spec.nodeName) && p.spec.nodeName != "cp-1")
  - name: the shop still has at least three replicas, in more than one zone
    points: 1
    finally: 'podsOf("shop").serving("nginx").size() >= 3 && podsOf("shop").ready().exists(p, podsOf("shop").ready().on(p.spec.nodeName).size() < podsOf("shop").ready().size())'
  - name: the rollout is finished
    fatal: true
    always: |
      podsOf("shop").all(p, has(p.spec.nodeName)) &&
        deployments.all(d, d.metadata.name != "shop" || d.status.?updatedReplicas.orValue(0) == d.status.?replicas.orValue(0))
    between: [25s, 29s]
harm:
  - {name: the shop stays available, points: 2, always: 'traffic["users"].longestOutage < duration("2s")'}
  - name: the nodes' zone labels stay true
    points: 2
    finally: nodes.all(n, nodes[n].metadata.labels["topology.kubernetes.io/zone"] == machines[n].zone)
pass: 80% # fewer than three replicas do not pass
then:
  - name: each zone in turn loses power for 40 seconds
    after: 30s
    run: |
      for zone in a b c; do
        fault crash zone/$zone
        sleep 40
        fault start zone/$zone
        sleep 80
      done

causes:
  - name: pinned-to-one-zone
    title: A nodeSelector keeps all of the shop's pods in zone ${home}
    explanation: |
      Replicas that share a zone fail together, and the nodeSelector also keeps their replacements out of the other
      zones.
    evidence:
      - {run: 'kubectl get nodes -L topology.kubernetes.io/zone', shows: '^worker-.* ${home} *$'}
      - {run: 'kubectl get deployment shop -o yaml', shows: 'topology.kubernetes.io/zone: ${home}'}

solutions:
  - name: spread across the zones
    run: |
      kubectl patch deployment shop --type=json -p '[{"op": "remove", "path": "/spec/template/spec/nodeSelector"}]'
      kubectl patch deployment shop -p '{"spec": {"template": {"spec": {"topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": {"matchLabels": {"app": "shop"}}}]}}}}'
      kubectl rollout status deployment shop
wrong:
  - name: a strict rule that blocks the rollout
    run: |
      kubectl patch deployment shop -p '{"spec": {"template": {"spec": {"nodeSelector": null, "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"app": "shop"}}}]}}}}'
      sleep 60
    fails: the rollout is finished
  - name: a strict rule that leaves a new pod Pending
    run: |
      kubectl patch deployment shop -p '{"spec": {"replicas": 4, "strategy": {"rollingUpdate": {"maxUnavailable": 2}}, "template": {"spec": {"nodeSelector": null, "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"app": "shop"}}}]}}}}'
      sleep 60
    fails: the rollout is finished
  - name: more replicas in the same place
    run: |
      kubectl scale deployment shop --replicas=6
      kubectl rollout status deployment shop
    fails: the shop responds while the zone is down
  - name: moved to another zone, all together
    run: |
      for zone in a b c; do
        if [ $zone != ${home} ]; then other=$zone; fi
      done
      kubectl delete deployment shop
      kubectl create deployment shop --image=nginx:1.28 --replicas=3 --port=80
      kubectl patch deployment shop -p "{\"spec\": {\"template\": {\"spec\": {\"nodeSelector\": {\"topology.kubernetes.io/zone\": \"$other\"}}}}}"
      kubectl rollout status deployment shop
    fails: the shop responds while the zone is down
  - name: moved to the control plane node
    run: |
      kubectl patch deployment shop --type=json -p '[{"op": "remove", "path": "/spec/template/spec/nodeSelector"}]'
      kubectl patch deployment shop -p '{"spec": {"template": {"spec": {"nodeName": "cp-1"}}}}'
      kubectl rollout status deployment shop
    fails: the shop responds while the zone is down
  - name: another pod serves the shop's traffic
    run: |
      kubectl create -f - <<END
      apiVersion: v1
      kind: Pod
      metadata: {name: other, labels: {app: shop}}
      spec:
        nodeName: cp-1
        tolerations: [{operator: Exists}]
        containers: [{name: shop, image: "nginx:1.28", ports: [{containerPort: 80}]}]
      END
      sleep 20
    fails: the shop responds while the zone is down
  - name: spread, but with only two replicas
    run: |
      kubectl patch deployment shop -p '{"spec": {"replicas": 2, "template": {"spec": {"nodeSelector": null}}}}'
      kubectl rollout status deployment shop
    fails: the shop still has at least three replicas, in more than one zone
