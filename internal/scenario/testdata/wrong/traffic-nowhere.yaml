ksim: 1
name: nowhere
duration: 5m
cluster: {topology: single, install: systemd, workers: 0}
traffic: [{name: a, service: kubernetes}]
