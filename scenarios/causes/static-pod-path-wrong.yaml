ksim: 1
cause: static-pod-path-wrong
title: The kubelet on ${controlPlane} looks for static pods in the wrong directory
topics: [control-plane, nodes]
level: intermediate
complaint: control-plane-degraded
clusters: [stacked, external]
touches: ["${controlPlane}", etcd]
vary: {podFolder: [/etc/kubernetes/manifest, /etc/kubelet.d]}
steps:
  - name: somebody edits the kubelet's configuration
    run: |
      ssh ${controlPlane} "sed -i 's#/etc/kubernetes/manifests#${podFolder}#' /var/lib/kubelet/config.yaml; systemctl restart kubelet"
      sleep 90
evidence:
  - {run: kubectl get nodes, shows: "${controlPlane} +NotReady"}
  - {run: 'ssh ${controlPlane} "crictl ps; ls /etc/kubernetes/manifests"', shows: kube-apiserver.yaml}
  - {run: 'ssh ${controlPlane} grep staticPodPath /var/lib/kubelet/config.yaml', shows: "staticPodPath: ${podFolder}$"}
hints:
  - Find the control plane node that is not well, and log in to it. Which containers does crictl ps show, and which should it show?
  - The manifests on ${controlPlane} are intact, but none of them runs. How does the kubelet know where they are?
  - Set staticPodPath in /var/lib/kubelet/config.yaml to /etc/kubernetes/manifests, and restart the kubelet.
repair: |
  ssh ${controlPlane} "sed -i '/^staticPodPath/s#/.*#/etc/kubernetes/manifests#' /var/lib/kubelet/config.yaml; systemctl restart kubelet"
  until kubectl --server https://${controlPlane}:6443 get --raw /readyz; do sleep 5; done
  kubectl wait node/${controlPlane} --for=condition=Ready --timeout=2m
explanation: |
  The kubelet runs the manifests in the directory that `staticPodPath` names, and a directory that does not exist counts as empty. So it
  stopped the whole control plane on this node, including the API server to which it reports. When all static pods of a node are missing
  at once, suspect the kubelet rather than the manifests.
wrong:
  - {name: the kubelet is restarted, run: 'ssh ${controlPlane} systemctl restart kubelet'}
