ksim: 1
name: overlapping-autoscalers
duration: 3m
cluster: {topology: single, workers: 1}
steps:
  - at: 1s
    run: |
      for app in web db; do
        kubectl create deployment $app --image=nginx
        kubectl autoscale deployment $app --max=3
      done
      kubectl autoscale deployment web --max=5 --name=second
  - name: only the two autoscalers of the same pods refuse to work
    at: 1m
    run: |
      kubectl get hpa web -o json | grep -F 'multiple HPAs: [default/second default/web]' &&
        ! kubectl get hpa db -o json | grep AmbiguousSelector
  - {at: 70s, run: kubectl delete hpa second}
  - name: the remaining one works again
    at: 2m
    run: "! kubectl get hpa web -o json | grep AmbiguousSelector"
