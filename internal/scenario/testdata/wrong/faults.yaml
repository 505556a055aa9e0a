ksim: 1
name: faults
cluster: {workers: 2}
steps:
  - {at: 1m, run: fault crash admin}
  - {at: 1m, run: "fault pause worker-1 admin --for 5s"}
  - {at: 1m, run: "fault isolate admin; fault partition admin cp-1; fault heal admin"}
  - {at: 1m, run: fault pause cp-1 --for -5s}
  - {at: 1m, run: fault reboot cp-1 --for -5s}
  - {at: 1m, run: fault slow-link cp-1 worker-1 5ms --jitter -5s}
  - {at: 1m, run: fault slow-link cp-1 worker-1 -5ms}
  - {at: 1m, run: fault skew-clock cp-1 -5s}
