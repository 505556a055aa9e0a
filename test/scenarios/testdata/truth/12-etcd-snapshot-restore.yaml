ksim: 1
name: 12-etcd-snapshot-restore
title: etcd is restored from a snapshot, and one member forgets to take part
# Recorded: with a new token the cluster and its members have new IDs; two restored members write after 1.7 s; the third,
# started with its old data, never serves a client ("cluster ID mismatch"). Later objects are gone and deleted ones are
# back in the first list (2.7 s after the API server's start); kubelets end the containers of pods that are gone when they
# list (2.7 s), and start those that are back (1 s later). The controller manager and the scheduler had exited 10 and 16 s
# after the loss; their successors lead 16 to 18 s after their start.
# The recorded kubelets were stand-ins, and all listed at the same moment. client-go's informers do not list: checked with
# kube-apiserver v1.34.3, directly and through a proxy, they resume a silent watch and keep their objects. So this scenario
# restarts the kubelets.
duration: 6m
cluster: {topology: stacked, controlPlanes: 3, workers: 4, loadBalancer: true}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: c, image: nginx}]}
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: bare}
    spec: {containers: [{name: c, image: nginx}]}
files:
  admin:
    after.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: after}
      spec:
        replicas: 2
        selector: {matchLabels: {app: after}}
        template:
          metadata: {labels: {app: after}}
          spec: {containers: [{name: c, image: nginx}]}
steps:
  - name: a snapshot of one member, for all
    at: 10s
    on: cp-1
    run: |
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl snapshot save /root/snap.db && etcdutl snapshot status /root/snap.db -w table
      scp /root/snap.db cp-2: && scp /root/snap.db cp-3:
    output: 'Snapshot saved at /root/snap.db'
  - {name: life goes on, at: 15s, run: "kubectl apply -f after.yaml && kubectl scale deployment web --replicas 6 && kubectl delete pod bare"}
  - name: cp-1 stops
    at: 1m
    on: cp-1
    run: &stop |
      mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
      mv /etc/kubernetes/manifests/etcd.yaml /root/
  - {name: cp-2 stops, at: 1m, on: cp-2, run: *stop}
  - {name: cp-3 stops, at: 1m, on: cp-3, run: *stop}
  - name: a new member of cp-1
    at: 2m
    on: cp-1
    run: &restore |
      mv /var/lib/etcd /var/lib/etcd-old
      etcdutl snapshot restore /root/snap.db --name $HOSTNAME --data-dir /var/lib/etcd \
        --initial-cluster cp-1=https://cp-1:2380,cp-2=https://cp-2:2380,cp-3=https://cp-3:2380 \
        --initial-advertise-peer-urls https://$HOSTNAME:2380 --initial-cluster-token restored
      mv /root/etcd.yaml /etc/kubernetes/manifests/
  - {name: a new member of cp-2, at: 2m, on: cp-2, run: *restore}
  - {name: cp-3 starts with its old data, at: 2m, on: cp-3, run: mv /root/etcd.yaml /etc/kubernetes/manifests/}
  - name: the new members serve
    at: 2m30s
    on: cp-1
    run: |
      export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
      export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
      etcdctl put after restore && etcdctl member list
    output: 'OK\n.*, started, cp-3, https://cp-3:2380, , false' # its name is the snapshot's: it has not told of itself
  - name: the old one serves nobody, not even from its own data
    at: 2m30s
    on: cp-3
    run: |
      etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt get --consistency=s x \
        --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key
    exit: 1
    output: 'context deadline exceeded while waiting for connections to become ready"}\nError: context deadline exceeded'
  - {name: an API server on cp-1, at: 3m, on: cp-1, run: &serve mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/}
  - {name: and on cp-2, at: 3m, on: cp-2, run: *serve}
  - {name: the kubelets restart, at: 3m20s, run: for n in 1 2 3 4; do ssh worker-$n systemctl restart kubelet; done}
  - {name: cp-3's etcd stops again, at: 3m30s, on: cp-3, run: mv /etc/kubernetes/manifests/etcd.yaml /root/}
  - {name: a new member of cp-3, at: 4m, on: cp-3, run: *restore}
  - {name: with its API server, at: 4m, on: cp-3, run: *serve}
expect:
  - {name: the first cluster has the ID that cp-1 made alone, at: 1m, that: 'etcd.clusterID == "cb7ad23f783f5d77"'}
  - {name: "two members are enough for writes (1.7)", eventually: 't > duration("2m") && etcd.leader != ""', between: [2m1s, 2m2s500ms]}
  - {name: it is another cluster, finally: 'etcd.clusterID == "9cf7a7ee093a9016"'}
  - name: what came after the snapshot is gone, and what went is back
    always: '!deployments.exists(d, d.metadata.name == "after") && pods.exists(p, p.metadata.name == "bare") && podsOf("web").size() == 4'
    between: [2m10s, 6m]
  - name: the containers of what is gone run on, even when an API server is back
    always: 'machines.exists(m, machines[m].containers.exists(c, c.pod.startsWith("after-") && c.running))'
    between: [1m, 3m20s]
  - name: until their kubelets have a list again
    eventually: 't > duration("3m") && !machines.exists(m, machines[m].containers.exists(c, c.pod.startsWith("after-") && c.running))'
    between: [3m20s, 3m30s]
  - name: the deleted pod runs again
    eventually: 't > duration("3m") && machines.exists(m, machines[m].containers.exists(c, c.pod == "bare" && c.running))'
    between: [3m20s, 3m30s]
  - name: nobody leads before the locks' former holders have been silent for 15 s
    never: 'leaders("kube-controller-manager").size() + leaders("kube-scheduler").size() > 0'
    between: [3m, 3m17s]
  - {name: the third member takes part at last, finally: 'etcd.members["cp-3"].applied > 100 && api.ready["cp-3"]'}
  - {name: everybody works, finally: 'nodes.all(n, nodes[n].ready == "True") && pods.all(p, p.status.phase == "Running")'}
