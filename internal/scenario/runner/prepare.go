package runner

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
)

// clusterReadyTimeout is how long Prepare waits for the cluster to become ready. podsReadyTimeout is the minimum time that
// it normally waits before it gives up on pods that do not start.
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
	for _, m := range r.Scenario.LoadedManifests {
		full := path.Join(scenario.ManifestDir, m.Name)
		if err := r.Cluster.Machine(spec.AdminMachineName).Disk().WriteFileSync(full, []byte(m.Text)); err != nil {
			return fmt.Errorf("%s: %w", full, err)
		}
	}
	return nil
}

// Prepare advances the run to time zero of the scenario: the cluster is ready, the manifests are applied, each of
// their pods is running or unschedulable, and Services route to the ready ones. It waits for those pods as long as they make
// progress; StartWarnings says what it has given up on.
func (r *ScenarioRun) Prepare() error {
	r.Start = sim.Time(1 << 62) // placeholder until time zero is known, so that all earlier times are negative
	r.awaited = awaitedObjects{}
	r.appliedObjects = nil
	r.competingWorkloads = nil
	r.useFastStartIfClusterIsLarge()
	if err := r.waitUntilReady(clusterReadyTimeout, r.unmetReadinessChecks); err != nil {
		return err
	}
	if err := r.prepareSystemPods(); err != nil {
		return err
	}
	if err := r.applyStartJitter(); err != nil {
		return err
	}
	if err := r.waitUntilNodesAreUntainted(); err != nil {
		return err
	}
	if err := r.awaitRestoredPods(); err != nil {
		return err
	}
	if err := r.applyManifestPlan(); err != nil {
		return err
	}
	if objects := r.Scenario.ManifestObjects(); len(objects) > 0 {
		r.awaited.add(false, objects...)
		if err := r.applyWorkloads(objects, r.applyManifests); err != nil {
			return err
		}
		if err := r.waitUntilPodsRun(objects); err != nil {
			return err
		}
	}
	isFastStart := r.isFastStartOn()
	if err := r.letComponentsCatchUp(); err != nil {
		return err
	}
	if err := r.waitForHealthChecks(); err != nil {
		return err
	}
	if late, err := r.runUntilConfiguredStart(); err != nil {
		return err
	} else if late {
		return r.Prepare()
	}
	r.Start = r.Kernel.Now()
	if !r.options.AddGradingMachine {
		r.missingPods = r.findMissingPods()
		r.unschedulableAtStart = r.findUnschedulableWorkloads()
		r.reportCompetitionInFastStart()
		r.reportReplacedDumpPods()
		var err error
		if r.startupBacklog, err = r.describeBacklog(); err != nil {
			return err
		}
		r.startupBacklog = append(r.startupBacklog, r.describeStuckRollouts()...)
		if isFastStart {
			r.startupBacklog = append(r.startupBacklog, r.describePodsEndedInFastStart()...)
			r.startupBacklog = append(r.startupBacklog, r.describePodsNotYetReady()...)
		}
	}
	r.Kernel.RunExternalAction(func() {
		r.scope.Emit(
			sim.Event{Level: sim.LevelSignificant, Reason: "Ready", Object: "scenario/" + r.Scenario.Name, Message: r.describeInitialLeaders()},
		)
		r.startProbes()
	})
	r.beginPhase()
	r.replayClientMessages(r.Scenario.ClientMessages)
	return nil
}

// letComponentsCatchUp waits until the controllers and kube-proxies have reacted to the pods that have started. Large clusters, which use
// fast-start mode, get the longer wait in finishFastStart instead.
func (r *ScenarioRun) letComponentsCatchUp() error {
	if r.isFastStartOn() {
		return r.finishFastStart()
	}
	return r.waitForControllersAndProxies()
}

// waitUntilReady runs the simulation until missing returns an empty list. It returns a *ClusterNotReadyError if that takes longer
// than within.
func (r *ScenarioRun) waitUntilReady(within time.Duration, missing func() []string) error {
	lacks, err := r.runUntilNothingMissing(missing, within, func(sim.Time) bool { return true })
	if err == nil && len(lacks) > 0 {
		return &ClusterNotReadyError{within, lacks}
	}
	return err
}

// runUntilNothingMissing runs the simulation until missing returns an empty list. After each interval it calls givesUp with the
// time. If that returns true, it stops and returns what is still missing.
func (r *ScenarioRun) runUntilNothingMissing(missing func() []string, interval time.Duration, givesUp func(sim.Time) bool) ([]string, error) {
	begin := r.Kernel.Now()
	deadline := begin.Add(interval)
	seen, next := uint64(0), begin
	lacks := missing()
	for len(lacks) > 0 {
		if at, more := r.Kernel.NextEventTime(); !more || at > deadline {
			if givesUp(deadline) {
				return lacks, nil
			}
			deadline = deadline.Add(interval)
			continue
		}
		if _, err := r.Kernel.Step(); err != nil {
			return nil, err
		}
		if err := r.reportProgress(); err != nil {
			return nil, err
		}
		if total := r.actualClusterState.ChangeCounters().Total; total != seen && r.Kernel.Now() >= next {
			// Each poll scans all pods, so poll less often when there are many.
			seen, next = total, r.Kernel.Now().Add(readyPollInterval*time.Duration(1+len(r.actualClusterState.Objects(api.Pods))/podsPerExtraPollInterval))
			lacks = missing()
		}
	}
	return nil, nil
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
		return true, r.startSimulation(powerOnLeadTimeFor(time.Duration(now)))
	}
	if err := r.runEventsUntil(r.configuredStartTime); err != nil {
		return false, err
	}
	return false, r.Kernel.RunUntil(r.configuredStartTime)
}

// powerOnLeadTimeFor returns how long before the scenario's start time to power on the cluster, given how long its preparation took.
func powerOnLeadTimeFor(took time.Duration) time.Duration {
	for _, lead := range scenario.PowerOnLeadTimes {
		if took < lead {
			return lead
		}
	}
	return 2 * took.Truncate(time.Hour)
}

// maxCommandsPerScript is how many commands applyManifests joins with &&. The simulated bash counts each as a level of nesting,
// and allows 1,000 levels.
const maxCommandsPerScript = 500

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
	for i, m := range r.Scenario.LoadedManifests {
		apply := "kubectl apply"
		if needsServerSideApply(m.Text) {
			apply += " --server-side"
		}
		commands = append(commands, apply+" -f '"+strings.ReplaceAll(path.Join(scenario.ManifestDir, m.Name), "'", `'\''`)+"'")
		defines := strings.Contains(m.Text, api.CustomResourceDefinitions.GVK.Kind)
		if i < len(r.Scenario.LoadedManifests)-1 && !defines && len(commands) < maxCommandsPerScript {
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
