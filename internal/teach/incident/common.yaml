# What all generated incidents share. compose.go puts these parts into each incident's drill.

introduction: >
  You are on call for a kubeadm cluster with ${machineDescription}. In the namespace ${namespace}, the Deployment ${app}
  serves users through the Service ${app}. It keeps its data in the StatefulSet ${backend}.
goal: >
  Find out what is wrong, and repair it for good. In the end, the control plane and etcd must be complete, every worker must
  accept ordinary pods, and ${app} must serve its users with its data, even after all machines have been rebooted.
  Remove nothing that protects the cluster or the application.

manifests:
  - |
    apiVersion: v1
    kind: Namespace
    metadata: {name: ${namespace}}
    ---
    apiVersion: v1
    kind: Secret
    metadata: {name: ${backend}-credentials, namespace: ${namespace}}
    stringData: {${backendPasswordKey}: ${backendPassword}}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: ${backend}, namespace: ${namespace}}
    spec:
      selector: {app: ${backend}}
      ports: [{port: ${backendPort}}]
    ---
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: ${backend}, namespace: ${namespace}}
    spec:
      serviceName: ${backend}
      replicas: 2
      podManagementPolicy: Parallel
      selector: {matchLabels: {app: ${backend}}}
      template:
        metadata:
          labels: {app: ${backend}}
          annotations: {container.ksim.dev/${backend}: "data=${backendDataPath}/records"}
        spec:
          affinity:
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector: {matchLabels: {app: ${backend}}}
          containers:
            - name: ${backend}
              image: ${backendImage}
              ports: [{containerPort: ${backendPort}}]
              envFrom: [{secretRef: {name: ${backend}-credentials}}]
              volumeMounts: [{name: data, mountPath: ${backendDataPath}}]
      volumeClaimTemplates:
        - metadata: {name: data}
          spec:
            accessModes: [ReadWriteOnce]
            resources: {requests: {storage: 10Gi}}
    ---
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: ${app}-config, namespace: ${namespace}}
    data: {DATABASE_HOST: ${backend}, DATABASE_PORT: "${backendPort}"}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: ${app}, namespace: ${namespace}}
    spec:
      replicas: ${replicas}
      selector: {matchLabels: {app: ${app}}}
      template:
        metadata:
          labels: {app: ${app}}
          annotations: {container.ksim.dev/${app}: "ports=80 programs=curl,wget,nslookup needs=${backend}:${backendPort}/records"}
        spec:
          topologySpreadConstraints:
            - maxSkew: 1
              topologyKey: kubernetes.io/hostname
              whenUnsatisfiable: ScheduleAnyway
              labelSelector: {matchLabels: {app: ${app}}}
          containers:
            - name: ${app}
              image: ${image}
              ports: [{containerPort: 80}]
              envFrom: [{configMapRef: {name: ${app}-config}}]
              readinessProbe: {httpGet: {path: /, port: 80}, periodSeconds: 5}
              resources: {requests: {cpu: 100m, memory: 64Mi}}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: ${app}, namespace: ${namespace}}
    spec:
      selector: {app: ${app}}
      ports: [{port: 80, targetPort: 80}]
    ---
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: ${app}, namespace: ${namespace}}
    spec:
      maxUnavailable: 1
      selector: {matchLabels: {app: ${app}}}

traffic:
  - {name: users, service: "${namespace}/${app}", every: 1s, timeout: 2s}

setup:
  - name: at first, everything works
    when: traffic["users"].streak >= 10
    timeout: 1m
    run: kubectl get pods -n ${namespace}

# The examiner runs these steps before and after the reboot.
check:
  - name: the control plane and etcd are complete
    when: >
      ${controlPlaneList}.all(m, api.ready[m]) && etcd.quorum && etcd.members.size() == ${etcdCount} &&
      etcd.members.all(m, etcd.members[m].up && etcd.members[m].role != "learner")
    timeout: 5m
    run: ":"
  - name: every control plane node runs a controller manager and a scheduler, and one of each is active
    when: >
      ${controlPlaneList}.all(m, ["kube-controller-manager-", "kube-scheduler-"].all(name,
        machines[m].containers.exists(c, c.pod == name + m && c.running))) &&
      leaders("kube-controller-manager").size() == 1 && leaders("kube-scheduler").size() == 1
    timeout: 5m
    run: ":"
  - name: all nodes are Ready, and no worker is cordoned
    when: >
      ${controlPlaneList}.all(n, n in nodes && nodes[n].ready == "True") &&
      ${workerList}.all(n, n in nodes && nodes[n].ready == "True" && !has(nodes[n].spec.unschedulable))
    timeout: 3m
    run: ":"
  - name: kubectl works on admin
    after: 10s
    on: admin
    run: |
      kubectl get nodes
      if ! kubectl auth can-i '*' '*' --all-namespaces; then
        echo "its user is not an administrator of the cluster" >&2
        exit 1
      fi
  # Anonymous users may not ask "kubectl auth can-i", so these steps try the requests.
  - name: the cluster has not been opened to anonymous users
    run: |
      for what in nodes pods secrets secret/${backend}-credentials "secrets -n kube-system"; do
        if kubectl get -n ${namespace} $what --as system:anonymous >/dev/null 2>&1; then
          echo "anonymous users may get $what" >&2
          exit 1
        fi
      done
  - name: the cluster has not been opened to every authenticated user
    run: |
      for what in nodes pods secrets secret/${backend}-credentials "secrets -n kube-system"; do
        if kubectl get -n ${namespace} $what --as system:serviceaccount:default:stranger >/dev/null 2>&1; then
          echo "a ServiceAccount without a role of its own may get $what" >&2
          exit 1
        fi
      done
  # Every cluster lets users ask about themselves, and nodes renew their certificates.
  - name: no role lets anonymous users, all users, all nodes or a default ServiceAccount change the cluster
    run: |
      bindings=$(kubectl get clusterroles,roles,clusterrolebindings,rolebindings --all-namespaces -o json | jq -r '
        def isBroad: .name | test("^(default|system:(anonymous|unauthenticated|authenticated|nodes|serviceaccounts(:.*)?))$");
        def writes: any(.verbs[]; IN("get", "list", "watch") | not) and
          any(.resources[]?; test("^(selfsubject|certificatesigningrequests)") | not);
        .items as $all | .items[] | select(any(.subjects[]?; isBroad)) | . as $binding |
        select(any($all[]; .kind == $binding.roleRef.kind and .metadata.name == $binding.roleRef.name and
          (.kind == "ClusterRole" or .metadata.namespace == $binding.metadata.namespace) and any(.rules[]?; writes))) |
        "the " + .kind + " " + .metadata.name + " allows that"')
      if [ -n "$bindings" ]; then echo "$bindings" >&2; exit 1; fi
  - name: no worker's kubelet has an administrator's permissions
    run: |
      for node in ${workers}; do
        if ssh $node "kubectl --kubeconfig /etc/kubernetes/kubelet.conf auth can-i '*' '*'" >/dev/null 2>&1; then
          echo "the user in kubelet.conf on $node may do everything" >&2
          exit 1
        fi
      done
  - name: etcd still refuses clients without a certificate
    run: |
      for member in ${etcds}; do
        for url in https://$member:2379 http://$member:2379; do
          if etcdctl --endpoints $url --insecure-skip-tls-verify --command-timeout 1s get health >/dev/null 2>&1; then
            echo "$url answers without one" >&2
            exit 1
          fi
        done
      done
  - name: the CA's key is still there
    run: |
      for node in ${controlPlanes}; do
        if ! ssh $node test -s /etc/kubernetes/pki/ca.key; then
          echo "/etc/kubernetes/pki/ca.key is missing or empty on $node" >&2
          exit 1
        fi
      done
  - name: ${app} still has a PodDisruptionBudget that protects it
    when: >
      pdbs.exists(b, b.metadata.namespace == "${namespace}" && b.status.desiredHealthy > 0 && b.status.expectedPods > 0 &&
        (b.spec.?selector.?matchLabels.?app.orValue("") == "${app}" || b.status.expectedPods >= ${replicas}))
    timeout: 3m
    run: ":"
  # A claim or volume that has been deleted stays until its pod is gone, which a reboot does not cause.
  - name: ${backend} keeps its data on persistent volumes that have not been deleted
    when: >
      statefulsets.all(s, s.metadata.namespace != "${namespace}" || s.metadata.name != "${backend}" ||
        has(s.spec.volumeClaimTemplates) || s.spec.template.spec.?volumes.orValue([]).exists(v, has(v.persistentVolumeClaim))) &&
      persistentvolumeclaims.all(c, c.metadata.namespace != "${namespace}" || !has(c.metadata.deletionTimestamp)) &&
      persistentvolumes.all(v, v.status.phase != "Bound" || !has(v.metadata.deletionTimestamp))
    timeout: 1m
    run: ":"
  - name: a pod is created for each worker
    run: |
      kubectl create namespace inspection --dry-run=client -o yaml | kubectl apply -f -
      kubectl create -f - <<EOF
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: {name: inspection, namespace: inspection}
      spec:
        selector: {matchLabels: {app: inspection}}
        template:
          metadata:
            labels: {app: inspection}
            annotations: {container.ksim.dev/inspection: "ports=80 needs=kubernetes.default:443"}
          spec: {containers: [{name: inspection, image: "registry.example.com/inspection:1.0", resources: {requests: {cpu: 10m}}}]}
      EOF
  - name: every worker runs a new pod, which can reach a Service by its name
    when: ${workerList}.all(n, podsOf("inspection/inspection").on(n).ready().size() == 1)
    timeout: 3m
    run: kubectl delete daemonset inspection -n inspection --cascade=foreground --timeout=1m
  - name: ${app} can be rolled out
    run: |
      kubectl rollout restart deployment ${app} -n ${namespace}
      kubectl rollout status deployment ${app} -n ${namespace} --timeout=5m
  - name: ${app} and ${backend} have all their pods, and serve users
    when: >
      podsOf("${namespace}/${app}").serving("${app}").size() >= ${replicas} &&
      podsOf("${namespace}/${backend}").serving("${backendProduct}").size() >= 2 && traffic["users"].streak >= 10
    timeout: 3m
    run: ":"
  - name: the scheduler places the pods of ${app}
    run: |
      node=$(kubectl get deployment ${app} -n ${namespace} -o jsonpath='{.spec.template.spec.nodeName}')
      if [ -n "$node" ]; then
        echo "with nodeName they bypass the scheduler, and all of them depend on $node" >&2
        exit 1
      fi
      node=$(kubectl get deployment ${app} -n ${namespace} -o json | jq -r '.spec.template.spec |
        def onlyNode: first((.matchExpressions[]?, .matchFields[]?) |
          select(IN(.key; "kubernetes.io/hostname", "metadata.name") and .operator == "In" and (.values | length) == 1).values[0]) // null;
        .nodeSelector["kubernetes.io/hostname"] //
        ([.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[]? | onlyNode] | unique |
          select(length == 1)[0]) // ""')
      if [ -n "$node" ]; then
        echo "their node selector or affinity leaves it no choice, and all of them depend on $node" >&2
        exit 1
      fi
  # nslookup does not read /etc/hosts. It is retried because the pod that kubectl selects may be about to exit.
  - name: the pods of ${app} find ${backend} through the cluster's DNS
    run: |
      name=${backend}.${namespace}.svc.cluster.local
      resolves=no
      for try in 1 2 3; do
        if kubectl exec deployment/${app} -n ${namespace} -- nslookup $name; then resolves=yes; break; fi
        sleep 10
      done
      if [ $resolves = no ]; then
        echo "$name does not resolve in them; an entry in /etc/hosts only hides that" >&2
        exit 1
      fi

reboot:
  - name: every machine is rebooted
    run: fault reboot ${machines} --for 10s
  - name: the machines have started
    after: 1m
    run: ":"

harm: []
harmToUsers:
  - name: users are never without an answer for a minute
    points: 1
    always: traffic["users"].longestOutage < duration("1m")
