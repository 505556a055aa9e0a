ksim: 1
cause: dns-service-wrong-selector
title: The Service kube-dns selects a label that the CoreDNS pods do not have
topics: [dns, services]
level: intermediate
complaint: site-down
touches: [dns, app]
vary: {label: [coredns, core-dns]}
steps:
  - {name: somebody updates an old-fashioned label, run: 'kubectl -n kube-system set selector service kube-dns k8s-app=${label}'}
evidence:
  - {run: 'kubectl -n ${namespace} logs deployment/${app} --tail=3', shows: failure in name resolution}
  - {run: kubectl -n kube-system get endpointslices, shows: 'kube-dns.*<unset>'}
  - {run: kubectl -n kube-system get service kube-dns -o wide, shows: 'k8s-app=${label}'}
  - {run: kubectl -n kube-system get pods --show-labels | grep coredns, shows: k8s-app=kube-dns}
hints:
  - The logs of ${app} show that looking up a name fails. Follow a DNS query from the pod to the server.
  - The CoreDNS pods are healthy, but queries go to the Service kube-dns. Does it have endpoints?
  - The Service selects k8s-app=${label}, and the pods are labelled k8s-app=kube-dns. Correct the selector.
repair: |
  kubectl -n kube-system set selector service kube-dns k8s-app=kube-dns
explanation: |
  Pods send DNS queries to the cluster IP of the Service `kube-dns`, which is an ordinary Service. Its name and the label
  `k8s-app=kube-dns` come from the server that CoreDNS replaced. With another selector it has no endpoints, so every
  lookup fails although CoreDNS is healthy and logs nothing.
wrong:
  - {name: CoreDNS is restarted, run: kubectl -n kube-system rollout restart deployment coredns}
