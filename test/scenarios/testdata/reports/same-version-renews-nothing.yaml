# Report 21 of docs/trials/reports.md: https://github.com/kubernetes/kubeadm/issues/2752
ksim: 1
name: same-version-renews-nothing
title: An upgrade to the same version renews no certificate of a component that does not change
cluster: {kubernetes: v1.21, controlPlanes: 1, workers: 1}
duration: 8m
steps:
  - {name: a month passes, at: 10s, run: fault skew-clock cp-1 worker-1 720h}
  - at: 2m
    on: cp-1
    run: |
      kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data.ClusterConfiguration}' |
        sed 's/^apiServer:/&\n  extraArgs: {event-ttl: 2h}/' > /root/config.yaml
      kubeadm upgrade apply -f --config /root/config.yaml
      kubeadm certs check-expiration
    output: '(?s)^apiserver +[^\n]* 364d.*^controller-manager.conf [^\n]* 334d.*^scheduler.conf [^\n]* 334d'
expect:
  - {name: the API server works, finally: 'api.ready["cp-1"]'}
