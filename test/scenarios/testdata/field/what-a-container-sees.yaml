# The files and programs of a container. A mounted ConfigMap changes at the pod's next sync, except with subPath.
# Sources: pkg/volume/configmap, pkg/kubelet/kubelet_pods.go, v1.36.
ksim: 1
name: what-a-container-sees
duration: 110s
cluster: {topology: single, workers: 1}
manifests:
  - |
    {apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {color: red, old: x, run.sh: "#!/bin/sh\necho started in $PWD; sleep 600\n"}}
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: app, labels: {tier: front}}
    spec:
      hostname: other
      securityContext: {runAsUser: 1000, runAsGroup: 3000, fsGroup: 2000}
      hostAliases: [{ip: 10.1.2.3, hostnames: [far]}]
      volumes:
        - {name: config, configMap: {name: app, defaultMode: 493}}
        - {name: info, downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}}
      containers:
        - name: c
          image: busybox
          command: [/etc/config/run.sh]
          workingDir: /work
          resources: {limits: {memory: 64Mi}}
          env: [{name: LIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}}]
          volumeMounts: [{name: config, mountPath: /etc/config}, {name: config, mountPath: /etc/color, subPath: color}, {name: info, mountPath: /info}]
  - |
    {apiVersion: v1, kind: Pod, metadata: {name: client}, spec: {containers: [{name: c, image: nginx}]}}
steps:
  - {name: a script of a volume, at: 1s, run: kubectl logs app, output: ^started in /work$}
  - {after: 0s, run: "kubectl exec app -- sh -c 'hostname; echo $LIMIT; grep far /etc/hosts; cat /info/labels'", output: "^other\n64\n10.1.2.3\tfar\ntier=\"front\""}
  - {after: 0s, run: kubectl exec app -- id, output: '^uid=1000 gid=3000 groups=3000,2000$'}
  - {after: 0s, run: kubectl exec app -- printenv LIMIT, output: ^64$}
  - name: a script goes on in the container until exit
    after: 0s
    run: |
      kubectl run t --rm -it --image=busybox -- sh
      cd /tmp; echo lost > /dev/null; echo $HOSTNAME $PWD $(cat /dev/null)
      exit
    output: "(?s)^t /tmp\n.*pod \"t\" deleted"
  - {name: BusyBox has no bash, after: 0s, run: kubectl exec app -- /bin/bash, exit: 1, output: 'stat /bin/bash: no such file or directory'}
  - {name: and no curl, after: 0s, run: kubectl exec app -- sh -c 'curl client', exit: 127, output: 'curl: not found'}
  - name: the token is that of the ServiceAccount
    after: 0s
    run: |
      kubectl exec client -- sh -c 'cd /var/run/secrets/kubernetes.io/serviceaccount
        curl -s --cacert ca.crt -H "Authorization: Bearer $(cat token)" https://kubernetes.default.svc/api/v1/namespaces/$(cat namespace)/pods'
    output: 'system:serviceaccount:default:default.* cannot list'
  - {name: a command that the image does not have, after: 0s, run: 'kubectl run typo --image=busybox --restart=Never -- slep 5; sleep 3; kubectl get pod typo', output: StartError}
  - {name: kubectl run ends as the container does, after: 0s, run: "kubectl run seven --image=busybox --restart=Never -i -- sh -c 'exit 7'", exit: 7, output: 'pod default/seven terminated \(Error\)'}
  - {after: 0s, run: "kubectl patch configmap app -p '{\"data\": {\"color\": \"blue\", \"old\": null}}'; kubectl exec app -- cat /etc/config/color", output: ^red}
  - {at: 105s, run: kubectl exec app -- sh -c 'ls /etc/config; cat /etc/config/color /etc/color', output: "^color\nrun.sh\nbluered"}
