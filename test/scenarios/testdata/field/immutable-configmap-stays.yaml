# A kubelet does not notice that an immutable ConfigMap was replaced, as long as one of its pods uses it.
# Source: pkg/kubelet/util/manager/watch_based_manager.go
ksim: 1
name: immutable-configmap-stays
cluster: {topology: single, workers: 1}
steps:
  - at: 1s
    run: |
      config() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: c}, immutable: true, data: {a: $1}}" | kubectl create -f -; }
      pod() {
        echo "{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {volumes: [{name: c, configMap: {name: c}}],
          containers: [{name: c, image: nginx, volumeMounts: [{name: c, mountPath: /c}]}]}}" | kubectl create -f -
      }
      config old; pod first
  - {at: 20s, run: "kubectl delete configmap c; config new; pod second"}
  - {at: 3m, run: "kubectl exec first -- cat /c/a; kubectl exec second -- cat /c/a", output: ^oldold$}
  - {run: "kubectl delete pods --all; sleep 5; pod third; sleep 10; kubectl exec third -- cat /c/a", output: new$}
  - name: a pod that has ended does not keep it
    run: |
      kubectl delete pod third
      job() {
        kubectl run $1 --image busybox --restart Never --overrides '{"spec": {"containers": [{"name": "c", "image": "busybox",
          "command": ["sh", "-c", "echo $a"], "envFrom": [{"configMapRef": {"name": "c"}}]}]}}'
        sleep 15
      }
      job before; kubectl delete configmap c; config newer; job after
      kubectl logs after
    output: newer
