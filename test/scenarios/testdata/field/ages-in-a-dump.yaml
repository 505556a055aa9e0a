# The objects of a copy are as old as they were when the dump was taken.
ksim: 1
name: ages-in-a-dump
cluster: {dump: [dumps/ages.yaml]}
steps:
  - name: a pod that has been Ready for days is available
    at: 5s
    run: kubectl get rs web -o jsonpath={.status.availableReplicas} | grep -x 1
  - name: the CronJob is not due
    run: test -z "$(kubectl get jobs -o name)"
  - name: a timestamp in a variable is unchanged
    run: kubectl get rs web -o yaml | grep 2026-05-05T05:05:05Z
  - name: five minutes of the deadline were left
    at: 3m
    run: kubectl get pod limited | grep Running && sleep 150 && kubectl get pod limited -o yaml | grep DeadlineExceeded
  - run: fault reboot w1 --for 1s
  - name: after a reboot, the pod waits for minReadySeconds again
    after: 3m
    run: kubectl get rs web -o jsonpath={.status.readyReplicas}/{.status.availableReplicas} | grep -x 1/
