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

// watch plays a run, and looks at its workers every second. The probes show what people outside lose; workers may have
// another way to the API. A worker is healthy unless it is among the parts that fail, or is cordoned for planned work.
type watch struct {
	*runner.Run
	failing []string // machines

	overdue   []float64       // by second, the share of the healthy workers whose heartbeat is overdue
	usual     time.Duration   // the longest time between two heartbeats before the first step
	notReady  map[string]bool // by worker, at the last look
	alarms    int
	noticed   time.Duration // when the first failed worker was marked NotReady
	forgotten int64         // confirmed writes that are lost in the end
}

// slack is how much later than usual a heartbeat may come. chosen: the timeout of the probes.
const slack = 2 * time.Second

// newWatch returns a run that is ready to be played. The caller closes its kernel.
func newWatch(s *scenario.Scenario, options runner.Options, failing []string) (*watch, error) {
	run, err := runner.NewRun(s, options)
	if err != nil {
		return nil, err
	}
	if err := run.Prepare(); err != nil {
		run.Kernel.Close()
		return nil, err
	}
	return &watch{Run: run, failing: failing, notReady: map[string]bool{}}, nil
}

// reach plays on until a time since the start, or to the end of the run.
func (w *watch) reach(at time.Duration) error {
	for !w.Ended() {
		next := time.Duration(len(w.overdue))*time.Second + time.Second/2 // steps and phases end on whole seconds
		if next > at {
			return w.Reach(at)
		}
		if err := w.Reach(next); err != nil {
			return err
		}
		w.look()
	}
	return nil
}

// finish plays the rest of the run. A step that fails is an error.
func (w *watch) finish() (*runner.Result, error) {
	if err := w.reach(scenario.MaxLength); err != nil {
		return nil, err
	}
	w.forgotten = w.Cluster.World().Etcd().Forgotten
	result := w.Finish()
	return result, failed(result)
}

func (w *watch) look() {
	world := w.Cluster.World()
	healthy := 0.0
	overdue := 0.0
	served := slices.ContainsFunc(world.APIReady(), func(r truth.Ready) bool { return r.Ready })
	for _, object := range world.Objects(api.Nodes) {
		node, ok := object.(*corev1.Node)
		if !ok || !slices.ContainsFunc(w.Scenario.Spec.Workers, func(m spec.Worker) bool { return m.Name == node.Name }) {
			continue
		}
		notReady := slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown
		})
		marked := notReady && !w.notReady[node.Name]
		w.notReady[node.Name] = notReady
		if failing := slices.Contains(w.failing, node.Name); failing || node.Spec.Unschedulable {
			if failing && marked && w.noticed == 0 {
				w.noticed = w.Now()
			}
			continue
		}
		healthy++
		if marked {
			w.alarms++
		}
		age := w.Kernel.Now().Sub(world.Heartbeat(node.Name))
		if w.Now() < *w.Scenario.Steps[0].At {
			w.usual = max(w.usual, age)
		} else if !served || age > w.usual+slack {
			overdue++
		}
	}
	w.overdue = append(w.overdue, overdue/max(healthy, 1))
}

// overdueIn is the counter of Heartbeat.
func (w *watch) overdueIn(during window) time.Duration {
	seconds := 0.0
	for i, share := range w.overdue {
		if at := time.Duration(i) * time.Second; at >= during.from && at < during.to {
			seconds += share
		}
	}
	return time.Duration(seconds * float64(time.Second))
}

// testHeartbeats adds Heartbeat to the promises of all studies if, in one of them, the loss of a machine stops writes
// from outside while the workers still reach the API.
func testHeartbeats(studies []*Study) {
	apart := slices.ContainsFunc(studies, func(s *Study) bool {
		for i := range s.Parts {
			if s.Parts[i].Kind != Machine {
				continue
			}
			down := s.samples(i)[0].Down[0]
			beats, tested := down[Heartbeat]
			if tested && down[Write].Settled >= 0.1 && beats.Settled < availability.Lasting { // chosen: less may be chance
				return true
			}
		}
		return false
	})
	for _, s := range studies {
		s.apart = apart
	}
}

// Alarms says how soon the control plane takes a silent worker for dead, and how often it is wrong.
type Alarms struct {
	// Noticed is after how many seconds a worker without power is NotReady, on average; 0: never.
	Noticed float64 `json:"noticed"`
	// PerYear is how often a healthy worker is marked NotReady because another part fails, or through planned work.
	PerYear float64 `json:"perYear"`
	// Runs are the commands that show the first, and the largest share of the second if there is one.
	Runs []string `json:"runs"`
}

func (s *Study) alarms(rates *availability.Rates) Alarms {
	found := Alarms{Runs: []string{}}
	noticed := 0.0
	most := 0.0
	var worst []string
	for _, g := range s.groups {
		for _, i := range g.parts {
			perRun := float64(s.parts(sequence{i})[0].Rate(rates).PerYear) / float64(len(s.samples(i)))
			for n, o := range s.samples(i) {
				command, perYear := Play{s, sequence{i}, uint64(n + 1)}.Command, perRun*float64(o.Alarms)
				found.PerYear += perYear
				if perYear > most {
					most, worst = perYear, []string{command()}
				}
				if g.name == string(spec.RoleWorker) && o.Noticed > 0 {
					found.Noticed, found.Runs = found.Noticed+o.Noticed, append(found.Runs, command())[:1]
					noticed++
				}
			}
		}
	}
	found.Noticed, found.Runs = found.Noticed/max(noticed, 1), append(found.Runs, worst...)
	return found
}
