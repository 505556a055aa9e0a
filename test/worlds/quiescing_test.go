package worlds

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// lastingFaults are faults under which a cluster becomes idle again.
var lastingFaults = []string{
	"fault crash MEMBER",
	"fault isolate MEMBER",
	"fault partition SOME THE_REST",
	"fault partition MEMBER OTHER --one-way",
	"fault partition MACHINE OTHER --reject",
}

// steadyStepName is the name of a step that begins when the cluster has had steadyAfter to react to the step before it.
const (
	steadyStepName = "the cluster is steady"
	steadyAfter    = 150 * time.Second
)

// minSavedEvents is how many events quiescing must save under the first fault: the ticks of two etcd members in 100 s. It is
// not a share of all events, most of which can be the retries of clients that are cut off.
const minSavedEvents = 2000

// newWorldWithLastingFaults returns a random world that begins with a lasting fault, a second fault on top of it, and their repair.
// Each of the three is followed by a steady step. It returns nil if the world's etcd cannot lose a member.
func newWorldWithLastingFaults(seed uint64, fault string) *randomScenario {
	w := newRandomScenario(seed)
	if len(w.etcdMembers) < 3 {
		return nil
	}
	var steps []scenarioStep
	for _, command := range []string{fault, "fault crash MACHINE", "fault heal; fault start MACHINES"} {
		steps = append(steps,
			scenarioStep{name: "a lasting change", command: w.expandPlaceholders(command), delay: time.Second, isDisruption: true},
			scenarioStep{name: steadyStepName, command: "true", delay: steadyAfter})
	}
	// A crashed container may be restarted only after five minutes.
	steps[len(steps)-1].delay += 5 * time.Minute
	w.steps = slices.Concat(steps, w.steps)
	return w
}

// lastingFaultsOutcome is the outcome of a world with lasting faults.
type lastingFaultsOutcome struct {
	scenarioOutcome
	steadyStates      []string // the state of the cluster at each steady step
	eventsDuringFault uint64   // the number of events up to the first steady step
}

func runWithLastingFaults(w *randomScenario, quiesce bool) (o lastingFaultsOutcome) {
	o.scenarioOutcome = runAdjustedScenario(w.String(), func(r *runner.ScenarioRun) {
		if !quiesce {
			datacenterOf(r).DisableQuiescing()
		}
		eventsAtStart := r.Kernel.Steps()
		begun := 0
		r.Kernel.Observe(func(e sim.Event) {
			if e.Reason != "Step" || begun == len(w.steps) {
				return
			}
			if w.steps[begun].name == steadyStepName {
				if len(o.steadyStates) == 0 {
					o.eventsDuringFault = r.Kernel.Steps() - eventsAtStart
				}
				o.steadyStates = append(o.steadyStates, describeSteadyState(r))
			}
			begun++
		})
	})
	return o
}

func datacenterOf(r *runner.ScenarioRun) *hardware.Datacenter {
	return r.Cluster.Machine(spec.AdminMachineName).Datacenter()
}

// describeSteadyState returns what heartbeats, health checks and probes decide. It leaves out who has won an election: that is
// chance, and skipped messages draw no random latencies.
func describeSteadyState(r *runner.ScenarioRun) string {
	world := r.Cluster.World()
	var b strings.Builder
	etcd := world.Etcd()
	fmt.Fprintf(&b, "etcd: quorum %t, leader %t\n", etcd.Quorum, etcd.Leader != "")
	fmt.Fprintf(&b, "API servers ready: %v\n", world.APIReady())
	for _, component := range []string{"kube-controller-manager", "kube-scheduler"} {
		fmt.Fprintf(&b, "%s: %d active\n", component, len(world.ActingLeaders(component)))
	}
	for _, o := range world.Objects(api.Nodes) {
		for _, c := range o.(*corev1.Node).Status.Conditions {
			if c.Type == corev1.NodeReady {
				fmt.Fprintf(&b, "%s: Ready=%s\n", o.GetName(), c.Status)
			}
		}
	}
	return b.String()
}

// Random worlds reach the same steady states with and without quiescing, and converge in both cases. Quiescing saves events
// under each lasting fault.
func TestQuiescingChangesNoOutcome(t *testing.T) {
	count := int(*randomScenarioCount)
	if count == 0 {
		count = thorough.BySuite(2, len(lastingFaults), 3*len(lastingFaults))
	}
	for seed, compared := *firstSeed, 0; compared < count; seed++ {
		fault := lastingFaults[compared%len(lastingFaults)]
		w := newWorldWithLastingFaults(seed, fault)
		if w == nil {
			continue
		}
		compared++
		quiesced, active := runWithLastingFaults(w, true), runWithLastingFaults(w, false)
		world := fmt.Sprintf("world %d {%s}: %s; %s", seed, w.cluster, w.steps[0].command, w.steps[2].command)
		t.Logf("%s: %d events instead of %d", world, quiesced.eventsDuringFault, active.eventsDuringFault)
		assert.NoError(t, active.err, "%s, without quiescing", world)
		assert.NoError(t, quiesced.err, world)
		require.Len(t, active.steadyStates, 3, world)
		assert.Equal(t, active.steadyStates, quiesced.steadyStates, world)
		assert.Greater(t, active.eventsDuringFault, quiesced.eventsDuringFault+minSavedEvents, world)
	}
}
