ksim: 1
cause: kubelet-csr-pending
title: The kubelet on ${worker} waits for somebody to approve its serving certificate
topics: [certificates, nodes]
level: intermediate
source: https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-certs/#kubelet-serving-certs
complaint: logs-fail
touches: ["${worker}"]
steps:
  - name: somebody makes the kubelet request its serving certificate
    run: |
      ssh ${worker} "echo 'serverTLSBootstrap: true' >> /var/lib/kubelet/config.yaml; systemctl restart kubelet"
      sleep 20
evidence:
  - run: kubectl logs -n ${namespace} $(kubectl get pods -n ${namespace} --field-selector spec.nodeName=${worker} -o name | head -1)
    shows: "tls: internal error"
  - {run: 'ssh ${worker} "journalctl -u kubelet | grep handshake | tail -1"', shows: no serving certificate available}
  - {run: kubectl get csr, shows: kubelet-serving.*Pending}
hints:
  - Try the logs of pods on different nodes. The error comes from the other end of a TLS connection, so read the journal there.
  - The kubelet on ${worker} has no serving certificate. It has asked the cluster for one; where do such requests wait?
  - kubectl get csr lists the request, and kubectl certificate approve approves it.
repair: |
  kubectl certificate approve $(kubectl get csr | awk '/kubelet-serving.*Pending/ {print $1}')
  sleep 15
explanation: |
  With `serverTLSBootstrap: true`, a kubelet asks the cluster's CA for its serving certificate instead of signing one itself. Kubernetes
  approves requests for a kubelet's client certificate automatically, but not these, because it cannot verify the addresses in them. Until
  somebody approves the request, every handshake fails. The same happens at each renewal, unless you run an approver.
wrong:
  - {name: the kubelet is restarted, run: 'ssh ${worker} systemctl restart kubelet'}
