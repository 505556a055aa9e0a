ksim: 1
cause: canary-uses-up-budget
title: A forgotten canary that never became ready uses up the disruption budget of ${app}
topics: [upgrades]
level: intermediate
complaint: drain-stuck
touches: [app, "${worker}"]
steps:
  - name: a canary fails, and is forgotten
    run: |
      kubectl get deployment ${app} -n ${namespace} -o json | jq '
        {apiVersion, kind, metadata: {name: "${app}-canary"}, spec}
        | .spec.replicas = 1
        | .spec.selector.matchLabels.track = "canary"
        | .spec.template.metadata.labels.track = "canary"
        | .spec.template.spec.containers[0].envFrom[0].configMapRef.name = "${app}-canary-config"' | kubectl create -n ${namespace} -f -
      sleep 30
evidence:
  - {run: 'kubectl drain ${worker} --ignore-daemonsets --dry-run=server --timeout=5s', shows: disruption budget}
  - {run: 'kubectl describe pdb ${app} -n ${namespace}', shows: "Allowed disruptions: +0"}
  - {run: 'kubectl get pods -n ${namespace} -l app=${app}', shows: canary.* 0/1}
hints:
  - >-
    Try the drain yourself, with --ignore-daemonsets --dry-run=server --timeout=10s. Which pod cannot be evicted, and why?
    Without --dry-run, the node stays cordoned until you uncordon it.
  - The budget lets one pod be unavailable, and yet allows no disruption. List the pods that its selector matches.
  - The pod of the Deployment ${app}-canary is never ready. Delete that Deployment, or create the ConfigMap that it needs.
repair: |
  kubectl delete deployment ${app}-canary -n ${namespace}
  sleep 10
explanation: |
  A PodDisruptionBudget counts all pods that match its selector, whichever Deployment owns them. A pod that is not ready is already one
  disruption, so with `maxUnavailable: 1` no healthy pod may be evicted. Users notice nothing, because the Service ignores that pod.
  Before maintenance, look for a 0 in `kubectl get pdb -A`.
wrong:
  - {name: only its pod is deleted, run: 'kubectl delete pods -n ${namespace} -l track=canary'}
