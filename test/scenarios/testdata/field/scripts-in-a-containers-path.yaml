# A probe and kubectl exec look for their command in the container's PATH.
# Source: exec.LookPath in libcontainer/setns_init_linux.go, runc 1.2
ksim: 1
name: scripts-in-a-containers-path
cluster: {controlPlanes: 1, workers: 1}
steps:
  - run: |
      printf '#!/bin/sh\necho checked\n' > check; cp check cat; kubectl create configmap tools --from-file=check --from-file=cat
      kubectl run p --image=ubuntu --overrides='{"spec": {
        "volumes": [{"name": "tools", "configMap": {"name": "tools", "defaultMode": 365}},
          {"name": "plain", "configMap": {"name": "tools", "items": [{"key": "check", "path": "plain"}]}}],
        "containers": [{"name": "p", "image": "ubuntu", "command": ["sleep", "1h"],
          "env": [{"name": "PATH", "value": "/usr/bin:/tools:/plain"}],
          "volumeMounts": [{"name": "tools", "mountPath": "/tools"}, {"name": "plain", "mountPath": "/plain"}],
          "readinessProbe": {"exec": {"command": ["check"]}}}]}}'
  - {run: sleep 30; kubectl get pod p, output: 1/1}
  - {run: kubectl exec p -- check, output: ^checked}
  - {name: an earlier directory wins, run: kubectl exec p -- cat /etc/hostname, output: '^p\s*$'}
  - {name: a script must be executable, run: kubectl exec p -- plain, exit: 1, output: executable file not found}
