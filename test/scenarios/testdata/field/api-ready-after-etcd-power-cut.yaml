# Nothing asks these API servers for /readyz, so the etcd client of that check keeps its connections from before the power cut.
ksim: 1
name: api-ready-after-etcd-power-cut
duration: 3m
cluster: {topology: external, etcd: 3, controlPlanes: 2, workers: 1, install: systemd}
steps:
  - {at: 20s, run: fault crash role/etcd}
  - {at: 30s, run: fault start role/etcd}
  - {at: 150s, run: "curl -skf https://cp-2:6443/readyz", output: ok}
expect:
  - {name: not ready while etcd boots, at: 35s, that: '!api.ready["cp-1"] && !api.ready["cp-2"]'}
  - {name: ready before anybody has asked, at: 2m, that: 'api.ready["cp-1"] && api.ready["cp-2"]'}
