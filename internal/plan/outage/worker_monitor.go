package outage

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
)

// workerNodeMonitor executes a run and inspects its workers every second. It complements the probes, which only show what
// external clients see; workers may reach the API server by another path. A worker counts as healthy unless it is one
// of the failing machines or is cordoned for maintenance.
type workerNodeMonitor struct {
	*runner.ScenarioRun
	failingMachines []string // names of the machines that the scenario takes down

	overdueHeartbeatRatios []float64       // for each second, the fraction of healthy workers whose heartbeat is overdue
	baselineHeartbeatGap   time.Duration   // the longest time between two heartbeats before the first step
	notReady               map[string]bool // whether each worker was NotReady at the previous poll
	falseAlarms            int
	detectedAt             time.Duration // when the first failed worker was marked NotReady
	lostWrites             int64         // writes that etcd acknowledged but had lost by the end of the run
	stoppedKubelets        []string      // the nodes without a running kubelet at the end of the run
}

// heartbeatOverdueMargin is how much later than usual a heartbeat may arrive before it counts as overdue. A heuristic: it
// equals the probes' timeout.
const heartbeatOverdueMargin = 2 * time.Second

// newWorkerNodeMonitor prepares a run of the scenario and returns its monitor. The caller must close the run's kernel.
func newWorkerNodeMonitor(s *scenario.Scenario, options runner.Options, failing []string) (*workerNodeMonitor, error) {
	run, err := runner.NewRun(s, options)
	if err != nil {
		return nil, err
	}
	if err := run.Prepare(); err != nil {
		run.Close()
		return nil, err
	}
	return &workerNodeMonitor{ScenarioRun: run, failingMachines: failing, notReady: map[string]bool{}}, nil
}

// runUntil advances the simulation to the given time since the scenario started, or to the end of the run, polling the
// workers every second.
func (w *workerNodeMonitor) runUntil(at time.Duration) error {
	for !w.Ended() {
		// poll on the half second, because steps and phases end on whole seconds
		next := time.Duration(len(w.overdueHeartbeatRatios))*time.Second + time.Second/2
		if next > at {
			return w.RunUntil(at)
		}
		if err := w.RunUntil(next); err != nil {
			return err
		}
		w.poll()
	}
	return nil
}

// finish runs the simulation to its end. It returns an error if any scenario step failed.
func (w *workerNodeMonitor) finish() (*runner.Result, error) {
	if err := w.runUntil(scenario.MaxDuration); err != nil {
		return nil, err
	}
	w.lostWrites = w.Cluster.World().Etcd().LostWrites
	running := w.Cluster.World().Kubelets()
	for _, m := range w.Scenario.Spec.Machines() {
		isRunning := slices.ContainsFunc(running, func(k truth.Kubelet) bool { return k.NodeName == m.Name })
		if w.Scenario.Spec.IsNode(m) && !isRunning {
			w.stoppedKubelets = append(w.stoppedKubelets, m.Name)
		}
	}
	result := w.Finish()
	return result, firstStepError(result)
}

func (w *workerNodeMonitor) poll() {
	world := w.Cluster.World()
	healthy := 0.0
	overdue := 0.0
	workers := spec.Names(w.Scenario.Spec.Workers())
	served := slices.ContainsFunc(world.APIReady(), func(r truth.APIServerReadiness) bool { return r.Ready })
	for _, object := range world.Objects(api.Nodes) {
		node, ok := object.(*corev1.Node)
		if !ok || !slices.Contains(workers, node.Name) {
			continue
		}
		notReady := slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown
		})
		marked := notReady && !w.notReady[node.Name]
		w.notReady[node.Name] = notReady
		if failing := slices.Contains(w.failingMachines, node.Name); failing || node.Spec.Unschedulable {
			if failing && marked && w.detectedAt == 0 {
				w.detectedAt = w.Now()
			}
			continue
		}
		healthy++
		if marked {
			w.falseAlarms++
		}
		age := w.Kernel.Now().Sub(world.LastNodeHeartbeat(node.Name))
		if w.Now() < *w.Scenario.Steps[0].At {
			w.baselineHeartbeatGap = max(w.baselineHeartbeatGap, age)
		} else if !served || age > w.baselineHeartbeatGap+heartbeatOverdueMargin {
			overdue++
		}
	}
	if healthy == 0 && !served { // No worker is left to miss a heartbeat, but any would.
		overdue = 1
	}
	w.overdueHeartbeatRatios = append(w.overdueHeartbeatRatios, overdue/max(healthy, 1))
}

// heartbeatDowntime is the downtimeFunc for SLOHeartbeat.
func (w *workerNodeMonitor) heartbeatDowntime(during timeWindow) time.Duration {
	seconds := 0.0
	for i, share := range w.overdueHeartbeatRatios {
		if at := time.Duration(i) * time.Second; at >= during.from && at < during.to {
			seconds += share
		}
	}
	return time.Duration(seconds * float64(time.Second))
}

// enableHeartbeatSLOIfRelevant enables SLOHeartbeat in all studies if, in any of them, losing a machine stops external writes
// while the workers can still reach the API server.
func enableHeartbeatSLOIfRelevant(studies []*Study) {
	differs := slices.ContainsFunc(studies, func(s *Study) bool {
		for i := range s.FailureUnits {
			if s.FailureUnits[i].Kind != KindMachine {
				continue
			}
			down := s.singleFailureObservations(i)[0].ImpactAfterFailure[0]
			beats, tested := down[SLOHeartbeat]
			// A heuristic: fewer than 10% failed writes may be noise.
			if tested && down[SLOWrite].SteadyFailureRatio >= 0.1 && beats.SteadyFailureRatio < availability.OutageErrorRateThreshold {
				return true
			}
		}
		return false
	})
	for _, s := range studies {
		s.reportsHeartbeatSLO = differs
	}
}

// FailureDetection describes how quickly the control plane marks a dead worker NotReady, and how often it marks a
// healthy one.
type FailureDetection struct {
	// Noticed is the mean number of seconds until a powered-off worker is marked NotReady, or 0 if it never is.
	Noticed float64 `json:"noticed"`
	// PerYear is how often per year a healthy worker is marked NotReady because of another failure or planned
	// maintenance.
	PerYear float64 `json:"perYear"`
	// Runs holds ksim commands. The first replays a node failure and shows how long its detection takes. If there are false alarms,
	// the second replays the kind of failure that causes most of them.
	Runs []string `json:"runs"`
}

func (s *Study) failureDetection(rates *availability.Rates) FailureDetection {
	found := FailureDetection{Runs: []string{}}
	noticed := 0.0
	most := 0.0
	var worst []string
	for _, g := range s.correlatedUnitGroups {
		for _, i := range g.unitIndexes {
			perRun := float64(s.failureUnitsOf(failureSequence{i})[0].Rate(rates).PerYear) / float64(len(s.singleFailureObservations(i)))
			for n, o := range s.singleFailureObservations(i) {
				command := StudyRun{s, failureSequence{i}, uint64(n + 1)}.Command
				perYear := perRun * float64(o.FalseNotReadyCount)
				found.PerYear += perYear
				if perYear > most {
					most, worst = perYear, []string{command()}
				}
				if i < len(s.FailureUnits) && s.FailureUnits[i].Kind == KindMachine && o.DetectionSeconds > 0 {
					found.Noticed, found.Runs = found.Noticed+o.DetectionSeconds, append(found.Runs, command())[:1]
					noticed++
				}
			}
		}
	}
	found.Noticed, found.Runs = found.Noticed/max(noticed, 1), append(found.Runs, worst...)
	return found
}
