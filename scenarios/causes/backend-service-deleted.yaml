ksim: 1
cause: backend-service-deleted
title: The Service ${backend} has been deleted, so its name no longer resolves
topics: [dns, services]
level: beginner
complaint: site-down
touches: [backend, dns, app]
steps:
  - {name: a cleanup deletes one Service too many, run: 'kubectl -n ${namespace} delete service ${backend}'}
evidence:
  - {run: 'kubectl -n ${namespace} logs deployment/${app} --tail=3', shows: Name or service not known}
  - {run: 'kubectl -n ${namespace} get service ${backend}', shows: 'services "${backend}" not found'}
  - {run: 'kubectl -n ${namespace} get pods --show-labels', shows: 'app=${backend},'}
hints:
  - The pods of ${app} run, but they are not ready. What do their logs say?
  - The DNS server answers that there is no such name. Which kind of object gives pods a name? Does it exist?
  - Create a Service named ${backend} in ${namespace}, with port ${backendPort} and the selector app=${backend}.
repair: |
  kubectl -n ${namespace} create service clusterip ${backend} --tcp=${backendPort}
explanation: |
  The cluster's DNS server has a record for each Service, and the record goes away with the Service. "Name or service
  not known" means that the server works and does not know the name; "Temporary failure in name resolution" means that it
  was not reached. The log names the host and port that the application expects, and the pods' labels give the selector.
wrong:
  - {name: CoreDNS is restarted, run: kubectl -n kube-system rollout restart deployment coredns}
