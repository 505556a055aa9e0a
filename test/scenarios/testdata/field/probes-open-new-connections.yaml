# Source: the kubelet's HTTP prober disables keep-alives (pkg/probe/http/http.go).
ksim: 1
name: probes-open-new-connections
title: A firewall that refuses only new connections makes the kubelet's probes fail
cluster: {workers: 0}
duration: 4m
steps:
  - {at: 1m, run: ssh cp-1 iptables -A INPUT -p tcp --dport 10259 --syn -j REJECT}
  - {at: 3m, run: kubectl get pod -n kube-system kube-scheduler-cp-1, output: '0/1 +Running +1 '}
  - {run: kubectl get pod -n kube-system kube-apiserver-cp-1, output: '1/1 +Running +0 '}
