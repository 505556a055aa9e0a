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
  - name: a reload refuses a broken file, and keeps the old process
    on: lb-1
    run: cp /etc/haproxy/haproxy.cfg /root/old.cfg; cp /root/new.cfg /etc/haproxy/haproxy.cfg; systemctl reload haproxy; systemctl is-active haproxy
    output: '^active$'
  - name: it applies a valid one
    on: lb-1
    run: sed '/bind/s/6443/7443/' /root/old.cfg > /etc/haproxy/haproxy.cfg; systemctl reload haproxy; sleep 1; ss -ltn
    output: ':7443'
  - {on: lb-1, run: cp /root/old.cfg /etc/haproxy/haproxy.cfg; systemctl reload haproxy}
  - {on: lb-1, run: "printf 'a\\tb\\r\\n' | cat -A", output: '^a\^Ib\^M\$$'}
  - {on: admin, run: velero schedule get}
  - {on: lb-1, run: kubelet --version, exit: 127}
  - {on: worker-1, run: haproxy -c -f /etc/haproxy/haproxy.cfg, exit: 127}
  - on: worker-1
    run: apt-get install -y kubelet=1.35.1-1.1; kubelet --version
    output: ^Kubernetes v1.35.1$
  - {on: admin, run: kubectl get node worker-1, output: ' Ready .*v1.35.0'}
