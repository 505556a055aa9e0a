# A file that was written an hour ago is still there after a power cut, although no program has synced it. So are the
# manifests of an upgrade, and the control plane comes back.
ksim: 1
name: files-reach-the-disk
cluster: {kubernetes: v1.35, topology: single, workers: 1}
steps:
  - {at: 10s, on: admin, run: 'ssh worker-1 "echo hello > /root/note"'}
  - {at: 20s, on: admin, run: 'ssh cp-1 "sed -i s/v1.../v1.36/ /etc/apt/sources.list.d/kubernetes.list; apt-get update > /dev/null; apt-get install -y kubeadm=1.36.0-1.1 > /dev/null; kubeadm upgrade apply --yes v1.36.0 > /dev/null; ls /etc/kubernetes/manifests"'}
  - {at: 65m, on: admin, run: fault crash worker-1 cp-1}
  - {at: 66m, on: admin, run: fault start worker-1 cp-1}
  - {at: 70m, on: admin, run: 'ssh worker-1 "cat /root/note"', output: hello}
  - {at: 71m, on: admin, run: 'ssh cp-1 "ls /etc/kubernetes/manifests"', output: etcd.yaml}
duration: 72m
expect:
  - {name: the control plane is back, finally: 'api.ready["cp-1"]'}
