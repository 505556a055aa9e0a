ksim: 1
complaint: drain-stuck
reports:
  - 'A colleague: "I wanted to drain a worker for its upgrade, but the drain did not get through. I have uncordoned the node again."'
  - 'The patch job: "Gave up draining a worker. The node was uncordoned, and no worker has been patched."'
goal: workers can be drained, and a PodDisruptionBudget still protects ${app}
stage: applications
context: You need not upgrade or patch anything. A drain must never be allowed to take all pods of ${app} at once.
symptom:
  - name: a drain does not get through
    run: kubectl drain ${worker} --ignore-daemonsets --pod-selector app=${app} --timeout=30s
    exit: 1
  - {name: the node is uncordoned, run: 'kubectl uncordon ${worker}'}
check:
  - name: a budget protects the application and allows an eviction
    when: >-
      pdbs.exists(b, b.metadata.namespace == "${namespace}" &&
      b.status.expectedPods >= podsOf("${namespace}/${app}").size() - podsOf("${namespace}/${app}").terminating().size() &&
      b.status.desiredHealthy > 0 && b.status.disruptionsAllowed > 0 &&
      b.status.disruptionsAllowed < podsOf("${namespace}/${app}").size() - podsOf("${namespace}/${app}").terminating().size())
    timeout: 3m
    run: kubectl get pdb -n ${namespace}
  - name: each worker could be drained
    run: for node in ${workers}; do kubectl drain $node --ignore-daemonsets --delete-emptydir-data --dry-run=server --timeout=1m; done
