# Valid objects of less common kinds, and other forms of the common ones. Use them with generate -objects.
---
apiVersion: v1
kind: Pod
spec:
  serviceAccountName: default
  restartPolicy: OnFailure
  hostNetwork: true
  dnsPolicy: None
  dnsConfig: {nameservers: [10.1.2.3], searches: [example.com], options: [{name: ndots, value: "2"}]}
  hostAliases: [{ip: 10.1.2.3, hostnames: [db]}]
  subdomain: web
  readinessGates: [{conditionType: example.com/ready}]
  imagePullSecrets: [{name: s}]
  securityContext: {runAsNonRoot: true, supplementalGroups: [4], sysctls: [{name: kernel.shm_rmid_forced, value: "1"}]}
  affinity:
    nodeAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - {weight: 1, preference: {matchFields: [{key: metadata.name, operator: In, values: [n1]}]}}
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - {topologyKey: zone, namespaces: [db], labelSelector: {matchExpressions: [{key: app, operator: Exists}]}}
  initContainers:
  - name: i
    image: envoy
    restartPolicy: Always
    startupProbe: {grpc: {port: 9000}, initialDelaySeconds: 1, timeoutSeconds: 1}
  containers:
  - name: c
    image: nginx
    workingDir: /w
    terminationMessagePolicy: FallbackToLogsOnError
    ports: [{containerPort: 53, hostPort: 53, protocol: UDP}]
    env:
    - {name: A, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}}
    - {name: B, valueFrom: {configMapKeyRef: {name: cm, key: k, optional: true}}}
    envFrom: [{prefix: P_, secretRef: {name: s}}]
    resources: {limits: {memory: 1Gi, example.com/gpu: "1", ephemeral-storage: 1Gi}}
    livenessProbe: {exec: {command: ["true"]}, terminationGracePeriodSeconds: 5}
    readinessProbe: {httpGet: {port: 80, scheme: HTTPS, httpHeaders: [{name: X-A, value: b}]}}
    lifecycle: {postStart: {httpGet: {port: 80}}, preStop: {sleep: {seconds: 5}}}
    securityContext: {privileged: true, seccompProfile: {type: Localhost, localhostProfile: a.json}}
    volumeMounts: [{name: p, mountPath: /p, mountPropagation: Bidirectional}, {name: d, mountPath: /d, subPathExpr: $(A)}]
    volumeDevices: [{name: e, devicePath: /dev/e}]
  volumes:
  - name: p
    projected:
      sources:
      - serviceAccountToken: {path: token, expirationSeconds: 3600}
      - secret: {name: s, items: [{key: k, path: k, mode: 256}]}
  - {name: d, downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}}
  - {name: e, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}
  - {name: f, nfs: {server: nfs, path: /x}}
  - {name: g, csi: {driver: example.com}}
---
apiVersion: v1
kind: Service
spec:
  type: LoadBalancer
  selector: {app: web}
  externalIPs: [192.0.2.7]
  loadBalancerSourceRanges: [192.0.2.0/24]
  loadBalancerClass: example.com/lb
  allocateLoadBalancerNodePorts: false
  internalTrafficPolicy: Local
  ipFamilyPolicy: SingleStack
  ipFamilies: [IPv4]
  sessionAffinity: ClientIP
  sessionAffinityConfig: {clientIP: {timeoutSeconds: 60}}
  ports: [{port: 53, protocol: UDP, appProtocol: dns}]
---
apiVersion: batch/v1
kind: Job
spec:
  completions: 5
  completionMode: Indexed
  backoffLimitPerIndex: 1
  maxFailedIndexes: 2
  suspend: true
  podFailurePolicy:
    rules:
    - {action: FailIndex, onExitCodes: {containerName: c, operator: In, values: [1, 2]}}
    - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
  template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox}]}}
---
apiVersion: apps/v1
kind: StatefulSet
spec:
  selector: {matchExpressions: [{key: app, operator: In, values: [web]}]}
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  ordinals: {start: 1}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx}]}}
---
apiVersion: v1
kind: ReplicationController
spec:
  replicas: 2
  selector: {app: web}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx}]}}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/dockerconfigjson
immutable: true
data: {.dockerconfigjson: e30=}
---
apiVersion: v1
kind: PersistentVolume
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteMany]
  mountOptions: [hard]
  claimRef: {namespace: db, name: data}
  csi: {driver: example.com, volumeHandle: h, volumeAttributes: {a: b}, nodeStageSecretRef: {name: s, namespace: db}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: web}
  maxReplicas: 5
  metrics:
  - {type: Pods, pods: {metric: {name: rps}, target: {type: AverageValue, averageValue: "10"}}}
  - {type: External, external: {metric: {name: queue, selector: {matchLabels: {q: a}}}, target: {type: Value, value: "30"}}}
  - {type: Object, object: {describedObject: {kind: Service, name: web}, metric: {name: hits}, target: {type: Value, value: "1"}}}
  behavior: {scaleUp: {selectPolicy: Min, policies: [{type: Percent, value: 100, periodSeconds: 15}]}}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
spec: {controller: example.com/ingress, parameters: {apiGroup: example.com, kind: Settings, name: a, scope: Namespace, namespace: db}}
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
handler: runsc
overhead: {podFixed: {cpu: 100m}}
scheduling: {nodeSelector: {sandbox: "yes"}, tolerations: [{key: sandbox, operator: Exists}]}
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
spec: {attachRequired: false, fsGroupPolicy: File, volumeLifecycleModes: [Persistent], tokenRequests: [{audience: a, expirationSeconds: 600}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
webhooks:
- name: check.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Ignore
  timeoutSeconds: 1
  namespaceSelector: {matchLabels: {checked: "yes"}}
  clientConfig: {service: {namespace: db, name: hook, path: /check, port: 443}}
  rules: [{apiGroups: [example.com], apiVersions: [v1], operations: [CREATE], resources: [widgets], scope: Namespaced}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
webhooks:
- name: change.example.com
  admissionReviewVersions: [v1]
  sideEffects: NoneOnDryRun
  failurePolicy: Ignore
  reinvocationPolicy: IfNeeded
  matchPolicy: Exact
  clientConfig: {url: "https://127.0.0.1:1/change"}
  rules: [{apiGroups: [example.com], apiVersions: ["*"], operations: [UPDATE], resources: [widgets/status]}]
