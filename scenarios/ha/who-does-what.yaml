ksim: 1
name: who-does-what
title: "Control plane components are stopped one at a time: what fails?"
level: beginner
claims: [C30]
lesson: |
  Each control plane component has its own job.

  - The **API server** handles every request and stores objects in etcd. Without it, `kubectl` does not work.
  - The **controller manager** creates what you asked for: pods for a Deployment, and replacements for lost pods.
    Without it, a Deployment is just an entry in a list.
  - The **scheduler** chooses a node for each new pod. Without it, new pods stay Pending.
  - The **kubelet** on each node starts containers and keeps them running. It keeps working even if all the others are
    down.

  So the symptom tells you which component is down. If pods have no node and no events, check the scheduler. If there
  are no pods at all, check the controller manager. With `kubeadm` they are static pods: each runs while its file
  is in `/etc/kubernetes/manifests`, and `kubectl get pods -n kube-system` lists them.
duration: 2m50s
try: [controlPlanes=3]

cluster:
  kubernetes: v1.36
  topology: single
  controlPlanes: 1
  workers: 1
  addons: true

steps:
  - name: the scheduler is stopped
    at: 10s
    run: ssh cp-1 mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/
  - name: a new pod is not scheduled
    at: 15s
    run: |
      kubectl create deployment web --image nginx
      sleep 10
      kubectl get deployments,pods
    output: ^pod/web-.* Pending
  - name: the scheduler is back
    at: 40s
    run: ssh cp-1 mv /root/kube-scheduler.yaml /etc/kubernetes/manifests/
  - name: the controller manager is stopped
    at: 1m
    run: ssh cp-1 mv /etc/kubernetes/manifests/kube-controller-manager.yaml /root/
  - name: a new Deployment gets no pods at all
    at: 1m5s
    run: |
      kubectl create deployment shop --image nginx
      sleep 10
      kubectl get deployments,pods
    output: ^deployment.apps/shop +0/1 +0 
  - name: the controller manager is back
    at: 1m30s
    run: ssh cp-1 mv /root/kube-controller-manager.yaml /etc/kubernetes/manifests/
  - name: the API server is stopped
    at: 2m10s
    run: ssh cp-1 mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
  - name: kubectl fails, but the containers keep running
    at: 2m15s
    run: |
      kubectl get pods
      ssh worker-1 crictl ps
    exit: any

expect:
  - name: without a scheduler, the pod stays Pending
    always: podsOf("web").pending().size() == 1
    between: [16s, 40s]
  - name: once the scheduler is back, the pod starts within a few seconds
    eventually: podsOf("web").ready().size() == 1
    between: [40s, 46s]
  - name: without a controller manager, no pod is created
    always: deployments.exists(d, d.metadata.name == "shop") && podsOf("shop").size() == 0
    between: [1m6s, 1m30s]
  - name: once the controller manager is back, the pod is created
    eventually: podsOf("shop").ready().size() == 1
    between: [1m43s, 1m53s]
  - name: without an API server, both containers keep running
    always: machines["worker-1"].containers.filter(c, c.running && c.pod.matches("^(web|shop)-")).size() == 2 && !api.ready["cp-1"]
    between: [2m11s, 2m50s]

questions:
  - before: a new pod is not scheduled
    ask: The scheduler is stopped. You create a Deployment with one pod. What do you see ten seconds later?
    choices: [no pod, a pod that stays Pending, a pod that runs on the first node, an error message from kubectl]
    answer: 2
    shown: without a scheduler, the pod stays Pending
    at: 5s
    holds:
      - deployments.exists(d, d.metadata.name == "web") && podsOf("web").size() == 0
      - podsOf("web").pending().size() == 1
      - podsOf("web").ready().size() == 1
      - '!deployments.exists(d, d.metadata.name == "web")'
    because: The controller manager creates the pod, but only the scheduler can assign it to a node.
  - before: a new Deployment gets no pods at all
    ask: Now the scheduler is running, but the controller manager is stopped. You create a Deployment with one pod. What do you see ten seconds later?
    choices: [no pod, a pod that stays Pending, a pod that runs, an error message from kubectl]
    answer: 1
    shown: without a controller manager, no pod is created
    at: 5s
    holds:
      - deployments.exists(d, d.metadata.name == "shop") && podsOf("shop").size() == 0
      - podsOf("shop").pending().size() == 1
      - podsOf("shop").ready().size() == 1
      - '!deployments.exists(d, d.metadata.name == "shop")'
    because: The API server stores the Deployment, but only the controller manager can create a pod for it.

stage:
  steps:
    - step: do/the-scheduler-is-stopped
      lesson: true
      reason: Its manifest is moved away, so the kubelet stops its static pod.
    - step: do/a-new-pod-is-not-scheduled
      lesson: true
      sentence: A new Deployment gets a pod, which stays Pending.
      reason: The controller manager has created it, but nobody chooses a node.
    - {step: do/the-scheduler-is-back, lesson: true}
    - step: running/web
      lesson: true
      sentence: The waiting pod gets a node, and starts.
    - {step: do/the-controller-manager-is-stopped, lesson: true}
    - {step: do/a-new-deployment-gets-no-pods-at-all, lesson: true}
    - step: running/shop
      lesson: true
      sentence: Once the controller manager is back, shop gets its pod, which starts.
      reason: The controller manager finds the stored Deployment, and creates what is missing.
    - {step: pending/web, lesson: false}
    - {step: shown/without-a-controller-manager-no-pod-is-created, lesson: false}
