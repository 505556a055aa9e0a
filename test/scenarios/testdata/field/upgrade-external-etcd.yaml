# kubeadm upgrades a cluster whose etcd runs elsewhere. It has no authority for etcd's certificates there, so it renews the
# API server's client certificate only where etcd runs on the same machine (phases/upgrade/staticpods.go).
ksim: 1
name: upgrade-external-etcd
cluster: {kubernetes: v1.35, topology: external, controlPlanes: 1, workers: 1}
steps:
  - at: 10s
    on: cp-1
    run: |
      sed -i s/v1.../v1.36/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm=1.36.0-1.1 > /dev/null
      kubeadm upgrade apply --yes v1.36.0
    output: SUCCESS
expect:
  - name: the API server is the new one
    finally: 'api.ready["cp-1"] && pods.exists(p, p.metadata.name == "kube-apiserver-cp-1" && p.spec.containers[0].image.endsWith(":v1.36.0"))'
