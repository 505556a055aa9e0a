ksim: 1
name: three-releases-behind
title: A cluster that is three releases behind is upgraded
level: intermediate
claims: [C12, C13, C14, C15, C16]
lesson: |
  Kubernetes publishes three minor releases a year. Each gets fixes for about 14 months, so the newest three are
  supported, and a fourth for a few more weeks. A cluster does not stop when support for its release ends: v1.33 works
  as before. But new vulnerabilities go unpatched.

  The control plane has to go through the releases in between: v1.34, v1.35, and then v1.36. Each time, kubeadm itself
  is upgraded first. It also installs the versions of etcd and CoreDNS that belong to the release.

  The workers do not. A kubelet may be three minor releases older than the API server (two before v1.28), so it can
  wait. Then each worker is drained, which replaces its pods on other nodes, and rebuilt with v1.36. It cannot be
  upgraded in place, because `kubeadm upgrade node` must not skip a release either.

  In real life it is enough to upgrade the workers once a year. Do it before the control plane's fourth upgrade, because
  kubeadm refuses to upgrade while a kubelet is too old.
params: {firstMinor: 34, workerMinor: 36}
try: [workerMinor=34, firstMinor=35]

cluster:
  kubernetes: v1.33
  topology: single
  controlPlanes: 1
  workers: 2
  addons: true

manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      replicas: 2
      selector:
        matchLabels: {app: web}
      template:
        metadata:
          labels: {app: web}
        spec:
          containers:
            - name: web
              image: nginx:1.28
              ports: [{containerPort: 80}]
  - |
    apiVersion: v1
    kind: Service
    metadata:
      name: web
    spec:
      selector: {app: web}
      ports: [{port: 80}]

steps:
  - name: the old release still works
    at: 20s
    run: kubectl scale deployment web --replicas 4
  - name: kubeadm refuses to skip a release, or to install one that is newer than itself
    at: 40s
    on: cp-1
    run: kubeadm upgrade apply --yes v1.36.0 > /dev/null
    exit: 1
    output: only 1 minor version at a time|higher than the kubeadm minor release
  - name: the control plane goes to v1.34
    at: 1m
    on: cp-1
    run: |
      sed -i s/v1.33/v1.${firstMinor}/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.${firstMinor}.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.${firstMinor}.0 | grep SUCCESS
  - name: the control plane goes to v1.35
    at: 6m
    on: cp-1
    run: |
      sed -i s/v1.34/v1.35/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.35.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.35.0 | grep SUCCESS
  - name: the control plane goes to v1.36
    at: 11m
    on: cp-1
    run: |
      sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.36.0 | grep SUCCESS
  - name: etcd and CoreDNS have versions of their own
    at: 15m50s
    on: cp-1
    run: kubectl get pods -n kube-system -o custom-columns=IMAGE:.spec.containers[0].image | sort -u
    output: /(etcd|coredns):v?[0-9]
  - name: the workers are still v1.33
    at: 16m
    on: admin
    run: |
      sed -i s/v1.33/v1.36/ /etc/apt/sources.list.d/kubernetes.list
      apt-get update > /dev/null
      apt-get install -y kubectl=1.36.0-1.1 > /dev/null
      kubectl get nodes
    output: ^worker-. +Ready .*v1.33.0
  - name: each worker is rebuilt with v1.${workerMinor}
    after: 10s
    run: |
      for node in worker-1 worker-2; do
        kubectl drain $node --ignore-daemonsets > /dev/null
        kubectl delete node $node
        ssh $node "sed -i s/v1.33/v1.${workerMinor}/ /etc/apt/sources.list.d/kubernetes.list && apt-get update" > /dev/null
        ssh $node "kubeadm reset --force; apt-get install -y kubeadm=1.${workerMinor}.0-1.1 kubelet=1.${workerMinor}.0-1.1" > /dev/null
        ssh $node $(ssh cp-1 kubeadm token create --print-join-command) > /dev/null
        kubectl wait --for=condition=Ready node/$node
      done
  - name: cp-1's kubelet is upgraded too
    on: cp-1
    run: |
      apt-get install -y kubelet=1.36.0-1.1 > /dev/null
      systemctl restart kubelet
  - name: the workers are v1.${workerMinor}
    after: 15s
    on: admin
    run: kubectl get nodes
    output: ^worker-. +Ready .*v1.${workerMinor}.0

expect:
  - name: the old release still creates pods
    eventually: podsOf("web").ready().size() == 4
    between: [20s, 30s]
  - name: the refused upgrade has changed nothing
    at: 1m
    that: machines["cp-1"].releases["kube-apiserver"] == "v1.33.0"
    steady: true
  - name: the API server is v1.34 first
    at: 6m
    that: pods.exists(p, p.spec.containers[0].image.endsWith("kube-apiserver:v1.34.0"))
  - name: with v1.34 come etcd 3.6 and CoreDNS 1.12.1
    at: 6m
    that: pods.exists(p, p.spec.containers[0].image.contains("etcd:3.6")) && podsOf("kube-system/coredns").all(p, p.spec.containers[0].image.endsWith(":v1.12.1"))
  - name: then it is v1.35
    at: 11m
    that: pods.exists(p, p.spec.containers[0].image.endsWith("kube-apiserver:v1.35.0"))
  - name: v1.33 workers are Ready with a v1.36 API server
    at: 16m
    that: pods.exists(p, p.spec.containers[0].image.endsWith("kube-apiserver:v1.36.0")) && ["worker-1", "worker-2"].all(n, nodes[n].ready == "True" && nodes[n].status.nodeInfo.kubeletVersion == "v1.33.0")
  - name: until then no pod has to leave its worker
    never: podsOf("web").terminating().size() > 0
    between: [0s, 16m]
    steady: true
  - name: in the end the workers are v1.36
    finally: '["worker-1", "worker-2"].all(n, nodes[n].ready == "True" && nodes[n].status.nodeInfo.kubeletVersion == "v1.36.0")'

questions:
  - before: the old release still works
    ask: v1.33 no longer gets fixes. What does a v1.33 cluster do with your next change?
    choices: [it refuses it, it warns you, it does what you ask]
    answer: 3
    shown: the old release still creates pods
    prints: ['(?i)error', '(?i)warning', '^deployment.apps/web scaled$']
    because: Support means that the project publishes fixes. The cluster itself does not know whether it is supported.
  - before: the workers are still v1.33
    ask: The control plane is v1.36 now, and the kubelets are v1.33. How many times does each worker have to be rebuilt?
    choices: [once, three times]
    answer: 1
    shown: in the end the workers are v1.36
    at: 2m
    holds:
      - '["worker-1", "worker-2"].all(n, nodes[n].status.nodeInfo.kubeletVersion == "v1.36.0")'
      - '["worker-1", "worker-2"].all(n, nodes[n].status.nodeInfo.kubeletVersion == "v1.34.0")'
    because: A kubelet may be three minor releases older than the API server. So it can wait, and skip the releases in between.

stage:
  steps:
    - {step: do/the-old-release-still-works, lesson: true}
    - {step: do/kubeadm-refuses-to-skip-a-release-or-to-install-one-that-is-newer-than-itself, lesson: true}
    - step: do/the-control-plane-goes-to-v1-34
      lesson: true
      reason: First comes the kubeadm package, and then kubeadm upgrades the rest.
    - step: do/the-control-plane-goes-to-v1-36
      lesson: true
      reason: It has gone to v1.35 first, in the same way.
    - {step: do/etcd-and-coredns-have-versions-of-their-own, lesson: true}
    - step: do/the-workers-are-still-v1-33
      lesson: true
      sentence: The workers are still v1.33, and Ready.
      reason: A kubelet may be three minor releases older than the API server.
    - step: do/the-workers-are-v1-36
      lesson: true
      sentence: Each worker is rebuilt once, and goes straight to v1.36.
