ksim: 1
name: kubectl-edits
title: kubectl edit runs the editor that it is told of, and sends what was changed
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: c}
    data: {colour: green}
steps:
  - {at: 1s, run: kubectl edit configmap c, exit: 1, output: 'error: there was a problem with the editor "vi"'}
  - {at: 2s, run: "KUBE_EDITOR='sed -i s/green/blue/' kubectl edit configmap c", output: "^configmap/c edited\n$"}
  - {at: 3s, run: "kubectl get configmap c -o jsonpath={.data.colour}", output: "^blue$"}
  - {at: 4s, run: "KUBE_EDITOR=cat kubectl edit configmap c", output: "Edit cancelled, no changes made."}
  - name: what a server refuses is kept
    at: 5s
    run: "KUBE_EDITOR='sed -i s/colour/a.b?c/' kubectl edit configmap c"
    exit: 1
    output: 'is not reopened here.*\nA copy of your changes has been stored to "/tmp/kubectl-edit-[^"]*"\nerror: Edit cancelled, no valid'
  - name: the object is deleted while it is edited
    run: |
      kubectl create configmap d --from-literal=a=green
      KUBE_EDITOR='kubectl delete configmap d; sed -i s/green/blue/' kubectl edit configmap d
    exit: 1
    output: 'error: configmaps "d" could not be found on the server\nThe edits you made on deleted resources have been saved to'
  - name: the user may read the object but not change it
    run: |
      kubectl create clusterrolebinding reader --clusterrole view --user reader
      KUBE_EDITOR='sed -i s/blue/red/' kubectl edit configmap c --as reader
    exit: 1
    output: 'error: configmaps "c" could not be patched: configmaps "c" is forbidden.*\nYou can run `kubectl replace -f /tmp/kubectl-edit-'
  - name: the control plane's parts answer for themselves
    at: 6s
    run: kubectl get cs
    output: 'scheduler +Healthy +ok'
  - name: after the scheduler's end nobody answers for it
    at: 7s
    run: ssh cp-1 "mv /etc/kubernetes/manifests/kube-scheduler.yaml /tmp"; sleep 40; kubectl get componentstatuses scheduler
    output: 'scheduler +Unhealthy +Get "https://127.0.0.1:10259/healthz": dial tcp 127.0.0.1:10259: connect: connection refused'
