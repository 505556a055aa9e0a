# The copy of a managed cluster starts with its webhook up, and suffers when that is lost. A webhook whose Service is
# not in the files is not called.
ksim: 1
name: webhook-of-a-dump
duration: 90s
cluster: {dump: [dumps/webhook.yaml]}
steps:
  - {at: 1s, run: kubectl run early --image nginx, output: created}
  - {at: 2s, run: fault crash a}
  - {at: 75s, run: kubectl run late --image nginx, exit: 1, output: no endpoints available for service "hook"}
