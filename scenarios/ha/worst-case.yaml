ksim: 1
name: worst-case
title: Something fails at the worst possible place; what still works, and when is the rest back?
level: advanced
lesson: |
  How much a lost machine hurts is partly luck. If it runs the etcd leader, there is an election. If it runs the active
  controller manager, no pod is replaced until the Lease has expired. This scenario takes the luck away. `leader` moves
  the etcd leader to a machine, `active` moves the controller manager and the scheduler, and `crowd` lists machines that
  get as many pods as the scheduler could put there by chance. Then the fault strikes, and nobody repairs it.

  Three probes show what users see: the API accepts writes, a deleted pod is replaced, and an application responds. Each
  cell of `ksim topology compare` is a run of this scenario. Try these:

      ksim run worst-case --set fault='crash cp-1' --set leader=cp-1
      ksim run worst-case --set fault='crash zone/b' --set topology=stacked-5
      ksim run worst-case --set fault='crash cp-2' --set maintain=cp-1

  With files of manifests after its name, the scenario runs your workloads in place of its own application.

params:
  topology: stacked-3
  fault: crash etcd/leader   # the arguments of a fault command
  leader: ""                 # the machine whose etcd member is made the leader
  active: ${leader}          # the machine whose controller manager and scheduler are made the active ones
  crowd: []                  # machines or zones towards which the scheduler breaks ties
  maintain: ""               # a machine that is drained for at most a minute, and shut down, before the fault
  handover: 25s              # how long it takes until a Lease has expired and another instance has taken it
  probesAt: 40s              # when the probes begin, which must be after the handover
  faultAt: 1m                # when the maintenance begins or, without one, the fault strikes
  from: admin                # the machine that deletes a pod to see whether it is replaced
  for: 8m                    # long enough for a dead node's pods to be replaced, after 50 s + 300 s
  constraints:               # the application's topologySpreadConstraints; set [] for a release before v1.18
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: shop}}}
try: [fault=crash lb-1]

cluster:
  topology: "${topology}"
  worstPlacement: {for: "${crowd}"}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      replicas: 3
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}, annotations: {container.ksim.dev/shop: "ports=80"}}
        spec:
          containers: [{name: shop, image: "shop:1.4", ports: [{containerPort: 80}]}]
          topologySpreadConstraints: ${constraints}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: shop}
    spec: {selector: {app: shop}, ports: [{port: 80}]}

traffic:
  - {name: write, api: write, timeout: 2s, begins: "${probesAt}"}
  - {name: repair, api: repair, every: 10s, begins: "${probesAt}", from: "${from}"}
  - {name: app, service: shop, every: 500ms, timeout: 2s, begins: "${probesAt}", from: admin}

files:
  admin:
    helpers.sh: |
      # lead MACHINE makes its etcd member the leader.
      lead() {
        [ -z "$1" ] || ssh $1 'pki=/etc/kubernetes/pki/etcd; own=server
          [ ! -d /etc/etcd ] || { pki=/etc/etcd; own=etcd-server; }
          export ETCDCTL_API=3 ETCDCTL_CACERT=$pki/ca.crt ETCDCTL_CERT=$pki/$own.crt ETCDCTL_KEY=$pki/$own.key
          etcdctl member list > members
          all=$(cut -d, -f5 members | xargs | tr " " ,)
          etcdctl --endpoints $all move-leader $(grep " $(hostname)," members | cut -d, -f1)' > /dev/null 2>&1 || true
      }
      # activate MACHINE suspends all controller managers and schedulers, and restarts those of the machine.
      activate() {
        [ -n "$1" ] || return 0
        for component in kube-controller-manager kube-scheduler; do
          fault pause $component@role/control-plane --for ${handover}
          fault kill $component@$1
        done
      }
      # maintain MACHINE drains it, and shuts it down.
      maintain() {
        [ -n "$1" ] || return 0
        volumes=--delete-emptydir-data
        case $(kubectl drain $volumes 2>&1) in *"unknown flag"*) volumes=--delete-local-data ;; esac   # its name before v1.20
        kubectl drain $1 --ignore-daemonsets $volumes --force --timeout 1m || true
        fault reboot $1 --for 24h
        sleep 30
      }
      # strike ARGUMENTS injects a fault. A machine that loses its disk comes back with an empty one.
      strike() {
        if [ $1 = lose-disk ]; then fault crash $2 && fault "$@" && fault start $2; else fault "$@"; fi
      }

steps:
  - name: the leaders are moved, if any
    at: 2s
    run: . ./helpers.sh; lead "${leader}"; activate "${active}"
  - name: the fault strikes
    at: ${faultAt}
    run: maintain "${maintain}"; strike ${fault}; sleep ${for}

expect:
  - name: API writes fail for a moment
    eventually: traffic["write"].failed > 0
  - name: in the end everything works, although nothing was repaired
    finally: traffic.all(p, traffic[p].up)
    steady: true
