ksim: 1
name: steps
params: {gone: worker-3}
duration: 5m
cluster: {workers: 2, zones: [a, b]}
steps:
  - name: one
    at: 1m
    run: fault crash ${gone}
  - name: one
    at: 30s
    run: fualt crash worker-1
  - name: three
    at: 6m
    after: 1s
    on: worker-7
    run: |
      fault crash zone/c
      kubectl frobnicate
      echo ok && kubeadm reset
      select x in y; do echo z; done
    exit: 700
    output: "("
  - name: four
    at: 2m
    timeout: 1m
    run: fault pause kubelett@worker-1 --for 60s
  - name: five
    when: pods.size() = 3
    run: fault slow-link worker-1 200ms
  - name: six
    after: ${gnoe}
    run: 'echo "unclosed'
