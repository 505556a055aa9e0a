# While the API server is stopped, nothing tells CoreDNS, kube-proxy or the network plugin that etcd is empty, or has an older state.
ksim: 1
name: users-during-a-restore
cluster: {topology: single, install: systemd, workers: 1}
duration: 6m
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: web, labels: {app: web}}
    spec: {containers: [{name: web, image: "nginx:1.28", ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{port: 80}]}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: private, labels: {app: private}}
    spec: {containers: [{name: web, image: "nginx:1.28", ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: private}
    spec: {selector: {app: private}, ports: [{port: 80}]}
    ---
    apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata: {name: private}
    spec: {podSelector: {matchLabels: {app: private}}}
traffic:
  - {name: intruder, service: private, every: 2s, timeout: 1s, from: admin}
  - {name: users, service: web, every: 500ms}
  - {name: later, service: later, every: 500ms, begins: 30s}
steps:
  - at: 5s
    on: cp-1
    run: etcdctl --cacert /etc/etcd/ca.crt --cert /etc/etcd/etcd-server.crt --key /etc/etcd/etcd-server.key snapshot save snapshot.db
  - run: |
      kubectl expose pod web --name later
      kubectl run client --image=nginx:1.28 --annotations=container.ksim.dev/client=needs=later:80
  - name: etcd starts without data
    at: 1m
    on: cp-1
    run: |
      pkill -9 kube-apiserver; systemctl stop kube-apiserver etcd; rm -rf /var/lib/etcd
      systemctl start etcd
  - name: etcd is restored
    at: 2m
    on: cp-1
    run: |
      systemctl stop etcd; rm -rf /var/lib/etcd
      etcdutl snapshot restore snapshot.db --data-dir /var/lib/etcd --bump-revision 1000000000 --mark-compacted --name cp-1 \
        --initial-advertise-peer-urls https://cp-1:2380 --initial-cluster cp-1=https://cp-1:2380
      systemctl start etcd
  - name: a name that is not in the snapshot was resolved all the time
    at: 3m
    on: worker-1
    run: crictl logs $(crictl ps --name client -q) 2>&1 | sed -n '/connected to/,$p' | grep -c 'cannot reach' || true
    output: ^0
  - {on: cp-1, run: systemctl start kube-apiserver}
  - name: now it is unknown
    at: 5m
    run: kubectl exec web -- curl -s later
    exit: 6
expect:
  - {name: no request fails, finally: 'traffic["users"].failed == 0 && etcd.revision > 1000000000'}
  - {name: the newer Service works until the API server starts, at: 2m59s, that: 'traffic["later"].failed == 0'}
  - {name: the NetworkPolicy is enforced all the time, finally: 'traffic["intruder"].ok == 0'}
