ksim: 1
name: typo-in-a-component-image
title: A misspelled image of the scheduler cannot be pulled, but the same image from a mirror can
cluster: {controlPlanes: 1, workers: 0}
steps:
  - run: ssh cp-1 sed -i s,kube-scheduler:v,kube-schedulerr:v, /etc/kubernetes/manifests/kube-scheduler.yaml; sleep 90
  - {run: kubectl get pod -n kube-system kube-scheduler-cp-1, output: ErrImagePull|ImagePullBackOff}
  - run: ssh cp-1 sed -i s,registry.k8s.io/kube-schedulerr,mirror.example.org/kube-scheduler, /etc/kubernetes/manifests/kube-scheduler.yaml; sleep 90
  - {run: kubectl get pod -n kube-system kube-scheduler-cp-1, output: 1/1 +Running}
