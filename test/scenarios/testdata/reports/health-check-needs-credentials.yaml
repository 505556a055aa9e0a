# With only HTTPS and no anonymous access, /healthz answered 401, so a load balancer, which has no credentials, could not check the API
# servers.
# Source: https://github.com/kubernetes/kubernetes/issues/43540
ksim: 1
name: health-check-needs-credentials
cluster: {install: systemd, topology: external, controlPlanes: 2, etcd: 3, workers: 0, loadBalancer: {check: /healthz}}
steps:
  - name: anonymous requests are switched off
    on: admin
    run: |
      for m in cp-1 cp-2; do
        ssh $m "sed -i 's/--authorization-mode=/--anonymous-auth=false &/' /etc/systemd/system/kube-apiserver.service; systemctl daemon-reload; systemctl restart --no-block kube-apiserver; pkill -KILL kube-apiserver"
      done; sleep 60; curl -ski https://cp-1:6443/healthz
    output: '401'
  - name: the load balancer cannot check them
    on: lb-1
    run: |
      journalctl -u haproxy -n 20
    output: '(?s)cp-. is DOWN, reason: Layer7 wrong status, code: 401.*cp-. is DOWN.*no server available'
  - name: so nothing passes it
    on: admin
    run: |
      kubectl get nodes
    exit: 1
