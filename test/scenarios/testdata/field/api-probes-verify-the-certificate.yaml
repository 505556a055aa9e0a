# Like any client, an API probe refuses a server whose certificate has expired.
ksim: 1
name: api-probes-verify-the-certificate
cluster: {controlPlanes: 1, workers: 1, certificateAge: 8759h57m}
duration: 5m
traffic: [{name: reads, api: read}]
expect:
  - {name: at first all succeed, at: 1m, that: 'traffic["reads"].failed == 0'}
  - {name: then they fail, finally: 'traffic["reads"].streak == 0'}
