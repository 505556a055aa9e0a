# A cloud's load balancer takes a dead server out after (fall - 1) intervals and the time-out of a check, plus up to one
# interval until the first check. Until then a third of the requests fail, and none afterwards.
# also: kind=aws inter=10s fall=3 least=30s most=41s
# also: kind=gcp inter=5s fall=2 least=10s most=16s
# also: kind=azure inter=5s fall=2 least=10s most=16s
ksim: 1
name: cloud-balancer-times
params: {kind: aws, inter: 30s, fall: 3, least: 70s, most: 101s}
duration: 110s
cluster: {controlPlanes: 3, workers: 1, loadBalancer: {kind: "${kind}", inter: "${inter}", fall: "${fall}"}}
traffic:
  - {name: reads, api: read, every: 100ms, timeout: 90ms}
steps:
  - {at: 0s, run: fault crash cp-1}
expect:
  - {name: requests fail until the checks can have noticed, eventually: '!traffic["reads"].up && t > duration("${least}") - duration("2s")'}
  - {name: none fails when they must have, always: 'traffic["reads"].up', between: ["${most}", 110s]}
