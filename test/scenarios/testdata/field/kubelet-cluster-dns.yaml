# The kubelet's clusterDNS goes into the /etc/resolv.conf of new pods. Running pods keep theirs, and without the setting a
# pod gets the machine's name server.
# Source: pkg/kubelet/network/dns/dns.go GetPodDNS, v1.36
ksim: 1
name: kubelet-cluster-dns
cluster: {topology: single, workers: 1, addons: true}
steps:
  - {at: 1s, run: kubectl run old --image=busybox:1.36 -- sleep 3600; kubectl wait --for=condition=Ready pod/old}
  - {on: worker-1, run: "sed -i 's/10.96.0.10/10.96.0.100/' /var/lib/kubelet/config.yaml; systemctl restart kubelet; sleep 10"}
  - {on: admin, run: kubectl run new --image=busybox:1.36 -- sleep 3600; kubectl wait --for=condition=Ready pod/new}
  - {run: kubectl exec new -- cat /etc/resolv.conf, output: ^nameserver 10.96.0.100$}
  - {run: kubectl exec new -- nslookup kubernetes.default.svc.cluster.local, exit: 1}
  - {run: kubectl exec old -- nslookup kubernetes.default.svc.cluster.local, output: 'Address: 10.96.0.1$'}
  - {on: worker-1, run: "sed -i '/clusterDNS/,+1d' /var/lib/kubelet/config.yaml; systemctl restart kubelet; sleep 10"}
  - {on: admin, run: kubectl run plain --image=busybox:1.36 -- sleep 3600; kubectl wait --for=condition=Ready pod/plain}
  - {run: kubectl exec plain -- cat /etc/resolv.conf, output: ^nameserver 10.0.0.1$}
