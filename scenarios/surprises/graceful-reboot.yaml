ksim: 1
name: graceful-reboot
title: One machine loses power, and another is rebooted cleanly
level: advanced
lesson: |
  Both workers restart, each in its own way. The one that loses power comes back, and its kubelet restarts the pod's
  container.

  The other one is shut down cleanly, with `shutdownGracePeriod` in its kubelet's configuration. The kubelet terminates
  the pod, and the container exits with status 0. The pod is now Completed. That is final: a kubelet does not restart a
  finished pod. And in v1.28.0 the StatefulSet does not replace it, because it treats a pod that has succeeded as one
  that is still there.

  Since v1.27.9, v1.28.5 and v1.29 the StatefulSet replaces it. A bare pod still stays Completed.

  So drain a node before you reboot it, even if its kubelet has graceful shutdown enabled. If you forgot to drain, look
  for `Completed` pods, and delete them.
duration: 9m

cluster:
  kubernetes: v1.28.0
  topology: single
  workers: 2

manifests:
  - |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata:
      name: broker
    spec:
      serviceName: broker
      replicas: 2
      selector:
        matchLabels: {app: broker}
      template:
        metadata:
          labels: {app: broker}
        spec:
          containers:
            - name: broker
              image: rabbitmq:3

steps:
  - name: graceful shutdown is enabled
    at: 10s
    run: |
      first=$(kubectl get pod broker-0 -o jsonpath='{.spec.nodeName}')
      second=$(kubectl get pod broker-1 -o jsonpath='{.spec.nodeName}')
      for worker in $first $second; do
        ssh $worker 'echo "shutdownGracePeriod: 30s" >> /var/lib/kubelet/config.yaml; systemctl restart kubelet'
      done
  - name: broker-0's machine loses power for ten seconds
    at: 1m
    run: |
      fault crash $first
      sleep 10
      fault start $first
  - name: broker-1's machine is rebooted cleanly
    at: 3m
    run: ssh $second reboot
  - name: five minutes later
    at: 8m
    run: kubectl get pods -o wide
    output: broker-1 .*Completed

expect:
  - name: broker-0 is running again soon after the power cut
    eventually: podsOf("broker").ready().exists(p, p.metadata.name == "broker-0" && p.status.containerStatuses[0].restartCount == 1)
    between: [1m10s, 2m]
  - name: broker-1 terminates during the clean reboot
    eventually: podsOf("broker").exists(p, p.metadata.name == "broker-1" && p.status.phase == "Succeeded")
    between: [3m, 3m30s]
  - name: nothing starts or replaces it
    always: podsOf("broker").ready().size() == 1
    between: [3m30s, 9m]

questions:
  - before: broker-1's machine is rebooted cleanly
    ask: |
      After a power cut the pod broker-0 was back in a minute. Now the other machine is rebooted cleanly, with graceful shutdown. When is
      broker-1 back?
    choices: [not until somebody deletes it, at once on the other machine, within a minute on its own machine]
    answer: 1
    shown: nothing starts or replaces it
    at: 4m
    holds:
      - podsOf("broker").exists(p, p.metadata.name == "broker-1" && p.status.phase == "Succeeded")
      - podsOf("broker").exists(p, p.metadata.name == "broker-1" && p.status.phase == "Running")
      - podsOf("broker").exists(p, p.metadata.name == "broker-1" && p.status.phase == "Running")
    because: |
      It exited with status 0, so it is Completed. A kubelet does not restart a finished pod, and this StatefulSet does
      not replace it.
