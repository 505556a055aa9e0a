# Requests that a real API server refuses or corrects, and a Namespace that a foreign finalizer keeps.
# Source: pkg/apis/core/validation/validation.go, pkg/registry/certificates, pkg/controller/namespace/deletion
ksim: 1
name: api-server-refusals
cluster: {topology: single, workers: 1, flags: {kube-apiserver: {service-node-port-range: 30000+100}}}
steps:
  - {at: 1s, run: 'create() { echo "{apiVersion: v1, $1}" | kubectl create -f -; }; kubectl create configmap c'}
  - {run: kubectl create configmap c --dry-run=server, exit: 1, output: already exists}
  - {run: kubectl get --raw /livez/nosuch, exit: 1, output: NotFound}
  - {run: "kubectl create service nodeport n --tcp 80; kubectl get service n", output: '80:30[01]\d\d/TCP'}
  - run: |
      create 'kind: Pod, metadata: {name: spaced}, spec: {containers: [{name: c, image: "nginx "}]}'
    exit: 1
    output: trailing whitespace
  - run: |
      create 'kind: ReplicationController, metadata: {name: r},
        spec: {selector: {a: ""}, template: {metadata: {labels: {b: c}}, spec: {containers: [{name: c, image: nginx}]}}}'
    exit: 1
    output: does not match template
  - run: |
      create 'kind: Pod, metadata: {name: gated}, spec: {schedulingGates: [{name: g}], containers: [{name: c, image: nginx}],
        affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}]}]}}}}'
      kubectl patch pod gated -p 'spec: {affinity: null}'
    exit: 1
    output: no additions/deletions
  - run: |
      openssl genrsa -out u.key 2048; openssl req -new -key u.key -subj /CN=u -out u.csr
      echo "{apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {name: u},
        spec: {request: $(base64 -w0 u.csr), signerName: a.io/b, usages: [client auth]}}" | kubectl create -f -
      kubectl patch csr u -p 'spec: {username: mallory}'
    output: no change
  - run: |
      create 'kind: Namespace, metadata: {name: held}, spec: {finalizers: [example.com/hold]}'
      kubectl delete namespace held --wait=false
      sleep 20
      kubectl get namespace held -o jsonpath='{.status.phase} {.spec.finalizers}'
    output: 'Terminating \["example.com/hold"\]'
  - {run: "kubectl label node worker-1 kubernetes.io/role=w node-role.kubernetes.io/w=; kubectl get node worker-1", output: 'Ready +w '}
  - {run: "kubectl run p --image nginx; sleep 10; kubectl get --raw /api/v1/nodes/worker-1/proxy/exec/default/p/p", exit: 1}
  - {run: "kubectl get --raw '/api/v1/nodes/worker-1/proxy/containerLogs/default/p/p?limitBytes=-1'", exit: any}
