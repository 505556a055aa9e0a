# Locks are watched by each candidate's own monotonic clock: what the wall clocks show moves none.
# The certificates are old enough to be valid on the clock that is behind.
ksim: 1
name: clock-jumps
duration: 3m
cluster: {controlPlanes: 2, workers: 1, certificateAge: 24h}
steps:
  - {name: ahead, at: 30s, run: fault skew-clock cp-1 1h}
  - {name: behind, at: 31s, run: fault skew-clock cp-2 -1h}
  - {name: right again, at: 90s, run: fault heal cp-1 cp-2}
expect:
  - name: no lock changes hands
    never: 'leases.exists(l, l.metadata.namespace == "kube-system" && has(l.spec.leaseTransitions) && l.spec.leaseTransitions > 0)'
  - {name: who leads goes on, always: 'leaders("kube-controller-manager").size() == 1 && leaders("kube-scheduler").size() == 1', between: [0s, 3m]}
