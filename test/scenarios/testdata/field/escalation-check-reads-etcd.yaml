# A user may grant a right as soon as they hold it, even through an API server whose caches lag.
ksim: 1
name: escalation-check-reads-etcd
cluster: {topology: stacked-3, workers: 1}
duration: 1m
steps:
  - at: 1s
    run: |
      kubectl create role maker --verb=create --resource=roles
      kubectl create role reader --verb=get --resource=secrets
      kubectl create rolebinding makers --role=maker --group=system:authenticated
      fault slow-disk cp-2 100ms
  - at: 10s
    run: |
      for i in $(seq 30); do
        kubectl create rolebinding reader-$i --role=reader --user=user-$i
        kubectl create role role-$i --verb=get --resource=secrets --as user-$i || exit 1
      done
