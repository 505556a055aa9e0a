ksim: 1
complaint: kubectl-fails
reports:
  - 'A colleague: "kubectl gives me errors on admin. It worked yesterday."'
  - 'The deployment pipeline, which runs on admin: "kubectl failed."'
  - 'A developer: "Is something wrong with the cluster? I cannot get a reliable answer from kubectl on admin."'
goal: kubectl works on admin, every time
stage: api
symptom:
  - name: kubectl fails
    after: 45s
    run: for try in 1 2 3 4 5 6; do kubectl get nodes --request-timeout=10s || break; done 2>&1 | grep -iE 'error|refused|unable|unauthorized'
check:
  - name: kubectl gets an answer
    on: admin
    run: |
      for try in $(seq 12); do
        if kubectl get nodes --request-timeout=10s; then break; fi
        sleep 10
      done
  - name: kubectl works six times in a row
    after: 10s
    on: admin
    run: |
      for try in 1 2 3 4 5 6; do
        kubectl get deployments -A --request-timeout=10s
      done
  - name: the answers come from the cluster
    when: ${controlPlaneList}.exists(m, api.ready[m])
    timeout: 10s
    run: ":"
