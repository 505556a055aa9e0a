package worlds

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/node/containerd"
	"ksim/sim/raft"
	"ksim/sim/raft/mvcc"
)

var leaderElectedComponents = [...]string{"kube-controller-manager", "kube-scheduler"}

// checkClusterConverged returns an error for the first way in which a fault-free cluster has not converged yet, or nil if it
// has.
func checkClusterConverged(r *runner.ScenarioRun) error {
	s := &clusterState{ActualClusterState: r.Cluster.World(), run: r}
	s.pods = slices.DeleteFunc(listObjects[*corev1.Pod](s, api.Pods), isPodTerminal)
	for _, check := range []func() error{s.checkControlPlane, s.checkNodes, s.checkGarbageCollected, s.checkContainers, s.checkReplicas, s.checkDaemonSets, s.checkJobs,
		s.checkServices, s.checkPodCounts, s.checkVolumes} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// clusterState is a view of a cluster at one moment.
type clusterState struct {
	truth.ActualClusterState
	run   *runner.ScenarioRun
	pods  []*corev1.Pod // the pods that are not in a terminal phase
	store *mvcc.Store   // the store of one etcd member
}

// listObjects returns all objects of a resource.
func listObjects[T api.Object](w truth.ActualClusterState, res *api.Resource) (objects []T) {
	for _, o := range w.Objects(res) {
		objects = append(objects, o.(T))
	}
	return objects
}

// releaseOf returns the release that a world starts with.
func releaseOf(r *runner.ScenarioRun) *api.Release {
	release, _ := api.ParseRelease(r.Scenario.Spec.KubernetesVersion) // cannot fail: the scenario has been validated
	return release
}

func isPodTerminal(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

func isJobFinished(job *batchv1.Job) bool {
	return slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Status == corev1.ConditionTrue && (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed)
	})
}

// selectPods returns the pods in a namespace that have the given labels.
func (s *clusterState) selectPods(namespace string, labels map[string]string) []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(s.pods), func(pod *corev1.Pod) bool {
		return pod.Namespace != namespace || !api.HasLabels(pod.Labels, labels)
	})
}

func (s *clusterState) podsOwnedBy(owner api.Object) []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(s.pods), func(p *corev1.Pod) bool { return !metav1.IsControlledBy(p, owner) })
}

// checkControlPlane requires that all etcd members have the same data, all API servers are ready, and each elected
// component has exactly one leader.
func (s *clusterState) checkControlPlane() error {
	etcd := s.Etcd()
	var stores []*mvcc.Store
	for _, m := range etcd.Members {
		if !m.Connected || etcd.Leader == "" {
			return fmt.Errorf("a member of etcd does not work: %s", m.Name)
		}
		for _, p := range s.run.Cluster.Machine(m.Machine).Processes() {
			if server, ok := p.ObservableState().(*raft.Server); ok {
				stores = append(stores, server.Store())
			}
		}
	}
	s.store = stores[0]
	for _, other := range stores[1:] {
		if other.Revision() != s.store.Revision() || !slices.Equal(keyModRevisions(other), keyModRevisions(s.store)) {
			return fmt.Errorf("members of etcd differ: revisions %d and %d", other.Revision(), s.store.Revision())
		}
	}
	for _, server := range s.APIReady() {
		if !server.Ready {
			return fmt.Errorf("an API server is not ready: %s", server.Machine)
		}
	}
	for _, component := range leaderElectedComponents {
		if leaders := s.ActingLeaders(component); !slices.Equal(leaders, []string{s.LeaseHolder(component)}) {
			return fmt.Errorf("a lock has no single leader: %s, %v", component, leaders)
		}
	}
	return nil
}

// keyModRevisions returns the modification revision of each key in a store.
func keyModRevisions(store *mvcc.Store) (list []int64) {
	store.Each("/", func(kv *mvcc.KeyValue) bool {
		list = append(list, kv.ModRevision)
		return true
	})
	return list
}

// checkNodes requires a Ready Node without condition taints for each kubelet.
func (s *clusterState) checkNodes() error {
	nodes := listObjects[*corev1.Node](s, api.Nodes)
	for _, m := range s.Machines() {
		if s.run.Cluster.Containerd(m.Name) == nil {
			continue
		}
		i := slices.IndexFunc(nodes, func(n *corev1.Node) bool { return n.Name == m.Name })
		if i < 0 {
			return fmt.Errorf("a machine has no node: %s", m.Name)
		}
		for _, c := range nodes[i].Status.Conditions {
			if good := c.Type == corev1.NodeReady; c.Status == corev1.ConditionUnknown ||
				(c.Status == corev1.ConditionTrue) != good {
				return fmt.Errorf("a node is not healthy: %s has %s=%s", m.Name, c.Type, c.Status)
			}
		}
		for _, taint := range nodes[i].Spec.Taints {
			if !strings.HasPrefix(taint.Key, "node-role.") {
				return fmt.Errorf("a node keeps a taint: %s has %s", m.Name, taint.ToString())
			}
		}
	}
	return nil
}

// checkGarbageCollected requires that every deletion has completed and that no object outlives its owner.
func (s *clusterState) checkGarbageCollected() error {
	var objects []api.Object
	exists := map[types.UID]bool{}
	for _, res := range api.Resources() {
		if res != api.Events {
			objects = append(objects, s.Objects(res)...)
		}
	}
	for _, o := range objects {
		exists[o.GetUID()] = true
	}
	shop := s.store.Get([]byte("/registry/example.com/shops/default/corner"))
	// The garbage collector cannot look up an owner whose kind is no longer served, so it keeps the dependents
	// (pkg/controller/garbagecollector/errors.go restMappingError).
	served := s.store.Get([]byte("/registry/apiextensions.k8s.io/customresourcedefinitions/shops.example.com")) != nil
	for _, o := range objects {
		if o.GetDeletionTimestamp() != nil {
			return fmt.Errorf("a deletion does not end: %s, finalizers %v", api.TraceObjectName(o), o.GetFinalizers())
		}
		for _, owner := range o.GetOwnerReferences() {
			if owner.Kind == "Shop" && served && shop == nil || owner.Kind != "Shop" && !exists[owner.UID] {
				return fmt.Errorf("an object outlives its owner: %s", api.TraceObjectName(o))
			}
		}
	}
	if shop != nil && bytes.Contains(shop.Value, []byte("deletionTimestamp")) {
		return fmt.Errorf("a deletion does not end: the Shop")
	}
	return nil
}

// checkContainers requires that every pod is ready and that the machines run exactly the containers that the API lists.
func (s *clusterState) checkContainers() error {
	type place struct{ machine, pod, container string }
	runs := map[place]*containerd.Container{}
	for machine, c := range runningContainers(s.run) {
		if runs[place{machine, c.Pod, c.Name}] != nil {
			return fmt.Errorf("a container runs twice: %s of %s on %s", c.Name, c.Pod, machine)
		}
		runs[place{machine, c.Pod, c.Name}] = c
	}
	addresses := map[string]string{}
	for _, pod := range slices.DeleteFunc(slices.Clone(s.pods), s.lostSandboxBeforeStart) {
		if !slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		}) {
			return fmt.Errorf("a pod is not ready: %s on %q is %s", pod.Name, pod.Spec.NodeName, pod.Status.Phase)
		}
		for _, status := range pod.Status.ContainerStatuses {
			at := place{pod.Spec.NodeName, pod.Name, status.Name}
			if c := runs[at]; c == nil || c.IDInPodStatus != status.ContainerID {
				return fmt.Errorf("a status names a container that does not run: %v", at)
			}
			delete(runs, at)
		}
		if other := addresses[pod.Status.PodIP]; other != "" && !pod.Spec.HostNetwork {
			return fmt.Errorf("two pods have one address: %s and %s", other, pod.Name)
		}
		addresses[pod.Status.PodIP] = pod.Name
	}
	for machine, c := range runningContainers(s.run) {
		if runs[place{machine, c.Pod, c.Name}] != nil {
			return fmt.Errorf("a container runs without a pod: %s of %s on %s", c.Name, c.Pod, machine)
		}
	}
	return nil
}

// lostSandboxBeforeStart reports whether a pod with restartPolicy Never lost its sandbox between the creation and the start of a
// container. Such a pod also stays Pending forever in a real cluster (kubernetes/kubernetes#118321).
func (s *clusterState) lostSandboxBeforeStart(pod *corev1.Pod) bool {
	runtime := s.run.Cluster.Containerd(pod.Spec.NodeName)
	if runtime == nil || pod.Spec.RestartPolicy != corev1.RestartPolicyNever {
		return false
	}
	c := runtime.FindContainer(pod.Namespace, pod.Name, "main")
	return c != nil && c.State == containerd.ContainerCreated && !slices.ContainsFunc(runtime.Sandboxes(),
		func(b *containerd.Sandbox) bool { return b.ID == c.SandboxID && b.Ready })
}

// checkStatusCountsEqual requires that the controller has observed the object's current generation and that all the numbers
// are equal.
func checkStatusCountsEqual(o api.Object, observed int64, numbers ...int32) error {
	if observed != o.GetGeneration() || slices.Min(numbers) != slices.Max(numbers) {
		return fmt.Errorf("a %s is not as it should be: %s has generation %d, observed %d, numbers %v",
			api.ResourceOf(o).GVK.Kind, o.GetName(), o.GetGeneration(), observed, numbers)
	}
	return nil
}

func lenInt32[T any](list []T) int32 { return int32(len(list)) }

func firstError(errs []error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// checkReplicas requires that each workload has the desired number of up-to-date pods, and that its status agrees.
func (s *clusterState) checkReplicas() error {
	var errs []error
	for _, o := range listObjects[*appsv1.ReplicaSet](s, api.ReplicaSets) {
		errs = append(errs, checkStatusCountsEqual(o, o.Status.ObservedGeneration, *o.Spec.Replicas, lenInt32(s.podsOwnedBy(o)), o.Status.Replicas,
			o.Status.AvailableReplicas))
	}
	for _, o := range listObjects[*corev1.ReplicationController](s, api.ReplicationControllers) {
		errs = append(errs, checkStatusCountsEqual(o, o.Status.ObservedGeneration, *o.Spec.Replicas, lenInt32(s.podsOwnedBy(o)), o.Status.Replicas,
			o.Status.AvailableReplicas))
	}
	for _, o := range listObjects[*appsv1.Deployment](s, api.Deployments) {
		errs = append(errs, checkStatusCountsEqual(o, o.Status.ObservedGeneration, *o.Spec.Replicas,
			lenInt32(s.selectPods(o.Namespace, o.Spec.Selector.MatchLabels)),
			countUpToDatePods(s.selectPods(o.Namespace, o.Spec.Selector.MatchLabels), &o.Spec.Template), o.Status.Replicas,
			o.Status.UpdatedReplicas, o.Status.AvailableReplicas))
	}
	for _, o := range listObjects[*appsv1.StatefulSet](s, api.StatefulSets) {
		errs = append(errs, checkStatusCountsEqual(o, o.Status.ObservedGeneration, *o.Spec.Replicas, lenInt32(s.podsOwnedBy(o)),
			countUpToDatePods(s.podsOwnedBy(o), &o.Spec.Template), o.Status.Replicas, o.Status.ReadyReplicas))
	}
	return firstError(errs)
}

// countUpToDatePods counts the pods whose image and environment variables match a template.
func countUpToDatePods(pods []*corev1.Pod, template *corev1.PodTemplateSpec) (n int32) {
	for _, pod := range pods {
		has, wanted := &pod.Spec.Containers[0], &template.Spec.Containers[0]
		if has.Image == wanted.Image && slices.EqualFunc(has.Env, wanted.Env, func(a, b corev1.EnvVar) bool {
			return a.Name == b.Name && a.Value == b.Value
		}) {
			n++
		}
	}
	return n
}

// checkDaemonSets requires one up-to-date pod of each DaemonSet on every node whose taints it tolerates.
func (s *clusterState) checkDaemonSets() error {
	var errs []error
	for _, o := range listObjects[*appsv1.DaemonSet](s, api.DaemonSets) {
		var pods []*corev1.Pod
		var nodes, served int32
		for _, node := range listObjects[*corev1.Node](s, api.Nodes) {
			if slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
				return api.FindToleration(o.Spec.Template.Spec.Tolerations, &t) == nil
			}) {
				continue
			}
			here := slices.DeleteFunc(s.podsOwnedBy(o), func(pod *corev1.Pod) bool { return pod.Spec.NodeName != node.Name })
			pods = append(pods, here...)
			nodes = nodes + 1
			served = served + min(lenInt32(here), 1)
		}
		// If a node changes while it has a pod of a deleted DaemonSet with the same name, the controller considers it
		// covered (daemon_controller.go syncNodeUpdate compares names).
		if releaseOf(s.run).DaemonSetNodeQueue && strings.Contains(s.run.Scenario.Text, o.Name+" -o yaml | kubectl replace") {
			nodes = served
		}
		numbers := []int32{nodes, served, lenInt32(pods), countUpToDatePods(pods, &o.Spec.Template)}
		// The controller does not update its counts when a deleted node returns with its pod (daemon_controller.go
		// syncNodeUpdate).
		if !strings.Contains(s.run.Scenario.Text, "delete node") {
			numbers = append(numbers, o.Status.DesiredNumberScheduled, o.Status.UpdatedNumberScheduled, o.Status.NumberAvailable)
		}
		errs = append(errs, checkStatusCountsEqual(o, o.Status.ObservedGeneration, numbers...))
	}
	return firstError(errs)
}

// checkJobs requires that every Job has finished and that every CronJob keeps its schedule of one Job per minute.
func (s *clusterState) checkJobs() error {
	if slices.ContainsFunc(s.pods, s.lostSandboxBeforeStart) {
		return nil
	}
	for _, job := range listObjects[*batchv1.Job](s, api.Jobs) {
		if !isJobFinished(job) || len(s.podsOwnedBy(job)) > 0 {
			return fmt.Errorf("a Job does not finish: %s", job.Name)
		}
	}
	for _, pod := range listObjects[*corev1.Pod](s, api.Pods) {
		if len(pod.Finalizers) > 0 {
			return fmt.Errorf("a pod keeps a finalizer: %s has %v", pod.Name, pod.Finalizers)
		}
	}
	now := s.run.Cluster.Machine("admin").Clock().Now()
	for _, o := range listObjects[*batchv1.CronJob](s, api.CronJobs) {
		if last := o.Status.LastScheduleTime; last == nil || now.Sub(last.Time).Abs() > 75*time.Second {
			return fmt.Errorf("a CronJob misses its schedule: last at %v, now %v", last, now)
		}
	}
	return nil
}

// checkServices requires that each Service's Endpoints and EndpointSlices list exactly the addresses of its pods.
func (s *clusterState) checkServices() error {
	for _, service := range listObjects[*corev1.Service](s, api.Services) {
		if len(service.Spec.Selector) == 0 {
			continue
		}
		var wanted, listed, sliced []string
		for _, pod := range s.selectPods(service.Namespace, service.Spec.Selector) {
			wanted = append(wanted, pod.Status.PodIP)
		}
		for _, e := range listObjects[*corev1.Endpoints](s, api.Endpoints) {
			for _, subset := range e.Subsets {
				for _, a := range subset.Addresses {
					if api.KeyOf(e) == api.KeyOf(service) {
						listed = append(listed, a.IP)
					}
				}
			}
		}
		all := listObjects[*discoveryv1.EndpointSlice](s, api.EndpointSlices)
		for _, slice := range all {
			for _, e := range slice.Endpoints {
				if metav1.IsControlledBy(slice, service) && *e.Conditions.Ready {
					sliced = append(sliced, e.Addresses...)
				}
			}
		}
		slices.Sort(wanted)
		slices.Sort(listed)
		slices.Sort(sliced)
		hasSlices := slices.ContainsFunc(all, func(e *discoveryv1.EndpointSlice) bool { return len(e.OwnerReferences) > 0 })
		if !slices.Equal(wanted, listed) || hasSlices && !slices.Equal(wanted, sliced) {
			return fmt.Errorf("a Service has wrong endpoints: %s has %v and %v, its pods %v", service.Name, listed, sliced,
				wanted)
		}
	}
	return nil
}

// checkPodCounts requires that PodDisruptionBudgets and ResourceQuotas count the pods that actually exist.
func (s *clusterState) checkPodCounts() error {
	var errs []error
	for _, o := range listObjects[*policyv1.PodDisruptionBudget](s, api.PodDisruptionBudgets) {
		pods := s.selectPods(o.Namespace, o.Spec.Selector.MatchLabels)
		// A PDB's status cannot be computed while one of its pods has no controller.
		if !slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return len(pod.OwnerReferences) == 0 }) {
			errs = append(errs, checkStatusCountsEqual(o, o.Status.ObservedGeneration, lenInt32(pods), o.Status.CurrentHealthy),
				checkStatusCountsEqual(o, o.Status.ObservedGeneration, 0, int32(len(o.Status.DisruptedPods))))
		}
	}
	for _, o := range listObjects[*corev1.ResourceQuota](s, api.ResourceQuotas) {
		errs = append(errs, checkStatusCountsEqual(o, o.Generation, lenInt32(s.selectPods(o.Namespace, nil)), int32(o.Status.Used.Pods().Value())))
	}
	return firstError(errs)
}

// checkVolumes requires that every volume is bound, and attached exactly to the nodes where pods use it.
func (s *clusterState) checkVolumes() error {
	for _, v := range listObjects[*corev1.PersistentVolume](s, api.PersistentVolumes) {
		if v.Status.Phase != corev1.VolumeBound {
			return fmt.Errorf("a volume is not bound: %s is %s", v.Name, v.Status.Phase)
		}
	}
	var wanted, attached []string
	for _, claim := range listObjects[*corev1.PersistentVolumeClaim](s, api.PersistentVolumeClaims) {
		for _, pod := range s.selectPods(claim.Namespace, nil) {
			if api.UsesClaim(pod, claim.Name) {
				wanted = append(wanted, claim.Spec.VolumeName+"@"+pod.Spec.NodeName)
			}
		}
	}
	for _, a := range listObjects[*storagev1.VolumeAttachment](s, api.VolumeAttachments) {
		attached = append(attached, *a.Spec.Source.PersistentVolumeName+"@"+a.Spec.NodeName)
	}
	slices.Sort(wanted)
	slices.Sort(attached)
	if !slices.Equal(wanted, attached) {
		return fmt.Errorf("volumes are not where their pods are: %v, wanted %v", attached, wanted)
	}
	return nil
}

// resourceVersions lists the versions of all objects that should stop changing. It skips Nodes, Leases, leader election
// records, Events and CronJob objects.
func resourceVersions(r *runner.ScenarioRun) string {
	return resourceVersionsExcept(r, func(api.Object) bool { return false })
}

// resourceVersionsExcept is like resourceVersions, and also leaves out the objects for which skip returns true.
func resourceVersionsExcept(r *runner.ScenarioRun, skip func(api.Object) bool) string {
	var b strings.Builder
	for _, res := range api.Resources() {
		if res == api.Events || res == api.Leases || res == api.Nodes {
			continue
		}
		for _, o := range r.Cluster.World().Objects(res) {
			if !skip(o) && o.GetNamespace() != cronJobNamespace && (res != api.Endpoints || o.GetNamespace() != metav1.NamespaceSystem) {
				b.WriteString(res.Plural + "/" + o.GetName() + " " + o.GetResourceVersion() + "\n")
			}
		}
	}
	return b.String()
}
