ksim: 1
complaint: rollout-stuck
reports:
  - 'A developer: "The rollout of ${app} does not finish. kubectl rollout status just sits there."'
  - 'The deployment pipeline: "Timed out waiting for the rollout of ${app}."'
goal: a rollout of ${app} finishes
stage: applications
symptom:
  - name: a rollout begins
    after: 10s
    run: kubectl rollout restart deployment ${app} -n ${namespace}
  - name: it does not finish
    run: kubectl rollout status deployment ${app} -n ${namespace} --timeout=90s
    exit: 1
check:
  - name: a new rollout finishes
    run: |
      kubectl rollout restart deployment ${app} -n ${namespace}
      kubectl rollout status deployment ${app} -n ${namespace} --timeout=5m
  - name: ${app} has all its pods
    when: podsOf("${namespace}/${app}").ready().size() >= ${replicas}
    timeout: 1m
    run: ":"
