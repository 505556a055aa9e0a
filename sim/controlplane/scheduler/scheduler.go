package scheduler

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/scheduler/cache"
	fwk "ksim/sim/controlplane/scheduler/framework"
	"ksim/sim/controlplane/scheduler/plugins"
	"ksim/sim/controlplane/scheduler/queue"
)

// defaultSchedulerName is the spec.schedulerName of the pods that this scheduler handles.
const defaultSchedulerName = corev1.DefaultSchedulerName

// Options holds the scheduler's settings from flags and the configuration file, and the host that it runs on.
type Options struct {
	Host                     string
	PercentageOfNodesToScore int // 0 selects a percentage based on the cluster's size
	PodInitialBackoff        time.Duration
	PodMaxBackoff            time.Duration
	// PodMaxInUnschedulablePods is how long an unschedulable pod waits for a cluster event before it is retried anyway.
	PodMaxInUnschedulablePods time.Duration
	RateLimit                 controlplane.RateLimit // limit for API requests; Events have a separate limit of the same size
	// WorstPlacement, if not nil, decides between the nodes that a real scheduler could choose.
	WorstPlacement *WorstPlacement
	// Exit terminates the process.
	Exit func(status int, why string)
}

func defaultOptions(f *fwk.Features) Options {
	return Options{
		PodInitialBackoff: queue.DefaultPodInitialBackoff, PodMaxBackoff: queue.DefaultPodMaxBackoff,
		PodMaxInUnschedulablePods: f.PodMaxInUnschedulablePods,
		// 50 QPS and a burst of 100, the defaults in apis/config/v1/defaults.go.
		RateLimit: controlplane.RateLimit{QPS: 50_000, Burst: 100},
	}
}

// Scheduler watches for unscheduled pods and assigns them to nodes.
//
// Models kube-scheduler's Scheduler (pkg/scheduler/scheduler.go, schedule_one.go, v1.36). Leaves out: retries of a failed
// patch of a pod's status, which releases since v1.25 make.
type Scheduler struct {
	client   api.Client
	scope    *sim.Scope
	kernel   *sim.Kernel
	release  *api.Release
	features *fwk.Features
	options  Options
	random   *sim.RandomStream
	recorder *eventRecorder
	now      func() time.Time // reads the machine's wall clock

	cache     *cache.Cache
	queue     *queue.PriorityQueue
	framework *fwk.Framework
	informers informers

	claimCache  *assumeCache[*corev1.PersistentVolumeClaim]
	volumeCache *assumeCache[*corev1.PersistentVolume]
	volumeIndex controlplane.VolumeIndex

	nextStartNodeIndex int
	tieBreakCounter    int
	lastFilterStatuses fwk.NodeToStatus // filter results of the last cycle
	feasibleNodes      []*fwk.NodeInfo
	freeBindRequests   sim.FreeList[bindRequest]

	preemptionsByPod       map[types.UID]*pendingPreemption
	lastFailureMessage     map[types.UID]string // the last FailedScheduling message traced for each pod
	leadingSince           sim.Time
	becameLeaderTraceEvent sim.EventID
}

type informers struct {
	pods                   *controlplane.Informer[*corev1.Pod]
	nodes                  *controlplane.Informer[*corev1.Node]
	namespaces             *controlplane.Informer[*corev1.Namespace]
	services               *controlplane.Informer[*corev1.Service]
	replicationControllers *controlplane.Informer[*corev1.ReplicationController]
	replicaSets            *controlplane.Informer[*appsv1.ReplicaSet]
	statefulSets           *controlplane.Informer[*appsv1.StatefulSet]
	pdbs                   *controlplane.Informer[*policyv1.PodDisruptionBudget]
	claims                 *controlplane.Informer[*corev1.PersistentVolumeClaim]
	storageClasses         *controlplane.Informer[*storagev1.StorageClass]
	volumes                *controlplane.Informer[*corev1.PersistentVolume]

	servicesBySelector *controlplane.SelectorIndex[*corev1.Service]
	pdbsBySelector     *controlplane.SelectorIndex[*policyv1.PodDisruptionBudget]
}

// New returns a scheduler for a release. Call Start to start its informers, then Run to schedule pods. Bindings, status
// updates and preemptions share one rate limit, which bounds scheduling throughput in a large cluster. Events use a
// separate client (cmd/kube-scheduler/app/options/options.go createClients, v1.36).
func New(client api.Client, release *api.Release, options Options, now func() time.Time) *Scheduler {
	scope := client.Scope()
	delays := options.RateLimit.NewDelayLog(scope, "kube-scheduler", "")
	s := &Scheduler{client: controlplane.WithLoggedRateLimit(client, options.RateLimit, delays), scope: scope, kernel: scope.Kernel(),
		release: release, features: fwk.FeaturesOf(release),
		options: options, random: scope.Rand(scope.Path() + "/scheduling"), now: now,
		preemptionsByPod: map[types.UID]*pendingPreemption{}, lastFailureMessage: map[types.UID]string{}}
	s.recorder = newEventRecorder(s, controlplane.WithRateLimit(client, options.RateLimit))
	s.cache = cache.New(s.features)
	s.initInformers(client)
	s.claimCache = newAssumeCache(s.informers.claims)
	s.volumeIndex = controlplane.AddVolumeIndex(s.informers.volumes.Store)
	s.volumeCache = newAssumeCache(s.informers.volumes)
	s.framework = fwk.New(s.cache, s.listers())
	s.framework.RegisterPlugins(slices.DeleteFunc(plugins.DefaultPlugins(s.framework, s.features), func(p fwk.WeightedPlugin) bool {
		return s.kernel.Broken(p.Plugin.Name())
	})...)
	s.queue = queue.New(queue.Config{Scope: scope, Features: s.features, PodInitialBackoff: options.PodInitialBackoff,
		PodMaxBackoff: options.PodMaxBackoff, PodMaxInUnschedulablePods: options.PodMaxInUnschedulablePods,
		PreEnqueuePlugins: s.framework.PreEnqueuePlugins(), EnqueueExtensions: s.framework.EnqueueExtensions()})
	s.addEventHandlers()
	return s
}

func (s *Scheduler) initInformers(client api.Client) {
	if !s.release.WatchListClient {
		client = s.client
	}
	inf := &s.informers
	inf.pods = controlplane.NewInformer[*corev1.Pod](client, controlplane.InformerConfig{Resource: api.Pods,
		// Terminated pods use no resources, so they are not watched (pkg/scheduler/scheduler.go newPodInformer).
		Fields: fields.AndSelectors(fields.OneTermNotEqualSelector("status.phase", string(corev1.PodSucceeded)),
			fields.OneTermNotEqualSelector("status.phase", string(corev1.PodFailed)))})
	inf.nodes = newInformer[*corev1.Node](client, api.Nodes)
	inf.namespaces = newInformer[*corev1.Namespace](client, api.Namespaces)
	inf.services = newInformer[*corev1.Service](client, api.Services)
	inf.servicesBySelector = inf.services.AddSelectorIndex(func(service *corev1.Service) (map[string]string, bool) {
		return service.Spec.Selector, len(service.Spec.Selector) > 0
	})
	inf.replicationControllers = newInformer[*corev1.ReplicationController](client, api.ReplicationControllers)
	inf.replicaSets = newInformer[*appsv1.ReplicaSet](client, api.ReplicaSets)
	inf.statefulSets = newInformer[*appsv1.StatefulSet](client, api.StatefulSets)
	inf.pdbs = newInformer[*policyv1.PodDisruptionBudget](client, api.PodDisruptionBudgets)
	inf.pdbsBySelector = inf.pdbs.AddSelectorIndex(func(budget *policyv1.PodDisruptionBudget) (map[string]string, bool) {
		return api.RequiredLabels(budget.Spec.Selector), budget.Spec.Selector != nil
	})
	inf.claims = newInformer[*corev1.PersistentVolumeClaim](client, api.PersistentVolumeClaims)
	inf.storageClasses = newInformer[*storagev1.StorageClass](client, api.StorageClasses)
	inf.volumes = newInformer[*corev1.PersistentVolume](client, api.PersistentVolumes)
}

func newInformer[T api.Object](client api.Client, r *api.Resource) *controlplane.Informer[T] {
	return controlplane.NewInformer[T](client, controlplane.InformerConfig{Resource: r})
}

// Start starts the informers and blocks until all have synced. It has no timeout.
func (s *Scheduler) Start(p *sim.Proc) {
	inf := &s.informers
	inf.nodes.Start() // start with nodes, so that they are cached before their pods arrive
	inf.pods.Start()
	inf.namespaces.Start()
	inf.services.Start()
	inf.replicationControllers.Start()
	inf.replicaSets.Start()
	inf.statefulSets.Start()
	inf.pdbs.Start()
	inf.claims.Start()
	inf.storageClasses.Start()
	inf.volumes.Start()
	controlplane.WaitForSync(p, inf.nodes, inf.pods, inf.namespaces, inf.services, inf.replicationControllers, inf.replicaSets,
		inf.statefulSets, inf.pdbs, inf.claims, inf.storageClasses, inf.volumes)
}

// Run schedules pods one at a time and never returns. The trace attributes the wait of already queued pods to this
// scheduler becoming leader.
func (s *Scheduler) Run(p *sim.Proc) {
	s.leadingSince, s.becameLeaderTraceEvent = p.Now(), s.kernel.Cause()
	s.queue.Run()
	for {
		s.scheduleOne(p, s.queue.Pop(p))
		p.Sleep(schedulingCycleDuration)
	}
}

// schedulingCycleDuration is an estimate of the duration of one scheduling cycle; not measured. It allows hundreds of pods per
// second, like a real scheduler.
const schedulingCycleDuration = time.Millisecond

// listers returns the functions through which plugins access the informers, the queue and the clock.
func (s *Scheduler) listers() *fwk.Listers {
	inf := &s.informers
	return &fwk.Listers{
		Services: func(pod *corev1.Pod) []*corev1.Service {
			return inf.servicesBySelector.Candidates(pod.Namespace, pod.Labels)
		},
		ReplicationController: newInformerGetter(inf.replicationControllers),
		ReplicaSet:            newInformerGetter(inf.replicaSets),
		StatefulSet:           newInformerGetter(inf.statefulSets),
		Namespaces:            inf.namespaces.List,
		Namespace: func(name string) *corev1.Namespace {
			namespace, _ := inf.namespaces.GetByName("", name)
			return namespace
		},
		PodDisruptionBudgets: func(pod *corev1.Pod) []*policyv1.PodDisruptionBudget {
			return inf.pdbsBySelector.Candidates(pod.Namespace, pod.Labels)
		},
		PersistentVolumeClaim: s.claimCache.get,
		CandidateVolumes:      s.candidateVolumes,
		PersistentVolume:      func(name string) *corev1.PersistentVolume { return s.volumeCache.get("", name) },
		StorageClass: func(name string) *storagev1.StorageClass {
			class, _ := inf.storageClasses.GetByName("", name)
			return class
		},
		NominatedPodsOnNode: func(node string) []*fwk.PodInfo { return s.queue.NominatedPodsForNode(node) },
		IsPreempting:        s.isRunningPreemption,
		RandomIntBelow:      s.random.IntN,
		Now:                 func() int64 { return s.now().UnixNano() },
	}
}

func newInformerGetter[T api.Object](inf *controlplane.Informer[T]) func(namespace, name string) T {
	return func(namespace, name string) T {
		object, _ := inf.GetByName(namespace, name)
		return object
	}
}
