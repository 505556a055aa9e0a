ksim: 1
cause: manifest-backup-wins
title: A backup copy in /etc/kubernetes/manifests on ${controlPlane} keeps the old ${component} running
topics: [upgrades, control-plane]
level: advanced
source: https://github.com/kubernetes/kubeadm/issues/2823
complaint: upgrade-unfinished
touches: [release, "${controlPlane}", "${worker}", scheduler, controller-manager]
cluster: {kubernetes: v1.35}
vary: {component: [kube-scheduler, kube-controller-manager]}
steps:
  - name: the last worker is upgraded
    run: |
      ssh ${worker} "sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list && apt-get update && apt-get install -y kubeadm"
      ssh ${worker} "kubeadm upgrade node && apt-get install -y kubelet kubectl && systemctl daemon-reload && systemctl restart kubelet"
  - name: somebody keeps the old manifest beside the new one
    run: |
      ssh ${controlPlane} "cd /etc/kubernetes/manifests; sed s/:v1.36.0/:v1.35.0/ ${component}.yaml > ${component}.yaml.bak"
      sleep 60
evidence:
  - run: kubectl get pods -n kube-system -l tier=control-plane -o custom-columns=NAME:.metadata.name,IMAGE:.spec.containers[0].image
    shows: ${component}:v1.35
  - {run: 'ssh ${controlPlane} grep -r image: /etc/kubernetes/manifests', shows: yaml.bak}
hints:
  - kubectl get nodes shows only the kubelets' versions. Which images do the pods in kube-system run?
  - The ${component} on ${controlPlane} is old, although its manifest names the new image. Which files does the kubelet read?
  - Move ${component}.yaml.bak out of /etc/kubernetes/manifests on ${controlPlane}.
repair: |
  ssh ${controlPlane} mv /etc/kubernetes/manifests/${component}.yaml.bak /root/
  sleep 60
explanation: |
  The kubelet reads every file in its manifest directory whose name does not begin with a dot, whatever its ending. If two files describe
  the same pod, only one of them takes effect, and changes to the other seem to be ignored. Keep backups outside that directory.
wrong:
  - {name: the pod is deleted, run: 'kubectl delete pod -n kube-system ${component}-${controlPlane}'}
