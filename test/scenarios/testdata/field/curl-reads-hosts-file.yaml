# curl on a machine resolves the names in /etc/hosts.
ksim: 1
name: curl-reads-hosts-file
cluster: {controlPlanes: 1, workers: 0}
duration: 6m
steps:
  - {name: an alias works, run: "echo 10.0.0.11 api >> /etc/hosts; curl -ksS https://api:6443/livez", output: ok}
  - {name: localhost is built in, on: cp-1, run: "echo 10.0.0.99 localhost > /etc/hosts; curl -ksS -m 2 https://localhost:6443/livez", output: ok}
