ksim: 1
cause: etcd-quorum-stopped
title: Two of the three etcd members are stopped and disabled, so etcd has no quorum
topics: [etcd]
level: intermediate
complaint: kubectl-fails
clusters: [external]
touches: [etcd, api, "${etcd}"]
steps:
  - name: a patching job stops one member after another, and starts none
    run: |
      for machine in ${etcds}; do
        if [ $machine != ${otherEtcd} ]; then
          ssh $machine "systemctl disable --now etcd"
        fi
      done
evidence:
  - {run: 'ssh ${otherControlPlane} curl -sk https://127.0.0.1:6443/readyz | grep etcd', shows: etcd failed}
  - {run: 'ssh ${otherEtcd} curl -s http://127.0.0.1:2381/health', shows: NO LEADER}
  - {run: 'for machine in ${etcds}; do echo $machine $(ssh $machine systemctl is-active etcd); done', shows: inactive}
hints:
  - Do the API servers run, and are they ready? On a control plane node, use crictl ps -a and crictl logs.
  - The API servers cannot use etcd. Their flag --etcd-servers names its machines. How many members run?
  - Only ${otherEtcd} runs etcd. The other two still have their data, so run systemctl enable --now etcd on both.
repair: |
  for machine in ${etcds}; do
    ssh $machine systemctl enable --now etcd
  done
  until kubectl get --raw /readyz; do sleep 5; done
explanation: |
  etcd needs a majority of its members to elect a leader, and without a leader the API servers can neither write nor
  read reliably. Running pods are not affected. If the stopped members still have their data, starting them is the whole
  repair. Do not reach for a backup or `--force-new-cluster` before you have checked that.
wrong:
  - {name: only one member is brought back, run: 'ssh ${etcd} systemctl enable --now etcd'}
