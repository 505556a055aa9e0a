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
	"ksim/sim/node/containerd"
)

// invariants checks Kubernetes' safety guarantees after every event. The cluster itself also checks that etcd has at
// most one leader per term. Controller managers and schedulers have no such guarantee (client-go tools/leaderelection
// has no fencing), so they need a single leader only at the end.
type invariants struct {
	run       *runner.Run
	world     truth.World
	seen      truth.Changes
	positions [len(followed)]uint64
	bound     map[types.UID]string // the node of every pod that was ever bound

	// Past actions that void some of the guarantees.
	restored bool // etcd was restored from a snapshot and lost all later writes
	forced   bool // a pod was removed without its kubelet's confirmation
}

// maxObjects is the limit on objects of one kind. It is many times what the largest world needs.
const mostObjects = 300

// checkedResources lists the resources whose changes are checked.
var followed = [...]*api.Resource{api.Pods, api.Deployments, api.ReplicaSets, api.StatefulSets, api.DaemonSets,
	api.Jobs, api.PersistentVolumeClaims, api.VolumeAttachments}

func newInvariants(r *runner.Run) *invariants {
	return &invariants{run: r, world: r.Cluster.World(), bound: map[types.UID]string{}}
}

// relaxFor records which guarantees a step's command voids.
func (v *invariants) allow(command string) {
	has := func(text string) bool { return strings.Contains(command, text) }
	v.restored = v.restored || has("snapshot restore")
	v.forced = v.forced || v.restored || has("--grace-period=0") || has("delete node") || has("out-of-service=")
	// An old kubelet reports an evicted pod as Failed before it stops the containers, and the API server then deletes the
	// pod immediately (fixed by kubernetes/kubernetes#108366).
	v.forced = v.forced || has("full-disk") && !releaseOf(v.run).EndsAfterContainers
}

func (v *invariants) check() error {
	now := v.world.Changes()
	if now.Total == v.seen.Total {
		return nil
	}
	before := v.seen
	v.seen = *now
	changed := func(input truth.Input) bool { return now.Of[input] != before.Of[input] }
	for i, res := range followed {
		if changed(truth.InputOf(res.Plural)) {
			if err := v.follow(res, &v.positions[i]); err != nil {
				return err
			}
		}
	}
	if changed(truth.EtcdLeader) && !v.restored {
		if n := v.world.Etcd().Forgotten; n > 0 {
			return fmt.Errorf("etcd has forgotten confirmed writes: %d", n)
		}
	}
	if changed(truth.Machines) {
		return v.containers()
	}
	return nil
}

// checkChanges checks the changes to a resource's objects since the given position.
func (v *invariants) follow(res *api.Resource, position *uint64) error {
	changes, now, known := v.world.Since(res, *position)
	*position = now
	if !known {
		for _, o := range v.world.Objects(res) {
			changes = append(changes, truth.Change{Is: o})
		}
	}
	n := len(v.world.Objects(res))
	if n > mostObjects && res == api.Pods {
		// Terminated pods legitimately accumulate while the scheduler does not know that a kubelet rejects them. They are
		// garbage collected only above --terminated-pod-gc-threshold.
		n = len(slices.DeleteFunc(all[*corev1.Pod](v.world, res), ended))
	}
	if n > mostObjects {
		return fmt.Errorf("objects pile up: %d %s", n, res.Plural)
	}
	for _, c := range changes {
		if pod, ok := c.Is.(*corev1.Pod); ok && pod.Spec.NodeName != "" {
			if was := v.bound[pod.UID]; was != "" && was != pod.Spec.NodeName && !v.restored {
				return fmt.Errorf("a pod has changed its node: %s from %s to %s", pod.Name, was, pod.Spec.NodeName)
			}
			v.bound[pod.UID] = pod.Spec.NodeName
		}
		if c.Was != nil && c.Is != nil && c.Was.GetUID() == c.Is.GetUID() {
			if wrong := wrongChange(c.Was, c.Is); wrong != "" {
				return fmt.Errorf("%s: %s", wrong, api.EventName(c.Is))
			}
		}
	}
	if res == api.VolumeAttachments && len(changes) > 0 {
		at := map[string]string{}
		for _, a := range all[*storagev1.VolumeAttachment](v.world, res) {
			volume := *a.Spec.Source.PersistentVolumeName
			if other := at[volume]; other != "" {
				return fmt.Errorf("a ReadWriteOnce volume is at two nodes: %s at %s and %s", volume, other, a.Spec.NodeName)
			}
			at[volume] = a.Spec.NodeName
		}
	}
	return nil
}

// invalidTransition describes why a change to an object is invalid, or returns "" if it is valid.
func wrongChange(was, is api.Object) string {
	switch {
	case was.GetDeletionTimestamp() != nil && is.GetDeletionTimestamp() == nil:
		return "a deletion was taken back"
	case is.GetGeneration() < was.GetGeneration():
		return "a generation has gone back"
	}
	switch was := was.(type) {
	case *corev1.Pod:
		if ended(was) && !ended(is.(*corev1.Pod)) {
			return "a pod that had ended lives again"
		}
	case *batchv1.Job:
		if finished(was) && !finished(is.(*batchv1.Job)) {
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
func (v *invariants) containers() error {
	type identity struct{ namespace, pod string }
	places := map[identity]string{}
	for machine, c := range running(v.run) {
		if c.Namespace == "kube-system" {
			continue
		}
		if node := v.bound[c.PodUID]; node != machine && !v.restored {
			return fmt.Errorf("a container runs where its pod was not bound: %s on %s, bound to %q", c.Pod, machine, node)
		}
		if c.Name != "main" || v.forced {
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
func running(r *runner.Run) func(func(machine string, c *containerd.Container) bool) {
	return func(yield func(string, *containerd.Container) bool) {
		for _, m := range r.Cluster.World().Machines() {
			runtime := r.Cluster.Containerd(m.Name)
			if runtime == nil || !m.Up {
				continue
			}
			for _, c := range runtime.All() {
				if c.State == containerd.Running && !yield(m.Name, c) {
					return
				}
			}
		}
	}
}
