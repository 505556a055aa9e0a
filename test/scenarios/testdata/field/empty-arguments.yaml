# An empty argument, as from an unset variable, must not stand for the working directory or for all objects.
# Source: GNU coreutils 9.1, rsync and kubectl v1.34.3, run with the same arguments
ksim: 1
name: empty-arguments
cluster: {topology: single, workers: 1}
steps:
  - {at: 1s, run: 'mkdir -p work/empty; cd work; kubectl create cm kept -o yaml > kept.yaml; rm -rf "$UNSET"; ls', output: kept.yaml}
  - {run: 'rsync -a --delete empty/ ""', exit: 1, output: Empty}
  - {run: 'scp -r "" cp-1:/tmp/all', exit: 1, output: No such file}
  - {run: 'kubectl delete -f kept.yaml,', exit: 1, output: 'the path "" does not exist'}
  - {run: 'kubectl delete cm -l " "', exit: 1, output: no name was specified}
  - {run: 'kubectl drain -l " "', exit: 1}
  - {run: 'kubectl create role one --verb=get --resource=pods --resource-name= -o jsonpath={.rules}', output: 'resourceNames":\[""\]'}
  - {run: 'kubectl create cm none --from-literal=', exit: 1, output: invalid literal source}
  - {run: 'kubectl get cm kept; ls', output: '(?s)kept .*kept.yaml'}
  - {on: cp-1, run: 'systemctl mask ""', exit: 1}
  - {on: cp-1, run: 'journalctl --since ""', exit: 1, output: Failed to parse timestamp}
  - on: cp-1
    run: |
      cd /etc/kubernetes/pki/etcd
      etcdctl --cacert ca.crt --cert server.crt --key server.key snapshot save "" || echo failed
    output: 'failed\s*$'
  - {on: cp-1, run: 'kubeadm certs renew apiserver --cert-dir=', output: renewed}
  - {on: admin, run: 'kubectl run plain --image=nginx --env= --annotations=', output: created}
  - {on: admin, run: 'kubectl create pdb all --selector " " --min-available 1', output: created}
  - {on: admin, run: 'kubectl kustomize ""', exit: 1, output: cannot be empty}
