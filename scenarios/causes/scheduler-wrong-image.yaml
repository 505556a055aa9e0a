ksim: 1
cause: scheduler-wrong-image
title: The scheduler was upgraded by hand to an image that does not exist
topics: [control-plane, upgrades, scheduling]
level: beginner
complaint: lease-not-renewed
touches: [scheduling, scheduler, release]
steps:
  - name: somebody changes the image's tag to latest
    run: |
      for node in ${controlPlanes}; do
        ssh $node "sed -i 's/kube-scheduler:.*/kube-scheduler:latest/' /etc/kubernetes/manifests/kube-scheduler.yaml"
      done
      sleep 60
evidence:
  - {run: kubectl get pods -n kube-system -l component=kube-scheduler, shows: ErrImagePull|ImagePullBackOff}
  - {run: 'kubectl describe pod -n kube-system kube-scheduler-${controlPlane} | grep Failed', shows: kube-scheduler.*not found}
  - {run: 'ssh ${controlPlane} grep image: /etc/kubernetes/manifests/kube-*', shows: "kube-scheduler:latest"}
hints:
  - The scheduler and the controller manager each elect a leader with a Lease. Look at their pods in kube-system.
  - The scheduler's image cannot be pulled. Compare its tag with the API server's. A static pod is changed in its file, not with kubectl.
  - On each control plane node, give the image in /etc/kubernetes/manifests/kube-scheduler.yaml the same tag as the API server's.
repair: |
  version=$(kubectl version | awk '/^Server Version/ {print $3}')
  for node in ${controlPlanes}; do
    ssh $node "sed -i 's/kube-scheduler:latest/kube-scheduler:$version/' /etc/kubernetes/manifests/kube-scheduler.yaml"
  done
  sleep 60
explanation: |
  The images of Kubernetes have no tag `latest`. When a manifest changes, the kubelet stops the old static pod before it knows whether
  the new one can start, and nothing rolls back. The pod that kubectl shows is only a mirror of the file, so editing or deleting it changes
  nothing. `kubeadm upgrade` pulls the images first, and restores the old manifest if a component does not come up.
wrong:
  - {name: the pods are deleted, run: kubectl delete pods -n kube-system -l component=kube-scheduler}
