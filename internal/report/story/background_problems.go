package story

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/printable"
	"ksim/sim"
	"ksim/sim/api"
)

// BackgroundProblems returns the lasting problems at the end of a run that Diagnose leaves out, because no running application has lost
// a pod: add-ons that do not work, and rollouts and deletions that are stuck. The run must have a history.
func BackgroundProblems(run *RunRecord) []*Problem {
	if run.After == nil {
		return nil
	}
	d := &diagnosis{runIndex: newRunIndex(run), now: run.Start.Add(run.Duration)}
	d.checkAddons()
	d.checkRemovedAddons()
	d.checkWorkloadsWithoutPods()
	d.checkRollouts()
	d.checkNamespaceDeletions()
	d.checkPodDeletions()
	d.checkOtherDeletions()
	return d.observedEffects
}

func (d *diagnosis) addBackgroundProblem(object, what, why string) {
	d.add(Problem{Severity: SeverityOther, Object: object, What: printable.EscapeLine(what), Why: printable.EscapeLine(why)})
}

// checkAddons reports the pods of CoreDNS and kube-proxy that have not been ready for a while.
func (d *diagnosis) checkAddons() {
	const startupTime = 30 * time.Second // How long a pod must have been not ready to be reported. A heuristic: a healthy pod starts faster.
	earlier := d.now.Add(-startupTime)
	for _, p := range d.run.Pods {
		if !api.IsKubeadmWorkload(p.workloadObject()) || !p.Exists() || p.IsCompletedOrReplaced() {
			continue
		}
		if p.CreatedAt <= earlier && !p.readyAt(earlier) && !p.readyAt(d.now) {
			d.addBackgroundProblem(p.Name, p.Workload+" has a pod that is not ready", d.describePodWaits([]*PodLifecycle{p}))
		}
	}
}

// checkRemovedAddons reports CoreDNS and kube-proxy if they have had pods and none remains, as after a deletion or scaling to zero.
func (d *diagnosis) checkRemovedAddons() {
	// How long an add-on must have had no pods to be reported. A heuristic: a working controller replaces a deleted pod sooner.
	const replacementTime = 5 * time.Second
	for _, addon := range []struct{ workload, why string }{
		{"deployment/kube-system/coredns", "pods need it to look up names"},
		{"deployment/kube-system/kube-dns", "pods need it to look up names"},
		{"daemonset/kube-system/kube-proxy", "nodes need it to follow changes of Services"},
	} {
		pods := filter(d.run.Pods, func(p *PodLifecycle) bool { return p.workloadObject() == addon.workload })
		remains := func(p *PodLifecycle) bool {
			return min(p.MarkedForDeletionAt, p.RemovedAt) > d.now.Add(-replacementTime)
		}
		if len(pods) > 0 && !slices.ContainsFunc(pods, remains) {
			d.addBackgroundProblem(addon.workload, pods[0].Workload+" has no pods", addon.why)
		}
	}
}

// checkWorkloadsWithoutPods reports workloads whose controller fails to create their first pod.
func (d *diagnosis) checkWorkloadsWithoutPods() {
	failures := map[string]*sim.Event{}
	for e := range elementPointers(d.run.Trace) {
		if e.Reason == "FailedCreate" {
			failures[d.workloadOf(e.Object)] = e
		}
	}
	for w := range elementPointers(d.run.After.Workloads) {
		if failure := failures[w.traceName()]; failure != nil && w.Wanted > 0 && len(d.podsOf(w)) == 0 {
			d.addBackgroundProblem(w.traceName(), fmt.Sprintf("%s has 0 of %d pods", d.workloadLabel(w.traceName()), w.Wanted), eventSentence(failure))
		}
	}
}

// checkRollouts reports Deployments that cannot create their new pods, or have exceeded their progress deadline.
func (d *diagnosis) checkRollouts() {
	for _, object := range d.run.History.Objects(api.Deployments, d.now) {
		why := ""
		for _, c := range object.(*appsv1.Deployment).Status.Conditions {
			switch {
			case c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue:
				why = c.Message
			case c.Type == appsv1.DeploymentProgressing && c.Status == corev1.ConditionFalse && why == "":
				why = c.Message
			}
		}
		if why != "" {
			name := api.TraceObjectName(object)
			d.addBackgroundProblem(name, "the rollout of "+d.workloadLabel(name)+" is stuck", why)
		}
	}
}

// checkNamespaceDeletions reports the namespaces that the timeline calls stuck.
func (d *diagnosis) checkNamespaceDeletions() {
	for _, object := range d.stuckInDeletion(api.Namespaces) {
		d.addBackgroundProblem(api.TraceObjectName(object), "the namespace "+object.GetName()+" is still Terminating",
			d.whyNamespaceStays(object.(*corev1.Namespace), d.now))
	}
}

// checkPodDeletions reports pods that have stopped but are stuck in Terminating because of a finalizer.
func (d *diagnosis) checkPodDeletions() {
	for _, p := range d.run.Pods {
		if finalizers := p.blockingFinalizers(d.now); p.Exists() && len(finalizers) > 0 && d.stuckTerminating(p, d.now) {
			d.addBackgroundProblem(p.Name, "the pod "+d.ShortPodLabel(p)+" is still Terminating",
				"waiting for the removal of "+describeFinalizers(finalizers))
		}
	}
}

// checkOtherDeletions reports objects, other than pods and namespaces, whose deletion is blocked by a finalizer.
func (d *diagnosis) checkOtherDeletions() {
	for _, resource := range d.run.History.Resources() {
		if resource == api.Namespaces || resource == api.Pods {
			continue
		}
		for _, object := range d.stuckInDeletion(resource) {
			if finalizers := object.GetFinalizers(); len(finalizers) > 0 {
				name := api.TraceNameForResource(resource, object.GetNamespace(), object.GetName())
				d.addBackgroundProblem(name, name+" is still Terminating", "waiting for the removal of "+describeFinalizers(finalizers))
			}
		}
	}
}

// stuckInDeletion returns the objects that have been marked for deletion for at least stuckNamespaceDelay.
func (d *diagnosis) stuckInDeletion(resource *api.Resource) []api.Object {
	return filter(d.run.History.Objects(resource, d.now), func(object api.Object) bool {
		if object.GetDeletionTimestamp() == nil {
			return false
		}
		earlier := d.run.History.Object(resource, object.GetNamespace(), object.GetName(), d.now.Add(-stuckNamespaceDelay))
		return earlier != nil && earlier.GetUID() == object.GetUID() && earlier.GetDeletionTimestamp() != nil
	})
}
