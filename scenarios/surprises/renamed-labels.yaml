ksim: 1
name: renamed-labels
title: The shop after a small change
level: beginner
lesson: |
  A Service knows nothing about Deployments. It sends requests to the pods whose labels match its selector. If there are
  none, requests fail, although all pods are Running and nothing is logged. `kubectl get endpointslices` then shows
  `<unset>`.

  Change the Service's selector, or recreate the Deployment with the old labels: a Deployment's own selector cannot be
  changed. Do not label the running pods by hand. Their replacements come from the template, without these labels.

  In real life, check `kubectl get endpointslices` first whenever a Service does not respond although its pods are
  healthy.
cluster: {workers: 2}
vary: {label: [shop-web, webshop, store, storefront]}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 2
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec: {containers: [{name: shop, image: "nginx:1.28", ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 80}]}
traffic:
  - {name: users, service: "shop:80", every: 1s}
steps:
  - name: the Deployment is replaced by one with new labels
    at: 30s
    run: |
      kubectl delete deployment shop
      kubectl create deployment ${label} --image=nginx:1.28 --port=80 --replicas=2
      kubectl rollout status deployment ${label}
  - {name: all pods are healthy, after: 30s, run: 'kubectl get pods,service'}
expect:
  - {name: users get no response, eventually: 'traffic["users"].failed > 0', between: [30s, 35s]}
  - {name: the new pods are ready, eventually: 'podsOf("${label}").ready().size() == 2', between: [30s, 40s]}
  - {name: users still get no response, finally: '!traffic["users"].up'}
questions:
  - before: all pods are healthy
    ask: Both new pods are ready. Do users get responses again?
    choices: ["yes, the Service finds them", "yes, after a minute", "no"]
    answer: 3
    shown: users still get no response
    at: 1m30s
    holds:
      - traffic["users"].up
      - traffic["users"].up
      - '!traffic["users"].up'
    because: The Service looks for pods with the label app=shop, and the new ones are labelled app=${label}.
task: |
  Somebody has tidied up the shop's labels. Its pods are Running, but users get no response from the shop Service. Fix
  this permanently. The Service has to keep its name and its port.
timeLimit: 20m
hints:
  - when: '!traffic["users"].up'
    say: 'Which pods does the Service send requests to? kubectl get endpointslices'
  - when: '!traffic["users"].up'
    say: 'Compare kubectl get service shop -o wide with kubectl get pods --show-labels.'
  - when: '!traffic["users"].up'
    say: 'The selector of a Service can be changed at any time, with kubectl edit, patch or set selector.'
  - when: 'traffic["users"].up && services.exists(s, s.metadata.name == "shop" && s.spec.selector.app == "shop") && deployments.all(d, d.spec.template.metadata.labels.app != "shop")'
    say: 'Users get responses again. Will that last when these pods are replaced by new ones from the template?'
then:
  - {after: 10s, run: kubectl delete pods --all --force --grace-period=0}
  - name: the shop is rolled out again
    after: 10s
    run: for d in $(kubectl get deployments -o name); do kubectl rollout restart $d; done
grade:
  - {name: users get responses in the end, points: 3, finally: 'traffic["users"].up'}
  - {name: at least two pods respond, points: 1, finally: 'traffic["users"].up && endpointslices.exists(s, s.metadata.name.startsWith("shop-") && s.endpoints.size() >= 2)'}
  - name: a workload replaces these pods
    fatal: true
    finally: >
      endpointslices.filter(s, s.metadata.name.startsWith("shop-")).all(s, s.endpoints.all(e, pods.ready().exists(p,
      p.metadata.name == e.targetRef.name && p.metadata.ownerReferences.exists(o, o.kind != "Node")))) &&
      (!traffic["users"].up || endpointslices.exists(s, s.metadata.name.startsWith("shop-") && s.endpoints.size() > 0))

causes:
  - name: selector-matches-no-pod
    title: The Service selects app=shop, but the pods are labelled app=${label}
    explanation: |
      A Service sends requests only to pods whose labels match its selector. Without any, it has no endpoints, and
      connections are refused.
    evidence:
      - {run: 'kubectl get endpointslices', shows: '^shop-.*<unset>'}
      - {run: 'kubectl get service shop -o wide', shows: 'app=shop *$'}
      - {run: 'kubectl get pods --show-labels', shows: 'app=${label},'}

solutions:
  - {name: a new selector, run: 'kubectl set selector service shop app=${label}'}
  - {name: a new Service, run: "kubectl delete service shop\nkubectl expose deployment ${label} --name=shop --port=80"}
  - {name: a new Deployment, run: "kubectl delete deployment ${label}\nkubectl create deployment shop --image=nginx:1.28 --port=80 --replicas=2"}
wrong:
  - {name: labels on the pods, run: 'kubectl label pods --all app=shop --overwrite', fails: users get responses in the end}
  - {name: restarted, run: 'kubectl rollout restart deployment ${label}', fails: users get responses in the end}
  - name: pods that take hours to terminate
    run: |
      for i in 1 2; do
        kubectl run shop-$i --image=nginx:1.28 --labels=app=shop --overrides='{"spec": {"terminationGracePeriodSeconds": 9999,
          "containers": [{"name": "shop", "image": "nginx:1.28", "lifecycle": {"preStop": {"sleep": {"seconds": 9999}}}}]}}'
      done
      sleep 10
    fails: users get responses in the end
  - name: a static pod on each worker
    run: |
      kubectl run shop --image=nginx:1.28 --port=80 --labels=app=shop --dry-run=client -o yaml > pod.yaml
      for m in worker-1 worker-2; do
        ssh $m mkdir -p /etc/kubernetes/manifests
        scp pod.yaml $m:/etc/kubernetes/manifests/
      done
      sleep 10
    fails: a workload replaces these pods
