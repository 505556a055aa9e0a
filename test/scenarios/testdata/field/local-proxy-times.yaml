# What a new connection from a worker meets when the machine of a server is dead. nginx waits 1 s and goes on. haproxy
# waits 30 s, until two checks of 15 s each have failed, 15 s apart. k3s waits 10 s, and then stays with another server.
# cp-1 and cp-2 are cut off, and later cp-3 instead, so that k3s loses its server whichever it has chosen.
# also: proxy=haproxy program=haproxy least=30s most=61s
# also: proxy=k3s program=k3s-agent least=10s most=21s
ksim: 1
name: local-proxy-times
params: {proxy: nginx, program: nginx, least: 1s, most: 3s}
duration: 150s
cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: per-node, proxy: "${proxy}"}}
traffic:
  - {name: patient, api: read, timeout: "${most}", late: "${least}", from: worker-1}
steps:
  - {at: 1s, run: 'fault partition worker-1 cp-1,cp-2'}
  - {at: 1s, run: 'ssh worker-1 systemctl is-active ${program}'}
  - {at: 70s, run: 'fault heal; sleep 40; fault partition worker-1 cp-3'}
expect:
  - {name: some requests wait, finally: 'traffic["patient"].late > 0'}
  - {name: none waits longer than for two servers, finally: 'traffic["patient"].failed == 0'}
