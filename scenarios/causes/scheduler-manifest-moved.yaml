ksim: 1
cause: scheduler-manifest-moved
title: The scheduler's manifest was moved out of /etc/kubernetes/manifests
topics: [control-plane, scheduling]
level: beginner
complaint: pods-missing
touches: [scheduling, scheduler]
vary: {oldFolder: [/root/old, /root/backup, /etc/kubernetes]}
steps:
  - name: somebody sets the manifest aside and forgets it
    run: |
      for node in ${controlPlanes}; do
        ssh $node "mkdir -p ${oldFolder}; mv /etc/kubernetes/manifests/kube-scheduler.yaml ${oldFolder}/"
      done
      sleep 30
evidence:
  - {run: 'kubectl get pods -n ${namespace} -o wide', shows: Pending}
  - {run: kubectl get pods -n kube-system -l component=kube-scheduler, shows: No resources found in kube-system}
  - {run: 'ssh ${controlPlane} "find /etc /root -name ''kube-*.yaml''"', shows: "${oldFolder}/kube-scheduler.yaml"}
hints:
  - Describe one of the Pending pods. Which component should have left an event there?
  - Look for the scheduler in kubectl get pods -n kube-system. The kubelet runs it from a file in /etc/kubernetes/manifests.
  - On each control plane node, move ${oldFolder}/kube-scheduler.yaml back to /etc/kubernetes/manifests.
repair: |
  for node in ${controlPlanes}; do ssh $node mv ${oldFolder}/kube-scheduler.yaml /etc/kubernetes/manifests/; done
  kubectl rollout status deployment/${app} -n ${namespace} --timeout=3m
explanation: |
  A Pending pod without any event has not been seen by a scheduler; otherwise an event would say why no node fits. The scheduler is a
  static pod, which runs as long as its file is in `/etc/kubernetes/manifests`. If the file is lost,
  `kubeadm init phase control-plane scheduler` writes a new one.
wrong:
  - {name: the kubelet is restarted, run: 'ssh ${controlPlane} systemctl restart kubelet'}
