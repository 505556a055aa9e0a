ksim: 1
cause: dns-policy-default
title: The new pods of ${app} have dnsPolicy Default, so they do not use the cluster's DNS server
topics: [dns]
level: intermediate
complaint: rollout-stuck
touches: [dns, app]
steps:
  - name: somebody spells out what looks like the default
    run: |
      kubectl -n ${namespace} patch deployment ${app} -p '{"spec": {"template": {"spec": {"dnsPolicy": "Default"}}}}'
evidence:
  - {run: 'kubectl -n ${namespace} get pods -l app=${app}', shows: '${app}-.* 0/1 +Running'}
  - {run: 'kubectl -n ${namespace} logs -l app=${app} --tail=1 --prefix', shows: Name or service not known}
  - {run: 'kubectl -n ${namespace} get deployment ${app} -o yaml | grep " dnsPolicy"', shows: 'dnsPolicy: Default'}
hints:
  - The old pods are ready, and the new ones are not. What do the logs of a new pod say?
  - Compare /etc/resolv.conf in an old pod and in a new one. Which field of a pod decides what is in that file?
  - The pod template has dnsPolicy Default, which means the node's name server. Set it to ClusterFirst.
repair: |
  kubectl -n ${namespace} patch deployment ${app} -p '{"spec": {"template": {"spec": {"dnsPolicy": "ClusterFirst"}}}}'
  kubectl -n ${namespace} rollout status deployment ${app}
explanation: |
  Despite its name, `Default` is not the default DNS policy; `ClusterFirst` is. With `Default`, a pod inherits the
  node's `/etc/resolv.conf`, and that name server knows nothing about Services. The readiness probe kept the new pods
  out of the Service, so the old ones went on serving users.
wrong:
  - {name: CoreDNS is restarted, run: kubectl -n kube-system rollout restart deployment coredns}
