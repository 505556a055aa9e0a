ksim: 1
cause: service-selector-outdated
title: The Service ${app} selects a label that its pods do not have
topics: [services]
level: beginner
complaint: site-down
touches: [service, app]
vary: {label: ["${app}-web", "${app}-v2", frontend]}
steps:
  - name: somebody changes the selector of the Service
    run: kubectl set selector service ${app} -n ${namespace} app=${label}
evidence:
  - {run: "kubectl get endpointslices -n ${namespace}", shows: <unset>}
  - {run: "kubectl get service ${app} -n ${namespace} -o wide", shows: "app=${label}"}
  - {run: "kubectl get pods -n ${namespace} --show-labels", shows: "app=${app},"}
hints:
  - The pods of ${app} look healthy. What lies between them and the users?
  - kubectl get endpointslices -n ${namespace} shows which pods each Service sends requests to.
  - Compare the selector of the Service ${app} with the labels of the pods.
repair: |
  kubectl set selector service ${app} -n ${namespace} app=${app}
explanation: |
  A Service knows nothing about Deployments: it sends requests to the ready pods whose labels match its selector. If none
  match, it has no endpoints, and kube-proxy refuses every connection. Nothing reports an error, because a selector that
  matches nothing is valid.
wrong:
  - {name: the pods are restarted, run: "kubectl rollout restart deployment ${app} -n ${namespace}"}
