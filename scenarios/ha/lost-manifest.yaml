ksim: 1
name: lost-manifest
title: The shop needs two more pods
level: beginner
lesson: |
  With kubeadm, the control plane components are static pods: the kubelet on the control plane node runs whatever it
  finds in `/etc/kubernetes/manifests`. Move a file out of this directory, and the component stops. Move it back, and it
  starts. The kubelet does not need the API for this, so it works even when the API server itself is down.

  If new pods stay Pending with no events, the scheduler is probably not running; otherwise an event would explain why
  no node fits. `kubectl get pods -n kube-system` shows which components are running. There should be four on each
  control plane node.
duration: 4m

cluster: {workers: 2}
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
        spec: {containers: [{name: shop, image: "nginx:1.28"}]}

steps:
  - name: somebody tidies up on the control plane node
    at: 30s
    run: ssh cp-1 "mkdir -p /root/old; mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/old/"
  - name: the shop is scaled up
    at: 1m
    run: kubectl scale deployment shop --replicas=4
  - name: two pods are Pending
    after: 30s
    run: kubectl get pods

expect:
  - name: the new pods stay Pending
    always: podsOf("shop").pending().size() == 2
    between: [1m2s, 4m]

questions:
  - before: the shop is scaled up
    ask: The scheduler is not running. What happens to the two new pods?
    choices: [they are never created, they stay Pending, the kubelets start them anyway]
    answer: 2
    shown: the new pods stay Pending
    at: 1m
    holds:
      - podsOf("shop").size() == 2
      - podsOf("shop").pending().size() == 2
      - podsOf("shop").ready().size() == 4
    because: The ReplicaSet controller creates the pods, but only the scheduler assigns them to nodes.

stage:
  steps:
    - {step: pending/shop, lesson: false}

task: |
  Two of the shop's pods have been Pending for a while, and there is no event that explains why. Get them running. Pods
  created later must start too, even after the control plane node reboots.
timeLimit: 20m
hints:
  - when: 'leaders("kube-scheduler").size() == 0'
    say: Run kubectl describe pod. Are there any events from the scheduler?
  - when: 'leaders("kube-scheduler").size() == 0'
    say: kubectl get pods -n kube-system shows an API server, a controller manager and etcd. What is missing?
  - when: 'leaders("kube-scheduler").size() == 0'
    say: The kubelet on cp-1 runs whatever is in /etc/kubernetes/manifests. Somebody has tidied up that directory. Look in /root.
grade:
  - name: all pods run in the end
    points: 3
    steps: [no pod of the shop is Pending] # otherwise the reboot could start the scheduler for the learner
    finally: podsOf("shop").serving("nginx").size() == 6 && podsOf("blog").ready().size() == 2
harm:
  - {name: the pods that were running keep running, points: 1, always: podsOf("shop").serving("nginx").size() >= 2}
then:
  - {name: no pod of the shop is Pending, when: 'podsOf("shop").pending().size() == 0', timeout: 2m, run: ":"}
  - {name: the control plane node is rebooted, after: 10s, run: fault reboot cp-1 --for 10s}
  - {name: the shop needs more pods, after: 2m, run: kubectl scale deployment shop --replicas=6}
  - {name: another application is installed, run: "kubectl create deployment blog --image=nginx:1.28 --replicas=2"}
  - {name: all pods are replaced, after: 10s, run: kubectl delete pods --all --wait=false}

causes:
  - name: scheduler-manifest-moved
    title: The scheduler's manifest was moved from /etc/kubernetes/manifests to /root/old
    explanation: |
      The kubelet stops a static pod when its file disappears. Without a scheduler, new pods stay Pending, and nothing
      writes an event about them.
    evidence:
      - {run: 'kubectl get pods', shows: 'Pending'}
      - {run: 'kubectl get pod -n kube-system kube-scheduler-cp-1', shows: '"kube-scheduler-cp-1" not found'}
      - {run: 'ssh cp-1 find /etc/kubernetes /root -name kube-scheduler.yaml', shows: '/root/old/kube-scheduler\.yaml'}

solutions:
  - name: the manifest is moved back
    run: |
      ssh cp-1 "mv /root/old/kube-scheduler.yaml /etc/kubernetes/manifests/"
      kubectl rollout status deployment shop
  - name: kubeadm regenerates the manifest
    run: |
      ssh cp-1 "kubeadm init phase control-plane scheduler"
      kubectl rollout status deployment shop
wrong:
  - name: the pods are bound by hand
    run: |
      for pod in $(kubectl get pods --field-selector=status.phase=Pending -o name); do
        kubectl get $pod -o yaml | sed 's/^  containers:/  nodeName: worker-1\n  containers:/' > /tmp/pod.yaml
        kubectl delete $pod
        kubectl create -f /tmp/pod.yaml
      done
    fails: all pods run in the end
  - name: the future pods are bound by hand in advance
    run: |
      kubectl scale deployment shop --replicas=6
      kubectl create deployment blog --image=nginx:1.28 --replicas=2
      sleep 5
      for pod in $(kubectl get pods --field-selector=status.phase=Pending -o name); do
        kubectl get $pod -o yaml | sed 's/^  containers:/  nodeName: worker-1\n  containers:/' > /tmp/pod.yaml
        kubectl delete $pod --force --grace-period=0
        kubectl create -f /tmp/pod.yaml
      done
      kubectl delete deployment blog --cascade=orphan
    fails: all pods run in the end
  - {name: the kubelet is restarted, run: 'ssh cp-1 "systemctl restart kubelet"', fails: all pods run in the end}
  - name: the manifest is moved back, but the kubelet is left stopped
    run: ssh cp-1 "systemctl stop kubelet; mv /root/old/kube-scheduler.yaml /etc/kubernetes/manifests/"
    fails: all pods run in the end
  - name: nodeName is set in the pod template
    run: |
      kubectl patch deployment shop -p '{"spec": {"template": {"spec": {"nodeName": "worker-1"}}}}'
      kubectl rollout status deployment shop
    fails: all pods run in the end
