ksim: 1
cause: containerd-cri-disabled
title: A package update on ${worker} installed a containerd configuration that disables the CRI plugin
topics: [nodes, upgrades]
level: intermediate
source: https://kubernetes.io/docs/setup/production-environment/container-runtimes
complaint: node-not-ready
touches: ["${worker}"]
steps:
  - name: an update replaces containerd's configuration with the package's
    on: ${worker}
    run: |
      mv /etc/containerd/config.toml /etc/containerd/config.toml.dpkg-old
      echo 'disabled_plugins = ["cri"]' > /etc/containerd/config.toml
      systemctl restart containerd
evidence:
  - {run: 'kubectl describe node ${worker} | grep KubeletNotReady', shows: container runtime is down}
  - {run: 'ssh ${worker} crictl ps', shows: unknown service runtime.v1.RuntimeService}
  - {run: 'ssh ${worker} "ls /etc/containerd; cat /etc/containerd/config.toml"', shows: disabled_plugins}
hints:
  - kubectl describe node shows the Ready condition. This kubelet still reports, and says what it lacks.
  - containerd is running on ${worker}. Does it answer crictl ps? Compare its configuration with that of another worker.
  - /etc/containerd/config.toml disables the cri plugin. Put config.toml.dpkg-old back in its place, and restart containerd.
repair: |
  ssh ${worker} "cp /etc/containerd/config.toml.dpkg-old /etc/containerd/config.toml; systemctl restart containerd"
  kubectl wait node/${worker} --for=condition=Ready --timeout=2m
explanation: |
  The kubelet talks to containerd through its CRI plugin. Docker does not need that plugin, so Docker's containerd package comes with a
  configuration that disables it. containerd is then `active`, but answers the kubelet and `crictl` with "unknown service". If you write
  a new file with `containerd config default`, set `SystemdCgroup = true` in it again.
wrong:
  - {name: only restarted, run: 'ssh ${worker} systemctl restart containerd kubelet'}
