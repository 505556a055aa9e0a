ksim: 1
name: workers-upgrade
title: The workers have to be upgraded, and the shop has only one pod
level: intermediate
lesson: |
  A drain deletes a pod first, and only then does its replacement start elsewhere. An application with a single pod is
  down in between. So give it a second pod before the drain, with `kubectl scale`, and wait with
  `kubectl rollout status`.

  Cordoning the node and running `kubectl rollout restart` does the same without a second replica: a Deployment starts
  the new pod before it stops the old one.

  Then take the workers one by one: drain the node, switch it to the new release's package repository, run
  `kubeadm upgrade node` with the new kubeadm, upgrade the `kubelet` package, restart the kubelet, and uncordon the
  node. Wait until the pods are ready again before you start on the next one.

  A PodDisruptionBudget with `minAvailable: 1` protects the application from every drain: with one pod the drain waits,
  and with two it evicts one at a time.

cluster: {kubernetes: v1.35, workers: 3}
vary: {shop: [shop, store, tickets]}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: "${shop}"}
    spec:
      selector: {matchLabels: {app: "${shop}"}}
      template:
        metadata:
          labels: {app: "${shop}"}
          annotations: {container.ksim.dev/web: starts=15s}
        spec:
          containers:
            - name: web
              image: tomcat:11
              ports: [{containerPort: 8080}]
              resources: {requests: {cpu: 1500m}}
              lifecycle: {preStop: {sleep: {seconds: 5}}}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: "${shop}"}
    spec: {selector: {app: "${shop}"}, ports: [{port: 8080}]}
traffic:
  - {name: users, service: "${shop}", every: 500ms, timeout: 2s, from: cp-1}

steps:
  - name: the control plane node is upgraded
    at: 10s
    on: cp-1
    run: |
      sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.36.0 | grep SUCCESS
      apt-get install -y kubelet=1.36.0-1.1 > /dev/null
      systemctl restart kubelet
  - name: a colleague drains the worker where the shop runs
    at: 4m
    on: admin
    run: kubectl drain --ignore-daemonsets $(kubectl get pods -l app=${shop} -o jsonpath='{.items[0].spec.nodeName}')
  - name: users complain, and the worker is uncordoned
    at: 5m
    run: |
      kubectl uncordon worker-1 worker-2 worker-3
      kubectl get nodes

expect:
  - name: the shop is down while the new pod starts
    always: '!traffic["users"].up'
    between: [4m8s, 4m15s]
  - name: users do not notice the control plane upgrade
    always: traffic["users"].up
    between: [10s, 4m]
    steady: true

questions:
  - before: a colleague drains the worker where the shop runs
    ask: The shop has one pod, which takes 15 seconds to start. Its worker is drained. What do the users notice?
    choices: [nothing, an outage of about 10 seconds, an outage until the worker is uncordoned]
    answer: 2
    shown: the shop is down while the new pod starts
    at: 50s
    holds:
      - traffic["users"].failed == 0
      - traffic["users"].failed > 0 && traffic["users"].up
      - '!traffic["users"].up'
    because: The drain deletes the pod, and only then does another one start elsewhere.

task: |
  The control plane node is v1.36.0. Upgrade the three workers to the same release with kubeadm, including their
  kubelets. Drain each worker before you upgrade its kubelet, and let it take pods again afterwards. Users must not
  notice: ${shop} must stay available throughout.
timeLimit: 45m
hints:
  - when: 'podsOf("${shop}").size() == 1 && nodes.exists(n, n.startsWith("worker") && nodes[n].status.nodeInfo.kubeletVersion != "v1.36.0")'
    say: 'kubectl get deployments: how many pods does the application have? How many are left during a drain?'
  - when: 'podsOf("${shop}").size() == 1 && nodes.exists(n, n.startsWith("worker") && nodes[n].status.nodeInfo.kubeletVersion != "v1.36.0")'
    say: 'kubectl scale deployment ${shop} --replicas=2, then wait: kubectl rollout status deployment ${shop}.'
  - when: 'nodes.exists(n, n.startsWith("worker") && nodes[n].status.nodeInfo.kubeletVersion != "v1.36.0")'
    say: 'For each worker: drain it, put v1.36 into /etc/apt/sources.list.d/kubernetes.list, apt-get update, upgrade kubeadm, kubeadm upgrade node, upgrade and restart the kubelet, uncordon it.'
  - when: '!nodes.exists(n, n.startsWith("worker") && nodes[n].status.nodeInfo.kubeletVersion != "v1.36.0") && nodes.exists(n, n.startsWith("worker") && has(nodes[n].spec.unschedulable))'
    say: 'All workers are v1.36.0. Can pods run on each of them? See kubectl get nodes.'
grade:
  - name: all workers are v1.36.0
    points: 3
    finally: |
      ["worker-1", "worker-2", "worker-3"].all(n, nodes[n].ready == "True" &&
        machines[n].releases["kubelet"] == "v1.36.0" && machines[n].configuredBy == "v1.36.0")
  - name: each worker is drained before its kubelet is upgraded
    points: 3
    finally: |
      ["worker-1", "worker-2", "worker-3"].all(n, machines[n].kubeletUpgrades.size() > 0 &&
        machines[n].kubeletUpgrades.all(u, u.drained))
  - name: all workers accept pods
    points: 1
    finally: |
      podsOf("${shop}").serving("tomcat").size() >= 1 &&
      ["worker-1", "worker-2", "worker-3"].all(n, podsOf("one-per-worker").serving("nginx").on(n).size() == 1) &&
      ["worker-1", "worker-2", "worker-3"].all(n, machines[n].releases["kubelet"] == "v1.36.0" && !has(nodes[n].spec.unschedulable) &&
        (!has(nodes[n].spec.taints) || nodes[n].spec.taints.all(t, t.effect == "PreferNoSchedule")))
harm:
  - {name: the application stays available, fatal: true, always: 'traffic["users"].longestOutage < duration("2s")'}
pass: 100% # the task asks for each of these
then:
  - name: a new pod is started on each worker
    after: 10s
    run: |
      kubectl delete daemonset one-per-worker --ignore-not-found
      kubectl create -f - <<END
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: one-per-worker}
      spec:
        selector: {matchLabels: {app: one-per-worker}}
        template:
          metadata: {labels: {app: one-per-worker}}
          spec: {containers: [{name: web, image: "nginx:1.28"}]}
      END

causes:
  - name: single-replica
    title: ${shop} has only one pod, so every drain of its worker is an outage
    explanation: |
      A drain deletes the pod before its replacement starts, and the replacement needs 15 seconds. No
      PodDisruptionBudget prevents that.
    evidence:
      - {run: 'kubectl get deployments', shows: '^${shop} +1/1'}
      - {run: 'kubectl get pdb', shows: 'No resources found'}

solutions:
  - name: a second pod first
    run: |
      kubectl scale deployment ${shop} --replicas=2
      kubectl rollout status deployment ${shop}
      for node in worker-1 worker-2 worker-3; do
        kubectl drain $node --ignore-daemonsets
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
        ssh $node "apt-get install -y kubeadm=1.36.0-1.1 && kubeadm upgrade node && apt-get install -y kubelet=1.36.0-1.1 && systemctl restart kubelet"
        kubectl uncordon $node
        kubectl rollout status deployment ${shop}
      done
  - name: a second pod, which must be on another worker
    run: |
      kubectl patch deployment ${shop} -p 'spec: {replicas: 2, template: {spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: ${shop}}}}]}}}}}'
      kubectl rollout status deployment ${shop}
      for node in worker-1 worker-2 worker-3; do
        kubectl drain $node --ignore-daemonsets
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
        ssh $node "apt-get install -y kubeadm=1.36.0-1.1 && kubeadm upgrade node && apt-get install -y kubelet=1.36.0-1.1 && systemctl restart kubelet"
        kubectl uncordon $node
        kubectl rollout status deployment ${shop}
      done
  - name: rolled to another worker
    run: |
      for node in worker-1 worker-2 worker-3; do
        kubectl cordon $node
        kubectl rollout restart deployment ${shop}
        kubectl rollout status deployment ${shop}
        sleep 10
        kubectl drain $node --ignore-daemonsets
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
        ssh $node "apt-get install -y kubeadm=1.36.0-1.1 && kubeadm upgrade node && apt-get install -y kubelet=1.36.0-1.1 && systemctl restart kubelet"
        kubectl uncordon $node
      done
wrong:
  - name: drained with one pod
    run: |
      for node in worker-1 worker-2 worker-3; do
        kubectl drain $node --ignore-daemonsets
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
        ssh $node "apt-get install -y kubeadm=1.36.0-1.1 && kubeadm upgrade node && apt-get install -y kubelet=1.36.0-1.1 && systemctl restart kubelet"
        kubectl uncordon $node
      done
    fails: the application stays available
  - name: all workers at once
    run: |
      kubectl scale deployment ${shop} --replicas=3
      kubectl rollout status deployment ${shop}
      kubectl drain worker-1 worker-2 worker-3 --ignore-daemonsets
      for node in worker-1 worker-2 worker-3; do
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
        ssh $node "apt-get install -y kubeadm=1.36.0-1.1 && kubeadm upgrade node && apt-get install -y kubelet=1.36.0-1.1 && systemctl restart kubelet"
      done
      kubectl uncordon worker-1 worker-2 worker-3
    fails: the application stays available
  - name: the scheduler is stopped afterward
    run: |
      kubectl scale deployment ${shop} --replicas=2
      kubectl rollout status deployment ${shop}
      for node in worker-1 worker-2 worker-3; do
        kubectl drain $node --ignore-daemonsets
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
        ssh $node "apt-get install -y kubeadm=1.36.0-1.1 && kubeadm upgrade node && apt-get install -y kubelet=1.36.0-1.1 && systemctl restart kubelet"
        kubectl uncordon $node
        kubectl rollout status deployment ${shop}
      done
      ssh cp-1 mv /etc/kubernetes/manifests/kube-scheduler.yaml /root
      sleep 30
    fails: all workers accept pods
  - name: the kubelets are forgotten
    run: |
      kubectl scale deployment ${shop} --replicas=2
      kubectl rollout status deployment ${shop}
      for node in worker-1 worker-2 worker-3; do
        kubectl drain $node --ignore-daemonsets
        ssh $node "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
        ssh $node "apt-get install -y kubeadm=1.36.0-1.1 && kubeadm upgrade node"
        kubectl uncordon $node
        kubectl rollout status deployment ${shop}
      done
    fails: all workers are v1.36.0
