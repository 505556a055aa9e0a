ksim: 1
cause: apiserver-manifest-invalid
title: An edit left the API server's manifest with invalid YAML
topics: [control-plane]
level: intermediate
complaint: kubectl-fails
clusters: [single]
touches: [api, "${controlPlane}"]
steps:
  - name: somebody adds a flag, indented with a tab
    on: ${controlPlane}
    run: |
      sed -i 's/^    - --allow-privileged=true$/&\n\t- --event-ttl=2h/' /etc/kubernetes/manifests/kube-apiserver.yaml
      sleep 90
evidence:
  - {run: 'ssh ${controlPlane} crictl ps -a', shows: Running +etcd}
  - {run: 'ssh ${controlPlane} "journalctl -u kubelet | grep manifest | tail -2"', shows: kube-apiserver.yaml.*parse}
  - {run: 'ssh ${controlPlane} grep -n -B2 -A2 event-ttl /etc/kubernetes/manifests/kube-apiserver.yaml', shows: event-ttl}
hints:
  - Without an API server, kubectl cannot help. On ${controlPlane}, crictl ps -a lists the containers. Is there one for the API server?
  - No container means that the kubelet has not even tried. Search its journal for the word manifest.
  - The line with --event-ttl in /etc/kubernetes/manifests/kube-apiserver.yaml begins with a tab. Indent it with four spaces.
repair: |
  ssh ${controlPlane} "sed -i 's/^\t/    /' /etc/kubernetes/manifests/kube-apiserver.yaml"
  until kubectl get --raw /readyz; do sleep 5; done
explanation: |
  The kubelet treats a manifest that it cannot parse like one that is not there, and removes the pod. So there is no container and no
  container log, and the only trace is in the kubelet's journal, with a line number. YAML does not allow tabs for indentation. Before you
  edit a manifest, copy it to a place outside its directory.
wrong:
  - {name: the kubelet is restarted, run: 'ssh ${controlPlane} systemctl restart kubelet'}
