# Report 20 of docs/trials/reports.md: https://github.com/replicatedhq/kURL/pull/4451
ksim: 1
name: kubelet-flag-removed
title: A kubelet of v1.27 does not start with --container-runtime
cluster: {kubernetes: v1.26, controlPlanes: 1, workers: 1}
duration: 3m
steps:
  - name: v1.26 accepts the flag
    at: 10s
    on: worker-1
    run: |
      echo 'KUBELET_EXTRA_ARGS=--container-runtime=remote' > /etc/default/kubelet
      systemctl restart kubelet; sleep 15; systemctl is-active kubelet
  - name: v1.27 does not
    on: worker-1
    run: |
      apt-get install -y kubelet=1.27.1-00
      systemctl daemon-reload; systemctl restart kubelet; sleep 5; journalctl -u kubelet -n 10
    output: 'failed to parse kubelet flag: unknown flag: --container-runtime'
expect:
  - {name: the node is lost, finally: 'nodes["worker-1"].ready == "Unknown"'}
