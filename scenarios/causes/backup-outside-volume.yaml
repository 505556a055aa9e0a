ksim: 1
cause: backup-outside-volume
title: The backup writes its snapshots into the container, where they vanish with the pod
topics: [backups]
level: intermediate
complaint: backup-fails
touches: [backup]
steps:
  - name: somebody changes the path of the snapshots
    run: kubectl -n kube-system get cronjob etcd-backup -o yaml | sed 's#- /backup/#- /tmp/#' | kubectl replace -f -
evidence:
  - {run: kubectl -n kube-system get jobs, shows: 'etcd-backup.* Complete'}
  - {run: kubectl -n kube-system logs -l app=etcd-backup --tail=2, shows: Snapshot saved at /tmp}
  - {run: kubectl -n kube-system describe cronjob etcd-backup | grep -A2 Mounts, shows: /backup from}
hints:
  - The Jobs succeed. Read the log of the newest one. Where did the snapshot go?
  - Compare the path in the command with the container's volume mounts.
  - Only /backup is a directory of the node. Change the path in the CronJob's command from /tmp to /backup.
repair: |
  kubectl -n kube-system get cronjob etcd-backup -o yaml | sed 's#- /tmp/#- /backup/#' | kubectl replace -f -
explanation: |
  Whatever a container writes outside its volumes is deleted with the container. `etcdctl` saved the snapshot and exited
  with status 0, so every Job was Complete. A successful job does not prove that there is a backup. Check the file where
  it is meant to be, and restore it from time to time.
