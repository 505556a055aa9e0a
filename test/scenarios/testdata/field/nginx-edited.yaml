# nginx follows its configuration, or refuses it. The messages are those of nginx 1.22.
ksim: 1
name: nginx-edited
cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: per-node}}
steps:
  - name: an address of another machine cannot be bound
    on: worker-1
    run: |
      cp /etc/nginx/nginx.conf /root
      try() { sed "$1" /root/nginx.conf > /etc/nginx/nginx.conf; systemctl reset-failed nginx; systemctl restart nginx; sleep 5; }
      try s/127.0.0.1/192.168.5.30/; journalctl -u nginx | grep emerg | tail -n 1
    output: 'bind\(\) to 192.168.5.30:6443 failed \(99: Cannot assign requested address\)'
  - name: a missing semicolon is refused
    on: worker-1
    run: try 's/least_conn;/least_conn/'; journalctl -u nginx | grep emerg | tail -n 1
    output: invalid number of arguments in "least_conn" directive
  - name: without an address it listens on all
    on: worker-1
    run: try s/127.0.0.1://; curl -sk https://worker-1:6443/healthz
    output: ^ok
  - name: nginx -t accepts a valid file
    on: worker-1
    run: nginx -t 2>&1
    output: configuration file /etc/nginx/nginx.conf test is successful
  - name: an upstream needs a server that is not a backup
    on: worker-1
    run: cd /root; sed '/server .*:6443/s/;/ backup;/' nginx.conf > new.conf; nginx -t -c /root/new.conf 2>&1
    exit: 1
    output: '\[emerg\] no servers in upstream "kube_apiserver" in /root/new.conf:4\n.* test failed'
  - {on: worker-1, run: 'echo "[$(nginx -qt 2>&1)]"', output: '^\[\]'}
  - {on: worker-1, run: nginx -s reload, exit: 1, output: only as a service}
  - name: connections are spread over the backups
    on: worker-1
    run: try 's/11:6443;/11:6443 down;/; s/\(1[23]:6443\);/\1 backup;/'; systemctl restart kubelet; sleep 30; ss -tnp | grep nginx
    output: '(?s)12:6443.*13:6443|13:6443.*12:6443'
