# keepalived 2.2.7 applies a new configuration on SIGHUP, and a master stays master.
ksim: 1
name: keepalived-reload
duration: 1m30s
cluster: {controlPlanes: 1, workers: 0, loadBalancer: {kind: keepalived, on: machines, script: {weight: 0}}}
steps:
  - {at: 10s, on: lb-1, run: systemctl reload keepalived}
  - {at: 20s, on: lb-1, run: "sed -i 's/check_apiserver\\( \\|$\\)/new /' /etc/keepalived/keepalived.conf; pkill -HUP keepalived"}
  - {at: 25s, on: lb-1, run: journalctl -u keepalived -n 3, output: 'VRRP_Script\(new\) succeeded'}
  - {at: 30s, on: lb-1, run: "sed -i 's/priority 101/priority 90/' /etc/keepalived/keepalived.conf; systemctl reload keepalived"}
  - {at: 50s, on: lb-2, run: "sed -i /virtual_router_id/d /etc/keepalived/keepalived.conf; systemctl reload keepalived"}
  - {at: 55s, on: lb-2, run: systemctl is-active keepalived, exit: 3}
expect:
  - {name: the address stays, always: '"lb" in machines["lb-1"].addresses', between: [8s, 32s]}
  - {name: the lower priority moves it, eventually: '!("lb" in machines["lb-1"].addresses)', between: [32s, 35s]}
  - {name: an invalid configuration leaves it behind, finally: '"lb" in machines["lb-1"].addresses && "lb" in machines["lb-2"].addresses'}
