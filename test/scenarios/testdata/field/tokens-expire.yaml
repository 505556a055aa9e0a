# The token cleaner deletes expired bootstrap tokens, and the garbage collector the certificates that belong to one.
ksim: 1
name: tokens-expire
cluster: {kubernetes: v1.30, controlPlanes: 1, workers: 1}
steps:
  - {at: 10s, run: ssh cp-1 kubeadm init phase upload-certs --upload-certs}
  - {at: 20s, run: ssh cp-1 kubeadm token create --ttl 1h}
  - {at: 30s, run: ssh cp-1 kubeadm token list, output: '<none> +Proxy for managing TTL for the kubeadm-certs secret +<none>'}
  - {at: 1h59m, run: kubectl get secret -n kube-system kubeadm-certs}
  - {at: 2h1m, run: kubectl get secret -n kube-system kubeadm-certs, exit: 1, output: NotFound}
expect:
  - {name: expired tokens are removed, finally: '!secrets.exists(s, s.type == "bootstrap.kubernetes.io/token")'}
