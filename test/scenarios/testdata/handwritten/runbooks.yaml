ksim: 1
name: runbooks
title: Scripts of runbooks, as administrators write them for bash
cluster: {controlPlanes: 1, workers: 2}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: web, image: nginx}]
steps:
  - name: a function waits until pods are ready
    at: 10s
    run: |
      ready() { kubectl get pods -l app=$1 -o json | jq '[.items[] | select(.status.containerStatuses[0].ready)] | length'; }
      kubectl scale deployment web --replicas=5 > /dev/null
      tries=0
      until [[ $(ready web) -eq 5 ]]; do
        ((tries++ < 30)) || { echo "gave up"; exit 1; }
        sleep 2
      done
      echo "ready after $tries tries"
    output: ready after [1-9] tries
  - name: health of each component, with a table at the end
    run: |
      set -o pipefail
      for check in etcd ping poststarthook/rbac/bootstrap-roles; do
        if kubectl get --raw "/healthz/$check" | grep -q ok; then state=ok; else state=FAILED; fi
        printf '%s %s\n' "$check" "$state"
      done | column -t
      set +o pipefail
    output: ^etcd +ok$
  - name: etcd is backed up with the date in the file's name, and only the last two are kept
    on: cp-1
    run: |
      export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt \
        ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      mkdir -p /var/backups/{etcd,pki}
      for day in 1 2 3; do
        etcdctl --endpoints=https://127.0.0.1:2379 snapshot save "/var/backups/etcd/$(date +%Y%m%d-%H%M%S).db" > /dev/null 2>&1 || exit 1
        sleep 1m
      done
      ls -t /var/backups/etcd/*.db | tail -n +3 | xargs -r rm
      cp -r /etc/kubernetes/pki/etcd /var/backups/pki
      ls /var/backups/etcd | grep -c '^2026.*\.db$'
    output: ^2$
  - name: the logs of all nodes are collected side by side
    run: |
      mkdir -p logs
      for node in $(kubectl get nodes -o jsonpath='{.items[*].metadata.name}'); do
        ssh "$node" journalctl -u kubelet --no-pager > "logs/$node.log" &
      done
      wait
      wc -l logs/*.log | awk '$1 > 0 && $2 != "total" {n++} END {print n " logs"}'
    output: ^3 logs$
  - name: a watch ends with the one who reads it
    run: |
      (sleep 5; kubectl delete pod -l app=web --wait=false > /dev/null) &
      kubectl get pods -w --no-headers | grep -m1 Terminating | awk '{print $3}'
      echo "${PIPESTATUS[0]}"
    output: |-
      Terminating
      141
  - name: a watch in the background writes its log until it is stopped
    run: |
      kubectl get pods -w > pods.log &
      watcher=$!
      kubectl rollout restart deployment web
      kubectl rollout status deployment web --timeout=2m | tail -1
      kill $watcher; wait $watcher; echo "ended with $?"
      grep -c ContainerCreating pods.log
    output: ended with 143
  - name: a job goes on after its step, and what it writes is told with that step
    run: |
      { sleep 30; echo late news; } &
    output: ^$
  - name: the log goes on without somebody who reads it
    after: 1m
    run: ssh worker-1 journalctl -f -u kubelet | head -1 | wc -l
    output: ^1$
  - name: each new event is looked at as it comes
    run: |
      (sleep 10; kubectl scale deployment web --replicas=6) &
      kubectl get events -w --watch-only -o json | jq --unbuffered -r .reason | while read -r reason; do
        echo "$reason"
        [[ $reason == ScalingReplicaSet ]] && break
      done
    output: ^ScalingReplicaSet$
expect:
  - {name: six pods, finally: podsOf("web").ready().size() == 6}
