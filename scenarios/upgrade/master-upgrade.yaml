ksim: 1
name: master-upgrade
title: The control plane has to be upgraded to the next release
level: intermediate
lesson: |
  kubeadm upgrades a cluster to its own release, and no further. So this is the order:

  1. Each minor release has its own package repository. Change v1.35 to v1.36 in
     `/etc/apt/sources.list.d/kubernetes.list`, and run `apt-get update`.
  2. Upgrade the `kubeadm` package. It is on hold, so that other updates leave it alone: run `apt-mark unhold kubeadm`
     first.
  3. `kubeadm upgrade plan`, then `kubeadm upgrade apply v1.36.0`. It replaces etcd, the API server, the controller manager
     and the scheduler.
  4. Upgrade the `kubelet` package, and restart the kubelet.

  `kubectl get nodes` shows only the kubelet versions. The image of the `kube-apiserver-cp-1` pod shows the API server's
  version. No kubelet may be newer than that, so the workers come last.

  Meanwhile applications keep running, but lost pods are not replaced: choose a quiet time.

cluster: {kubernetes: v1.35, workers: 2}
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
  - {name: users, service: shop, every: 500ms, timeout: 2s, from: worker-1}

steps:
  - name: the packages are on hold
    at: 10s
    run: |
      for m in cp-1 worker-1 worker-2; do
        ssh $m apt-mark hold kubeadm kubelet kubectl
      done
  - name: a colleague tries to upgrade the control plane
    at: 30s
    run: ssh cp-1 kubeadm upgrade apply --yes v1.36.0 > /dev/null
    exit: 1
    output: higher than the kubeadm minor release

expect:
  - name: the API server stays at v1.35
    finally: pods.exists(p, p.metadata.name == "kube-apiserver-cp-1" && p.spec.containers[0].image.endsWith(":v1.35.0"))
    steady: true
  - name: the shop stays available
    always: traffic["users"].longestOutage < duration("2s")
    steady: true

questions:
  - before: a colleague tries to upgrade the control plane
    ask: kubeadm v1.35 is told to upgrade the cluster to v1.36. What does it do?
    choices: [it upgrades itself first, it upgrades the cluster, it refuses]
    answer: 3
    shown: the API server stays at v1.35
    at: 15s
    holds:
      - '"kubeadm" in machines["cp-1"].processes'
      - '"kubeadm" in machines["cp-1"].processes'
      - '!("kubeadm" in machines["cp-1"].processes) && pods.exists(p, p.spec.containers[0].image.endsWith("kube-apiserver:v1.35.0"))'
    because: Each kubeadm knows only its own release and older ones. The new kubeadm has to be installed first.

task: |
  Upgrade the control plane node, cp-1, from v1.35.0 to v1.36.0 with kubeadm. The workers stay as they are for now. The
  shop must stay available throughout. Keep to the version skew policy, and do not leave cp-1 cordoned.
timeLimit: 30m
hints:
  - when: '!pods.exists(p, p.metadata.name == "kube-apiserver-cp-1" && p.spec.containers[0].image.endsWith(":v1.36.0")) && !("v1.36.0" in [nodes["cp-1"].status.nodeInfo.kubeletVersion])'
    say: 'Your colleague''s attempt was refused. kubeadm compares its own release with the one that you ask for. Which program is too old?'
  - when: '!pods.exists(p, p.metadata.name == "kube-apiserver-cp-1" && p.spec.containers[0].image.endsWith(":v1.36.0"))'
    say: 'On cp-1, change v1.35 to v1.36 in /etc/apt/sources.list.d/kubernetes.list. Then apt-get update, apt-get install kubeadm=1.36.0-1.1, and kubeadm upgrade apply v1.36.0. If the package is refused, apt-mark showhold says why.'
  - when: 'pods.exists(p, p.metadata.name == "kube-apiserver-cp-1" && p.spec.containers[0].image.endsWith(":v1.36.0")) && !(nodes["cp-1"].status.nodeInfo.kubeletVersion == "v1.36.0")'
    say: 'The control plane is v1.36.0 now, but kubectl get nodes still shows v1.35.0 for cp-1. That is its kubelet, a service with its own package.'
  - when: 'pods.exists(p, p.metadata.name == "kube-apiserver-cp-1" && p.spec.containers[0].image.endsWith(":v1.36.0")) && !(nodes["cp-1"].status.nodeInfo.kubeletVersion == "v1.36.0")'
    say: 'The kubelet is on hold, as kubeadm was: apt-mark unhold kubelet. Restart the kubelet after you install it.'
  - when: 'pods.exists(p, p.metadata.name == "kube-apiserver-cp-1" && p.spec.containers[0].image.endsWith(":v1.36.0")) && nodes["cp-1"].status.nodeInfo.kubeletVersion == "v1.36.0" && has(nodes["cp-1"].spec.unschedulable)'
    say: 'Everything on cp-1 is v1.36.0. What does kubectl get nodes show next to Ready?'
grade:
  - name: API server, controller manager and scheduler are v1.36.0
    points: 3
    finally: |
      ["kube-apiserver", "kube-controller-manager", "kube-scheduler"].all(c, machines["cp-1"].releases[c] == "v1.36.0") &&
      configmaps.exists(c, c.metadata.name == "kubeadm-config" && c.data["ClusterConfiguration"].contains("v1.36.0")) &&
      machines["cp-1"].configuredBy == "v1.36.0"
  - name: the control plane node's kubelet is v1.36.0
    points: 3
    steps: [the new kubelet is running] # otherwise the reboot would restart it for the learner
    finally: nodes["cp-1"].ready == "True" && machines["cp-1"].releases["kubelet"] == "v1.36.0"
  - name: new pods run after the upgraded control plane reboots
    points: 1
    steps: [the shop is scaled up]
    finally: podsOf("shop").serving("nginx").size() >= 4 && machines["cp-1"].releases["kube-apiserver"] == "v1.36.0"
harm:
  - {name: the shop stays available during the upgrade, fatal: true, always: 'traffic["users"].longestOutage < duration("2s")'}
  - {name: the workers are not upgraded yet, points: 1, always: '["worker-1", "worker-2"].all(n, machines[n].kubeletUpgrades.size() == 0)'}
  - name: the kubelet is never newer than the API server
    points: 1
    never: machines["cp-1"].releases[?"kubelet"].orValue("") == "v1.36.0" && machines["cp-1"].releases[?"kube-apiserver"].orValue("") == "v1.35.0"
  - {name: cp-1 is not left cordoned, points: 1, finally: '!has(nodes["cp-1"].spec.unschedulable)'}
pass: 100% # the task asks for each of these
then:
  - {name: the new kubelet is running, when: 'machines["cp-1"].releases[?"kubelet"].orValue("") == "v1.36.0"', timeout: 1m, run: ":"}
  - {name: the control plane node is rebooted, after: 30s, run: fault reboot cp-1 --for 10s}
  - name: the shop is scaled up
    after: 2m
    run: |
      replicas=$(kubectl get deployment shop -o jsonpath='{.spec.replicas}')
      kubectl scale deployment shop --replicas=$((replicas + 2))
      kubectl rollout status deployment shop --timeout=2m

causes:
  - name: kubeadm-too-old
    title: kubeadm on cp-1 is still v1.35, and apt does not offer a newer one
    explanation: |
      kubeadm upgrades a cluster only as far as its own release. Each minor release has its own package repository, and
      the packages are on hold.
    evidence:
      - {run: 'ssh cp-1 kubeadm version -o short', shows: '^v1\.35\.'}
      - {run: 'ssh cp-1 cat /etc/apt/sources.list.d/kubernetes.list', shows: 'stable:/v1\.35/'}
      - {run: 'ssh cp-1 apt-mark showhold', shows: '^kubeadm$'}

solutions:
  - name: as in the documentation
    run: |
      ssh cp-1
      sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-mark unhold kubeadm && apt-get update && apt-get install -y kubeadm='1.36.0-*' && apt-mark hold kubeadm
      kubeadm upgrade plan
      kubeadm upgrade apply -y v1.36.0
      exit
      kubectl drain cp-1 --ignore-daemonsets
      ssh cp-1
      apt-mark unhold kubelet kubectl && apt-get install -y kubelet='1.36.0-*' kubectl='1.36.0-*' && apt-mark hold kubelet kubectl
      systemctl daemon-reload
      systemctl restart kubelet
      exit
      kubectl uncordon cp-1
  - name: without a drain, and the held packages are confirmed
    run: |
      ssh cp-1 "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
      ssh cp-1 "apt-get install kubeadm=1.36.0-1.1 && kubeadm upgrade apply v1.36.0"
      ssh cp-1 "apt-get install kubelet=1.36.0-1.1 && systemctl restart kubelet"
wrong:
  - name: the kubelet first
    run: |
      ssh cp-1 "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
      ssh cp-1 "apt-get install -y --allow-change-held-packages kubeadm=1.36.0-1.1 kubelet=1.36.0-1.1; systemctl restart kubelet"
      sleep 60
      ssh cp-1 kubeadm upgrade apply --yes v1.36.0
    fails: the kubelet is never newer than the API server
  - name: only the packages
    run: |
      ssh cp-1 "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
      ssh cp-1 "apt-get install -y --allow-change-held-packages kubeadm=1.36.0-1.1 kubelet=1.36.0-1.1; systemctl restart kubelet"
      kubectl get nodes
    fails: API server, controller manager and scheduler are v1.36.0
  - name: the kubelet is forgotten
    run: |
      ssh cp-1 "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
      ssh cp-1 "apt-get install -y --allow-change-held-packages kubeadm=1.36.0-1.1 && kubeadm upgrade apply --yes v1.36.0"
    fails: the control plane node's kubelet is v1.36.0
  - name: the new kubelet is installed, but not restarted
    run: |
      ssh cp-1 "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
      ssh cp-1 "apt-get install -y --allow-change-held-packages kubeadm=1.36.0-1.1 && kubeadm upgrade apply --yes v1.36.0"
      ssh cp-1 "apt-get install -y --allow-change-held-packages kubelet=1.36.0-1.1"
    fails: the control plane node's kubelet is v1.36.0
  - name: all nodes are drained first
    run: |
      kubectl drain cp-1 worker-1 worker-2 --ignore-daemonsets
      ssh cp-1 "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
      ssh cp-1 "apt-get install -y --allow-change-held-packages kubeadm=1.36.0-1.1 && kubeadm upgrade apply --yes v1.36.0"
      ssh cp-1 "apt-get install -y --allow-change-held-packages kubelet=1.36.0-1.1 && systemctl restart kubelet"
      kubectl uncordon cp-1 worker-1 worker-2
    fails: the shop stays available during the upgrade
  - name: pods named after the components
    run: |
      ssh cp-1 "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
      ssh cp-1 apt-get install -y --allow-change-held-packages kubeadm=1.36.0-1.1
      for c in kube-apiserver kube-controller-manager kube-scheduler; do
        kubectl run $c-cp-1 --image=registry.k8s.io/$c:v1.36.0
      done
      kubectl get cm -n kube-system kubeadm-config -o yaml | sed 's/v1.35.0/v1.36.0/' | kubectl replace -f -
    fails: API server, controller manager and scheduler are v1.36.0
