# The names of servers are resolved when the configuration is loaded. Compared with HAProxy 2.6.12.
ksim: 1
name: haproxy-resolves-once
cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: haproxy}}
duration: 6m
steps:
  - name: a changed address has no effect
    on: lb-1
    run: |
      echo 10.0.0.11 api >> /etc/hosts
      sed -i -E 's/10.0.0.1[123]:/api:/' /etc/haproxy/haproxy.cfg
      systemctl restart haproxy
      sleep 1
      sed -i s/10.0.0.11/10.0.0.99/ /etc/hosts
      curl -ksS -m 5 https://localhost:6443/livez
    output: ok
  - name: until the next reload
    on: lb-1
    run: systemctl reload haproxy; sleep 5; curl -ks -m 5 https://localhost:6443/livez || echo failed
    output: failed
