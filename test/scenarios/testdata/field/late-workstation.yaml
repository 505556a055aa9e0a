# Time zero waits until the administrator's machine has booted, too, however long that takes.
# also: workers=2
ksim: 1
name: late-workstation
duration: 5s
seed: 36
params: {workers: 1}
cluster: {install: systemd, workers: "${workers}"}
manifests: ["{apiVersion: v1, kind: ConfigMap, metadata: {name: x}}"]
expect:
  - {name: the manifest is applied, always: 'configmaps.exists(c, c.metadata.name == "x")'}
