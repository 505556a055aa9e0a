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

// How long a run waits for its cluster to become ready, and then for the pods of its manifests to run.
const (
	readyWithin = 15 * time.Minute
	podsWithin  = 5 * time.Minute
)

// lookEvery is how often Prepare looks whether the cluster is there. chosen: so that large clusters pay little for it.
const lookEvery = 20 * time.Millisecond

// manyPods is from how many pods on Prepare looks less often. chosen: below, its looks cost less than the cluster.
const manyPods = 1000

// settleWithin is how long after the cluster is ready the administrator may turn to the manifests: a draw between 0
// and this decides. chosen: the period of the kubelets' heartbeats, the longest of the loops that a scenario's times
// can fall in step with. Without it every run would meet the node monitor and the heartbeats in the same phase, and
// how long a death goes unnoticed would hardly spread.
const settleWithin = 10 * time.Second

// placeFiles puts the scenario's files and manifests on the machines' disks.
func (r *Run) placeFiles() error {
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
		if err := r.Cluster.Machine(spec.Admin).Disk().WriteFileSync(full, []byte(m.Text)); err != nil {
			return fmt.Errorf("%s: %w", full, err)
		}
	}
	return nil
}

// Prepare brings the run to time zero: the cluster is ready, the manifests are applied, and each of their pods runs or
// has been found unschedulable, or five minutes have passed since.
func (r *Run) Prepare() error {
	r.Start = sim.Time(1 << 62) // not known yet: times before it are negative
	if err := r.until(readyWithin, r.notReady); err != nil {
		return err
	}
	if err := r.prepareSystemPods(); err != nil {
		return err
	}
	if err := r.settle(); err != nil {
		return err
	}
	if err := r.awaitRestored(); err != nil {
		return err
	}
	if r.bundle = r.Scenario.ManifestObjects(); len(r.bundle) > 0 {
		if err := r.apply(); err != nil {
			return err
		}
		var stuck *StuckError
		if err := r.until(podsWithin, r.podsToCome); err != nil && !errors.As(err, &stuck) {
			return err
		}
	}
	if late, err := r.awaitClock(); err != nil {
		return err
	} else if late {
		return r.Prepare()
	}
	r.Start = r.Kernel.Now()
	r.Kernel.Outside(func() {
		r.scope.Emit(
			sim.Event{Level: sim.Story, Reason: "Ready", Object: "scenario/" + r.Scenario.Name, Message: r.summary()},
		)
		r.startProbes()
	})
	r.begin()
	r.replay(r.Scenario.Messages)
	return nil
}

// until runs the simulation until missing returns nothing, at most within.
func (r *Run) until(within time.Duration, missing func() []string) error {
	begin := r.Kernel.Now()
	deadline := begin.Add(within)
	seen, next := uint64(0), begin
	lacks := missing()
	for len(lacks) > 0 {
		at, more := r.Kernel.NextAt()
		if !more || at > deadline {
			return &StuckError{within, lacks}
		}
		if _, err := r.Kernel.Step(); err != nil {
			return err
		}
		if err := r.progress(); err != nil {
			return err
		}
		if total := r.world.Changes().Total; total != seen && r.Kernel.Now() >= next {
			// A look goes over all pods.
			seen, next = total, r.Kernel.Now().Add(lookEvery*time.Duration(1+len(r.world.Objects(api.Pods))/manyPods))
			lacks = missing()
		}
	}
	return nil
}

// settle lets the cluster run for a moment, at most settleWithin, and then until it is ready, should it not be so any
// more.
func (r *Run) settle() error {
	if err := r.play(r.Kernel.Now().Add(r.Kernel.Rand("scenario").Between(0, settleWithin))); err != nil {
		return err
	}
	return r.until(readyWithin, r.notReady)
}

// play runs all events up to a time.
func (r *Run) play(to sim.Time) error {
	for at, more := r.Kernel.NextAt(); more && at <= to; at, more = r.Kernel.NextAt() {
		if _, err := r.Kernel.Step(); err != nil {
			return err
		}
		if err := r.progress(); err != nil {
			return err
		}
	}
	return nil
}

// awaitClock lets the cluster run until the time of the scenario's clock. late: that had passed already, so the
// simulation begins anew, earlier.
func (r *Run) awaitClock() (late bool, err error) {
	if r.Scenario.Cluster.Clock.IsZero() {
		return false, nil
	}
	if now := r.Kernel.Now(); now > r.lead {
		r.Kernel.Close()
		return true, r.switchOn(scenario.BootLeadTimes[slices.IndexFunc(scenario.BootLeadTimes[:], func(l time.Duration) bool { return now < sim.Time(l) })])
	}
	if err := r.play(r.lead); err != nil {
		return false, err
	}
	return false, r.Kernel.RunUntil(r.lead)
}

// apply has the administrator apply the manifests with kubectl, those that use new kinds when these are there.
func (r *Run) apply() error {
	session := shell.NewSession(r.Cluster, spec.Admin)
	var applying sim.EventID
	r.Kernel.Outside(func() {
		applying = r.scope.Emit(sim.Event{Level: sim.Story, Reason: "Applying", Object: "scenario/" + r.Scenario.Name,
			Machine: spec.Admin, Component: "shell", Message: "the manifests are applied"})
	})
	var commands []string
	for i, m := range r.Scenario.Bundle {
		apply := "kubectl apply"
		if tooLongToNote(m.Text) {
			apply += " --server-side"
		}
		commands = append(commands, apply+" -f '"+path.Join(scenario.ManifestDir, m.Name)+"'")
		defines := strings.Contains(m.Text, api.CustomResourceDefinitions.GVK.Kind)
		if i < len(r.Scenario.Bundle)-1 && !defines {
			continue
		}
		if err := r.applyPatiently(session, strings.Join(commands, " && "), applying); err != nil {
			return err
		}
		if commands = nil; defines {
			if err := r.until(readyWithin, r.kindsToCome); err != nil {
				return err
			}
		}
	}
	return nil
}

// webhookRetry is how long the administrator waits for a webhook of the manifests before applying them again. chosen.
const webhookRetry = 10 * time.Second

// applyPatiently repeats commands that fail because a webhook does not answer yet, as installation guides advise.
func (r *Run) applyPatiently(session *shell.Session, script string, cause sim.EventID) error {
	for deadline := r.Kernel.Now().Add(podsWithin); ; {
		err := r.typeIn(session, script, cause)
		if err == nil || !strings.Contains(err.Error(), "occurred: failed calling") || r.Kernel.Now() > deadline {
			return err
		}
		if err := r.play(r.Kernel.Now().Add(webhookRetry)); err != nil {
			return err
		}
	}
}

// maxNoted is how long the annotations of an object may be (TotalAnnotationSizeLimitB, apimachinery
// pkg/api/validation).
const maxNoted = 256 << 10

// tooLongToNote reports whether a text has an object that kubectl apply cannot keep in an annotation, as it does unless
// the server applies it.
func tooLongToNote(text string) bool {
	if len(text) < maxNoted {
		return false
	}
	return slices.ContainsFunc(scenario.DocumentSeparator.Split(text, -1), func(document string) bool {
		if len(document) < maxNoted {
			return false
		}
		compact, err := yaml.YAMLToJSON([]byte(document))
		return err == nil && len(compact) >= maxNoted-1000 // the annotation has its own name, too
	})
}

// typeIn types a script that belongs to the preparation and waits for its end. Errors: RefusedError,
// StuckError.
func (r *Run) typeIn(session *shell.Session, script string, cause sim.EventID) error {
	var result *shell.Result
	r.Kernel.Outside(func() {
		r.Kernel.Because(cause)
		session.Run(script).Then(r.scope, func(done shell.Result, _ error) { result = &done })
	})
	deadline := r.Kernel.Now().Add(readyWithin)
	for result == nil {
		if at, more := r.Kernel.NextAt(); !more || at > deadline {
			return &StuckError{readyWithin, []string{strings.Join(strings.Fields(script)[:2], " ") + " has not ended"}}
		}
		if _, err := r.Kernel.Step(); err != nil {
			return err
		}
	}
	if result.Exit != 0 {
		return &RefusedError{strings.TrimSpace(result.Stderr)}
	}
	return nil
}

// kindsToCome lists the CustomResourceDefinitions whose kinds API servers do not serve yet.
func (r *Run) kindsToCome() []string {
	var lacks []string
	for _, obj := range r.world.Objects(api.CustomResourceDefinitions) {
		d, _, err := crd.Read(obj.(*unstructured.Unstructured))
		if err == nil && !d.True(crd.Established) {
			lacks = append(lacks, d.Name+" is not established")
		}
	}
	return lacks
}

// podsToCome says what the manifests' pods lack: that there are all, and that each runs or was found unschedulable.
func (r *Run) podsToCome() []string {
	pods := r.world.Objects(api.Pods)
	if len(pods) < r.enough { // however many of them are the manifests'
		return []string{r.lacking}
	}
	owned := r.podsByOwner(pods)
	r.enough, r.lacking = 0, ""
	for _, obj := range r.bundled() {
		tally := owned[obj.GetUID()]
		if want := wantedPods(obj, tally); want > tally.found {
			r.enough = max(r.enough, len(pods)+want-tally.found)
			r.lacking = fmt.Sprintf("%s/%s has %d of %d pods", obj.GetNamespace(), obj.GetName(), tally.found, want)
		} else if tally.waits != "" && r.lacking == "" {
			r.lacking = "pod " + tally.waits + " does not run"
		}
	}
	if r.lacking == "" {
		return nil
	}
	return []string{r.lacking}
}

// bundled returns the objects of the manifests as they stand in etcd now.
func (r *Run) bundled() []api.Object {
	there, read := map[scenario.ObjectRef]api.Object{}, map[*api.Resource]bool{}
	var all []api.Object
	for _, b := range r.bundle {
		if !read[b.Resource] {
			read[b.Resource] = true
			for _, obj := range r.world.Objects(b.Resource) {
				there[scenario.ObjectRef{Resource: b.Resource, Namespace: obj.GetNamespace(), Name: obj.GetName()}] = obj
			}
		}
		if obj := there[b]; obj != nil {
			all = append(all, obj)
		}
	}
	return all
}

// podTally is what there is of an object's pods.
type podTally struct {
	found         int
	waits         string // one that neither runs nor was found unschedulable
	unschedulable bool   // one was
}

// podsByOwner counts pods by the UID of the workload that they belong to, directly or through a ReplicaSet, and bare
// pods by their own.
func (r *Run) podsByOwner(pods []api.Object) map[types.UID]podTally {
	above := map[types.UID]types.UID{} // of ReplicaSets: their Deployments
	for _, set := range r.world.Objects(api.ReplicaSets) {
		if owner := metav1.GetControllerOfNoCopy(set); owner != nil {
			above[set.GetUID()] = owner.UID
		}
	}
	owned := map[types.UID]podTally{}
	count := func(owner types.UID, pod *corev1.Pod) {
		tally := owned[owner]
		tally.found++
		if !settled(pod) {
			tally.waits = pod.Name
		}
		tally.unschedulable = tally.unschedulable || unschedulable(pod)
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

// wantedPods returns how many pods an object of the manifests is to have.
func wantedPods(obj api.Object, tally podTally) int {
	switch obj := obj.(type) {
	case *corev1.Pod:
		return 1
	case *appsv1.Deployment:
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *appsv1.ReplicaSet:
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *appsv1.StatefulSet:
		if tally.unschedulable { // it makes no further pod before this one runs
			return 0
		}
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *corev1.ReplicationController:
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *appsv1.DaemonSet:
		if obj.Status.ObservedGeneration < obj.Generation {
			return tally.found + 1 // its controller has not said how many
		}
		return int(obj.Status.DesiredNumberScheduled)
	case *batchv1.Job:
		return int(ptr.Deref(obj.Spec.Parallelism, 1))
	}
	return 0
}

func settled(pod *corev1.Pod) bool {
	return pod.Status.Phase != corev1.PodPending && pod.Status.Phase != "" || unschedulable(pod)
}

// unschedulable reports whether the scheduler has refused a pod, or its gates keep it from being looked at.
func unschedulable(pod *corev1.Pod) bool {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Reason == corev1.PodReasonUnschedulable || c.Reason == corev1.PodReasonSchedulingGated
		}
	}
	return false
}

// summary says in a line how the cluster stands at time zero.
func (r *Run) summary() string {
	text := "etcd led by " + r.world.Etcd().Leader
	for _, component := range condition.Components() {
		if holder := r.world.Holder(component); holder != "" {
			text += ", " + strings.TrimPrefix(component, "kube-") + " on " + holder
		}
	}
	return text
}
