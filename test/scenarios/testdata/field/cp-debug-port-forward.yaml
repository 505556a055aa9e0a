# kubectl cp, debug and port-forward. Sources: pkg/cmd/cp, debug and portforward of kubectl v0.36.
ksim: 1
name: cp-debug-port-forward
duration: 1m
cluster: {topology: single, workers: 1}
manifests:
  - |
    {apiVersion: v1, kind: Pod, metadata: {name: web, labels: {app: web}},
     spec: {containers: [{name: web, image: nginx, ports: [{name: http, containerPort: 80}]}]}}
  - |
    {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8000, targetPort: http}]}}
  - |
    {apiVersion: v1, kind: Pod, metadata: {name: bare}, spec: {containers: [{name: bare, image: "registry.k8s.io/pause:3.10"}]}}
steps:
  - {name: a file into a directory, at: 1s, run: 'echo mine > index.html; kubectl cp index.html web:/usr/share/nginx/html; kubectl exec web -- curl -s localhost', output: ^mine$}
  - {name: a directory from a pod, after: 0s, run: 'kubectl cp default/web:/etc/nginx conf; grep listen conf/conf.d/default.conf', output: "(?s)Removing leading.*listen +80"}
  - {name: no such directory, after: 0s, run: 'kubectl cp index.html web:/no/where', exit: 2, output: 'tar: /no: Cannot open'}
  - {name: no tar, after: 0s, run: 'kubectl cp index.html bare:/x', exit: 1, output: 'exec: "tar": executable file not found'}
  - {name: no shell, after: 0s, run: 'kubectl exec bare -- sh', exit: 1, output: 'exec: "sh": executable file not found'}
  - {name: an ephemeral container shares the network, after: 0s, run: 'kubectl debug web -i --image=busybox --target=web -c look -- wget -qO- localhost', output: ^mine$}
  - {name: it is not restarted, after: 15s, run: kubectl describe pod web, output: "(?s)Ephemeral Containers:\n  look:.*Reason: +Completed.*Restart Count: +0\n.*Conditions"}
  - {name: its log stays, after: 0s, run: kubectl logs web -c look, output: ^mine$}
  - {name: its name is taken, after: 0s, run: kubectl debug web --image=busybox -c web, exit: 1, output: 'ephemeralContainers\[1\].name: Duplicate value'}
  - {name: a shell beside a container without one, after: 0s, run: "echo ps | kubectl debug bare -i --image=busybox --target=bare", output: "(?s)Defaulting debug container name to debugger-.* 1 root +0:00 pause"}
  - {name: a copy has no labels, after: 0s, run: 'kubectl debug web --copy-to=copy --image=busybox -- sleep 600; sleep 3; kubectl get pod copy --show-labels', output: '2/2 .*<none>'}
  - {name: the files of a node, after: 0s, run: 'kubectl debug node/worker-1 -i --image=busybox -- sh -c "ls /host/var/lib/kubelet; chroot /host systemctl is-active kubelet"', output: "(?s)Creating debugging pod node-debugger-worker-1-.*config.yaml.*\nactive"}
  - {name: a port that the Service does not have, after: 0s, run: kubectl port-forward svc/web 80, exit: 1, output: Service web does not have a service port 80}
  - name: a wrong port ends the forwarding
    after: 0s
    run: kubectl port-forward web 81 & sleep 1; curl -sS localhost:81; wait $!
    exit: 1
    output: "(?s)failed to connect to localhost:81 inside namespace.*lost connection to pod"
  - name: the forwarding ends at the first request after the pod's end
    after: 0s
    run: |
      kubectl port-forward svc/web 8080:8000 & sleep 1
      curl -s localhost:8080
      kubectl delete pod web
      curl -sS localhost:8080
      wait $!
    exit: 1
    output: "(?s)Forwarding from 127.0.0.1:8080 -> 80\n.*Handling connection for 8080\nmine\n.*failed to find sandbox.*lost connection to pod"
