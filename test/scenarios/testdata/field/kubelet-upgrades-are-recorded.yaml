# Conditions see whether a node was drained when its kubelet was upgraded, and which kubeadm configured it.
# Source: docs/scenarios.md, "Expectations"
ksim: 1
name: kubelet-upgrades-are-recorded
duration: 8m
cluster: {kubernetes: v1.35, workers: 4}
steps:
  - name: the packages are installed
    at: 10s
    run: |
      for m in cp-1 worker-1 worker-2 worker-3 worker-4; do
        ssh $m "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list; apt-get update; apt-get install -y kubeadm=1.36.0-1.1"
      done
      ssh cp-1 kubeadm upgrade apply --yes v1.36.0
      kubectl run web --image=nginx --overrides='{"spec": {"nodeName": "worker-2"}}'
  - name: worker-1 is drained
    run: |
      kubectl drain worker-1
      ssh worker-1 "kubeadm upgrade node; apt-get install -y kubelet=1.36.0-1.1; systemctl restart kubelet"
      kubectl uncordon worker-1
  - name: worker-2 is only cordoned, and kubeadm only tries
    run: |
      kubectl cordon worker-2
      ssh worker-2 "kubeadm upgrade node --dry-run; apt-get install -y kubelet=1.36.0-1.1; systemctl restart kubelet"
  - name: worker-3 is drained too late
    run: |
      ssh worker-3 "apt-get install -y kubelet=1.36.0-1.1; systemctl restart kubelet"
      kubectl drain worker-3
  - name: worker-4 is uncordoned while it reboots
    run: |
      kubectl drain worker-4
      ssh worker-4 "apt-get install -y kubelet=1.36.0-1.1"
      fault reboot worker-4
      kubectl uncordon worker-4
expect:
  - name: the drains are recorded
    finally: |
      ["worker-1", "worker-2", "worker-3", "worker-4"].map(n, machines[n].kubeletUpgrades.map(u, u.drained)) ==
        [[true], [false], [false], [true]]
  - {name: the versions are recorded, finally: 'machines["worker-1"].kubeletUpgrades.exists(u, u.from == "v1.35.0" && u.to == "v1.36.0")'}
  - name: only a real run of kubeadm counts
    finally: '["cp-1", "worker-1", "worker-2"].map(n, machines[n].configuredBy) == ["v1.36.0", "v1.36.0", "v1.35.0"]'
