ksim: 1
cause: kubelet-wrong-ca
title: The kubelet on ${worker} is configured with a CA file that does not exist
topics: [nodes, certificates]
level: beginner
complaint: node-not-ready
touches: ["${worker}"]
vary: {caFile: [/etc/kubernetes/pki/ca.pem, /etc/kubernetes/ssl/ca.crt, /etc/kubernetes/pki/kubelet-ca.crt]}
steps:
  - name: somebody edits the kubelet's configuration
    run: ssh ${worker} "sed -i 's#/etc/kubernetes/pki/ca.crt#${caFile}#' /var/lib/kubelet/config.yaml; systemctl restart kubelet"
evidence:
  - {run: kubectl get nodes, shows: "${worker} +NotReady"}
  - {run: 'ssh ${worker} journalctl -u kubelet -n 5', shows: unable to load client CA file}
  - {run: 'ssh ${worker} "grep clientCAFile /var/lib/kubelet/config.yaml; ls /etc/kubernetes/pki"', shows: "clientCAFile: ${caFile}"}
hints:
  - Find the node with kubectl get nodes, and log in to it. Is its kubelet running?
  - The kubelet on ${worker} exits right after each start. journalctl -u kubelet says which file it cannot open.
  - Set clientCAFile in /var/lib/kubelet/config.yaml to /etc/kubernetes/pki/ca.crt, as on the other workers, and restart the kubelet.
repair: |
  ssh ${worker} "sed -i 's#${caFile}#/etc/kubernetes/pki/ca.crt#' /var/lib/kubelet/config.yaml; systemctl restart kubelet"
  kubectl wait node/${worker} --for=condition=Ready --timeout=2m
check:
  - name: the kubelet on ${worker} accepts the API server's requests for logs
    run: |
      pod=$(kubectl get pods -n kube-system -l k8s-app=kube-proxy --field-selector spec.nodeName=${worker} -o name)
      kubectl logs -n kube-system $pod --tail=1
explanation: |
  The kubelet checks its clients, such as the API server, against the CA in `clientCAFile`, and exits if it cannot read that file.
  systemd starts it again every ten seconds, so `systemctl status` shows `activating (auto-restart)`. The reason is in the journal, and
  a healthy worker has the right value. Without the setting the node becomes Ready, but `kubectl logs` and `exec` fail.
wrong:
  - {name: only restarted, run: 'ssh ${worker} systemctl restart kubelet'}
  - name: the setting is removed
    run: ssh ${worker} "sed -i /clientCAFile/d /var/lib/kubelet/config.yaml; systemctl restart kubelet"
