ksim: 1
complaint: backup-fails
reports:
  - 'Monitoring: "The newest etcd snapshot is older than it should be."'
  - 'A colleague: "I wanted to copy the latest etcd snapshot, but the last scheduled one is not there."'
goal: a new etcd snapshot is saved every five minutes
stage: applications
affectsUsers: false
context: >-
  The CronJob etcd-backup in kube-system is meant to save a snapshot every five minutes, in /var/backups/etcd on a control
  plane node.
setup:
  - name: backups are set up
    run: |
      pki=/etc/kubernetes/pki/etcd
      kubectl -n kube-system create secret generic etcd-backup \
        --from-file=$pki/ca.crt --from-file=tls.crt=$pki/server.crt --from-file=tls.key=$pki/server.key
      read node others <<< "${controlPlanes}"
      read member others <<< "${etcds}"
      kubectl create -f - <<END
      apiVersion: batch/v1
      kind: CronJob
      metadata: {name: etcd-backup, namespace: kube-system}
      spec:
        schedule: "*/5 * * * *"
        concurrencyPolicy: Forbid
        jobTemplate:
          metadata: {labels: {app: etcd-backup}}
          spec:
            backoffLimit: 2
            template:
              metadata: {labels: {app: etcd-backup}}
              spec:
                restartPolicy: Never
                hostNetwork: true
                nodeSelector: {kubernetes.io/hostname: $node}
                tolerations: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]
                containers:
                  - name: snapshot
                    image: registry.k8s.io/etcd:3.6.8-0
                    command:
                      - etcdctl
                      - --endpoints=https://$member:2379
                      - --cacert=/certs/ca.crt
                      - --cert=/certs/tls.crt
                      - --key=/certs/tls.key
                      - --command-timeout=20s
                      - snapshot
                      - save
                      - /backup/\$(POD_NAME).db
                    env: [{name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
                    volumeMounts: [{name: certs, mountPath: /certs}, {name: backup, mountPath: /backup}]
                volumes:
                  - {name: certs, secret: {secretName: etcd-backup}}
                  - {name: backup, hostPath: {path: /var/backups/etcd, type: DirectoryOrCreate}}
      END
      kubectl -n kube-system create job etcd-backup-first --from=cronjob/etcd-backup
      kubectl -n kube-system wait job etcd-backup-first --for=condition=Complete --timeout=1m
symptom:
  - name: the next snapshot is not saved
    run: |
      read node others <<< "${controlPlanes}"
      sleep 10
      before=$(ssh $node ls '/var/backups/etcd/*.db')
      sleep 330
      test "$(ssh $node ls '/var/backups/etcd/*.db')" = "$before"
check:
  # One snapshot in time can be luck. Without a CronJob, the next step is the only check.
  - name: the schedule leaves at most five minutes between two snapshots
    run: |
      schedules=$(kubectl get cronjobs --all-namespaces -o json | jq -r '
        def minutes: [split(",")[] | capture("^(?<from>[*?]|[0-9]+)(-(?<to>[0-9]+))?(/(?<step>[0-9]+))?$") |
          (.from | tonumber? // null) as $from |
          range($from // 0; (.to // (if $from and (.step | not) then $from else 59 end) | tonumber) + 1; .step // 1 | tonumber)] | unique;
        def longestGap: . + [.[0] + 60] | [range(1; length) as $i | .[$i] - .[$i - 1]] | max;
        def seconds: [scan("([0-9.]+)(ms|h|m|s)") | (.[0] | tonumber) * {h: 3600, m: 60, s: 1, ms: 0}[.[1]]] | add;
        def isOftenEnough: (startswith("@every ") and seconds <= 300) or ([splits(" +")] |
          length == 5 and all(.[1:][]; IN("*", "?", "*/1", "0-23", "1-31", "1-12", "0-6")) and (.[0] | minutes | longestGap) <= 5);
        [.items[].spec | select((.suspend | not) and (tostring | test("etcd"))) | .schedule] |
        select(any(isOftenEnough) | not) | join(", ")')
      if [ -n "$schedules" ]; then echo "the schedule $schedules leaves longer gaps" >&2; exit 1; fi
  - name: within six minutes, a valid snapshot has the cluster's current state
    run: |
      revision=$(kubectl -n kube-system create configmap backup-test -o jsonpath='{.metadata.resourceVersion}')
      kubectl -n kube-system delete configmap backup-test > /dev/null
      saved=0
      for attempt in $(seq 12); do
        sleep 30
        for node in ${controlPlanes}; do
          for file in $(ssh $node "find /var/backups/etcd -type f -mmin -1 2> /dev/null || true"); do
            if status=$(ssh $node etcdutl snapshot status $file -w json 2> /dev/null); then
              saved=$(jq .revision <<< "$status")
            fi
            if [ $saved -ge $revision ]; then break 3; fi
          done
        done
      done
      if [ $saved -lt $revision ]; then echo "there is no such snapshot" >&2; exit 1; fi
