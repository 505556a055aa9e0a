ksim: 1
name: planned-work
title: All machines are rebooted or upgraded, one after the other; what do users notice?
level: intermediate
lesson: |
  Operating systems get patches every month, and Kubernetes has a new release every four months. So planned work takes machines
  out of service far more often than failures do.

  Each node is drained first: its pods are deleted, and new ones start on other nodes. Then the node is rebooted or
  upgraded, and `kubectl uncordon` lets it accept pods again. Only then does work start on the next node. Load balancers
  and etcd servers run no pods, so there is nothing to drain.

  `--set work=upgrade` upgrades Kubernetes as described in the kubeadm documentation. Each node is switched to the new
  release's package repository. Then `kubeadm upgrade apply` runs on the first control plane node, and
  `kubeadm upgrade node` on the others and on the workers.

  In real life: users notice the reboots because there is only one load balancer.
  `--set topology=stacked-3-two-balancers` shows the difference, and so does `--set topology=stacked-3-kube-vip`.
  `--set machines='etcd-1 etcd-2 cp-1'` chooses the machines and their order; by default, all nodes come first, then the
  load balancers.

params:
  topology: stacked-3
  machines: $nodes $(balancers)   # or their names, in the order to work on them
  work: reboot               # or upgrade
  takes: 90s                 # how long a reboot takes
  release: 1.37.0            # the version to upgrade to
  constraints:               # the application's topologySpreadConstraints; set [] for a release before v1.18
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: shop}}}
try: [topology=stacked-3-two-balancers]

cluster: {topology: "${topology}"}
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
  - {name: write, api: write, timeout: 2s}
  - {name: read, api: read, timeout: 2s}
  - {name: repair, api: repair, every: 10s}
  - {name: schedule, api: schedule, every: 10s}
  - {name: app, service: shop, every: 500ms, timeout: 2s, from: admin}

steps:
  - name: one machine after the other
    at: 1m
    run: |
      nodes=" $(kubectl get nodes -o jsonpath='{.items[*].metadata.name}') "
      balancers() { [ ${work} = upgrade ] || for m in lb-1 lb-2; do [ -z "$(dig +short $m)" ] || echo $m; done; }
      how="apply --yes v${release}"
      drained() { [[ $nodes != *" $1 "* ]] || until kubectl drain $1 --ignore-daemonsets --force; do sleep 10; done; }
      minor=$(echo ${release} | cut -d. -f2) key=/etc/apt/keyrings/kubernetes-apt-keyring.gpg
      url=https://pkgs.k8s.io/core:/stable:/v1.$minor/deb
      repository() { # before v1.24, all releases are in the old one
        [ $minor -lt 24 ] || ssh $1 "curl -fsSL $url/Release.key | gpg --dearmor --yes -o $key &&
          echo 'deb [signed-by=$key] $url/ /' > /etc/apt/sources.list.d/kubernetes.list && apt-get update"
      }
      for it in ${machines}; do
        if [ ${work} = upgrade ]; then
          repository $it
          if [ $minor -lt 15 -a "$how" = node ]; then # these releases have no plain "kubeadm upgrade node"
            how="node config --kubelet-version v${release}"
            if ssh $it test -f /etc/kubernetes/manifests/kube-apiserver.yaml; then how="node experimental-control-plane"; fi
          fi
          tries=0 # behind a cloud's load balancer, some connections of a control plane node time out
          until ssh $it "apt-get install -y kubeadm='${release}-*' && kubeadm upgrade $how"; do
            [ $((++tries)) -lt 10 ] || exit 1
          done
          drained $it
          ssh $it "apt-get install -y kubelet='${release}-*' && systemctl daemon-reload && systemctl restart kubelet"
          how=node
        else
          drained $it
          fault reboot $it --for ${takes}
          sleep ${takes}
        fi
        sleep 30
        [[ $nodes != *" $it "* ]] || until kubectl uncordon $it; do sleep 10; done
        sleep 30
      done

expect:
  - name: a drained node is unschedulable
    eventually: nodes.exists(n, has(nodes[n].spec.unschedulable))
  - name: in the end every node is schedulable, and all is well
    finally: 'nodes.all(n, nodes[n].ready == "True" && !has(nodes[n].spec.unschedulable)) && traffic.all(p, traffic[p].up)'
    steady: true
