# Linux sends no gratuitous ARP when an address is added, so clients keep sending to its previous holder for a while.
ksim: 1
name: virtual-ip-moved-by-hand
cluster: {controlPlanes: 1, workers: 0, loadBalancer: {count: 2}}
steps:
  - run: ssh lb-2 systemctl stop keepalived; kubectl get nodes; ssh lb-1 systemctl stop keepalived
  - {run: ssh lb-2 ip addr add 10.0.0.10/24 dev eth0; kubectl get nodes --request-timeout 2s, exit: 1}
  - run: sleep 60; kubectl get nodes
