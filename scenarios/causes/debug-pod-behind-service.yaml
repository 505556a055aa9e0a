ksim: 1
cause: debug-pod-behind-service
title: A forgotten debugging pod has the label of ${app}, and gets a share of the requests
topics: [services]
level: beginner
complaint: site-flaky
touches: [service, app]
vary: {pod: [debug, nettest, tmp-shell]}
steps:
  - name: somebody starts a pod with the application's label to test a connection
    run: kubectl -n ${namespace} run ${pod} --image=busybox:1.36 --labels=app=${app} -- sleep infinity
evidence:
  - {run: 'kubectl -n ${namespace} describe endpointslices -l kubernetes.io/service-name=${app} | grep TargetRef', shows: 'Pod/${pod}'}
  - {run: 'kubectl -n ${namespace} get pods -l app=${app} --show-labels', shows: '^${pod} '}
hints:
  - Only some requests fail, so perhaps only one of the pods behind the Service is bad.
  - Count the endpoints of the Service ${app}, and the replicas of the Deployment. Which pods match the selector?
  - The pod ${pod} has the label app=${app}, but runs no web server. Delete it, or remove the label.
repair: |
  kubectl -n ${namespace} label pod ${pod} app-
explanation: |
  A Service sends requests to every ready pod that matches its selector, no matter who created it. A pod without a
  readiness probe is ready as soon as it runs, even if nothing listens on the port. If a steady fraction of requests
  fails, list the endpoints and try each of them.
wrong:
  - {name: the application is restarted, run: 'kubectl -n ${namespace} rollout restart deployment ${app}'}
