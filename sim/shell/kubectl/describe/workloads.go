package describe

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// podCounts summarizes the phases of a controller's pods, like kubectl's getPodStatusForController.
func (p *describer) podCounts(owner api.Object, selector labels.Selector) (string, error) {
	pods, err := p.Search(api.Pods, owner.GetNamespace(), selector, nil)
	if err != nil {
		return "", err
	}
	counts := map[corev1.PodPhase]int{}
	for _, obj := range pods {
		if ref := metav1.GetControllerOf(obj); ref != nil && ref.UID == owner.GetUID() {
			counts[obj.(*corev1.Pod).Status.Phase]++
		}
	}
	return fmt.Sprintf("%d Running / %d Waiting / %d Succeeded / %d Failed", counts[corev1.PodRunning],
		counts[corev1.PodPending], counts[corev1.PodSucceeded], counts[corev1.PodFailed]), nil
}

func selectorOf(s *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return labels.Nothing() // unreachable: the API server has validated the selector
	}
	return selector
}

// condition is a status condition of a workload, independent of its API type.
type condition struct{ conditionType, status, reason string }

func (p *describer) conditions(list []condition) {
	if len(list) == 0 {
		return
	}
	p.printf(0, "Conditions:\n  Type\tStatus\tReason\n  ----\t------\t------\n")
	for _, c := range list {
		p.printf(1, "%s \t%s\t%s\n", c.conditionType, c.status, c.reason)
	}
}

func (p *describer) deployment(d *appsv1.Deployment) error {
	p.field(0, "Name", d.Name)
	p.field(0, "Namespace", d.Namespace)
	p.field(0, "CreationTimestamp", formatDate(d.CreationTimestamp))
	p.labelsAndAnnotations(d)
	p.field(0, "Selector", selectorOf(d.Spec.Selector))
	s := &d.Status
	p.printf(0, "Replicas:\t%d desired | %d updated | %d total | %d available | %d unavailable\n",
		ptr.Deref(d.Spec.Replicas, 0), s.UpdatedReplicas, s.Replicas, s.AvailableReplicas, s.UnavailableReplicas)
	p.field(0, "StrategyType", d.Spec.Strategy.Type)
	p.field(0, "MinReadySeconds", d.Spec.MinReadySeconds)
	if r := d.Spec.Strategy.RollingUpdate; r != nil {
		p.printf(0, "RollingUpdateStrategy:\t%s max unavailable, %s max surge\n", r.MaxUnavailable, r.MaxSurge)
	}
	p.podTemplate(&d.Spec.Template)
	var list []condition
	for _, c := range s.Conditions {
		list = append(list, condition{string(c.Type), string(c.Status), c.Reason})
	}
	p.conditions(list)
	if err := p.replicaSets(d); err != nil {
		return err
	}
	p.events(d)
	return nil
}

// replicaSets writes a Deployment's old ReplicaSets and the new one, which matches its current template.
func (p *describer) replicaSets(d *appsv1.Deployment) error {
	sets, err := p.Search(api.ReplicaSets, d.Namespace, selectorOf(d.Spec.Selector), nil)
	if err != nil {
		return nil // kubectl omits these lines on error
	}
	sets = slices.Clone(sets)
	slices.SortStableFunc(sets, func(a, b api.Object) int {
		return a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time)
	})
	var older, newest []string
	for _, obj := range sets {
		set := obj.(*appsv1.ReplicaSet)
		if !metav1.IsControlledBy(set, d) {
			continue
		}
		text := fmt.Sprintf("%s (%d/%d replicas created)", set.Name, set.Status.Replicas, ptr.Deref(set.Spec.Replicas, 0))
		if newest == nil && sameTemplate(&set.Spec.Template, &d.Spec.Template) {
			newest = append(newest, text)
		} else {
			older = append(older, text)
		}
	}
	if older != nil || newest != nil {
		p.field(0, "OldReplicaSets", textOrNone(strings.Join(older, ", ")))
		p.field(0, "NewReplicaSet", textOrNone(strings.Join(newest, ", ")))
	}
	return nil
}

// sameTemplate reports whether two pod templates are equal, ignoring the pod-template-hash label (see
// pkg/util/deployment).
func sameTemplate(a, b *corev1.PodTemplateSpec) bool {
	x, y := a.DeepCopy(), b.DeepCopy()
	delete(x.Labels, appsv1.DefaultDeploymentUniqueLabelKey)
	delete(y.Labels, appsv1.DefaultDeploymentUniqueLabelKey)
	return equality.Semantic.DeepEqual(x, y)
}

func (p *describer) replicaSet(s *appsv1.ReplicaSet) error {
	counts, err := p.podCounts(s, selectorOf(s.Spec.Selector))
	if err != nil {
		counts = "error in fetching pods: " + err.Error()
	}
	p.field(0, "Name", s.Name)
	p.field(0, "Namespace", s.Namespace)
	p.field(0, "Selector", metav1.FormatLabelSelector(s.Spec.Selector))
	p.labelsAndAnnotations(s)
	p.controlledBy(s)
	p.printf(0, "Replicas:\t%d current / %d desired\n", s.Status.Replicas, ptr.Deref(s.Spec.Replicas, 0))
	p.field(0, "Pods Status", counts)
	p.podTemplate(&s.Spec.Template)
	var list []condition
	for _, c := range s.Status.Conditions {
		list = append(list, condition{string(c.Type), string(c.Status), c.Reason})
	}
	p.conditions(list)
	p.events(s)
	return nil
}

func (p *describer) replicationController(c *corev1.ReplicationController) error {
	counts, err := p.podCounts(c, labels.SelectorFromSet(c.Spec.Selector))
	if err != nil {
		return err
	}
	p.field(0, "Name", c.Name)
	p.field(0, "Namespace", c.Namespace)
	p.field(0, "Selector", labels.FormatLabels(c.Spec.Selector))
	p.labelsAndAnnotations(c)
	p.printf(0, "Replicas:\t%d current / %d desired\n", c.Status.Replicas, ptr.Deref(c.Spec.Replicas, 0))
	p.field(0, "Pods Status", counts)
	p.podTemplate(c.Spec.Template)
	p.events(c)
	return nil
}

func (p *describer) statefulSet(s *appsv1.StatefulSet) error {
	selector := selectorOf(s.Spec.Selector)
	counts, err := p.podCounts(s, selector)
	if err != nil {
		return err
	}
	p.field(0, "Name", s.Name)
	p.field(0, "Namespace", s.Namespace)
	p.field(0, "CreationTimestamp", formatDate(s.CreationTimestamp))
	p.field(0, "Selector", selector)
	p.labelsAndAnnotations(s)
	p.printf(0, "Replicas:\t%d desired | %d total\n", ptr.Deref(s.Spec.Replicas, 0), s.Status.Replicas)
	p.field(0, "Update Strategy", s.Spec.UpdateStrategy.Type)
	if r := s.Spec.UpdateStrategy.RollingUpdate; r != nil && r.Partition != nil {
		p.field(1, "Partition", *r.Partition)
		if r.MaxUnavailable != nil {
			p.field(1, "MaxUnavailable", r.MaxUnavailable)
		}
	}
	p.field(0, "Pods Status", counts)
	p.podTemplate(&s.Spec.Template)
	p.claimTemplates(s.Spec.VolumeClaimTemplates)
	p.events(s)
	return nil
}

func (p *describer) claimTemplates(list []corev1.PersistentVolumeClaim) {
	if len(list) == 0 {
		p.field(0, "Volume Claims", "<none>")
		return
	}
	p.printf(0, "Volume Claims:\n")
	for i := range list {
		c := &list[i]
		p.field(1, "Name", c.Name)
		p.field(1, "StorageClass", api.StorageClassOfClaim(c))
		p.labels("  Labels", c.Labels)
		p.labels("  Annotations", c.Annotations)
		capacity := "<default>"
		if q, ok := c.Spec.Resources.Requests[corev1.ResourceStorage]; ok {
			capacity = q.String()
		}
		p.field(1, "Capacity", capacity)
		p.field(1, "Access Modes", c.Spec.AccessModes)
	}
}

func (p *describer) daemonSet(d *appsv1.DaemonSet) error {
	selector := selectorOf(d.Spec.Selector)
	counts, err := p.podCounts(d, selector)
	if err != nil {
		return err
	}
	p.field(0, "Name", d.Name)
	p.field(0, "Namespace", d.Namespace)
	p.field(0, "Selector", selector)
	p.field(0, "Node-Selector", labels.FormatLabels(d.Spec.Template.Spec.NodeSelector))
	p.labelsAndAnnotations(d)
	p.printf(0, "Desired Number of Nodes Scheduled: %d\n", d.Status.DesiredNumberScheduled)
	p.printf(0, "Current Number of Nodes Scheduled: %d\n", d.Status.CurrentNumberScheduled)
	p.printf(0, "Number of Nodes Scheduled with Up-to-date Pods: %d\n", d.Status.UpdatedNumberScheduled)
	p.printf(0, "Number of Nodes Scheduled with Available Pods: %d\n", d.Status.NumberAvailable)
	p.printf(0, "Number of Nodes Misscheduled: %d\n", d.Status.NumberMisscheduled)
	p.field(0, "Pods Status", counts)
	p.podTemplate(&d.Spec.Template)
	p.events(d)
	return nil
}

func (p *describer) job(j *batchv1.Job) {
	p.field(0, "Name", j.Name)
	p.field(0, "Namespace", j.Namespace)
	p.field(0, "Selector", selectorOf(j.Spec.Selector))
	p.labelsAndAnnotations(j)
	p.controlledBy(j)
	writeFieldIfSet(p, "Parallelism", j.Spec.Parallelism)
	writeFieldOrUnset(p, "Completions", j.Spec.Completions)
	writeFieldIfSet(p, "Completion Mode", j.Spec.CompletionMode)
	writeFieldIfSet(p, "Suspend", j.Spec.Suspend)
	writeFieldIfSet(p, "Backoff Limit", j.Spec.BackoffLimit)
	writeFieldIfSet(p, "TTL Seconds After Finished", j.Spec.TTLSecondsAfterFinished)
	s := &j.Status
	if s.StartTime != nil {
		p.field(0, "Start Time", formatDate(*s.StartTime))
	}
	if s.CompletionTime != nil {
		p.field(0, "Completed At", formatDate(*s.CompletionTime))
	}
	if s.StartTime != nil && s.CompletionTime != nil {
		p.field(0, "Duration", duration.HumanDuration(s.CompletionTime.Sub(s.StartTime.Time)))
	}
	if j.Spec.ActiveDeadlineSeconds != nil {
		p.printf(0, "Active Deadline Seconds:\t%ds\n", *j.Spec.ActiveDeadlineSeconds)
	}
	ready := ""
	if s.Ready != nil {
		ready = fmt.Sprintf(" (%d Ready)", *s.Ready)
	}
	p.printf(0, "Pods Statuses:\t%d Active%s / %d Succeeded / %d Failed\n", s.Active, ready, s.Succeeded, s.Failed)
	if j.Spec.CompletionMode != nil && *j.Spec.CompletionMode == batchv1.IndexedCompletion {
		p.field(0, "Completed Indexes", truncateJobIndexes(s.CompletedIndexes))
	}
	p.podTemplate(&j.Spec.Template)
	p.events(j)
}

// truncateJobIndexes truncates a long list of indexes at the first comma after 50 characters.
func truncateJobIndexes(text string) string {
	const soft = 50
	if len(text) > soft {
		if at := strings.IndexByte(text[soft:], ','); at >= 0 {
			return text[:soft+at+1] + "..."
		}
	}
	return textOrNone(text)
}

func (p *describer) cronJob(c *batchv1.CronJob) {
	p.header(c)
	p.field(0, "Schedule", c.Spec.Schedule)
	p.field(0, "Concurrency Policy", c.Spec.ConcurrencyPolicy)
	suspend := "<unset>"
	if c.Spec.Suspend != nil {
		suspend = formatBool(*c.Spec.Suspend)
	}
	p.field(0, "Suspend", suspend)
	writeFieldOrUnset(p, "Time Zone", c.Spec.TimeZone)
	writeFieldOrUnset(p, "Successful Job History Limit", c.Spec.SuccessfulJobsHistoryLimit)
	writeFieldOrUnset(p, "Failed Job History Limit", c.Spec.FailedJobsHistoryLimit)
	if c.Spec.StartingDeadlineSeconds == nil {
		p.field(0, "Starting Deadline Seconds", "<unset>")
	} else {
		p.printf(0, "Starting Deadline Seconds:\t%ds\n", *c.Spec.StartingDeadlineSeconds)
	}
	spec := &c.Spec.JobTemplate.Spec
	if spec.Selector == nil {
		p.field(0, "Selector", "<unset>")
	} else {
		p.field(0, "Selector", selectorOf(spec.Selector))
	}
	writeFieldOrUnset(p, "Parallelism", spec.Parallelism)
	writeFieldOrUnset(p, "Completions", spec.Completions)
	if spec.ActiveDeadlineSeconds != nil {
		p.printf(0, "Active Deadline Seconds:\t%ds\n", *spec.ActiveDeadlineSeconds)
	}
	p.podTemplate(&spec.Template)
	last, active := "<unset>", []string{}
	if c.Status.LastScheduleTime != nil {
		last = formatDate(*c.Status.LastScheduleTime)
	}
	for _, job := range c.Status.Active {
		active = append(active, job.Name)
	}
	p.field(0, "Last Schedule Time", last)
	p.field(0, "Active Jobs", textOrNone(strings.Join(active, ", ")))
	p.events(c)
}
