ksim: 1
name: recovery-time
title: All etcd machines lose their disks; what does restoring a backup cost?
level: advanced
lesson: |
  Two numbers describe a restore. The recovery time (RTO) is the time from the failure until the cluster works again.
  The recovery point (RPO) is the age of the backup: everything written after it is lost, even though etcd had
  acknowledged it.

  An etcd snapshot is not enough. A new disk also lacks the machine's certificates and configuration, so this backup
  includes `/etc/kubernetes` and the kubelet's settings. The procedure restores the snapshot on each machine, puts these
  files back, and starts the services. It also bumps etcd's revision, so that all clients reload the restored state.

  Containers on separate workers do not need the control plane, so the application keeps responding. If the etcd
  machines also run pods, as in `all-in-one-3`, those pods are lost with them.

  In real life, most of the recovery time passes before anyone types the first command, and people are slower than this
  script. `ksim topology compare` runs this scenario for each topology, and adds the time it takes somebody to respond.

params:
  topology: single
  members: cp-1              # the etcd machines; with stacked-3: cp-1 cp-2 cp-3
  external: ""               # with external etcd, the control plane nodes: their API servers must be stopped
  recover: 3m                # how long the cluster gets to recover after the restore
try: [disk.fsync=100ms]

cluster: {topology: "${topology}"}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 3
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}, annotations: {container.ksim.dev/shop: "ports=80"}}
        spec:
          containers: [{name: shop, image: "shop:1.4", ports: [{containerPort: 80}]}]
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 80}]}

files:
  admin:
    backup.sh: |
      # typed on each machine of etcd
      etcdutl version > /dev/null 2>&1 || export ETCDCTL_API=3 # for old releases of etcd
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
      if [ -d /etc/etcd ]; then # etcd is a service
        export ETCDCTL_CACERT=/etc/etcd/ca.crt ETCDCTL_CERT=/etc/etcd/etcd-server.crt ETCDCTL_KEY=/etc/etcd/etcd-server.key
        others= # the files of the machine's other roles
        for it in etc/kubernetes var/lib/kubelet/config.yaml var/lib/kubelet/kubeadm-flags.env var/lib/kubelet/pki; do
          [ ! -e /$it ] || others="$others $it"
        done
        tar -czf files.tgz -C / etc/etcd $others
      else
        pki=/etc/kubernetes/pki/etcd
        export ETCDCTL_CACERT=$pki/ca.crt ETCDCTL_CERT=$pki/server.crt ETCDCTL_KEY=$pki/server.key
        tar -czf files.tgz -C / etc/kubernetes var/lib/kubelet/config.yaml var/lib/kubelet/kubeadm-flags.env var/lib/kubelet/pki
      fi
      etcdctl snapshot save snapshot.db 2> /dev/null
    restore.sh: |
      # typed on each machine of etcd, with the list of all members
      rm -rf /var/lib/etcd
      tool=etcdutl; etcdutl version > /dev/null 2>&1 || tool=etcdctl
      restore() {
        ETCDCTL_API=3 $tool snapshot restore snapshot.db --data-dir /var/lib/etcd \
          --name $(hostname) --initial-advertise-peer-urls https://$(hostname):2380 --initial-cluster-token restored "$@"
      } 2> /dev/null
      restore --initial-cluster $1 --bump-revision 1000000000 --mark-compacted ||
        restore --initial-cluster $1 || exit 1 # older releases of etcd lack these flags
      tar -xzf files.tgz -C /
    services.sh: |
      # stops or starts etcd and the API server, whichever this machine has
      for program in kube-apiserver etcd; do
        [ -f /etc/systemd/system/$program.service ] || continue
        [ $1 = start ] || pkill -9 -x $program # a graceful stop can take a minute without a quorum
        systemctl $1 $program
      done
      manifest=/etc/kubernetes/manifests/kube-apiserver.yaml
      if [ $1 = stop -a -f $manifest ]; then mv $manifest .; fi
      if [ $1 = start -a -f kube-apiserver.yaml ]; then mv kube-apiserver.yaml $manifest; fi
      if [ $1 = start -a -f $manifest ]; then systemctl restart kubelet; fi

traffic:
  - {name: write, api: write, timeout: 2s}
  - {name: repair, api: repair, every: 10s}
  - {name: app, service: shop, timeout: 2s, from: admin}

steps:
  - name: a backup is made
    at: 20s
    run: |
      for it in ${members}; do
        scp backup.sh $it: && ssh $it bash backup.sh && scp $it:files.tgz $it.tgz || exit 1
      done
      scp $it:snapshot.db .
  - name: a ConfigMap is created after the backup
    at: 1m
    run: kubectl create configmap later
  - name: the etcd machines lose their disks
    at: 1m20s
    run: fault crash ${members}; fault lose-disk ${members}
  - name: they boot with new disks, and the backup is restored
    at: 4m
    run: |
      for it in ${external}; do scp services.sh $it: && ssh $it bash services.sh stop; done
      fault start ${members}
      # A new machine starts its services, so stop all of them before they can serve an empty cluster.
      for it in ${members}; do
        { until scp services.sh $it: 2> /dev/null; do sleep 0.1; done; ssh $it bash services.sh stop; } &
      done
      wait
      peers=$(for it in ${members}; do echo $it=https://$it:2380; done | paste -sd,)
      for it in ${members}; do
        scp snapshot.db restore.sh $it: && scp $it.tgz $it:files.tgz || exit 1
        ssh $it bash restore.sh $peers || exit 1
      done
      for it in ${members} ${external}; do ssh $it bash services.sh start & done
      wait
  - name: the ConfigMap is gone
    after: ${recover}
    run: kubectl get configmaps

expect:
  - name: writes that etcd had acknowledged are lost
    finally: etcd.forgotten > 0
  - name: the API accepts writes again, and lost pods are replaced
    eventually: traffic["write"].up && traffic["repair"].up && traffic["repair"].failed > 0
  - name: the application responds in the end
    finally: traffic["app"].up
    steady: true
