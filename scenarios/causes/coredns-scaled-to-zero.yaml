ksim: 1
cause: coredns-scaled-to-zero
title: CoreDNS has been scaled to zero, so the application cannot look up its backend
topics: [dns]
level: beginner
complaint: site-down
touches: [dns, app]
steps:
  - {name: somebody scales down the wrong Deployment, run: kubectl -n kube-system scale deployment coredns --replicas=0}
evidence:
  - {run: 'kubectl -n ${namespace} get pods', shows: '${app}-.* 0/1 +Running'}
  - {run: 'kubectl -n ${namespace} logs deployment/${app} --tail=3', shows: failure in name resolution}
  - {run: kubectl -n kube-system get deployment coredns, shows: 'coredns +0/0'}
hints:
  - The pods of ${app} run, but they are not ready. What do their logs say?
  - Looking up a name fails. Which pods answer DNS queries? Look in the namespace kube-system.
  - The Deployment coredns has no replicas. Scale it up again; kubeadm installs two.
repair: |
  kubectl -n kube-system scale deployment coredns --replicas=2
  kubectl -n kube-system rollout status deployment coredns
explanation: |
  Pods look up Services by name at the Service `kube-dns`, and the CoreDNS pods behind it answer. Without them, every
  lookup fails, while connections to IP addresses still work. A Deployment with zero replicas has no failing pod that
  would catch your eye, so check `kubectl get deployments` as well as `kubectl get pods`.
wrong:
  - {name: the application is restarted, run: 'kubectl -n ${namespace} rollout restart deployment ${app}'}
