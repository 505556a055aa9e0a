ksim: 1
cause: service-wrong-target-port
title: The Service ${app} sends requests to port ${port}, but the pods listen on port 80
topics: [services]
level: beginner
complaint: site-down
touches: [service]
vary: {port: ["8080", "8000", "3000"]}
steps:
  - name: somebody copies a port from another application
    run: |
      kubectl -n ${namespace} patch service ${app} -p '{"spec": {"ports": [{"port": 80, "targetPort": ${port}}]}}'
evidence:
  - {run: 'kubectl -n ${namespace} describe service ${app}', shows: 'TargetPort: +${port}/TCP'}
  - {run: 'kubectl -n ${namespace} describe deployment ${app} | grep Port', shows: ' Port: +80/TCP'}
hints:
  - The pods are ready. Follow a request from the Service to a pod.
  - The Service has endpoints. Compare their port with the port on which the container listens.
  - Set the targetPort of the Service ${app} to 80.
repair: |
  kubectl -n ${namespace} patch service ${app} -p '{"spec": {"ports": [{"port": 80, "targetPort": 80}]}}'
explanation: |
  Clients connect to a Service's `port`, and it passes the connection to `targetPort` on a pod. Nothing checks that a
  program listens there: the readiness probe has its own port, so the pods stay ready and the Service has endpoints. To
  keep the two from drifting apart, name the container's port and use that name as the `targetPort`.
wrong:
  - {name: the application is restarted, run: 'kubectl -n ${namespace} rollout restart deployment ${app}'}
