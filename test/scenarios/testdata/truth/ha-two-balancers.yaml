ksim: 1
name: ha-two-balancers
title: Two load balancers share an address, and the one that has it is lost in three ways
# Recorded with keepalived 2.2.7: the other one has the address 3.44 to 3.47 s after a power cut, 0.67 to 0.85 s after
# keepalived was stopped, and 3.31 to 3.34 s after it was killed. New connections fail for 3.3 s, 0.5 to 0.7 s, and not at all.
duration: 6m
cluster: {topology: stacked, controlPlanes: 3, workers: 1, loadBalancer: {count: 2}}
traffic:
  - {name: reads, api: read, every: 50ms, timeout: 500ms}
steps:
  - {name: lb-1 loses power, at: 1m, run: fault crash lb-1}
  - {name: it boots, at: 2m, run: fault start lb-1}
  - {name: its keepalived is stopped, at: 3m, on: lb-1, run: systemctl stop keepalived}
  - {name: it is started again, at: 4m, on: lb-1, run: systemctl start keepalived}
  - {name: its keepalived is killed, at: 5m, on: lb-1, run: "fault kill keepalived@lb-1 && systemctl stop keepalived"}
expect:
  - name: lb-2 has heard nothing for 3.6 s, the last announcement came up to 1 s before (3.44 to 3.47)
    eventually: '"lb" in machines["lb-2"].addresses'
    between: [1m2s600ms, 1m3s700ms]
  - name: lb-1 takes it back
    eventually: 't > duration("2m") && "lb" in machines["lb-1"].addresses && !("lb" in machines["lb-2"].addresses)'
    between: [2m20s, 2m40s]
  - name: stopped, lb-1 says so, and lb-2 waits for its priority's part only (0.67 to 0.85)
    eventually: 't > duration("3m") && "lb" in machines["lb-2"].addresses'
    between: [3m600ms, 3m900ms]
  - name: killed, it says nothing (3.31 to 3.34)
    eventually: 't > duration("5m") && "lb" in machines["lb-2"].addresses'
    between: [5m2s600ms, 5m3s700ms]
  - {name: the longest time without a connection is after the power cut (3.3), finally: 'traffic["reads"].longestOutage > duration("2.5s") && traffic["reads"].longestOutage < duration("4s")'}
