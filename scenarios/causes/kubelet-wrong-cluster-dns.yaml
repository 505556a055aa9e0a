ksim: 1
cause: kubelet-wrong-cluster-dns
title: The kubelets on the workers give new pods the address of a DNS server that does not exist
topics: [dns, nodes]
level: advanced
complaint: pods-missing
touches: [dns, app, "${worker}"]
vary: {address: [10.96.0.100, 10.32.0.10, 10.100.0.10]}
steps:
  - name: configuration management rolls out a setting from another cluster
    run: |
      for node in ${workers}; do
        ssh $node "sed -i 's/^- 10.96.0.10$/- ${address}/' /var/lib/kubelet/config.yaml; systemctl restart kubelet"
      done
evidence:
  - {run: 'kubectl -n ${namespace} get pods', shows: '${app}-.* 0/1 +Running'}
  - run: >-
      for pod in $(kubectl -n ${namespace} get pods -l app=${app} -o name); do
      kubectl -n ${namespace} exec $pod -- grep nameserver /etc/resolv.conf; done
    shows: nameserver ${address}
  - {run: kubectl -n kube-system get service kube-dns, shows: 'kube-dns .*10.96.0.10'}
  - {run: 'ssh ${otherWorker} grep -A1 clusterDNS /var/lib/kubelet/config.yaml', shows: '- ${address}'}
hints:
  - The new pods run, but cannot look up a name. The old ones can. Which name server does each of them ask?
  - The kubelet writes a pod's /etc/resolv.conf. Compare its configuration with the address of the Service kube-dns.
  - >-
    On every worker, set clusterDNS in /var/lib/kubelet/config.yaml to 10.96.0.10 and restart the kubelet. Then delete
    the pods that are not ready, because they keep their old resolv.conf.
repair: |
  for node in ${workers}; do
    ssh $node "sed -i 's/${address}/10.96.0.10/' /var/lib/kubelet/config.yaml; systemctl restart kubelet"
  done
  sleep 20
  kubectl -n ${namespace} get pods -l app=${app} | awk '$2 == "0/1" {print $1}' | xargs -r kubectl -n ${namespace} delete pod
explanation: |
  The kubelet writes `clusterDNS` from its configuration into the `/etc/resolv.conf` of each pod that it starts. It does
  not check the address, and running pods keep their file. So the mistake stays hidden until pods are replaced, and
  those pods stay broken after it is corrected. When old pods work and identical new ones do not, ask what has changed
  on the nodes.
wrong:
  - {name: the pods are only replaced, run: 'kubectl -n ${namespace} rollout restart deployment ${app}'}
