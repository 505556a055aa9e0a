# An exec probe's command may refer to the container's variables. A probe that lasts for its whole period is repeated at once.
ksim: 1
name: exec-probes
duration: 3m
cluster: {controlPlanes: 1, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec:
      containers:
        - name: web
          image: nginx:1.28
          env: [{name: FILE, value: /etc/hosts}]
          readinessProbe: {exec: {command: [cat, $(FILE)]}}
          livenessProbe:
            exec: {command: [sh, -c, 'if [ -f /tmp/hang ]; then sleep 100; fi']}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
steps:
  - {at: 30s, run: kubectl exec web -- touch /tmp/hang}
  - {at: 1m25s, run: kubectl get pod web, output: '1/1 +Running +0 '}
  - {at: 1m50s, run: kubectl get pod web, output: 'Running +1 '}
