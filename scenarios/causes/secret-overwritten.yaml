ksim: 1
cause: secret-overwritten
title: The Secret customer-keys was overwritten with placeholders, and a plain restore skips objects that exist
topics: [backups]
level: intermediate
source: https://velero.io/docs/v1.17/restore-reference/
complaint: data-missing
touches: [customer-keys]
steps:
  - {name: the namespace is backed up, run: 'velero backup create scheduled-1 --include-namespaces ${namespace} --wait'}
  - name: somebody deploys the example from the repository
    after: 30s
    run: |
      kubectl -n ${namespace} create secret generic customer-keys --from-literal=acme=changeme --from-literal=globex=changeme \
        --dry-run=client -o yaml | kubectl replace -f -
  - name: a colleague tries a restore
    after: 30s
    run: velero restore create first-try --from-backup scheduled-1 --include-resources secrets --wait
evidence:
  - {run: "kubectl -n ${namespace} get secret customer-keys -o jsonpath='{.data.acme}' | base64 -d", shows: changeme}
  - {run: velero restore get, shows: 'first-try .*Completed'}
  - {run: velero restore describe first-try, shows: already exists}
hints:
  - The Secret exists. Decode its values. Has anybody tried to restore it?
  - The restore first-try is Completed, but changed nothing. Read the warnings in velero restore describe.
  - Restore the Secrets from scheduled-1 with --existing-resource-policy update, or delete the Secret before you restore it.
repair: |
  velero restore create --from-backup scheduled-1 --include-resources secrets --existing-resource-policy update --wait
explanation: |
  By default, Velero does not overwrite an object that exists. The restore still ends as Completed, and only
  `velero restore describe` shows the warning. Check the data after every restore, not just the status.
wrong:
  - {name: a plain restore, run: velero restore create --from-backup scheduled-1 --wait}
