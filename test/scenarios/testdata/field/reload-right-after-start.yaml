# A reload reaches a service that has only just been started.
ksim: 1
name: reload-right-after-start
cluster: {controlPlanes: 1, workers: 0, loadBalancer: {kind: keepalived, on: machines}}
steps:
  - {at: 10s, on: lb-1, run: "systemctl restart keepalived; systemctl reload keepalived"}
  - {at: 15s, on: lb-1, run: journalctl -u keepalived, output: Reload complete}
  - {at: 20s, on: lb-2, run: "systemctl restart keepalived; pkill -HUP keepalived"}
  - {at: 25s, on: lb-2, run: journalctl -u keepalived, output: Reload complete}
  - {at: 30s, on: lb-1, run: "systemctl restart haproxy; systemctl reload haproxy"}
