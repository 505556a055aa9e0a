ksim: 1
cause: secret-deleted
title: The Secret customer-keys was deleted, and only the older of two Velero backups has it
topics: [backups]
level: beginner
complaint: data-missing
touches: [customer-keys]
steps:
  - {name: the namespace is backed up, run: 'velero backup create scheduled-1 --include-namespaces ${namespace} --wait'}
  - {name: a cleanup deletes a Secret that no pod mounts, after: 30s, run: 'kubectl -n ${namespace} delete secret customer-keys'}
  - {name: the namespace is backed up again, after: 30s, run: 'velero backup create scheduled-2 --include-namespaces ${namespace} --wait'}
evidence:
  - {run: 'kubectl -n ${namespace} get secret customer-keys', shows: '"customer-keys" not found'}
  - {run: velero backup get, shows: scheduled-1}
  - {run: velero backup describe scheduled-1 --details | grep -A2 v1/Secret, shows: '${namespace}/customer-keys'}
hints:
  - Does the Secret exist? velero backup get lists the backups.
  - velero backup describe NAME --details shows what is in a backup. The newest one was made after the loss.
  - Run velero restore create --from-backup scheduled-1 --include-resources secrets --wait.
repair: |
  velero restore create --from-backup scheduled-1 --include-resources secrets --wait
explanation: |
  A backup holds the state at the moment when it was made, so one that was made after a deletion lacks the object. Look
  into a backup before you restore it, and keep more than the newest one. Velero can restore single kinds of objects
  while everything else keeps running.
wrong:
  - {name: the newest backup, run: velero restore create --from-backup scheduled-2 --include-resources secrets --wait}
