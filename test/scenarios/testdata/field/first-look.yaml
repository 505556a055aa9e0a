# Time zero is a good day: every system pod is there and ready, and has not restarted.
# also: release=v1.11 control=2 topology=stacked addons=false
# also: release=v1.24 control=2 topology=external addons=true
# also: release=v1.37 control=1 topology=single addons=true
ksim: 1
name: first-look
duration: 20s
params: {release: v1.36, control: 3, topology: stacked, addons: true}
cluster: {kubernetes: "${release}", controlPlanes: "${control}", topology: "${topology}", workers: 1, addons: "${addons}"}
steps:
  - at: 0s
    run: |
      kubectl get pods -A --no-headers | grep -c kube-scheduler-cp-
      kubectl get pods -A --no-headers | grep -v -E '1/1 +Running +0 +[1-9][0-9ms]+$'
    exit: 1
    output: '^${control}\n$'
  - {at: 1s, run: kubectl get storageclass, output: 'standard \(default\)'}
expect:
  - name: the add-ons are there when they are asked for
    always: pods.exists(p, p.metadata.name.startsWith("coredns-")) == ${addons}
