package runner

import (
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/manifest"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/shell"
)

// applyManifestPlan applies the user's manifests to a cluster that was built from a dump or from generated nodes, and waits until their
// rollouts have ended or are stuck.
func (r *ScenarioRun) applyManifestPlan() error {
	if r.Scenario.Copy == nil {
		return nil
	}
	r.rollouts = rolloutSet{}
	for _, stage := range r.Scenario.Copy.Stages() {
		began := r.Kernel.WallClockTime(r.Kernel.Now())
		var refs []scenario.ObjectRef
		for _, w := range stage {
			ref := scenario.ObjectRef{Resource: w.Resource, Namespace: w.Object.GetNamespace(), Name: w.Object.GetName()}
			refs = append(refs, ref)
			r.rollouts.add(ref)
			if r.rollouts.workloads[ref] {
				r.awaited.add(true, ref)
			}
		}
		if err := r.applyWorkloads(refs, func() error { return r.applyStage(stage) }); err != nil {
			return err
		}
		if err := r.awaitRollouts(began); err != nil {
			return err
		}
	}
	r.rollouts.stuck = r.findStuckRollouts()
	return nil
}

// applyStage applies one batch of manifests by sending its API requests from the admin machine. It returns a *ManifestsRejectedError if one
// is refused.
func (r *ScenarioRun) applyStage(stage manifest.Stage) error {
	var refused error
	done := false
	r.Kernel.RunExternalAction(func() {
		r.Kernel.SetCause(r.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "Applying", Object: "scenario/" + r.Scenario.Name,
			Machine: spec.AdminMachineName, Component: "shell", Message: "the manifests are applied"}))
		r.Cluster.Machine(spec.AdminMachineName).StartProcess("kubectl", func(process *hardware.Process) {
			process.Go("apply", func(p *sim.Proc) {
				refused = r.sendWrites(process, p, stage)
				done = true
				process.Exit(0, "")
			})
		})
	})
	deadline := r.Kernel.Now().Add(clusterReadyTimeout)
	for !done {
		if at, more := r.Kernel.NextEventTime(); !more || at > deadline {
			return &ClusterNotReadyError{clusterReadyTimeout, []string{"kubectl apply has not ended"}}
		}
		if _, err := r.Kernel.Step(); err != nil {
			return err
		}
		if err := r.reportProgress(); err != nil {
			return err
		}
	}
	return refused
}

// Retry settings for rejected writes. Retries are needed because a new namespace briefly lacks its ServiceAccount, and a new custom
// resource kind is not served immediately. A heuristic: both delays are well under a second.
const (
	maxWriteAttempts = 10
	writeRetryDelay  = time.Second
)

// defaultPriorityClassHint returns a suffix for err if a PriorityClass was refused and ksim has inferred the default class, or else "".
func (r *ScenarioRun) defaultPriorityClassHint(w manifest.Write, err error) string {
	dump := r.Scenario.Dump
	if w.Resource != api.PriorityClasses || !apierrors.IsForbidden(err) || dump == nil || dump.AssumedDefaultPriorityClass == "" {
		return ""
	}
	return fmt.Sprintf("; ksim has inferred from the pods that %s is the default, so add the output of kubectl get priorityclasses -o yaml "+
		"to the dump", dump.AssumedDefaultPriorityClass)
}

// sendWrites sends the writes in order, as the administrator.
func (r *ScenarioRun) sendWrites(process *hardware.Process, p *sim.Proc, writes []manifest.Write) error {
	config, err := controlplane.ReadKubeconfig(process, shell.HomeDir+"/.kube/config")
	if err != nil {
		return &ManifestsRejectedError{err.Error()}
	}
	config.UserAgent = "kubectl/" + r.Scenario.Spec.KubernetesVersion
	client := r.Cluster.Client(process, config)
	for _, w := range writes {
		err := sendWrite(p, client, w)
		for attempt := 1; err != nil && !apierrors.IsInvalid(err) && attempt < maxWriteAttempts; attempt++ {
			p.Sleep(writeRetryDelay)
			err = sendWrite(p, client, w)
		}
		if err != nil {
			return &ManifestsRejectedError{fmt.Sprintf("%s: %s%s", w.Location, strings.TrimSpace(err.Error()), r.defaultPriorityClassHint(w, err))}
		}
	}
	return nil
}

// sendWrite carries out one write.
func sendWrite(p *sim.Proc, client api.Client, w manifest.Write) error {
	send := func(request api.Request) error {
		request.Resource = w.Resource
		request.FieldManager = controlplane.InstallerFieldManager // suppresses notices; package manifest already reports them
		request.Namespace = w.Object.GetNamespace()
		if request.Verb != api.Create {
			request.Name = w.Object.GetName()
		}
		_, err := client.Do(p, &request)
		return err
	}
	patch := api.Request{Verb: api.Patch, Patch: w.Patch, PatchType: w.PatchType}
	if w.Action == manifest.Update {
		return send(patch)
	}
	if w.Action == manifest.Replace {
		deletion := api.Request{Verb: api.Delete, PropagationPolicy: new(metav1.DeletePropagationBackground)}
		if err := send(deletion); err != nil && !api.IsNotFound(err) {
			return err
		}
	}
	err := send(api.Request{Verb: api.Create, Object: w.Object.DeepCopyObject().(api.Object)})
	switch {
	case api.IsAlreadyExists(err) && w.Action == manifest.CreateIfAbsent:
		return nil
	case api.IsAlreadyExists(err) && w.Action == manifest.Create:
		return send(patch)
	}
	return err
}
