# Before v1.20 clients send no pings, and a kube-proxy sends nothing while it watches. But its kernel sends TCP keepalives
# every 30 s (client-go transport/cache.go), and a machine that has been off answers them with a reset.
ksim: 1
name: keepalive-meets-a-reboot
cluster: {kubernetes: v1.19, topology: single, workers: 1}
duration: 3m
steps:
  - {at: 5s, run: fault crash cp-1; fault start cp-1}
  - {at: 1m30s, run: kubectl create deployment web --image=nginx:1.28; kubectl expose deployment web --port=80}
  - {at: 2m50s, run: 'ssh worker-1 curl -sS -m 2 $(kubectl get service web -o jsonpath={.spec.clusterIP})', output: nginx}
