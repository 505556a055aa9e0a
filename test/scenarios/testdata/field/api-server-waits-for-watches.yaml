# After SIGTERM, an API server waits for its watches until it is killed. A scheduler is not ready before it has reached a server.
# Source: measured with kube-apiserver, kube-scheduler and kube-controller-manager v1.34.3
ksim: 1
name: api-server-waits-for-watches
cluster: {topology: single, workers: 1}
steps:
  - at: 1s
    run: |
      stop() { ssh cp-1 'id=$(crictl ps -q --name kube-apiserver); SECONDS=0; crictl stop -t 100 $id; echo "took $SECONDS s"'; }
      stop
    output: took 60 s
  - run: |
      ssh cp-1 'sed -i "/- kube-apiserver/a\    - --shutdown-watch-termination-grace-period=5s" /etc/kubernetes/manifests/kube-apiserver.yaml'
      sleep 120
      stop
    output: took 0 s
  - {run: "ssh cp-1 'sleep 90; curl -sk https://127.0.0.1:10257/livez'", output: 404 page not found}
  - run: |
      ssh cp-1 'sed -i s/:6443/:6444/ /etc/kubernetes/scheduler.conf; crictl stop $(crictl ps -q --name kube-scheduler)'
      sleep 300
      kubectl get pod -n kube-system kube-scheduler-cp-1
    output: '0/1 +Running'
