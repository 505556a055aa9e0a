ksim: 1
name: broken-control-plane
title: What a component of the control plane cannot live with stands in its container's log
cluster: {topology: single, workers: 1}
steps:
  - name: a typing error in the manifest of the API server
    at: 10s
    run: |
      ssh cp-1 sed -i s/--etcd-servers=/--etcd-serverz=/ /etc/kubernetes/manifests/kube-apiserver.yaml
      sleep 1m
      ssh cp-1 'crictl logs $(crictl ps -a --name kube-apiserver -q | head -1)'
    output: '^Error: unknown flag: --etcd-serverz$'
  - after: 0s
    run: |
      ssh cp-1 sed -i s/--etcd-serverz=/--etcd-servers=/ /etc/kubernetes/manifests/kube-apiserver.yaml
      sleep 1m
      ssh cp-1 sed -i s/scheduler.conf/schedulr.conf/ /etc/kubernetes/manifests/kube-scheduler.yaml
      sleep 40
      kubectl logs -n kube-system kube-scheduler-cp-1
    output: '^"command failed" err="invalid configuration: no configuration has been provided, try setting
      KUBERNETES_MASTER environment variable"$' # FileOrCreate has made an empty one
  - name: a volume with a wrong path is an empty directory
    after: 0s
    run: |
      ssh cp-1
      cd /etc/kubernetes/manifests
      sed -i s/schedulr.conf/scheduler.conf/ kube-scheduler.yaml
      sed -i 's#path: /etc/kubernetes/pki#path: /etc/kubernetes/WRONG#' kube-controller-manager.yaml
      sleep 40; ls -A ../WRONG | wc -l
      crictl logs $(crictl ps -a --name kube-controller-manager -q | head -1)
    output: '^0

      "command failed" err="unable to load client CA provider: open /etc/kubernetes/pki/ca.crt: no such file or
      directory"$'
  - name: that of the API server, too
    after: 0s
    run: |
      sed -i 's#path: /etc/kubernetes/WRONG#path: /etc/kubernetes/pki#' kube-controller-manager.yaml
      sed -i 's#path: /etc/kubernetes/pki#path: /etc/kubernetes/WRONG#' kube-apiserver.yaml
      sleep 40; crictl logs $(crictl ps -a --name kube-apiserver -q | head -1)
    output: '^"command failed" err="failed to parse service-account-issuer-key-file: open /etc/kubernetes/pki/sa.key: no such file or directory"$'
  - name: and that of etcd, whose data then are a new cluster's
    after: 0s
    run: |
      sed -i 's#path: /etc/kubernetes/WRONG#path: /etc/kubernetes/pki#' kube-apiserver.yaml
      sed -i 's#path: /etc/kubernetes/pki/etcd#path: /etc/kubernetes/WRONG#' etcd.yaml
      sleep 40; crictl logs $(crictl ps -a --name etcd -q | head -1) 2>&1 | grep -o '"error":"open.*directory"'
      sed -i 's#path: /etc/kubernetes/WRONG#path: /etc/kubernetes/pki/etcd#; s#path: /var/lib/etcd#&2#' etcd.yaml
      sleep 120; kubectl --kubeconfig /etc/kubernetes/admin.conf get pods -A --no-headers | grep -vc kube-system
    exit: 1
    output: '^"error":"open /etc/kubernetes/pki/etcd/peer.crt: no such file or directory"

      0$'
