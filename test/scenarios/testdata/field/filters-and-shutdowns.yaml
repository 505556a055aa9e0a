# crictl's filters are regular expressions, and nobody logs in to a machine that is shutting down.
ksim: 1
name: filters-and-shutdowns
cluster: {topology: single, workers: 1}
duration: 20s
steps:
  - {at: 1s, run: "ssh cp-1 \"crictl ps -q --name '^etcd$|sched'\" | wc -l", output: '^2$'}
  - {run: "ssh cp-1 \"crictl pods -q --namespace 'kube-.*' --name 'r-cp-1$'\" | wc -l", output: '^3$'}
  - {run: fault reboot cp-1; ssh cp-1 true, exit: 255, output: Connection refused}
