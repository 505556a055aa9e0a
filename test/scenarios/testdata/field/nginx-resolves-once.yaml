# The names of servers are resolved when the configuration is loaded. Compared with nginx 1.22.1.
ksim: 1
name: nginx-resolves-once
cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: per-node}}
duration: 6m
steps:
  - name: a changed address has no effect
    on: worker-1
    run: |
      echo 10.0.0.11 api >> /etc/hosts
      sed -i -E 's/10.0.0.1[123]:/api:/' /etc/nginx/nginx.conf
      systemctl restart nginx
      sleep 1
      sed -i s/10.0.0.11/10.0.0.99/ /etc/hosts
      curl -ksS -m 5 https://localhost:6443/livez
    output: ok
  - name: until the next restart
    on: worker-1
    run: systemctl restart nginx; sleep 5; curl -ks -m 5 https://localhost:6443/livez || echo failed
    output: failed
