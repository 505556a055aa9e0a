# One valid object of each kind. The generator changes one field at a time.
---
apiVersion: v1
kind: Pod
spec:
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  activeDeadlineSeconds: 600
  dnsPolicy: ClusterFirst
  hostname: h
  nodeSelector: {disk: ssd}
  securityContext:
    runAsUser: 1000
    fsGroup: 2000
    seccompProfile: {type: RuntimeDefault}
  tolerations:
  - {key: k, operator: Equal, value: v, effect: NoExecute, tolerationSeconds: 60}
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
        - matchExpressions:
          - key: zone
            operator: In
            values: [a]
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 10
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {app: web}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: web}
  initContainers:
  - name: i
    image: busybox
    command: [sh, -c, 'true']
  containers:
  - name: c
    image: nginx:1.27
    imagePullPolicy: IfNotPresent
    ports:
    - {name: http, containerPort: 80, protocol: TCP}
    env:
    - {name: A, value: a}
    - name: B
      valueFrom:
        fieldRef: {fieldPath: metadata.name}
    - name: C
      valueFrom:
        secretKeyRef: {name: s, key: k}
    envFrom:
    - configMapRef: {name: cm}
    resources:
      requests: {cpu: 100m, memory: 64Mi}
      limits: {cpu: '1', memory: 128Mi}
    livenessProbe:
      httpGet: {path: /, port: http}
      periodSeconds: 5
      failureThreshold: 3
    readinessProbe:
      tcpSocket: {port: 80}
      successThreshold: 1
    lifecycle:
      preStop:
        exec:
          command: [sleep, '5']
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop: [ALL]
    volumeMounts:
    - {name: e, mountPath: /e}
    - {name: cm, mountPath: /cm, subPath: k, readOnly: true}
  volumes:
  - name: e
    emptyDir: {sizeLimit: 1Gi}
  - name: cm
    configMap:
      name: cm
      defaultMode: 420
      items:
      - {key: k, path: k}
  - name: h
    hostPath: {path: /var/log, type: Directory}
  - name: p
    persistentVolumeClaim: {claimName: d}
  - name: s
    secret: {secretName: s}
---
apiVersion: apps/v1
kind: Deployment
spec:
  replicas: 3
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: c
        image: nginx:1.27
        ports:
        - {name: http, containerPort: 80}
        resources:
          requests: {cpu: 100m}
          limits: {memory: 128Mi}
  minReadySeconds: 5
  progressDeadlineSeconds: 60
  revisionHistoryLimit: 3
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 25%}
---
apiVersion: apps/v1
kind: ReplicaSet
spec:
  replicas: 3
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: c
        image: nginx:1.27
        ports:
        - {name: http, containerPort: 80}
        resources:
          requests: {cpu: 100m}
          limits: {memory: 128Mi}
---
apiVersion: apps/v1
kind: StatefulSet
spec:
  replicas: 3
  serviceName: web
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: c
        image: nginx:1.27
        ports:
        - {name: http, containerPort: 80}
        resources:
          requests: {cpu: 100m}
          limits: {memory: 128Mi}
  podManagementPolicy: OrderedReady
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 1}
  volumeClaimTemplates:
  - metadata: {name: d}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 1Gi}
---
apiVersion: apps/v1
kind: DaemonSet
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: c
        image: nginx:1.27
        ports:
        - {name: http, containerPort: 80}
        resources:
          requests: {cpu: 100m}
          limits: {memory: 128Mi}
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 1}
---
apiVersion: batch/v1
kind: Job
spec:
  completions: 3
  parallelism: 2
  backoffLimit: 2
  activeDeadlineSeconds: 100
  ttlSecondsAfterFinished: 100
  completionMode: Indexed
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: c
        image: nginx:1.27
        ports:
        - {name: http, containerPort: 80}
        resources:
          requests: {cpu: 100m}
          limits: {memory: 128Mi}
---
apiVersion: batch/v1
kind: CronJob
spec:
  schedule: '*/5 * * * *'
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 60
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: OnFailure
          containers:
          - name: c
            image: nginx:1.27
            ports:
            - {name: http, containerPort: 80}
            resources:
              requests: {cpu: 100m}
              limits: {memory: 128Mi}
---
apiVersion: v1
kind: Service
spec:
  type: NodePort
  selector: {app: web}
  sessionAffinity: ClientIP
  externalTrafficPolicy: Local
  ports:
  - {name: http, port: 80, targetPort: http, protocol: TCP}
  - {name: b, port: 81, targetPort: 8081}
---
apiVersion: v1
kind: Endpoints
subsets:
- addresses:
  - {ip: 10.1.2.3, hostname: h}
  ports:
  - {name: http, port: 80, protocol: TCP}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
addressType: IPv4
endpoints:
- addresses: [10.1.2.3]
  conditions: {ready: true}
  nodeName: n1
ports:
- {name: http, port: 80, protocol: TCP}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
spec:
  ingressClassName: nginx
  tls:
  - hosts: [a.example.com]
    secretName: s
  rules:
  - host: a.example.com
    http:
      paths:
      - path: /a
        pathType: Prefix
        backend:
          service:
            name: web
            port: {number: 80}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
spec:
  podSelector:
    matchLabels: {app: web}
  policyTypes: [Ingress, Egress]
  ingress:
  - from:
    - podSelector:
        matchLabels: {app: web}
    ports:
    - {port: 80, protocol: TCP}
  egress:
  - to:
    - ipBlock:
        cidr: 10.0.0.0/8
        except: [10.1.0.0/16]
    ports:
    - {port: 100, endPort: 200}
---
apiVersion: v1
kind: ConfigMap
data: {k: v}
binaryData: {b: AAEC}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/basic-auth
data: {username: YQ==}
stringData: {note: b}
---
apiVersion: v1
kind: ServiceAccount
automountServiceAccountToken: false
imagePullSecrets:
- {name: s}
---
apiVersion: v1
kind: Namespace
metadata:
  labels: {pod-security.kubernetes.io/enforce: baseline}
---
apiVersion: v1
kind: Node
spec:
  podCIDR: 10.244.9.0/24
  providerID: x://a
  taints:
  - {key: k, value: v, effect: NoSchedule}
---
apiVersion: v1
kind: PersistentVolume
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  storageClassName: local
  volumeMode: Filesystem
  local: {path: /d}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions:
        - key: h
          operator: In
          values: [a]
---
apiVersion: v1
kind: PersistentVolumeClaim
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: local
  volumeMode: Filesystem
  resources:
    requests: {storage: 1Gi}
  selector:
    matchLabels: {app: web}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
provisioner: example.com/x
parameters: {type: ssd}
reclaimPolicy: Delete
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  minReplicas: 2
  maxReplicas: 5
  metrics:
  - type: Resource
    resource:
      name: cpu
      target: {type: Utilization, averageUtilization: 50}
  behavior:
    scaleDown:
      stabilizationWindowSeconds: 60
      policies:
      - {type: Pods, value: 1, periodSeconds: 60}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
spec:
  minAvailable: 2
  selector:
    matchLabels: {app: web}
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
rules:
- apiGroups: ['']
  resources: [pods]
  verbs: [get]
  resourceNames: [a]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: r}
subjects:
- {kind: ServiceAccount, name: sa, namespace: x}
- {kind: User, name: u}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
rules:
- apiGroups: ['']
  resources: [nodes]
  verbs: [get]
- nonResourceURLs: [/healthz]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects:
- {kind: ServiceAccount, name: sa, namespace: x}
---
apiVersion: v1
kind: ResourceQuota
spec:
  hard: {pods: '10', requests.cpu: '2'}
  scopes: [NotTerminating]
---
apiVersion: v1
kind: LimitRange
spec:
  limits:
  - type: Container
    max: {cpu: '2'}
    min: {cpu: 10m}
    default: {cpu: 500m}
    defaultRequest: {cpu: 100m}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, value: 1000, preemptionPolicy: Never, description: d}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
spec: {holderIdentity: a, leaseDurationSeconds: 15, leaseTransitions: 1}
