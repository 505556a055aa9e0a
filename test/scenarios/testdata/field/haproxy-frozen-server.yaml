# A frozen server completes the TCP handshake, but not that of TLS. Compared with HAProxy 2.6.12.
ksim: 1
name: haproxy-frozen-server
cluster: {controlPlanes: 3, workers: 0}
duration: 6m
steps:
  - {name: an API server freezes, on: cp-1, run: pkill -STOP kube-apiserver}
  - name: the check times out after inter
    on: lb-1
    run: sleep 13; journalctl -u haproxy -n 1
    output: 'cp-1 is DOWN, reason: Layer6 timeout, check duration: 2000ms'
  - name: so does a check without HTTP
    on: lb-1
    run: |
      sed -i '/httpchk/d; /http-check/d' /etc/haproxy/haproxy.cfg
      systemctl restart haproxy; sleep 12; journalctl -u haproxy -n 1
    output: 'Layer6 timeout, check duration: 2000ms'
  - name: a TLS hello waits for timeout check
    on: lb-1
    run: |
      sed -i 's/ check-ssl//; s/balance roundrobin/option ssl-hello-chk/' /etc/haproxy/haproxy.cfg
      systemctl restart haproxy; sleep 12; journalctl -u haproxy -n 1
    output: 'Layer6 timeout, check duration: 1000.ms'
  - name: without timeout check only inter counts
    on: lb-1
    run: |
      sed -i '/timeout check/d; s/inter 2s/inter 8s/; s/ verify/ check-ssl verify/' /etc/haproxy/haproxy.cfg
      systemctl restart haproxy; sleep 12; journalctl -u haproxy -n 1
    output: 'Layer6 timeout, check duration: 8000ms'
  - {name: the server resumes, on: cp-1, run: pkill -CONT kube-apiserver}
  - {name: it passes, on: lb-1, run: "sleep 30; journalctl -u haproxy -n 1", output: 'UP, reason: Layer6 check passed'}
