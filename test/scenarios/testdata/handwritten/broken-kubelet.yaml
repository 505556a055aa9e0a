ksim: 1
name: broken-kubelet
title: A kubelet that cannot start or cannot reach the API server says so in its journal, and its node is NotReady
cluster: {workers: 2}
steps:
  - at: 10s
    run: |
      ssh worker-1 "sed -i 's#/etc/kubernetes/pki/ca.crt#/etc/kubernetes/pki/WRONG.crt#' /var/lib/kubelet/config.yaml"
      ssh worker-1 systemctl restart kubelet
      sleep 1m
      kubectl get node worker-1
    output: worker-1 +NotReady
  - name: the program speaks before systemd notes its end
    after: 0s
    run: ssh worker-1 journalctl -u kubelet -n 3
    output: '^.*kubelet\[\d+\]: "command failed" err="failed to construct kubelet dependencies: unable to load client CA
      file /etc/kubernetes/pki/WRONG.crt: open /etc/kubernetes/pki/WRONG.crt: no such file or directory"

      .*Main process exited, code=exited, status=1/FAILURE$'
  - after: 0s
    run: |
      ssh worker-1 "sed -i s/WRONG/ca/ /var/lib/kubelet/config.yaml && systemctl restart kubelet"
      sleep 15
      kubectl get node worker-1
    output: worker-1 +Ready
  - name: a kubeconfig with a wrong port
    after: 0s
    run: |
      ssh worker-1 "sed -i s/:6443/:6553/ /etc/kubernetes/kubelet.conf && systemctl restart kubelet"
      sleep 1m
      kubectl get node worker-1
    output: worker-1 +NotReady
  - name: is told again and again
    after: 0s
    run: ssh worker-1 journalctl -u kubelet -n 2
    output: '(?s)"Failed to ensure lease exists, will retry" err="Get \\"https://cp-1:6553/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/worker-1\\":
      dial tcp [0-9.]+:6553: connect: connection refused" interval="7s"'
  - name: a unit that names a program where there is none
    after: 0s
    run: |
      ssh worker-1
      sed -i s/:6553/:6443/ /etc/kubernetes/kubelet.conf
      sed -i s#/usr/bin/kubelet#/usr/bin/local/kubelet# /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf
      systemctl daemon-reload; systemctl restart kubelet; sleep 1
      systemctl status kubelet
    exit: 3
    output: "(?s)activating \\(auto-restart\\) \\(Result: exit-code\\).*Unable to locate executable
      '/usr/bin/local/kubelet': No such file or directory.*code=exited, status=203/EXEC"
  - name: as when the program was removed, until its package is installed again
    after: 0s
    run: |
      sed -i s#/usr/bin/local/kubelet#/usr/bin/kubelet# /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf
      rm /usr/bin/kubelet; systemctl daemon-reload; systemctl restart kubelet; sleep 1; systemctl is-active kubelet
      apt-get install -y --reinstall kubelet=1.36.0-1.1 && sleep 10; systemctl is-active kubelet
    output: "(?s)activating.*Setting up kubelet.*\nactive"
