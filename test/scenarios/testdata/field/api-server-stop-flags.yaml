# How long an API server with open watches takes to stop depends on its flags.
# Source: measured with kube-apiserver v1.34.3: 60 s without a watch cache, and under 2 s with --shutdown-send-retry-after
ksim: 1
name: api-server-stop-flags
cluster: {topology: single, workers: 1}
files:
  cp-1:
    /root/stop-with: |
      sed -i "s/^    - kube-apiserver$/&\n    - $1/" /etc/kubernetes/manifests/kube-apiserver.yaml
      sleep 120
      SECONDS=0
      crictl stop -t 100 $(crictl ps -q --name kube-apiserver) > /dev/null
      echo "took $SECONDS s"
steps:
  - {at: 1s, on: cp-1, run: bash /root/stop-with --watch-cache=false, output: 'took 6[01] s'}
  - {on: cp-1, run: bash /root/stop-with --shutdown-send-retry-after=true, output: 'took [23] s'}
