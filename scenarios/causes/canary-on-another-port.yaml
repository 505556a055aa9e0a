ksim: 1
cause: canary-on-another-port
title: A canary of ${app} listens on port 8080, and has no readiness probe that would keep it out of the Service
topics: [services]
level: intermediate
complaint: site-flaky
touches: [service, app]
steps:
  - name: somebody tries an image that does not run as root
    run: |
      kubectl apply -f - <<END
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: ${app}-canary, namespace: ${namespace}}
      spec:
        selector: {matchLabels: {app: ${app}, track: canary}}
        template:
          metadata:
            labels: {app: ${app}, track: canary}
            annotations:
              container.ksim.dev/${app}: ports=8080 programs=curl,wget,nslookup needs=${backend}:${backendPort}/records
          spec:
            containers:
              - {name: ${app}, image: "registry.example.com/rootless/${app}:0.1.0", ports: [{containerPort: 8080}]}
      END
evidence:
  - {run: 'kubectl -n ${namespace} describe endpointslices -l kubernetes.io/service-name=${app} | grep TargetRef', shows: 'Pod/${app}-canary'}
  - {run: 'kubectl -n ${namespace} describe service ${app} | grep TargetPort', shows: 'TargetPort: +80/'}
  - {run: 'kubectl -n ${namespace} describe deployment ${app}-canary | grep Port', shows: 8080/TCP}
hints:
  - Only some requests fail. Try each endpoint of the Service with curl, from a node.
  - One endpoint refuses connections. Which Deployment does that pod belong to, and on which port does it listen?
  - The Deployment ${app}-canary listens on port 8080, but gets requests on port 80. Scale it to zero, or delete it.
repair: |
  kubectl -n ${namespace} scale deployment ${app}-canary --replicas=0
explanation: |
  A canary shares the Service's label so that it gets part of the traffic. This one runs an image that listens on
  another port. It has no readiness probe, so it counts as ready and refuses its share of the connections. Withdraw a
  failing canary first and investigate afterwards. A readiness probe on the Service's target port would have kept users
  away from it.
wrong:
  - {name: the canary's pod is deleted, run: 'kubectl -n ${namespace} delete pods -l track=canary'}
