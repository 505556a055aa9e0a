# A DELETE without a body takes its options from the query, also when it comes from the simulated curl.
ksim: 1
name: delete-options-in-the-query
cluster: {topology: single, workers: 0}
steps:
  - at: 5s
    run: |
      kubectl create configmap kept
      kubectl proxy --port 8080 &
      sleep 1
      url=localhost:8080/api/v1/namespaces/default/configmaps/kept
      for query in dryRun=All uid=other propagationPolicy=some; do curl -s -o /dev/null -w '%{http_code} ' -X DELETE "$url?$query"; done
      pkill -f 'kubectl proxy'
    output: "200 409 422"
  - {run: kubectl get configmap kept}
