# What tutorials and exercises for the exams need: a control plane with its own name, kubectl proxy, wrong tags, logs of
# servers, and some files and commands of containers and machines.
ksim: 1
name: what-courses-type
cluster: {topology: single, addons: true, controlPlanes: [{name: boss}], workers: 1}
files:
  worker-1: {/srv/data/hello: hi}
manifests:
  - |
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: data}
    spec: {storageClassName: own, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /srv/data}}
    ---
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {storageClassName: own, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: reader}
    spec:
      containers: [{name: c, image: busybox, args: [sleep, "3600"], volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
steps:
  - {at: 0s, run: kubectl exec reader -- cat /data/hello, output: ^hi}
  - at: 1s
    run: |
      kubectl run web --image nginx --port 80 --expose
      kubectl run far --image nginx:1.91
      kubectl run camp --image gcr.io/google-samples/kubernetes-bootcamp:v10
      kubectl run box --image busybox -- sleep 3600
  - at: 6s
    run: |
      kubectl proxy &
      sleep 1
      curl -s localhost:8001/api/v1/namespaces/default/pods/web:80/proxy/ | grep title
      curl -s localhost:8001/api/v1/namespaces/default/services/web:80/proxy/nothing -o /dev/null -w '%{http_code}\n'
      curl -s localhost:8001/api/v1/namespaces/default/pods/web/exec
      kill %1
    output: '(?s)Welcome to nginx.*^404$.*Forbidden'
  - {at: 9s, run: kubectl get --raw /api/v1/namespaces/default/pods/web:81/proxy/, exit: 1, output: connection refused}
  - {at: 10s, run: kubectl get pods, output: '(?s)camp +0/1 +\w*Image\w+.*far +0/1 +\w*Image'}
  - {at: 11s, run: kubectl exec box -- wget -qO- web/missing, exit: 1}
  - {at: 12s, run: kubectl logs web, output: '(?s)start worker processes.*"GET /missing HTTP/1.1" 404 \d+ "-" "Wget"'}
  - {at: 13s, run: "kubectl exec box -- sh -c 'cut -d: -f1 /etc/passwd; mount'", output: '(?s)^root$.*on /var/run/secrets'}
  - {at: 14s, run: 'printf "a b\n\nc\nd\n" | xargs -L2 echo', output: '^a b c\nd$'}
  - {at: 15s, run: kubectl exec web -- perl -e 1, output: ksim does not run perl}
  - name: a client of etcd may trust the server's own certificate
    at: 17s
    run: >-
      ssh boss 'cd /etc/kubernetes/pki/etcd && etcdctl endpoint health --cacert server.crt --cert ca.crt --key ca.key'
    output: is healthy
  - name: Ctrl-C ends what runs at a container's terminal
    at: 18s
    run: timeout 5 kubectl run loop -it --rm --restart Never --image busybox -- sh -c 'while sleep 1; do echo -n x; done'
    exit: 124
    output: xx
  - {at: 28s, run: kubectl get pod loop, exit: 1}
duration: 30s
