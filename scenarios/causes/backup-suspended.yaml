ksim: 1
cause: backup-suspended
title: The CronJob etcd-backup was suspended and never resumed
topics: [backups]
level: beginner
complaint: backup-fails
touches: [backup]
steps:
  - name: somebody pauses the backups during maintenance
    run: |
      kubectl -n kube-system patch cronjob etcd-backup -p '{"spec": {"suspend": true}}'
evidence:
  - {run: kubectl -n kube-system get jobs, shows: 'etcd-backup.* Complete'}
  - {run: kubectl -n kube-system get cronjob etcd-backup, shows: 'etcd-backup .* True '}
hints:
  - A CronJob creates a Job for each run. Have the recent Jobs failed, or are there none?
  - Look at every column of kubectl -n kube-system get cronjob.
  - The CronJob is suspended. Set spec.suspend to false.
repair: |
  kubectl -n kube-system patch cronjob etcd-backup -p '{"spec": {"suspend": false}}'
explanation: |
  A suspended CronJob creates no Jobs. Nothing fails, so an alert on failed Jobs stays silent. Alert on the age of the
  newest snapshot instead: that catches every reason for a missing backup.
wrong:
  - {name: one backup by hand, run: kubectl -n kube-system create job by-hand --from=cronjob/etcd-backup}
  - name: backups are resumed, but less often
    run: |
      kubectl -n kube-system patch cronjob etcd-backup -p '{"spec": {"suspend": false, "schedule": "*/6 * * * *"}}'
