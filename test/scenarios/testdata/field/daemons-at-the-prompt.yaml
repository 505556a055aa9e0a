# haproxy -c checks a file without touching the running daemon, and kubelet --version names the installed release, not the running one.
ksim: 1
name: daemons-at-the-prompt
cluster: {kubernetes: v1.35, topology: stacked, controlPlanes: 2, workers: 1}
steps:
  - {on: lb-1, run: cd /etc/haproxy; haproxy -c -f haproxy.cfg, output: ^Configuration file is valid$}
  - on: lb-1
    run: sed s/retries/retrys/ /etc/haproxy/haproxy.cfg > /root/new.cfg; haproxy -f /root/new.cfg -c
    exit: 1
    output: 'parsing \[/root/new.cfg:4\] : unknown keyword'
  - {on: lb-1, run: haproxy -f /etc/haproxy/haproxy.cfg, exit: 1, output: only as a service}
  - {on: lb-1, run: kubelet --version, exit: 127}
  - {on: worker-1, run: haproxy -c -f /etc/haproxy/haproxy.cfg, exit: 127}
  - on: worker-1
    run: apt-get install -y kubelet=1.35.1-1.1; kubelet --version
    output: ^Kubernetes v1.35.1$
  - {on: admin, run: kubectl get node worker-1, output: ' Ready .*v1.35.0'}
