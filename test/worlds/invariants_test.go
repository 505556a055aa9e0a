package worlds

import (
	"fmt"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// invariantChecker checks Kubernetes' safety guarantees after every event. The cluster itself also checks that etcd has at
// most one leader per term. Controller managers and schedulers have no such guarantee (client-go tools/leaderelection
// has no fencing), so they need a single leader only at the end.
type invariantChecker struct {
	run                *runner.ScenarioRun
	groundTruth        truth.ActualClusterState
	lastChangeCounters truth.ChangeCounters
	changeLogPositions [len(checkedResources)]uint64
	nodeByPodUID       map[types.UID]string // the node of every pod that was ever bound

	// Past actions that void some of the guarantees.
	etcdRestored    bool // etcd was restored from a snapshot and lost all later writes
	podForceDeleted bool // a pod was removed without its kubelet's confirmation
}

// maxObjectsPerKind is the limit on objects of one kind. It is many times what the largest world needs.
const maxObjectsPerKind = 300

// checkedResources lists the resources whose changes are checked.
var checkedResources = [...]*api.Resource{api.Pods, api.Deployments, api.ReplicaSets, api.StatefulSets, api.DaemonSets,
	api.Jobs, api.PersistentVolumeClaims, api.VolumeAttachments}

func newInvariantChecker(r *runner.ScenarioRun) *invariantChecker {
	return &invariantChecker{run: r, groundTruth: r.Cluster.World(), nodeByPodUID: map[types.UID]string{}}
}

// relaxInvariantsForCommand records which guarantees a step's command voids.
func (ic *invariantChecker) relaxInvariantsForCommand(command string) {
	has := func(text string) bool { return strings.Contains(command, text) }
	ic.etcdRestored = ic.etcdRestored || has("snapshot restore")
	ic.podForceDeleted = ic.podForceDeleted || ic.etcdRestored || has("--grace-period=0") || has("delete node") || has("out-of-service=")
	// An old kubelet reports an evicted pod as Failed before it stops the containers, and the API server then deletes the
	// pod immediately (fixed by kubernetes/kubernetes#108366).
	ic.podForceDeleted = ic.podForceDeleted || has("full-disk") && !releaseOf(ic.run).TerminalAfterContainersStop
}

func (ic *invariantChecker) check() error {
	now := ic.groundTruth.ChangeCounters()
	if now.Total == ic.lastChangeCounters.Total {
		return nil
	}
	before := ic.lastChangeCounters
	ic.lastChangeCounters = *now
	changed := func(input truth.StateCategory) bool { return now.ByCategory[input] != before.ByCategory[input] }
	for i, res := range checkedResources {
		if changed(truth.CategoryOfResource(res.Plural)) {
			if err := ic.checkChanges(res, &ic.changeLogPositions[i]); err != nil {
				return err
			}
		}
	}
	if changed(truth.CategoryEtcdLeader) && !ic.etcdRestored {
		if n := ic.groundTruth.Etcd().LostWrites; n > 0 {
			return fmt.Errorf("etcd has forgotten confirmed writes: %d", n)
		}
	}
	if changed(truth.CategoryMachineFaults) {
		if err := ic.checkCachedFaults(); err != nil {
			return err
		}
	}
	if changed(truth.CategoryMachines) {
		return ic.checkContainers()
	}
	return nil
}

// checkCachedFaults checks that the faults that observers get from a cache are those that the hardware has.
func (ic *invariantChecker) checkCachedFaults() error {
	ofSoftware := []hardware.FaultKind{hardware.FaultBooting, hardware.FaultShuttingDown, hardware.FaultServiceStopped,
		hardware.FaultCertificateExpired}
	for _, m := range ic.groundTruth.Machines() {
		cached := slices.DeleteFunc(ic.groundTruth.MachineFaults(m.Name), func(f hardware.Fault) bool { return slices.Contains(ofSoftware, f.Kind) })
		if !slices.EqualFunc(cached, ic.run.Cluster.Machine(m.Name).Faults(), hardware.Fault.Equal) {
			return fmt.Errorf("observers see outdated faults: %s", m.Name)
		}
	}
	return nil
}

// checkChanges checks the changes to a resource's objects since the given position.
func (ic *invariantChecker) checkChanges(res *api.Resource, position *uint64) error {
	changes, now, known := ic.groundTruth.ObjectChangesSince(res, *position)
	*position = now
	if !known {
		for _, o := range ic.groundTruth.Objects(res) {
			changes = append(changes, truth.ObjectChange{New: o})
		}
	}
	n := len(ic.groundTruth.Objects(res))
	if n > maxObjectsPerKind && res == api.Pods {
		// Terminated pods legitimately accumulate while the scheduler does not know that a kubelet rejects them. They are
		// garbage collected only above --terminated-pod-gc-threshold.
		n = len(slices.DeleteFunc(listObjects[*corev1.Pod](ic.groundTruth, res), isPodTerminal))
	}
	if n > maxObjectsPerKind {
		return fmt.Errorf("objects pile up: %d %s", n, res.Plural)
	}
	for _, c := range changes {
		if pod, ok := c.New.(*corev1.Pod); ok && pod.Spec.NodeName != "" {
			if was := ic.nodeByPodUID[pod.UID]; was != "" && was != pod.Spec.NodeName && !ic.etcdRestored {
				return fmt.Errorf("a pod has changed its node: %s from %s to %s", pod.Name, was, pod.Spec.NodeName)
			}
			ic.nodeByPodUID[pod.UID] = pod.Spec.NodeName
		}
		if c.Old != nil && c.New != nil && c.Old.GetUID() == c.New.GetUID() {
			if wrong := describeInvalidObjectChange(c.Old, c.New); wrong != "" {
				return fmt.Errorf("%s: %s", wrong, api.TraceObjectName(c.New))
			}
		}
	}
	if res == api.VolumeAttachments && len(changes) > 0 {
		at := map[string]string{}
		for _, a := range listObjects[*storagev1.VolumeAttachment](ic.groundTruth, res) {
			volume := *a.Spec.Source.PersistentVolumeName
			if other := at[volume]; other != "" {
				return fmt.Errorf("a ReadWriteOnce volume is at two nodes: %s at %s and %s", volume, other, a.Spec.NodeName)
			}
			at[volume] = a.Spec.NodeName
		}
	}
	return nil
}

// describeInvalidObjectChange describes why a change to an object is invalid, or returns "" if it is valid.
func describeInvalidObjectChange(was, is api.Object) string {
	switch {
	case was.GetDeletionTimestamp() != nil && is.GetDeletionTimestamp() == nil:
		return "a deletion was taken back"
	case is.GetGeneration() < was.GetGeneration():
		return "a generation has gone back"
	}
	switch was := was.(type) {
	case *corev1.Pod:
		if isPodTerminal(was) && !isPodTerminal(is.(*corev1.Pod)) {
			return "a pod that had ended lives again"
		}
	case *batchv1.Job:
		if isJobFinished(was) && !isJobFinished(is.(*batchv1.Job)) {
			return "a Job that had finished is active again"
		}
	case *corev1.PersistentVolumeClaim:
		if name := was.Spec.VolumeName; name != "" && name != is.(*corev1.PersistentVolumeClaim).Spec.VolumeName {
			return "a claim has changed its volume"
		}
	}
	return ""
}

// checkContainers checks that containers run only where their pods are bound, and that no pod name runs twice.
func (ic *invariantChecker) checkContainers() error {
	type identity struct{ namespace, pod string }
	places := map[identity]string{}
	for machine, c := range runningContainers(ic.run) {
		if c.Namespace == "kube-system" {
			continue
		}
		if node := ic.nodeByPodUID[c.PodUID]; node != machine && !ic.etcdRestored {
			return fmt.Errorf("a container runs where its pod was not bound: %s on %s, bound to %q", c.Pod, machine, node)
		}
		if c.Name != "main" || ic.podForceDeleted {
			continue
		}
		if other := places[identity{c.Namespace, c.Pod}]; other != "" {
			return fmt.Errorf("two pods of one name run at once: %s on %s and %s", c.Pod, other, machine)
		}
		places[identity{c.Namespace, c.Pod}] = machine
	}
	return nil
}

// runningContainers iterates over the running containers of all machines.
func runningContainers(r *runner.ScenarioRun) func(func(machine string, c *containerd.Container) bool) {
	return func(yield func(string, *containerd.Container) bool) {
		for _, m := range r.Cluster.World().Machines() {
			runtime := r.Cluster.Containerd(m.Name)
			if runtime == nil || !m.Up {
				continue
			}
			for _, c := range runtime.AllContainers() {
				if c.State == containerd.ContainerRunning && !yield(m.Name, c) {
					return
				}
			}
		}
	}
}
