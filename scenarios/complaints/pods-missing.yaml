ksim: 1
complaint: pods-missing
reports:
  - 'A developer: "I scaled ${app} up by two pods for tonight, but it still has no more ready pods than before."'
  - 'Monitoring: "The Deployment ${app} has fewer ready pods than it should, since it was scaled up by two."'
goal: ${app} has its two additional pods
stage: applications
open: podsOf("${namespace}/${app}").ready().size() < ${replicas} + 2
symptom:
  - name: ${app} is scaled up
    after: 10s
    run: kubectl scale deployment ${app} -n ${namespace} --replicas=$((${replicas} + 2))
  - name: the new pods do not become ready
    after: 1m
    run: kubectl get deployment ${app} -n ${namespace}
  - name: pods are missing
    when: podsOf("${namespace}/${app}").ready().size() <= ${replicas}
    timeout: 1s
    run: ":"
check:
  - name: ${app} has its two additional pods
    when: podsOf("${namespace}/${app}").serving("${app}").size() >= ${replicas} + 2
    timeout: 6m
    run: ":"
