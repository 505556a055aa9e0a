ksim: 1
cause: controller-manager-wrong-mount
title: The controller manager's pod mounts the wrong directory for its certificates
topics: [control-plane, certificates]
level: intermediate
complaint: rollout-stuck
touches: [controller-manager]
vary: {wrongFolder: [/etc/kubernetes/ssl, /etc/kubernetes/certs]}
steps:
  - name: a manifest from another cluster is rolled out
    run: |
      for node in ${controlPlanes}; do
        ssh $node "sed -i 's# path: /etc/kubernetes/pki# path: ${wrongFolder}#' /etc/kubernetes/manifests/kube-controller-manager.yaml"
      done
      sleep 60
evidence:
  - {run: kubectl get pods -n kube-system -l component=kube-controller-manager, shows: kube-controller-manager.* 0/1}
  - {run: 'kubectl logs -n kube-system kube-controller-manager-${controlPlane} --tail=3', shows: no such file or directory}
  - {run: 'ssh ${controlPlane} grep -B3 k8s-certs /etc/kubernetes/manifests/kube-controller-manager.yaml', shows: "${wrongFolder}"}
hints:
  - The Deployment has changed, but no new ReplicaSet appears. Which component creates it, and is that component running?
  - The controller manager's log names a missing file, which does exist on the node. How do a node's files get into a container?
  - On each control plane node, set the hostPath of the volume k8s-certs in kube-controller-manager.yaml to /etc/kubernetes/pki.
repair: |
  for node in ${controlPlanes}; do
    ssh $node "sed -i 's#${wrongFolder}#/etc/kubernetes/pki#' /etc/kubernetes/manifests/kube-controller-manager.yaml"
  done
  kubectl rollout status deployment/${app} -n ${namespace} --timeout=5m
explanation: |
  Without a controller manager the API server still accepts changes, but nothing acts on them. The paths in a component's flags are paths
  inside its container, so a file can exist on the node and be missing there. With `type: DirectoryOrCreate`, a wrong `hostPath` causes no
  error of its own: the kubelet creates an empty directory and mounts that.
wrong:
  - {name: the pods are deleted, run: kubectl delete pods -n kube-system -l component=kube-controller-manager}
