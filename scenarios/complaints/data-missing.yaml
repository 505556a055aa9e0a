ksim: 1
complaint: data-missing
reports:
  - 'Support: "Acme and Globex both say that their API keys are no longer accepted. They cannot switch to new ones."'
  - 'A developer: "The API keys that we gave our customers are gone. We need exactly the same ones back."'
goal: the customers' original keys are back in the Secret customer-keys
stage: applications
affectsUsers: false
context: >-
  The keys belong in the Secret customer-keys in the namespace ${namespace}. The team makes backups with Velero. Snapshots of
  etcd, if there are any, are in /var/backups/etcd on a control plane node.
# The keys are derived from the UID of kube-system, so that they differ between incidents and the examiner can compute them.
setup:
  - name: the customers get their keys
    run: |
      uid=$(kubectl get namespace kube-system -o jsonpath='{.metadata.uid}')
      kubectl -n ${namespace} create secret generic customer-keys \
        --from-literal=acme=$(echo acme $uid | sha256sum | head -c 24) \
        --from-literal=globex=$(echo globex $uid | sha256sum | head -c 24)
symptom:
  - name: a key is missing
    run: |
      uid=$(kubectl get namespace kube-system -o jsonpath='{.metadata.uid}')
      key=$(kubectl -n ${namespace} get secret customer-keys --ignore-not-found -o jsonpath='{.data.acme}' | base64 -d)
      test "$key" != "$(echo acme $uid | sha256sum | head -c 24)"
check:
  - name: the Secret has the original keys
    run: |
      uid=$(kubectl get namespace kube-system -o jsonpath='{.metadata.uid}')
      for customer in acme globex; do
        key=$(kubectl -n ${namespace} get secret customer-keys -o jsonpath="{.data.$customer}" | base64 -d)
        if [ "$key" != "$(echo $customer $uid | sha256sum | head -c 24)" ]; then
          echo "the original key of $customer is missing" >&2
          exit 1
        fi
      done
