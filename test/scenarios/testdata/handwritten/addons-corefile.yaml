ksim: 1
name: addons-corefile
title: What somebody has configured in CoreDNS is migrated by an upgrade, and checked before it
cluster: {kubernetes: v1.15, controlPlanes: 1, workers: 1}
params: {edit: "kubectl -n kube-system get cm coredns -o yaml > cm.yaml && sed -i"}
steps:
  - {name: CoreDNS is installed, on: cp-1, run: kubeadm init phase addon coredns}
  - name: somebody wants a log, and a plugin of their own
    on: cp-1
    run: |
      ${edit} 's/^        errors/        errors\n        log\n        mine/' cm.yaml
      kubectl apply -f cm.yaml
    output: configured
  - name: kubeadm does not know that plugin
    after: 10s
    on: cp-1
    run: |
      apt-get install -y kubeadm=1.16.0-00 > /dev/null
      kubeadm upgrade apply -y v1.16.0
    exit: 2
    output: 'ERROR CoreDNSUnsupportedPlugins\]: CoreDNS cannot migrate the following plugins:\n.*"mine" is unsupported'
  - name: without it the upgrade brings the configuration along
    on: cp-1
    run: |
      ${edit} '/^        mine/d' cm.yaml
      kubectl apply -f cm.yaml
      kubeadm upgrade apply -y v1.16.0
    output: 'Migrating CoreDNS Corefile'
expect:
  - name: the log is still there, the plugin ready is new, and what is gone in the new version went
    finally: |
      configmaps.exists(c, c.metadata.name == "coredns" && c.data["Corefile"].contains("    log\n") &&
        c.data["Corefile"].contains("    ready\n") && !c.data["Corefile"].contains("upstream"))
  - name: it was kept, too
    finally: 'configmaps.exists(c, c.metadata.name == "coredns" && c.data["Corefile-backup"].contains("upstream"))'
