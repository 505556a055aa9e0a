# Report 39 of docs/trials/reports.md: https://github.com/kubernetes/website/issues/38267
ksim: 1
name: egress-blocks-dns
title: A policy that denies all egress also blocks the DNS
cluster: {kubernetes: v1.25, controlPlanes: 1, workers: 1, addons: true}
duration: 2m
steps:
  - {at: 1s, run: "kubectl run client --image=busybox:1.28 -- sleep 3600; kubectl wait --for=condition=Ready pod/client"}
  - {run: kubectl exec client -- nslookup kubernetes.default, output: '10\.96\.0\.1\b'}
  - run: |
      echo '{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny"},
        "spec": {"podSelector": {}, "policyTypes": ["Egress"]}}' | kubectl create -f -
  - {after: 5s, run: kubectl exec client -- nslookup kubernetes.default, exit: 1}
expect:
  - {name: CoreDNS itself is fine, finally: 'deployments.exists(d, d.metadata.name == "coredns" && d.status.readyReplicas == 2)'}
