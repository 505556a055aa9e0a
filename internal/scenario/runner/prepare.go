package runner

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
)

// How long Prepare waits for the cluster to become ready, and then for the manifests' pods to run.
const (
	clusterReadyTimeout = 15 * time.Minute
	podsReadyTimeout    = 5 * time.Minute
)

// readyPollInterval is how often Prepare checks whether the cluster is ready. A heuristic: it keeps the overhead low
// for large clusters.
const readyPollInterval = 20 * time.Millisecond

// podsPerExtraPollInterval slows down Prepare's polling in large clusters: every this many pods add one readyPollInterval. A
// heuristic: with fewer pods, polling costs less than the simulation itself.
const podsPerExtraPollInterval = 1000

// maxStartJitter bounds a random delay between the cluster becoming ready and the manifests being applied. Without it,
// every run would hit the node monitor and the heartbeats in the same phase, and failure detection times would barely
// vary. A heuristic: it equals the kubelet heartbeat period, the longest loop with which a scenario could synchronize.
const maxStartJitter = 10 * time.Second

// writeFiles writes the scenario's files and manifests to the machines' disks.
func (r *ScenarioRun) writeFiles() error {
	for _, machine := range slices.Sorted(maps.Keys(r.Scenario.Files)) {
		files := r.Scenario.Files[machine]
		for _, name := range slices.Sorted(maps.Keys(files)) {
			full := scenario.FilePath(name)
			if err := r.Cluster.Machine(machine).Disk().WriteFileSync(full, []byte(files[name].Text)); err != nil {
				return fmt.Errorf("%s on %s: %w", full, machine, err)
			}
		}
	}
	for _, m := range r.Scenario.Bundle {
		full := path.Join(scenario.ManifestDir, m.Name)
		if err := r.Cluster.Machine(spec.AdminMachineName).Disk().WriteFileSync(full, []byte(m.Text)); err != nil {
			return fmt.Errorf("%s: %w", full, err)
		}
	}
	return nil
}

// Prepare advances the run to time zero of the scenario: the cluster is ready, the manifests are applied, and each of
// their pods is running or unschedulable. It waits at most five minutes for those pods.
func (r *ScenarioRun) Prepare() error {
	r.Start = sim.Time(1 << 62) // placeholder until time zero is known, so that all earlier times are negative
	if err := r.waitUntilReady(clusterReadyTimeout, r.unmetReadinessChecks); err != nil {
		return err
	}
	if err := r.prepareSystemPods(); err != nil {
		return err
	}
	if err := r.applyStartJitter(); err != nil {
		return err
	}
	if err := r.awaitRestoredPods(); err != nil {
		return err
	}
	if err := r.applyCopyManifests(); err != nil {
		return err
	}
	r.manifestObjects = r.Scenario.ManifestObjects()
	if len(r.manifestObjects) > 0 {
		if err := r.applyManifests(); err != nil {
			return err
		}
		var stuck *ClusterNotReadyError
		if err := r.waitUntilReady(podsReadyTimeout, r.pendingManifestPods); err != nil && !errors.As(err, &stuck) {
			return err
		}
	}
	if late, err := r.runUntilConfiguredStart(); err != nil {
		return err
	} else if late {
		return r.Prepare()
	}
	r.Start = r.Kernel.Now()
	r.Kernel.RunExternalAction(func() {
		r.scope.Emit(
			sim.Event{Level: sim.LevelSignificant, Reason: "Ready", Object: "scenario/" + r.Scenario.Name, Message: r.describeInitialLeaders()},
		)
		r.startProbes()
	})
	r.beginPhase()
	r.replayClientMessages(r.Scenario.Messages)
	return nil
}

// waitUntilReady runs the simulation until missing returns an empty list. It returns a *ClusterNotReadyError if that takes longer
// than within.
func (r *ScenarioRun) waitUntilReady(within time.Duration, missing func() []string) error {
	begin := r.Kernel.Now()
	deadline := begin.Add(within)
	seen, next := uint64(0), begin
	lacks := missing()
	for len(lacks) > 0 {
		at, more := r.Kernel.NextEventTime()
		if !more || at > deadline {
			return &ClusterNotReadyError{within, lacks}
		}
		if _, err := r.Kernel.Step(); err != nil {
			return err
		}
		if err := r.reportProgress(); err != nil {
			return err
		}
		if total := r.actualClusterState.ChangeCounters().Total; total != seen && r.Kernel.Now() >= next {
			// Each poll scans all pods, so poll less often when there are many.
			seen, next = total, r.Kernel.Now().Add(readyPollInterval*time.Duration(1+len(r.actualClusterState.Objects(api.Pods))/podsPerExtraPollInterval))
			lacks = missing()
		}
	}
	return nil
}

// applyStartJitter runs the cluster for a random time of up to maxStartJitter, and then waits until it is ready again
// if necessary.
func (r *ScenarioRun) applyStartJitter() error {
	if err := r.runEventsUntil(r.Kernel.Now().Add(r.Kernel.Rand("scenario").Between(0, maxStartJitter))); err != nil {
		return err
	}
	return r.waitUntilReady(clusterReadyTimeout, r.unmetReadinessChecks)
}

// runEventsUntil executes all simulation events up to and including the given kernel time.
func (r *ScenarioRun) runEventsUntil(to sim.Time) error {
	for at, more := r.Kernel.NextEventTime(); more && at <= to; at, more = r.Kernel.NextEventTime() {
		if _, err := r.Kernel.Step(); err != nil {
			return err
		}
		if err := r.reportProgress(); err != nil {
			return err
		}
	}
	return nil
}

// runUntilConfiguredStart runs the cluster until the wall-clock time that the scenario specifies as its start. If that time has
// already passed, it restarts the simulation with a longer lead time and returns late as true.
func (r *ScenarioRun) runUntilConfiguredStart() (late bool, err error) {
	if r.Scenario.Cluster.StartTime.IsZero() {
		return false, nil
	}
	if now := r.Kernel.Now(); now > r.configuredStartTime {
		r.Kernel.Close()
		return true, r.startSimulation(scenario.PowerOnLeadTimes[slices.IndexFunc(scenario.PowerOnLeadTimes[:], func(l time.Duration) bool { return now < sim.Time(l) })])
	}
	if err := r.runEventsUntil(r.configuredStartTime); err != nil {
		return false, err
	}
	return false, r.Kernel.RunUntil(r.configuredStartTime)
}

// applyManifests applies the scenario's manifests with kubectl on the admin machine. After a manifest with
// CustomResourceDefinitions, it waits until they are established.
func (r *ScenarioRun) applyManifests() error {
	session := shell.NewSession(r.Cluster, spec.AdminMachineName)
	var applying sim.EventID
	r.Kernel.RunExternalAction(func() {
		applying = r.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "Applying", Object: "scenario/" + r.Scenario.Name,
			Machine: spec.AdminMachineName, Component: "shell", Message: "the manifests are applied"})
	})
	var commands []string
	for i, m := range r.Scenario.Bundle {
		apply := "kubectl apply"
		if needsServerSideApply(m.Text) {
			apply += " --server-side"
		}
		commands = append(commands, apply+" -f '"+path.Join(scenario.ManifestDir, m.Name)+"'")
		defines := strings.Contains(m.Text, api.CustomResourceDefinitions.GVK.Kind)
		if i < len(r.Scenario.Bundle)-1 && !defines {
			continue
		}
		if err := r.applyWithRetry(session, strings.Join(commands, " && "), applying); err != nil {
			return err
		}
		commands = nil
		if defines {
			if err := r.waitUntilReady(clusterReadyTimeout, r.pendingCRDs); err != nil {
				return err
			}
		}
	}
	return nil
}

// webhookRetryInterval is how long to wait before reapplying manifests that failed because a webhook was not ready. The
// value is arbitrary.
const webhookRetryInterval = 10 * time.Second

// applyWithRetry retries a script that fails because a webhook is not responding yet, as installation guides recommend.
func (r *ScenarioRun) applyWithRetry(session *shell.Session, script string, cause sim.EventID) error {
	for deadline := r.Kernel.Now().Add(podsReadyTimeout); ; {
		err := r.runSetupScript(session, script, cause)
		if err == nil || !strings.Contains(err.Error(), "occurred: failed calling") || r.Kernel.Now() > deadline {
			return err
		}
		if err := r.runEventsUntil(r.Kernel.Now().Add(webhookRetryInterval)); err != nil {
			return err
		}
	}
}

// maxAnnotationBytes is the maximum total size of an object's annotations (TotalAnnotationSizeLimitB in apimachinery
// pkg/api/validation).
const maxAnnotationBytes = 256 << 10

// needsServerSideApply reports whether a manifest contains an object too large for the last-applied-configuration
// annotation of client-side apply.
func needsServerSideApply(text string) bool {
	if len(text) < maxAnnotationBytes {
		return false
	}
	return slices.ContainsFunc(scenario.DocumentSeparator.Split(text, -1), func(document string) bool {
		if len(document) < maxAnnotationBytes {
			return false
		}
		compact, err := yaml.YAMLToJSON([]byte(document))
		return err == nil && len(compact) >= maxAnnotationBytes-1000 // leave room for the annotation's key
	})
}

// runSetupScript runs a shell script during preparation and waits for it to finish. It returns a *ManifestsRejectedError if the
// script fails and a *ClusterNotReadyError if it times out.
func (r *ScenarioRun) runSetupScript(session *shell.Session, script string, cause sim.EventID) error {
	var result *shell.Result
	r.Kernel.RunExternalAction(func() {
		r.Kernel.SetCause(cause)
		session.Run(script).Then(r.scope, func(done shell.Result, _ error) { result = &done })
	})
	deadline := r.Kernel.Now().Add(clusterReadyTimeout)
	for result == nil {
		if at, more := r.Kernel.NextEventTime(); !more || at > deadline {
			return &ClusterNotReadyError{clusterReadyTimeout, []string{strings.Join(strings.Fields(script)[:2], " ") + " has not ended"}}
		}
		if _, err := r.Kernel.Step(); err != nil {
			return err
		}
		if err := r.reportProgress(); err != nil {
			return err
		}
	}
	if result.ExitStatus != 0 {
		return &ManifestsRejectedError{strings.TrimSpace(result.Stderr)}
	}
	return nil
}

// pendingCRDs describes the CustomResourceDefinitions that are not yet established.
func (r *ScenarioRun) pendingCRDs() []string {
	var lacks []string
	for _, obj := range r.actualClusterState.Objects(api.CustomResourceDefinitions) {
		d, _, err := crd.Parse(obj.(*unstructured.Unstructured))
		if err == nil && !d.IsConditionTrue(crd.Established) {
			lacks = append(lacks, d.Name+" is not established")
		}
	}
	return lacks
}

// pendingManifestPods describes a pod of the manifests that is missing or is neither running nor unschedulable. It
// returns nil if there is none.
func (r *ScenarioRun) pendingManifestPods() []string {
	pods := r.actualClusterState.Objects(api.Pods)
	if len(pods) < r.minExpectedPodCount { // fast path: too few pods exist in total, whoever owns them
		return []string{r.pendingPodsReason}
	}
	owned := r.podsByOwner(pods)
	r.minExpectedPodCount, r.pendingPodsReason = 0, ""
	for _, obj := range r.currentManifestObjects() {
		tally := owned[obj.GetUID()]
		if want := desiredPods(obj, tally); want > tally.existing {
			r.minExpectedPodCount = max(r.minExpectedPodCount, len(pods)+want-tally.existing)
			r.pendingPodsReason = fmt.Sprintf("%s/%s has %d of %d pods", obj.GetNamespace(), obj.GetName(), tally.existing, want)
		} else if tally.pendingPod != "" && r.pendingPodsReason == "" {
			r.pendingPodsReason = "pod " + tally.pendingPod + " is not running"
		}
	}
	if r.pendingPodsReason == "" {
		return nil
	}
	return []string{r.pendingPodsReason}
}

// currentManifestObjects returns the manifests' objects as they are currently stored in etcd.
func (r *ScenarioRun) currentManifestObjects() []api.Object {
	there, read := map[scenario.ObjectRef]api.Object{}, map[*api.Resource]bool{}
	var all []api.Object
	for _, b := range r.manifestObjects {
		if !read[b.Resource] {
			read[b.Resource] = true
			for _, obj := range r.actualClusterState.Objects(b.Resource) {
				there[scenario.ObjectRef{Resource: b.Resource, Namespace: obj.GetNamespace(), Name: obj.GetName()}] = obj
			}
		}
		if obj := there[b]; obj != nil {
			all = append(all, obj)
		}
	}
	return all
}

// podCounts summarizes the existing pods of one workload.
type podCounts struct {
	existing      int
	pendingPod    string // name of a pod that is neither running nor unschedulable, if any
	unschedulable bool   // true if any of the pods is unschedulable
}

// podsByOwner counts pods by the UID of the workload that owns them, directly or through a ReplicaSet. A bare pod is
// counted under its own UID.
func (r *ScenarioRun) podsByOwner(pods []api.Object) map[types.UID]podCounts {
	above := map[types.UID]types.UID{} // maps each ReplicaSet's UID to its Deployment's UID
	for _, set := range r.actualClusterState.Objects(api.ReplicaSets) {
		if owner := metav1.GetControllerOfNoCopy(set); owner != nil {
			above[set.GetUID()] = owner.UID
		}
	}
	owned := map[types.UID]podCounts{}
	count := func(owner types.UID, pod *corev1.Pod) {
		tally := owned[owner]
		tally.existing++
		if !isStartedOrUnschedulable(pod) {
			tally.pendingPod = pod.Name
		}
		tally.unschedulable = tally.unschedulable || isUnschedulable(pod)
		owned[owner] = tally
	}
	for _, obj := range pods {
		pod := obj.(*corev1.Pod)
		owner := metav1.GetControllerOfNoCopy(pod)
		if owner == nil {
			count(pod.UID, pod)
			continue
		}
		count(owner.UID, pod)
		if workload := above[owner.UID]; workload != "" {
			count(workload, pod)
		}
	}
	return owned
}

// desiredPods returns how many pods an object in the manifests should have.
func desiredPods(obj api.Object, tally podCounts) int {
	switch obj := obj.(type) {
	case *corev1.Pod:
		return 1
	case *appsv1.Deployment:
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *appsv1.ReplicaSet:
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *appsv1.StatefulSet:
		if tally.unschedulable { // a StatefulSet creates no further pods until the unschedulable one runs
			return 0
		}
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *corev1.ReplicationController:
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *appsv1.DaemonSet:
		if obj.Status.ObservedGeneration < obj.Generation {
			return tally.existing + 1 // keep waiting until the controller reports the desired number
		}
		return int(obj.Status.DesiredNumberScheduled)
	case *batchv1.Job:
		return int(ptr.Deref(obj.Spec.Parallelism, 1))
	}
	return 0
}

func isStartedOrUnschedulable(pod *corev1.Pod) bool {
	return pod.Status.Phase != corev1.PodPending && pod.Status.Phase != "" || isUnschedulable(pod)
}

// isUnschedulable reports whether the scheduler has rejected a pod or scheduling gates are blocking it.
func isUnschedulable(pod *corev1.Pod) bool {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Reason == corev1.PodReasonUnschedulable || c.Reason == corev1.PodReasonSchedulingGated
		}
	}
	return false
}

// describeInitialLeaders returns a one-line description of the cluster's leaders at time zero.
func (r *ScenarioRun) describeInitialLeaders() string {
	text := "etcd led by " + r.actualClusterState.Etcd().Leader
	for _, component := range condition.LeaderElectedComponents() {
		if holder := r.actualClusterState.LeaseHolder(component); holder != "" {
			text += ", " + strings.TrimPrefix(component, "kube-") + " on " + holder
		}
	}
	return text
}
