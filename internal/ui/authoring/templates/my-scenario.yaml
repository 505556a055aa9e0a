# Try it: ksim run my-scenario.yaml. For the format, see ksim help scenario.
ksim: 1
name: my-scenario
duration: 8m
cluster: {workers: 2}
steps:
  - run: kubectl create deployment web --image=nginx --replicas=2
  - {name: worker-1 loses power, at: 1m, run: fault crash worker-1}
expect:
  - name: its pod is replaced
    eventually: podsOf("web").on("worker-2").ready().size() == 2

# Optional parts. To use one, remove the "# " before its lines.
# title: A worker dies, and its pod is replaced
# lesson: A node is NotReady after 50 s, and its pods are evicted 300 s later.
# questions:  # for ksim learn
#   - before: worker-1 loses power
#     ask: When is its pod replaced?
#     measured: its pod is replaced
#     within: 1m
