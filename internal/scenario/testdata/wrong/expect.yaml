ksim: 1
name: expect
duration: 5m
cluster: {workers: 2}
traffic:
  - {name: w, api: write}
  - {name: w, api: red}
  - {name: s, service: web, from: worker-9}
  - {name: n}
expect:
  - name: a
    eventually: nodes["worker-1"].reddy == "True"
    between: [3m, 2m]
  - name: a
    always: pods.size()
    between: [1m, 9m]
  - name: no verb
  - name: two verbs
    never: true
    always: true
  - name: that without at
    that: pods.on("worker-3").size() == 0
  - name: at without that
    at: 1m
    finally: |
      pods.size() == 0 &&
        foo > 1
  - name: finally between
    finally: 'true'
    between: [1m, 2m]
  - finally: podz.size() == 1
  - name: at too late
    at: 10m
    that: "true"
questions:
  - before: nothing
    ask: x
    choices: [a]
    answer: 3
grade:
  - name: g
    finally: "true"
