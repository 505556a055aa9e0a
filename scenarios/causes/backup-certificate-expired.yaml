ksim: 1
cause: backup-certificate-expired
title: The backup's client certificate has expired, so etcd rejects it and the Job hangs
topics: [backups, certificates, etcd]
level: advanced
complaint: backup-fails
touches: [backup]
steps:
  - name: the certificate that was issued for the backup runs out
    run: |
      pki=/etc/kubernetes/pki/etcd
      dir=$(mktemp -d)
      openssl req -new -newkey rsa:2048 -nodes -keyout $dir/tls.key -subj /CN=etcd-backup -out $dir/tls.csr
      openssl x509 -req -in $dir/tls.csr -CA $pki/ca.crt -CAkey $pki/ca.key -days 0 -out $dir/tls.crt
      kubectl -n kube-system create secret generic etcd-backup --from-file=$pki/ca.crt --from-file=$dir/tls.crt \
        --from-file=$dir/tls.key --dry-run=client -o yaml | kubectl replace -f -
      rm -r $dir
evidence:
  - {run: kubectl -n kube-system get jobs, shows: 'etcd-backup.* Running'}
  - {run: kubectl -n kube-system describe cronjob etcd-backup | grep -e --cert -e SecretName, shows: 'SecretName: +etcd-backup'}
  - run: >-
      kubectl -n kube-system get secret etcd-backup -o jsonpath='{.data.tls\.crt}' | base64 -d |
      openssl x509 -noout -enddate -checkend 0
    shows: Certificate will expire
hints:
  - A Job has been running for minutes. etcdctl snapshot save waits forever if it cannot connect. What does etcd log?
  - etcd rejects the client's certificate. Take it out of the Secret etcd-backup, and look at it with openssl x509.
  - >-
    Put a valid client certificate from etcd's CA, and its key, into the Secret etcd-backup. The CA is in
    /etc/kubernetes/pki/etcd. Then delete the Job that hangs, because it holds up the next one.
repair: |
  pki=/etc/kubernetes/pki/etcd
  openssl req -new -newkey rsa:2048 -nodes -keyout tls.key -subj /CN=etcd-backup -out tls.csr
  openssl x509 -req -in tls.csr -CA $pki/ca.crt -CAkey $pki/ca.key -days 365 -out tls.crt
  kubectl -n kube-system create secret generic etcd-backup --from-file=$pki/ca.crt --from-file=tls.crt --from-file=tls.key \
    --dry-run=client -o yaml | kubectl replace -f -
  kubectl -n kube-system delete jobs -l app=etcd-backup
explanation: |
  `kubeadm certs renew` renews the files on a node, but not certificates that are kept in Secrets. `etcdctl snapshot save`
  has no timeout by default, so it hangs instead of failing, and the reason appears in etcd's log. With
  `concurrencyPolicy: Forbid`, one hanging Job stops all later backups. Give such Jobs an `activeDeadlineSeconds`.
wrong:
  - {name: the Job is only deleted, run: kubectl -n kube-system delete jobs -l app=etcd-backup}
