package story

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/printable"
	"ksim/sim"
	"ksim/sim/api"
)

// stuckNamespaceDelay is how long a namespace must be Terminating to be reported. A heuristic: enough for pods with the default grace
// period, and for the namespace controller's next pass.
const stuckNamespaceDelay = time.Minute

// namespaceDeletion is a period in which a namespace is Terminating.
type namespaceDeletion struct {
	namespace *corev1.Namespace // the latest version of the Namespace object up to the time stuckAt
	stuckAt   sim.Time          // when the namespace counts as stuck, if it is still Terminating then
	endedAt   sim.Time          // when the namespace stopped being Terminating; neverHappenedTime if it still is
	isRemoved bool              // the namespace was removed, as opposed to an etcd restore ending the deletion
}

func (r *Recorder) onNamespaceChange(key string, object api.Object) {
	now := r.now
	namespace, exists := object.(*corev1.Namespace)
	isTerminating := exists && namespace.DeletionTimestamp != nil
	open := findFirst(r.namespaceDeletions, func(d *namespaceDeletion) bool {
		return d.endedAt == neverHappenedTime && "/"+d.namespace.Name == key
	})
	switch {
	case open == nil && isTerminating:
		r.namespaceDeletions = append(r.namespaceDeletions,
			namespaceDeletion{namespace: namespace, stuckAt: now.Add(stuckNamespaceDelay), endedAt: neverHappenedTime})
	case open == nil:
	case !isTerminating:
		open.endedAt = now
		open.isRemoved = !exists && !r.history.IsRelisting()
	case now <= open.stuckAt:
		open.namespace = namespace
	}
}

// stuckNamespaceEvents returns an event for each namespace that stays Terminating for long, and one for its removal.
func (r *runIndex) stuckNamespaceEvents() []*sim.Event {
	var all []*sim.Event
	end := r.run.Start.Add(r.run.Duration)
	for _, d := range r.run.namespaceDeletions {
		if d.stuckAt > min(d.endedAt, end) {
			continue
		}
		object := api.TraceObjectName(d.namespace)
		message := "the namespace " + d.namespace.Name + " is still Terminating: " + r.whyNamespaceStays(d.namespace, d.stuckAt)
		all = append(all, &sim.Event{T: d.stuckAt, Reason: "NamespaceStuck", Object: object, Message: printable.EscapeLine(message)})
		if d.isRemoved && d.endedAt <= end {
			all = append(all, &sim.Event{T: d.endedAt, Reason: "NamespaceRemoved", Object: object})
		}
	}
	return all
}

// isNamespaceTerminating reports whether a namespace is being deleted at time t.
func (r *runIndex) isNamespaceTerminating(name string, t sim.Time) bool {
	return slices.ContainsFunc(r.run.namespaceDeletions, func(d namespaceDeletion) bool {
		return d.namespace.Name == name && d.stuckAt.Add(-stuckNamespaceDelay) <= t && t < d.endedAt
	})
}

// whyNamespaceStays says what delays the removal of a namespace at time t.
func (r *runIndex) whyNamespaceStays(namespace *corev1.Namespace, t sim.Time) string {
	// The namespace controller has removed its finalizer, so only other finalizers remain.
	if !slices.Contains(namespace.Spec.Finalizers, corev1.FinalizerKubernetes) {
		finalizers := slices.Clone(namespace.Finalizers)
		for _, name := range namespace.Spec.Finalizers {
			finalizers = append(finalizers, string(name))
		}
		return "waiting for the removal of " + describeFinalizers(finalizers)
	}
	if !r.hasWorkingLeader("kube-controller-manager", t) {
		return "no controller manager is active"
	}
	// Since v1.16, the namespace controller writes its conditions after each pass, whatever the result.
	release, err := api.ParseRelease(r.run.Kubernetes)
	if err == nil && release.NamespaceConditions && len(namespace.Status.Conditions) == 0 {
		return "the namespace controller has not reported any progress"
	}
	var pods, reasons []string
	for _, p := range r.run.Pods {
		if objectNamespace(p.Name) == namespace.Name && p.CreatedAt <= t && t < p.RemovedAt {
			pods = append(pods, objectBaseName(p.Name))
		}
	}
	if len(pods) > 0 {
		reasons = append(reasons, InflectForCount(len(pods), "waiting for the removal of the {pod|pods} %s", joinTruncatedList(pods, 3)))
	}
	for _, c := range namespace.Status.Conditions {
		if c.Status == corev1.ConditionTrue {
			reasons = append(reasons, c.Message)
		}
	}
	return cmp.Or(strings.Join(reasons, "; "), "waiting for the removal of its contents")
}
