# An API server takes a minute to stop. Meanwhile, a start waits for the stop, a stop replaces a restart, and other units do not wait.
# Source: systemctl(1), --job-mode=replace; verb_start in systemd's src/systemctl/systemctl-start-unit.c
ksim: 1
name: systemd-queues-jobs
cluster: {topology: single, workers: 1, install: systemd}
steps:
  - name: a start waits for the stop
    at: 1s
    on: cp-1
    run: |
      systemctl stop --no-block kube-apiserver
      sleep 2
      systemctl is-active kube-apiserver || true
      systemctl start kube-apiserver
      systemctl is-active kube-apiserver
    output: '^deactivating\nactive'
  - name: a stop replaces a restart
    on: cp-1
    run: |
      sleep 60
      { systemctl restart kube-apiserver 2>&1 || echo "status $?"; } &
      sleep 2
      systemctl stop kube-apiserver
      sleep 5
      systemctl is-active kube-apiserver
    exit: 3
    output: '^Job for kube-apiserver.service canceled.\nstatus 1\ninactive'
  - name: several units stop at the same time
    on: cp-1
    run: |
      systemctl start kube-apiserver
      sleep 60
      systemctl stop kube-apiserver kube-scheduler &
      sleep 10
      systemctl is-active kube-apiserver kube-scheduler
    exit: 3
    output: '^deactivating\ninactive'
  - {on: cp-1, run: "systemctl disable 'kube*'", exit: 1, output: globs are not supported}
