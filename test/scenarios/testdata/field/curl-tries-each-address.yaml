# An address gets half of the remaining time. Compared with curl 8.5.0.
ksim: 1
name: curl-tries-each-address
cluster: {controlPlanes: 3, workers: 0, loadBalancer: {kind: dns}}
duration: 6m
steps:
  - {name: one address stops answering, run: fault crash cp-1}
  - name: --max-time is halved
    run: for i in $(seq 15); do curl -ks --max-time 4 -o /dev/null -w '%{http_code} %{time_total}\n' https://lb:6443/version; done
    output: '200 2\.0'
  - name: --connect-timeout is halved
    run: for i in $(seq 15); do curl -ks --connect-timeout 2 -o /dev/null -w '%{http_code} %{time_total}\n' https://lb:6443/version; done
    output: '200 1\.0'
