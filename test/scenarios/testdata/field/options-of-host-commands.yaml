# Options that were accepted without an effect, and command lines that ended the simulation.
# Source: the manuals of systemctl, crictl, wget and tar; haproxy -c of v2.6
ksim: 1
name: options-of-host-commands
cluster: {topology: stacked, workers: 1}
steps:
  - {at: 1s, on: worker-1, run: "systemctl stop kubelet; systemctl try-restart kubelet; systemctl is-active -q kubelet", exit: 3, output: ^$}
  - {on: worker-1, run: systemctl --state=inactive, output: '(?s)kubelet.service.*1 loaded units'}
  - {on: worker-1, run: systemctl start kubelet}
  - {on: cp-1, run: crictl ps -q --namespace nosuch, output: ^$}
  - {on: cp-1, run: crictl ps -o json, exit: 1, output: not modelled}
  - {on: cp-1, run: etcdctl --endpoints -- watch a b, exit: any}
  - {run: "wget -qO- https://dl.k8s.io/release/stable.txt", output: ^v1\.}
  - {run: "echo a > f; tar cf x.tar f; tar xf x.tar --strip-components=-1", exit: 2, output: Invalid number of elements}
  - {run: "echo 'clusters: [{name: a}]' > k; kubectl --kubeconfig k config set-cluster a --server=https://x"}
  - {run: "nc -zv cp-1 70000", exit: 1, output: port number too large}
  - run: |
      echo '{apiVersion: apps/v1, kind: Deployment, metadata: {name: e}, spec: {selector: {matchExpressions: [{key: app, operator: Exists}]},
        template: {metadata: {labels: {app: e}}, spec: {containers: [{name: c, image: "nginx:alpine3.20"}]}}}}' | kubectl create -f -
      kubectl rollout status deployment e --timeout 1m
      kubectl exec deployment/e -- hostname
  - {run: "kubectl taint nodes/worker-1 deployment/e a=b:PreferNoSchedule", exit: 1, output: only node types are supported}
  - on: lb-1
    run: sed 's/option httpchk.*/no option httpchk/' /etc/haproxy/haproxy.cfg > h.cfg; haproxy -c -f h.cfg
    exit: 1
    output: negation/default is not supported
