# A deletion waits for a hook, an image pull, and the end of a container that has failed its liveness probe. Before
# v1.22, a pod goes at once if none of its containers runs. In every release, a back-off does not delay a deletion, and a
# new image ends it. Sources: pkg/kubelet/kubelet.go (SyncPod) and kuberuntime/helpers.go (GetBackoffKey), v1.36;
# pkg/kubelet/kubelet_pods.go (PodResourcesAreReclaimed), v1.21.
ksim: 1
name: delete-during-hook-and-back-off
# also: v=v1.24
# also: v=v1.20 left=hook,sick,sleeper
params: {v: v1.36, left: "hook,pulling,sick,sleeper"}
duration: 2m
cluster: {kubernetes: "${v}", topology: single, workers: 1}
files:
  admin:
    pods.sh: |
      pod() { # name, image, the rest of its container, annotation
        echo "{apiVersion: v1, kind: Pod, metadata: {name: $1, annotations: {container.ksim.dev/c: '$4'}},
          spec: {terminationGracePeriodSeconds: 600, containers: [{name: c, image: '$2', $3}]}}" | kubectl apply -f -
      }
      pod hook nginx 'lifecycle: {postStart: {exec: {command: [sleep, "600"]}}}'
      pod sleeper nginx 'lifecycle: {preStop: {exec: {command: [sleep, "600"]}}}'
      pod pulling model '' pulls=10m
      pod sick shop 'livenessProbe: {exec: {command: ["false"]}, periodSeconds: 1}' stops=never
      pod crashing busybox 'command: ["false"]'
      pod mended busybox
      pod no-image nginx:typo
      pod mended-image nginx:typo
steps:
  - {at: 0s, run: bash pods.sh}
  - {at: 90s, run: kubectl delete pod sleeper --wait=false}
  - {at: 100s, run: kubectl delete pod hook sleeper pulling sick crashing no-image --grace-period=2 --wait=false}
  - {after: 0s, run: kubectl set image pod/mended pod/mended-image c=nginx}
  - {at: 115s, run: "echo left: $(kubectl get pods | awk '/Terminating/ {print $1}' | paste -sd,).", output: "^left: ${left}.$"}
expect:
  - {name: a new image ends a back-off, eventually: 'pods.ready().filter(p, p.metadata.name.startsWith("mended")).size() == 2', between: [100s, 104s]}
