ksim: 1
name: port-taken
title: haproxy and an API server want the same port, and a reboot changes which of them gets it
level: advanced
lesson: |
  An API server listens on port 6443 of all addresses of its node. So a haproxy on the same node needs another port, here
  8443, and all kubeconfig files name `lb:8443`.

  Somebody wants the usual port and changes `haproxy.cfg`. haproxy cannot bind the port and exits, and systemd soon gives
  up. The API server works as before, so the change looks harmless and stays in the file.

  At the next reboot **haproxy starts first** and gets the port. Now the API server of that node exits with `address already
  in use`, again and again. haproxy answers in its place by asking the other two API servers, so even the health checks of port
  6443 succeed. This can go unnoticed until the other nodes are rebooted.
duration: 2m10s

cluster:
  controlPlanes: 3
  workers: 2
  loadBalancer: {kind: keepalived}

steps:
  - name: haproxy on cp-3 is moved to port 6443
    at: 10s
    run: ssh cp-3 'sed -i s/:8443/:6443/ /etc/haproxy/haproxy.cfg && systemctl restart haproxy'
    exit: any
  - name: its log says why it does not run
    at: 20s
    run: ssh cp-3 journalctl -u haproxy | grep ALERT | tail -n 1
    output: cannot bind socket
  - name: cp-3 is rebooted
    at: 30s
    run: fault reboot cp-3 --for 30s
  - name: the API server's log says why it does not run
    at: 2m
    run: ssh cp-3 'crictl logs $(crictl ps -a -q --name kube-apiserver | head -n 1)' 2>&1 | tail -n 1
    output: address already in use

expect:
  - name: haproxy does not run, but the API server does
    at: 25s
    that: '!("haproxy" in machines["cp-3"].processes) && api.ready["cp-3"]'
  - name: after the reboot it is the other way round
    finally: '"haproxy" in machines["cp-3"].processes && !api.ready["cp-3"]'

questions:
  - before: cp-3 is rebooted
    ask: haproxy and the API server of cp-3 both want port 6443, and the API server has it. Which of them runs after a reboot?
    choices: [the API server as before, haproxy]
    answer: 2
    shown: after the reboot it is the other way round
    at: 1m30s
    holds:
      - api.ready["cp-3"]
      - '"haproxy" in machines["cp-3"].processes && !api.ready["cp-3"]'
    because: systemd starts haproxy at once. The API server has to wait for containerd and the kubelet.
