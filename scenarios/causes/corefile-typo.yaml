ksim: 1
cause: corefile-typo
title: A misspelled plugin in the Corefile keeps CoreDNS from starting
topics: [dns]
level: beginner
complaint: site-down
touches: [dns, app]
vary: {typo: [kubernets, kuberentes, kubernetis]}
steps:
  - name: somebody edits the Corefile and restarts CoreDNS
    run: |
      kubectl -n kube-system get configmap coredns -o yaml | sed 's/kubernetes cluster/${typo} cluster/' | kubectl replace -f -
      kubectl -n kube-system delete pods -l k8s-app=kube-dns
evidence:
  - {run: 'kubectl -n ${namespace} logs deployment/${app} --tail=3', shows: failure in name resolution}
  - {run: kubectl -n kube-system get pods -l k8s-app=kube-dns, shows: 'coredns.* 0/1'}
  - {run: kubectl -n kube-system logs deployment/coredns, shows: Unknown directive}
hints:
  - The pods of ${app} run, but they are not ready. What do their logs say?
  - Looking up a name fails. Check the CoreDNS pods in kube-system, and read their logs.
  - The Corefile in the ConfigMap coredns says ${typo} instead of kubernetes. Correct it, and restart CoreDNS.
repair: |
  kubectl -n kube-system get configmap coredns -o yaml | sed 's/${typo}/kubernetes/' | kubectl replace -f -
  kubectl -n kube-system rollout restart deployment coredns
  kubectl -n kube-system rollout status deployment coredns
explanation: |
  CoreDNS reads its configuration, the Corefile, from the ConfigMap `coredns`, and the API server does not check what is
  in it. A running CoreDNS keeps its old configuration if the new one is invalid, but a new pod exits at once. Restart
  CoreDNS with `kubectl rollout restart` instead of deleting all its pods: one old pod then keeps answering.
wrong:
  - {name: CoreDNS is only restarted, run: kubectl -n kube-system delete pods -l k8s-app=kube-dns}
