# A Job ends at its deadline when that is set while it runs, also in the releases that queue a Job for its deadline
# only when it starts (pkg/controller/job updateJob). podsOf finds the pods of a Job.
ksim: 1
name: job-deadline-changed
params: {release: v1.20}
# also: release=v1.36
cluster: {kubernetes: "${release}", controlPlanes: 1, workers: 1}
duration: 1m
steps:
  - {at: 1s, run: kubectl create job work --image=busybox -- sleep 600}
  - at: 10s
    run: |
      kubectl patch job work -p '{"spec": {"activeDeadlineSeconds": 30}}'
expect:
  - {name: it ends at its deadline, eventually: 'podsOf("work").terminating().size() == 1', between: [30s, 33s]}
