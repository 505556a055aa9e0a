# Containers run the commands of their specs: loops, files, signals, and requests to Services.
ksim: 1
name: scripts-in-containers
duration: 2m
cluster: {topology: single, workers: 1}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: counter}
    spec:
      containers:
        - name: count
          image: busybox:1.36
          args: [/bin/sh, -c, 'i=0; while true; do echo "$i: up"; i=$((i+1)); sleep 1; done']
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: page, labels: {app: page}}
    spec:
      volumes: [{name: html, emptyDir: {}}]
      initContainers:
        - {name: write, image: busybox, command: [sh, -c, 'echo written by init > /work/index.html'], volumeMounts: [{name: html, mountPath: /work}]}
      containers:
        - {name: web, image: nginx, ports: [{containerPort: 80}], volumeMounts: [{name: html, mountPath: /usr/share/nginx/html}]}
  - |
    apiVersion: v1
    kind: Service
    metadata: {name: page}
    spec: {selector: {app: page}, ports: [{port: 80}]}
  - |
    apiVersion: batch/v1
    kind: Job
    metadata: {name: fails}
    spec:
      backoffLimit: 0
      template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sh, -c, 'echo no; exit 3']}]}}
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: polite}
    spec:
      restartPolicy: Never
      containers: [{name: c, image: bash, command: [bash, -c, "trap 'echo bye; exit 0' TERM; while :; do sleep 1; done"]}]
steps:
  - {name: the loop logs each second, at: 20s, run: kubectl logs counter | head -3, output: "^0: up\n1: up\n2: up$"}
  - {name: a file of an init container, after: 1s, run: kubectl exec page -- cat /usr/share/nginx/html/index.html, output: ^written by init$}
  - {name: the page by the name of its Service, after: 1s, run: kubectl run ask --image=busybox --restart=Never --rm -i -- wget -qO- http://page, output: written by init}
  - {name: a name that the DNS does not know, after: 1s, run: kubectl exec counter -- nslookup nobody, exit: 1, output: NXDOMAIN}
  - {name: the status of a script, after: 1s, run: 'kubectl get pods -l job-name=fails -o jsonpath={.items[0].status.containerStatuses[0].state.terminated.exitCode}', output: ^3$}
  - {name: a shell in a container, after: 1s, run: "echo 'hostname; exit 4' | kubectl exec -i counter -- sh", exit: 4, output: ^counter}
  - {name: a script that ends when it is asked to, after: 1s, run: 'kubectl logs -f polite & kubectl delete pod polite; wait', output: bye}
  - {name: BusyBox has words of its own, after: 1s, run: 'kubectl exec counter -- cat /nothing; kubectl exec counter -- wget -qO- page/none', exit: 1, output: "(?s)^cat: can't open '/nothing': No such file or directory.*wget: server returned error: HTTP/1.1 404 Not Found"}
  - {name: a loop without a pause keeps its container busy, after: 1s, run: 'kubectl run busy --image=busybox --restart=Never -- sh -c "while :; do :; done"; sleep 20; kubectl get pod busy', output: Running}
expect:
  - {name: the Job has failed, finally: 'jobs.exists(j, j.metadata.name == "fails" && j.status.failed == 1)'}
