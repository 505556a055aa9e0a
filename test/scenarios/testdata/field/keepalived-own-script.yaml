ksim: 1
name: keepalived-own-script
title: keepalived runs the check script that is on the disk, also in a cluster where nothing else happens
duration: 1m20s
cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: keepalived, script: {fall: 2}}}
steps:
  - {at: 15s, on: cp-1, run: "printf '#!/bin/sh\\ntest ! -e /tmp/maintenance\\n' > /etc/keepalived/check_apiserver.sh"}
  - {at: 40s, on: cp-1, run: touch /tmp/maintenance}
  - {at: 1m, on: cp-1, run: rm /tmp/maintenance}
expect:
  - {name: the address moves, eventually: '!("lb" in machines["cp-1"].addresses)', between: [45s, 50s]}
  - {name: and returns, eventually: '"lb" in machines["cp-1"].addresses', again: true, between: [1m5s, 1m10s]}
