package runner

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/scenario"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/shell"
)

// awaitRestoredPods waits until the pods of a cluster copied from a dump are ready or make no more progress, and then
// creates the dump's webhooks.
func (r *ScenarioRun) awaitRestoredPods() error {
	if r.Scenario.Dump == nil {
		return nil
	}
	var workloads []scenario.ObjectRef
	for _, w := range r.Scenario.Dump.Workloads() {
		workloads = append(workloads, refOf(w))
	}
	r.awaited.add(true, workloads...)
	for _, set := range r.Scenario.Dump.List(api.DaemonSets) {
		r.awaited.add(true, refOf(set))
	}
	for _, pod := range r.Scenario.Dump.StandalonePods() {
		r.awaited.add(true, refOf(pod))
	}
	if err := r.waitUntilPodsRun(workloads); err != nil {
		return err
	}
	if err := r.waitForPods(r.notReadyPods); err != nil {
		return err
	}
	if err := r.awaitBatchedUpdates(); err != nil {
		return err
	}
	return r.restoreWebhooks()
}

// reportReplacedDumpPods gives a notice if a rollout has gone on while the copy started: a pod that is Ready in the dump has been deleted,
// and its workload has a pod of another revision. It does nothing once manifests have been applied, because those may start rollouts.
func (r *ScenarioRun) reportReplacedDumpPods() {
	if r.Scenario.Dump == nil || len(r.appliedObjects) > 0 {
		return
	}
	stillExists := map[types.UID]bool{}
	revisions := map[api.WorkloadKey][]string{}
	for _, obj := range r.actualClusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		stillExists[pod.UID] = pod.DeletionTimestamp == nil
		if workload, hasWorkload := api.WorkloadOf(pod); hasWorkload && !slices.Contains(revisions[workload], api.RevisionOfPod(pod)) {
			revisions[workload] = append(revisions[workload], api.RevisionOfPod(pod))
		}
	}
	var names []string
	for _, obj := range r.Scenario.Dump.List(api.Pods) {
		pod := obj.(*corev1.Pod)
		if stillExists[pod.UID] || pod.DeletionTimestamp != nil || !r.Scenario.Dump.PodWasReady(pod) {
			continue
		}
		workload, _ := api.WorkloadOf(pod)
		isAnotherRevision := func(revision string) bool { return revision != api.RevisionOfPod(pod) }
		if slices.ContainsFunc(revisions[workload], isAnotherRevision) {
			names = append(names, workload.Key.String())
		}
	}
	if len(names) > 0 {
		r.Kernel.ReportUnmodeled("", "rollouts that are in progress in the dump ("+listFirstNames(names)+") replaced pods before 0:00",
			"the real pods may be on other nodes, so take a new dump when the rollouts have ended")
	}
}

// restoreWebhooks creates the copied cluster's webhook configurations, after waiting for Services to become reachable.
func (r *ScenarioRun) restoreWebhooks() error {
	if r.Scenario.Dump.WebhookConfigsJSON == nil {
		return nil
	}
	if err := r.runEventsUntil(r.Kernel.Now().Add(serviceProbeDelay)); err != nil {
		return err
	}
	file := path.Join(scenario.ManifestDir, "webhooks-of-the-dump.json")
	if err := r.Cluster.Machine(spec.AdminMachineName).Disk().WriteFileSync(file, r.Scenario.Dump.WebhookConfigsJSON); err != nil {
		return err
	}
	// This field manager suppresses notices about unmodeled input. Package dump already reports its own for these webhooks.
	create := "kubectl create --field-manager " + controlplane.InstallerFieldManager + " -f " + file
	return r.runSetupScript(shell.NewSession(r.Cluster, spec.AdminMachineName), create, 0)
}

// notReadyPods describes the first scheduled pod that is not ready yet, or returns nil if there is none. Pods that the
// dump shows failing, and those on lost nodes, do not count.
func (r *ScenarioRun) notReadyPods() []string {
	for _, obj := range r.actualClusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		if pod.Spec.NodeName != "" && !hasEnded(pod) && !isPodReady(pod) && r.Scenario.Dump.PodFailure(pod) == "" && !r.isOnStoppedMachine(pod) {
			return []string{"pod " + pod.Namespace + "/" + pod.Name + " is not ready"}
		}
	}
	return nil
}
