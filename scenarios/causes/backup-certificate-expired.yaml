ksim: 1
cause: backup-certificate-expired
title: The backup's client certificate has expired, so etcd rejects its connections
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
  - {run: kubectl -n kube-system get pods -l app=etcd-backup, shows: 'etcd-backup.* Error'}
  - {run: kubectl -n kube-system describe cronjob etcd-backup | grep -e --cert -e SecretName, shows: 'SecretName: +etcd-backup'}
  - run: >-
      kubectl -n kube-system get secret etcd-backup -o jsonpath='{.data.tls\.crt}' | base64 -d |
      openssl x509 -noout -enddate -checkend 0
    shows: Certificate will expire
hints:
  - The backup's pods fail, and their logs only show a timeout. What does etcd log at the same time?
  - etcd rejects the client's certificate. Take it out of the Secret etcd-backup, and look at it with openssl x509.
  - >-
    Put a valid client certificate from etcd's CA, and its key, into the Secret etcd-backup. The CA's certificate and key
    are in /etc/kubernetes/pki/etcd on admin.
repair: |
  pki=/etc/kubernetes/pki/etcd
  openssl req -new -newkey rsa:2048 -nodes -keyout tls.key -subj /CN=etcd-backup -out tls.csr
  openssl x509 -req -in tls.csr -CA $pki/ca.crt -CAkey $pki/ca.key -days 365 -out tls.crt
  kubectl -n kube-system create secret generic etcd-backup --from-file=$pki/ca.crt --from-file=tls.crt --from-file=tls.key \
    --dry-run=client -o yaml | kubectl replace -f -
explanation: |
  `kubeadm certs renew` renews the files on a node, but not certificates that are kept in Secrets. `etcdctl` keeps trying
  to connect until its timeout ends, so a rejected certificate looks like a slow server. The reason appears in etcd's log.
  Without `--command-timeout`, `etcdctl snapshot save` would wait forever.
wrong:
  - {name: the failed Jobs are only deleted, run: kubectl -n kube-system delete jobs -l app=etcd-backup}
  - name: etcd no longer asks for certificates
    run: |
      for member in ${etcds}; do
        ssh $member "sed -i -e '/ --client-cert-auth/d' -e '/ --trusted-ca-file/d' /etc/kubernetes/manifests/etcd.yaml"
        sleep 60
      done
