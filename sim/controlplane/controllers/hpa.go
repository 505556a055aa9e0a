package controllers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/labelindex"
)

// Models kube-controller-manager's HorizontalPodAutoscaler controller (pkg/controller/podautoscaler/horizontal.go,
// v1.36): every 15s it compares metrics with their targets and sets the replica count of a workload. Leaves out: custom
// and external metrics, which fail as they do without an adapter; custom resources as targets; scaling to zero; the
// fixed delays of v1.11.

// How a conflicting update of a scale is retried (client-go's retry.DefaultRetry, v0.36).
const (
	scaleUpdateAttempts   = 5
	scaleUpdateRetryDelay = 10 * time.Millisecond
)

// HPAOptions holds the values of the --horizontal-pod-autoscaler-* flags.
type HPAOptions struct {
	SyncPeriod, DownscaleStabilization             time.Duration
	CPUInitializationPeriod, InitialReadinessDelay time.Duration
	Tolerance                                      fixedPointDecimal
	Workers                                        int
}

// addFlags declares the flags with their defaults (pkg/controller/podautoscaler/config/v1alpha1/defaults.go).
func (o *HPAOptions) addFlags(f *controlplane.Flags) {
	const prefix = "horizontal-pod-autoscaler-"
	f.DurationVar(&o.SyncPeriod, prefix+"sync-period", 15*time.Second, "")
	f.DurationVar(&o.DownscaleStabilization, prefix+"downscale-stabilization", 5*time.Minute, "")
	f.DurationVar(&o.CPUInitializationPeriod, prefix+"cpu-initialization-period", 5*time.Minute, "")
	f.DurationVar(&o.InitialReadinessDelay, prefix+"initial-readiness-delay", 30*time.Second, "")
	f.IntVar(&o.Workers, "concurrent-"+prefix+"syncs", 5, "")
	o.Tolerance = 100_000
	f.Var(&o.Tolerance, prefix+"tolerance", "")
}

type hpa = autoscalingv2.HorizontalPodAutoscaler

// hpaController scales workloads according to their HorizontalPodAutoscalers.
type hpaController struct {
	*manager
	autoscalers        readableInformer
	podsByLabel        *controlplane.LabelIndex[*corev1.Pod]
	queue              *controlplane.WorkQueue[api.Key]
	events             *controlplane.EventRecorder
	scaleHistories     map[api.Key]*scaleHistory
	byPodSelector      labelindex.Selectors[api.Key] // the HPAs whose scaleHistory has a podSelector
	lastSpecWriteByHPA map[api.Key]sim.EventID       // the write that last changed each HPA's spec; for tracing only
}

func newHPAController(m *manager, podsByLabel *controlplane.LabelIndex[*corev1.Pod]) *hpaController {
	c := &hpaController{manager: m, autoscalers: m.untypedInformerFor(api.HorizontalPodAutoscalers), podsByLabel: podsByLabel,
		queue:  controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits()),
		events: m.recorder("horizontal-pod-autoscaler"), scaleHistories: map[api.Key]*scaleHistory{}, lastSpecWriteByHPA: map[api.Key]sim.EventID{}}
	c.autoscalers.HandleAny(controlplane.InformerHandler[api.Object]{
		OnAdd: c.onNewSpec,
		OnUpdate: func(old, h api.Object) {
			if !equality.Semantic.DeepEqual(old.(*hpa).Spec, h.(*hpa).Spec) {
				c.onNewSpec(h)
			}
		},
		OnDelete: func(h api.Object, _ bool) {
			c.setPodSelector(api.KeyOf(h), nil)
			delete(c.scaleHistories, api.KeyOf(h))
			delete(c.lastSpecWriteByHPA, api.KeyOf(h))
		}})
	return c
}

// onNewSpec queues an HPA that is new or whose spec has changed (enqueueHPA).
func (c *hpaController) onNewSpec(h api.Object) {
	key := api.KeyOf(h)
	c.lastSpecWriteByHPA[key] = api.TraceEventOfWrite(c.kernel, h)
	if c.release.HPASyncsOnChange {
		c.queue.Add(key)
	} else {
		c.enqueueAfterPeriod(key)
	}
}

// enqueueAfterPeriod queues an HPA after one sync period, unless it is due earlier.
func (c *hpaController) enqueueAfterPeriod(key api.Key) {
	c.queue.AddAfter(key, max(c.options.HPA.SyncPeriod, time.Second))
}

func (c *hpaController) run() {
	c.whenSynced("horizontal-pod-autoscaler", func(*sim.Proc) {
		c.queue.Run("horizontal-pod-autoscaler", c.options.HPA.Workers, c.sync)
	}, c.autoscalers, c.pods)
}

// hpaSync holds the state of one sync of a HorizontalPodAutoscaler.
type hpaSync struct {
	*hpaController
	process *sim.Proc
	hpa     *hpa // a private copy whose status is updated during the sync
}

func (c *hpaController) sync(p *sim.Proc, key api.Key) {
	obj, exists := c.autoscalers.GetAny(key)
	if !exists {
		return
	}
	defer c.enqueueAfterPeriod(key)
	c.kernel.SetCause(c.lastSpecWriteByHPA[key])
	s := &hpaSync{hpaController: c, process: p, hpa: obj.(*hpa).DeepCopy()}
	s.reconcile()
	if equality.Semantic.DeepEqual(obj.(*hpa).Status, s.hpa.Status) {
		return
	}
	if _, err := api.UpdateStatus(p, c.client, s.hpa); err != nil {
		s.recordWarningEvent("FailedUpdateStatus", err.Error())
	}
}

// reconcile scales the HPA's target if necessary (reconcileAutoscaler).
func (s *hpaSync) reconcile() {
	target, scale, err := s.getScale()
	if err != nil {
		s.recordWarningEvent("FailedGetScale", err.Error())
		s.setCondition(autoscalingv2.AbleToScale, false, "FailedGetScale",
			"the HPA controller was unable to get the target's current scale: "+err.Error())
		return
	}
	s.setCondition(autoscalingv2.AbleToScale, true, "SucceededGetScale",
		"the HPA controller was able to get the target's current scale")
	if s.release.HPASyncsOnChange {
		s.hpa.Status.ObservedGeneration = new(s.hpa.Generation)
	}
	status, current := &s.hpa.Status, scale.Spec.Replicas
	if status.DesiredReplicas != 0 && status.DesiredReplicas != current { // Somebody else has scaled the target.
		s.kernel.SetCause(api.TraceEventOfWrite(s.kernel, scale))
	}
	history := s.scaleHistories[api.KeyOf(s.hpa)]
	if history == nil {
		history = &scaleHistory{recommendations: []timestampedReplicaCount{{s.kernel.Now(), current}}}
		s.scaleHistories[api.KeyOf(s.hpa)] = history
	}
	status.CurrentReplicas, status.CurrentMetrics = current, nil
	desired, why, ok := s.desiredReplicas(scale, history)
	if !ok {
		return
	}
	if desired != current {
		if err := s.updateScale(target, scale, desired); err != nil {
			s.recordWarningEvent("FailedRescale", fmt.Sprintf("New size: %d; reason: %s; error: %v", desired, why, err))
			s.setCondition(autoscalingv2.AbleToScale, false, "FailedUpdateScale",
				"the HPA controller was unable to update the target scale: "+err.Error())
			return
		}
		s.setCondition(autoscalingv2.AbleToScale, true, "SucceededRescale",
			fmt.Sprintf("the HPA controller was able to update the target scale to %d", desired))
		s.events.Record(controlplane.Event{Resource: api.HorizontalPodAutoscalers, Object: s.hpa,
			Reason: "SuccessfulRescale", Message: fmt.Sprintf("New size: %d; reason: %s", desired, why),
			TraceEvent: sim.Event{Level: sim.LevelSignificant,
				Message: fmt.Sprintf("the autoscaler scales %s from %d to %s: %s", scale.Name, current,
					formatCountWithNoun(int(desired), "replica"), why)}})
		history.changes = append(history.changes, timestampedReplicaCount{s.kernel.Now(), desired - current})
		status.LastScaleTime = new(s.now())
	}
	status.DesiredReplicas = desired
}

// updateScale sets the replica count of the HPA's target. Newer releases retry after a conflict, with the latest scale.
func (s *hpaSync) updateScale(target *api.Resource, scale *autoscalingv1.Scale, replicas int32) error {
	for attempt := 1; ; attempt++ {
		next := scale.DeepCopy()
		next.Spec.Replicas = replicas
		_, err := s.client.Do(s.process, &api.Request{Verb: api.Update, Resource: target, Subresource: "scale",
			Namespace: next.Namespace, Name: next.Name, Object: next})
		if !api.IsConflict(err) || !s.release.HPARetriesConflicts || attempt == scaleUpdateAttempts {
			return err
		}
		if _, latest, err := s.getScale(); err == nil {
			scale = latest
		}
		s.process.Sleep(scaleUpdateRetryDelay)
	}
}

// getScale reads the scale subresource of the HPA's target.
func (s *hpaSync) getScale() (*api.Resource, *autoscalingv1.Scale, error) {
	ref := s.hpa.Spec.ScaleTargetRef
	group := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group
	target := api.ScaleTargetResource(ref, s.release)
	if target == nil {
		return nil, nil, fmt.Errorf("no matches for kind %q in group %q", ref.Kind, group)
	}
	resp, err := s.client.Do(s.process, &api.Request{Verb: api.Get, Resource: target, Subresource: "scale",
		Namespace: s.hpa.Namespace, Name: ref.Name})
	if api.IsNotFound(err) && target.HasSubresource("scale") {
		err = fmt.Errorf("%s/scale.%s %q not found", target.Plural, group, ref.Name)
	}
	if err != nil {
		return nil, nil, err
	}
	return target, resp.Object.(*autoscalingv1.Scale), nil
}

// desiredReplicas returns the replica count that the target should have, and the reason. ok is false if it cannot be
// computed.
func (s *hpaSync) desiredReplicas(scale *autoscalingv1.Scale, history *scaleHistory) (replicas int32, why string, ok bool) {
	current := scale.Spec.Replicas
	least := ptr.Deref(s.hpa.Spec.MinReplicas, 1)
	most := s.hpa.Spec.MaxReplicas
	switch {
	case current == 0:
		s.setCondition(autoscalingv2.ScalingActive, false, "ScalingDisabled",
			"scaling is disabled since the replica count of the target is zero")
		return 0, "", true
	case current > most:
		return most, "Current number of replicas above Spec.MaxReplicas", true
	case current < least:
		return least, "Current number of replicas below Spec.MinReplicas", true
	}
	wasActive := slices.ContainsFunc(s.hpa.Status.Conditions, func(c autoscalingv2.HorizontalPodAutoscalerCondition) bool {
		return c.Type == autoscalingv2.ScalingActive && c.Status == corev1.ConditionTrue
	})
	proposal, metric, err := s.computeReplicasForMetrics(scale)
	if err != nil {
		if wasActive {
			s.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "ScalingInactive", Object: api.TraceObjectName(s.hpa),
				Message: "the autoscaler lacks usable metrics, and cannot scale " + scale.Name})
		}
		s.recordWarningEvent("FailedComputeMetricsReplicas", err.Error())
		return 0, "", false
	}
	if proposal > current {
		why = metric + " above target"
	} else if proposal < current {
		why = "All metrics below target"
	}
	return s.clampReplicas(history, current, s.stabilize(history, current, proposal)), why, true
}

// computeReplicasForMetrics returns the highest replica count that any metric calls for, as upstream does. A metric that cannot
// be read prevents scaling down.
func (s *hpaSync) computeReplicasForMetrics(scale *autoscalingv1.Scale) (replicas int32, metric string, err error) {
	pods, err := s.podsOf(scale)
	if err != nil {
		return 0, "", err
	}
	specs := s.hpa.Spec.Metrics
	s.hpa.Status.CurrentMetrics = make([]autoscalingv2.MetricStatus, len(specs))
	var failures []*metricError
	for i := range specs {
		count, name, failure := s.replicasForMetric(&specs[i], scale, pods, &s.hpa.Status.CurrentMetrics[i])
		if failure != nil {
			s.recordWarningEvent(failure.reason, failure.err.Error())
			failures = append(failures, failure)
		} else if replicas == 0 || count > replicas {
			replicas, metric = count, name
		}
	}
	if len(failures) == len(specs) && len(specs) > 0 || len(failures) > 0 && replicas < scale.Spec.Replicas {
		first := failures[0]
		s.setCondition(autoscalingv2.ScalingActive, false, first.reason,
			"the HPA was unable to compute the replica count: "+first.err.Error())
		return 0, "", fmt.Errorf("invalid metrics (%d invalid out of %d), first error is: failed to get %s metric value: %w",
			len(failures), len(specs), first.metric, first.err)
	}
	s.setCondition(autoscalingv2.ScalingActive, true, "ValidMetricFound",
		"the HPA was able to successfully calculate a replica count from "+metric)
	return replicas, metric, nil
}

// setPodSelector records which pods an HPA controls. A nil selector stands for none.
func (c *hpaController) setPodSelector(key api.Key, selector labels.Selector) {
	history := c.scaleHistories[key]
	if history == nil { // the HPA has never been synced, or has been deleted
		return
	}
	if history.podSelector != nil {
		c.byPodSelector.Remove(key, key.Namespace, labelindex.RequiredLabels(history.podSelector))
	}
	history.podSelector = selector
	if selector != nil {
		c.byPodSelector.Add(key, key.Namespace, labelindex.RequiredLabels(selector))
	}
}

// autoscalersOf returns the HPAs that control any of the pods, as NAMESPACE/NAME and sorted.
func (c *hpaController) autoscalersOf(pods []*corev1.Pod) []string {
	var names []string
	for _, pod := range pods {
		for key := range c.byPodSelector.Candidates(pod.Namespace, pod.Labels) {
			if _, exists := c.autoscalers.GetAny(key); exists && c.scaleHistories[key].podSelector.Matches(labels.Set(pod.Labels)) {
				names = append(names, key.String())
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// podsOf returns the pods of the HPA's target, or an error if another HPA selects any of them
// (validateAndParseSelector).
func (s *hpaSync) podsOf(scale *autoscalingv1.Scale) ([]*corev1.Pod, error) {
	selector, err := labels.Parse(scale.Status.Selector)
	if err != nil {
		return nil, err
	}
	s.setPodSelector(api.KeyOf(s.hpa), selector)
	pods := slices.DeleteFunc(s.podsByLabel.Get(s.hpa.Namespace, labelindex.RequiredLabels(selector)), func(pod *corev1.Pod) bool {
		return !selector.Matches(labels.Set(pod.Labels))
	})
	rivals := s.autoscalersOf(pods)
	if len(rivals) < 2 || !s.release.HPARefusesOverlap {
		return pods, nil
	}
	err = fmt.Errorf("pods by selector %s are controlled by multiple HPAs: [%s]", selector, strings.Join(rivals, " "))
	s.recordWarningEvent("AmbiguousSelector", err.Error())
	s.setCondition(autoscalingv2.ScalingActive, false, "AmbiguousSelector", err.Error())
	return nil, err
}

func (s *hpaSync) recordWarningEvent(reason, message string) {
	s.events.Record(controlplane.Event{Resource: api.HorizontalPodAutoscalers, Object: s.hpa,
		Type: corev1.EventTypeWarning, Reason: reason, Message: message, TraceEvent: sim.Event{Level: sim.LevelDetail}})
}

// setCondition sets a status condition of the HPA.
func (s *hpaSync) setCondition(kind autoscalingv2.HorizontalPodAutoscalerConditionType, holds bool, reason, message string) {
	all := &s.hpa.Status.Conditions
	at := slices.IndexFunc(*all, func(c autoscalingv2.HorizontalPodAutoscalerCondition) bool { return c.Type == kind })
	if at < 0 {
		at, *all = len(*all), append(*all, autoscalingv2.HorizontalPodAutoscalerCondition{Type: kind})
	}
	c, status := &(*all)[at], corev1.ConditionFalse
	if holds {
		status = corev1.ConditionTrue
	}
	if c.Status != status {
		c.LastTransitionTime = s.now()
	}
	c.Status = status
	c.Reason = reason
	c.Message = message
}
