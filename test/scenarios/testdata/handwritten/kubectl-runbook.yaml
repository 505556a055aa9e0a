ksim: 1
name: kubectl-runbook
title: What courses and runbooks type beside the everyday commands of kubectl
cluster: {topology: single, workers: 1}
files:
  admin:
    csr.yaml: |
      apiVersion: certificates.k8s.io/v1
      kind: CertificateSigningRequest
      metadata: {name: john}
      spec:
        request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlJQld6Q0J4UUlCQURBY01Rd3dDZ1lEVlFRS0RBTnZjSE14RERBS0JnTlZCQU1NQTJKdllqQ0JuekFOQmdrcQpoa2lHOXcwQkFRRUZBQU9CalFBd2dZa0NnWUVBdUJ6S1BxbjQxTVFUcWNsbitqZTVnUGl5T1poeTg5Vkl6OWR2ClhqZWUyVWl0MWpFV2doYnpLOGZkb3F4QzVWbk5zN3RadFBla0hJcjFBSjkxYmdReHlSTXJTQ1RtVWRobzFDQTUKUGIzdjZoeUpKTmZkVDhqeGR0UWc2eHpFZ3l3ZFVwMzNyWWJUd3V2WnFaRTRwc29wZmttSUc5TS9GUnFiamc5WgpReDR6WmxNQ0F3RUFBYUFBTUEwR0NTcUdTSWIzRFFFQkN3VUFBNEdCQUZKKzZEMG5xQUJmUVJ5dFpCS0JENzNrCitjaFhYRDY5b2pqVlhJaTdYbnUyWDNabjQ0akhHNFJlb2xESlhWKzZQMVF4ZFhuT09vTUVIU3l6UVR4Nk8zTFoKZThnWmhiTFNsTVhEVFlydFFGZTJmTzZvRUZXSitxK2JNd0l3RjdCektxbERZZHBlditBOE11bStNdVQ2eE9uSQpvb3hqazZCNmU0UkI5RjlwTnVmegotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K
        signerName: kubernetes.io/kube-apiserver-client
        usages: [client auth]
    app.yaml: |
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: app}
      data: {colour: green}
    given.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: given}
      spec:
        volumes: [{name: c, configMap: {name: app}}]
        containers:
        - name: c
          image: nginx
          env:
          - {name: COLOUR, valueFrom: {configMapKeyRef: {name: app, key: colour}}}
          - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          volumeMounts: [{name: c, mountPath: /etc/app}]
    talk.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: talk, labels: {app: talk}}
      spec:
        restartPolicy: Never
        containers:
        - {name: a, image: busybox, command: [sh, -c, "echo one; sleep 10; echo two"]}
        - {name: b, image: busybox, command: [sh, -c, "echo eins; sleep 20; echo zwei"]}
steps:
  - name: a token is a JSON Web Token
    at: 1s
    run: kubectl create token default
    output: '^eyJhbGciOiJSUzI1NiI[\w-]+\.[\w-]+\.[\w-]{342}\n$'
  - {at: 2s, run: kubectl create token default --duration=5m, exit: 1, output: may not specify a duration less than 10 min}
  - {at: 3s, run: kubectl create token nobody, exit: 1, output: '^error: failed to create token: serviceaccounts "nobody" not'}
  - name: a request for a certificate waits for its verdict
    at: 4s
    run: kubectl apply -f csr.yaml; kubectl get csr
    output: 'john +\d+s +kubernetes.io/kube-apiserver-client +kubernetes-admin +<none> +Pending'
  - {at: 5s, run: kubectl certificate approve john, output: '^certificatesigningrequest.certificates.k8s.io/john approved\n$'}
  - {at: 6s, run: kubectl certificate deny john, exit: 1, output: '^error: certificate signing request "john" is already Appr'}
  - {at: 7s, run: kubectl get csr john --no-headers, output: ' Approved,Issued\n$'}
  - name: a service takes other pods
    at: 8s
    run: |
      kubectl create service clusterip web --tcp=80
      kubectl set selector service web app=other
      kubectl get service web -o jsonpath={.spec.selector}
    output: '\{"app":"other"\}$'
  - name: a binding gets more subjects
    at: 10s
    run: |
      kubectl create rolebinding r --clusterrole=view --user=al
      kubectl set subject rolebinding r --user=al --user=bo --serviceaccount=:x
      kubectl get rolebinding r -o jsonpath='{.subjects[*].name} {.subjects[2].namespace}'
    output: 'al bo x default$'
  - name: what was applied last can be seen, set and edited
    at: 12s
    run: |
      kubectl apply -f app.yaml
      kubectl apply set-last-applied -f app.yaml
      kubectl apply set-last-applied -f app.yaml
      KUBE_EDITOR='sed -i s/green/blue/' kubectl apply edit-last-applied configmap app
      kubectl apply view-last-applied configmap/app
    output: "configured\nset-last-applied app: no changes required.\nconfigmap/app edited\n(?s:.*)colour: blue"
  - name: logs of several containers are followed side by side, until all have ended
    at: 20s
    run: kubectl apply -f talk.yaml; sleep 5; kubectl logs -f -l app=talk --all-containers --prefix
    output: '\[pod/talk/a\] one\n\[pod/talk/b\] eins\n\[pod/talk/a\] two\n\[pod/talk/b\] zwei\n$'
  - name: only so many
    at: 1m
    run: kubectl logs -f talk --all-containers --max-log-requests=1
    exit: 1
    output: you are attempting to follow 2 log streams, but maximum allowed concurrency is 1
  - name: by the time of day
    at: 1m2s
    run: kubectl logs talk -c b --since-time=$(kubectl get pod talk -o jsonpath='{.status.containerStatuses[0].state.terminated.finishedAt}')
    output: ^zwei\n$
  - name: the verbose log is refused by name, however the flag is written
    at: 1m4s
    run: kubectl get pod talk -v=6; kubectl --v 2 config view; kubectl get pods --vmodule=loader=6
    exit: 1
    output: '^(error: --v of kubectl is not modelled by ksim.*\n){2}error: --vmodule of kubectl is not modelled by ksim'
  - name: the cluster is written to files
    at: 1m6s
    run: kubectl cluster-info dump --output-directory=/tmp/dump; cat /tmp/dump/default/talk/logs.txt
    output: '^Cluster info dumped to /tmp/dump\n==== START logs for container a of pod default/talk ====\none\ntwo\n==== END'
  - name: kubectl completion is refused by name
    at: 1m8s
    run: kubectl completion bash
    exit: 1
    output: '^error: kubectl completion is not modelled by ksim: .* press Tab'
  - name: the first lines of every course's shell still define the alias
    at: 1m10s
    run: source <(kubectl completion bash 2>/dev/null) && alias k=kubectl && complete -o default -F __start_kubectl k && type -t k
    output: ^alias\n$
  - name: explain tells which values a field takes
    at: 1m12s
    run: kubectl explain pod.spec.restartPolicy
    output: "ENUM:\n    Always\n    Never\n    OnFailure\n\nDESCRIPTION:\n(?s:.*)\n    Possible enum values:\n     - `\"Always\"`\n"
  - {at: 1m14s, run: kubectl explain hpa --api-version=autoscaling/v7, exit: 1, output: "couldn't find resource for"}
  - name: a container has the variables and files that its pod gives it
    at: 1m16s
    run: |
      kubectl apply -f given.yaml
      kubectl wait --for=condition=Ready pod/given
      kubectl exec given -- env
      kubectl exec given -- cat /etc/app/colour
      kubectl exec given -- sh -c 'echo $COLOUR $HOSTNAME $KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT_HTTPS'
    output: "COLOUR=green\nHOME=/root\nHOSTNAME=given\nKUBERNETES_PORT=(?s:.*)\nNODE=worker-1\nPATH=.*\nWEB_PORT=(?s:.*)\ngreengreen given 10.96.0.1:443\n$"
  - name: a command has its variables, too
    at: 1m30s
    run: |
      kubectl run z --image=busybox --restart=Never --env=A=b --env='C=$(A)c' -- sh -c 'echo $A $(C) $HOSTNAME'
      sleep 5
      kubectl logs z
    output: "\nb bc z\n$"
  - name: etcdctl runs in the container of etcd, with its files
    at: 1m45s
    run: |
      KEYS="--cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key"
      kubectl exec -n kube-system etcd-cp-1 -- etcdctl $KEYS endpoint health
      kubectl exec -n kube-system etcd-cp-1 -- sh -c "ETCDCTL_API=3 etcdctl $KEYS snapshot save /tmp/s.db" 2>/dev/null
      kubectl exec -n kube-system etcd-cp-1 -- etcdctl $KEYS snapshot save /var/lib/etcd/s.db 2>/dev/null
      ssh cp-1 'ls /tmp /var/lib/etcd'
    output: "is healthy: .*\nSnapshot saved at /tmp/s.db\n(?s:.*)/tmp:\n\n/var/lib/etcd:\nmember\ns.db\n$"
