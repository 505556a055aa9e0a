# Report 34 of docs/trials/reports.md: https://github.com/kubernetes/kubernetes/issues/98874
ksim: 1
name: dns-without-the-master
title: Some lookups time out while the only control plane node, which ran a CoreDNS pod, is off
cluster: {kubernetes: v1.20, controlPlanes: 1, workers: 1, addons: true}
duration: 15m
steps:
  - name: each node has a CoreDNS pod, and a pod looks up a name again and again
    at: 1s
    run: |
      kubectl -n kube-system patch deployment coredns -p '{"spec": {"template": {"spec": {"affinity": {"podAntiAffinity": {
        "requiredDuringSchedulingIgnoredDuringExecution": [
          {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"k8s-app": "kube-dns"}}}]}}}}}}'
      kubectl -n kube-system rollout status deployment coredns
      kubectl run client --image=busybox:1.28 -- sh -c 'while true; do nslookup kubernetes.default; sleep 5; done'
  - {at: 1m30s, run: ssh cp-1 poweroff, exit: any}
  - name: long after that, it sometimes works
    at: 14m
    run: ssh worker-1 'crictl logs --tail 100 $(crictl ps -q --name client)'
    output: '(?s)10\.96\.0\.1\b.*(timed out|can.t resolve).*10\.96\.0\.1\b'
expect:
  - {name: the machine is off, finally: '!machines["cp-1"].up'}
