package judge_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/film"
	"ksim/internal/report/steps"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
	"ksim/sim/api"
	"ksim/sim/api/table"
	"ksim/sim/cluster/truth"
	"ksim/sim/raft"
)

// The stage draws a recording. At every moment at which it shows a step, the recording must agree with the cluster of a second
// run, which is read directly. Every message of a lens must have been sent in that run, or continue the schedule of those that
// were. And recording must not change the run.
func TestRecordingShowsTheTrueState(t *testing.T) {
	for _, name := range scenario.Builtins() {
		t.Run(name, func(t *testing.T) {
			thorough.SkipUnlessSampledWithCI(8, 8, t)
			t.Parallel()
			run := recordBuiltin(t, name)
			derived := steps.Derive(run)
			wire := &wireLog{}
			digest := inspectAt(t, run, wire, momentsOf(run, derived), func(r *runner.ScenarioRun, moment float64) {
				actual, recorded := trueFacts(r), recordedFacts(run.Recording, moment)
				if !slices.Equal(actual, recorded) {
					t.Fatalf("at %.6f s, the recording lacks %q and wrongly has %q", moment, actual.without(recorded), recorded.without(actual))
				}
			})
			assert.Equal(t, digest, run.Result.Digest, "the observer has changed the run")

			messages := run.Recording.Messages
			for i := range messages {
				if messages[i].Lens == "" {
					continue
				}
				if err := wire.confirm(messages, i); err != nil {
					t.Fatalf("%+v: %v", messages[i], err)
				}
			}
			for _, step := range derived {
				for _, shot := range step.Shots {
					for _, i := range shot.Messages {
						require.NoError(t, wire.confirm(messages, i), "step %s: %+v", step.ID, messages[i])
					}
				}
			}
		})
	}
}

func recordBuiltin(t *testing.T, name string) *story.RunRecord {
	t.Helper()
	from, err := scenario.Builtin(name)
	require.NoError(t, err)
	s, err := scenario.Parse(from)
	require.NoError(t, err)
	run, err := story.Simulate(s, s.DefaultSeed(), runner.Options{RecordAnimation: true, TraceCauses: true, OmitEvents: true})
	require.NoError(t, err)
	run.Scenario = s // as it was before the seed chose its parameters
	return run
}

// momentsOf returns, in order, the times of a scenario's steps and of every picture that its derived steps begin, end or rest
// with. It adds fifty evenly spaced ones, which the timeline can show.
func momentsOf(run *story.RunRecord, derived []film.Step) []float64 {
	var moments []float64
	for i := range 51 {
		moments = append(moments, run.Recording.Length*float64(i)/50)
	}
	for _, step := range run.Steps {
		moments = append(moments, step.T.Seconds(), step.EndedAt.Seconds())
	}
	for _, step := range derived {
		moments = append(moments, step.StillFrameAt)
		for _, shot := range step.Shots {
			moments = append(moments, shot.From, shot.To)
		}
	}
	slices.Sort(moments)
	return slices.Compact(moments)
}

// secondsOf rounds a time as recordings do.
func secondsOf(d time.Duration) float64 { return math.Round(float64(d)/1e3) / 1e6 }

// inspectAt repeats a run without its recording, calls inspect when all events up to each moment have run, and returns the
// digest.
func inspectAt(t *testing.T, run *story.RunRecord, wire *wireLog, moments []float64, inspect func(*runner.ScenarioRun, float64)) string {
	t.Helper()
	r, err := runner.NewRun(run.Scenario, runner.Options{Seed: &run.Seed, OmitEvents: true, BuildCluster: wire.buildCluster})
	require.NoError(t, err)
	defer r.Kernel.Close()
	require.NoError(t, r.Prepare())
	wire.start = r.Start
	wire.spec = r.Scenario.Spec
	for !r.Ended() {
		next, more := r.Kernel.NextEventTime()
		for more && len(moments) > 0 && moments[0] < secondsOf(next.Sub(r.Start)) {
			inspect(r, moments[0])
			moments = moments[1:]
		}
		require.NoError(t, r.Step())
	}
	for _, moment := range moments {
		inspect(r, moment)
	}
	return r.Finish().Digest
}

// facts is a set of statements about a cluster, in a form that is easy to compare.
type facts []string

func (f *facts) add(format string, args ...any) { *f = append(*f, fmt.Sprintf(format, args...)) }

func (f facts) sorted() facts {
	slices.Sort(f)
	return slices.Compact(f)
}

func (f facts) without(other facts) facts {
	return slices.DeleteFunc(slices.Clone(f), func(fact string) bool { return slices.Contains(other, fact) })
}

// checkedPrograms are the components whose processes no pod of a scenario is named like.
var checkedPrograms = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy",
	"containerd", "keepalived", "kube-vip", "haproxy"}

// isStaticPodOfComponent reports whether a recording shows a pod as a component instead.
func isStaticPodOfComponent(namespace, pod, machine string) bool {
	program, isStatic := strings.CutSuffix(pod, "-"+machine)
	return namespace == "kube-system" && isStatic && slices.Contains(checkedPrograms, program)
}

// trueFacts reads the present state of a cluster.
func trueFacts(r *runner.ScenarioRun) facts {
	var f facts
	world := r.Cluster.World()
	for _, m := range world.Machines() {
		addTrueMachineFacts(&f, r, world.InspectMachine(m.Name))
	}
	for _, program := range []string{film.ControllerManager, film.Scheduler} {
		for _, machine := range world.ActingLeaders(program) {
			if !hasStoppedLeading(r, machine, program) {
				f.add("%s is active on %s", program, machine)
			}
		}
		if holder := world.LeaseHolder(program); holder != "" {
			f.add("%s holds the Lease on %s", program, holder)
		}
	}
	addTrueEtcdFacts(&f, r)
	for _, object := range world.Objects(api.Pods) {
		if pod := object.(*corev1.Pod); !isStaticPodOfComponent(pod.Namespace, pod.Name, pod.Spec.NodeName) {
			f.add("the API has %s/%s on %q as %s", pod.Namespace, pod.Name, pod.Spec.NodeName, table.PodStatus(pod))
		}
	}
	for _, object := range world.Objects(api.Nodes) {
		node := object.(*corev1.Node)
		if r.Cluster.Machine(node.Name) != nil {
			f.add("the API has node %s: ready %t, cordoned %t", node.Name, story.NodeReadyState(node) == story.NodeReady, node.Spec.Unschedulable)
		}
	}
	return f.sorted()
}

// hasStoppedLeading reports whether a program is shutting down because it could not renew its Lease. It then tries to release the
// Lease for at most a renew deadline, so only the last minute of the trace is searched.
func hasStoppedLeading(r *runner.ScenarioRun, machine, program string) bool {
	since := r.Kernel.Now().Add(-time.Minute)
	for _, p := range r.Cluster.Machine(machine).Processes() {
		if p.Name == program {
			since = max(since, p.StartedAt())
		}
	}
	for _, e := range slices.Backward(r.Kernel.Trace().Events()) {
		if e.T < since {
			break
		}
		if e.Machine == machine && e.Component == program && strings.HasSuffix(e.Message, "stopped leading") {
			return true
		}
	}
	return false
}

func addTrueEtcdFacts(f *facts, r *runner.ScenarioRun) {
	etcd := r.Cluster.World().Etcd()
	inOtherCluster := map[string]bool{}
	for _, m := range r.Scenario.Spec.Machines() {
		for _, p := range r.Cluster.Machine(m.Name).Processes() {
			if s, isMember := p.ObservableState().(*raft.Server); isMember {
				f.add("etcd on %s is a %s in term %d", m.Name, s.Role(), s.Term())
				inOtherCluster[m.Name] = etcd.ClusterID != "" && etcd.ClusterID != fmt.Sprintf("%x", s.ClusterID())
			}
		}
	}
	for _, member := range etcd.Members {
		if member.Machine != "" && !inOtherCluster[member.Machine] {
			f.add("etcd on %s is a member", member.Machine)
		}
	}
}

func addTrueMachineFacts(f *facts, r *runner.ScenarioRun, m truth.Machine) {
	machine := r.Cluster.Machine(m.Name)
	f.add("%s: on %t, frozen %t", m.Name, machine.Up(), machine.Frozen())
	for _, p := range machine.Processes() {
		if slices.Contains(checkedPrograms, p.Name) {
			f.add("%s runs %s %s, frozen %t", m.Name, p.Name, m.Releases[p.Name], p.Scope().Frozen())
		}
	}
	containers := map[string]int{}
	for _, c := range m.Containers {
		if c.Running && !isStaticPodOfComponent(c.Namespace, c.Pod, m.Name) {
			containers[c.Namespace+"/"+c.Pod]++
		}
	}
	for pod, count := range containers {
		f.add("%s runs %d containers of %s", m.Name, count, pod)
	}
	for _, address := range m.Addresses {
		f.add("%s has the address %s", m.Name, address)
	}
	for _, other := range r.Scenario.Spec.Machines() {
		peer := r.Cluster.Machine(other.Name)
		if machine.Up() && !machine.Frozen() && peer.Up() && !peer.Frozen() && !machine.Datacenter().CanReach(machine, peer) {
			f.add("%s cannot reach %s", m.Name, peer.Name)
		}
	}
}

// recordedFacts returns what a recording says about a moment, in the words of trueFacts.
func recordedFacts(r *film.Recording, t float64) facts {
	var f facts
	power := map[string]film.Power{}
	for i := range r.Machines {
		m := &r.Machines[i]
		power[m.Name] = m.Power.At(t)
		addRecordedMachineFacts(&f, m, t)
	}
	for _, pod := range r.Pods {
		if run := pod.Runs.At(t); run.Containers > 0 {
			f.add("%s runs %d containers of %s/%s", run.Machine, run.Containers, pod.Namespace, pod.Name)
		}
		if listed := pod.API.At(t); listed.Status != "" {
			f.add("the API has %s/%s on %q as %s", pod.Namespace, pod.Name, listed.Node, listed.Status)
		}
	}
	for _, cut := range r.LinkCuts {
		if isCutAt(cut, t) && power[cut.From] == film.PowerOn && power[cut.To] == film.PowerOn {
			f.add("%s cannot reach %s", cut.From, cut.To)
		}
	}
	return f.sorted()
}

func isCutAt(cut film.LinkCut, t float64) bool {
	return cut.Begin <= t && (cut.End == 0 || t < cut.End)
}

func addRecordedMachineFacts(f *facts, m *film.Machine, t float64) {
	f.add("%s: on %t, frozen %t", m.Name, m.Power.At(t) != film.PowerOff, m.Power.At(t) == film.PowerFrozen)
	if node := m.Node.At(t); node.Ready != "" {
		f.add("the API has node %s: ready %t, cordoned %t", m.Name, node.Ready == "True", node.Unschedulable)
	}
	for _, address := range m.VirtualIPs.At(t) {
		f.add("%s has the address %s", m.Name, address)
	}
	for _, c := range m.Components {
		program, _, _ := strings.Cut(c.Name, ":")
		state := c.States.At(t)
		if program == film.Etcd {
			state.Version = "" // the cluster's actual state, which this is compared with, has no version for etcd
			addRecordedMemberFact(f, m.Name, c.Raft.At(t))
		}
		if state.Running && slices.Contains(checkedPrograms, program) {
			f.add("%s runs %s %s, frozen %t", m.Name, program, state.Version, state.Frozen)
		}
		if state.Active {
			f.add("%s is active on %s", program, m.Name)
		}
		if state.HoldsLease {
			f.add("%s holds the Lease on %s", program, m.Name)
		}
	}
}

func addRecordedMemberFact(f *facts, machine string, member film.RaftState) {
	if !member.Outside {
		f.add("etcd on %s is a member", machine)
	}
	if role := strings.TrimPrefix(member.Role, "pre-"); role != "" {
		f.add("etcd on %s is a %s in term %d", machine, role, member.Term)
	}
}

// The pictures of these lessons once showed what the API lists as if it ran.
func TestRecordingShowsWhatRunsWhereTheAPISaysOtherwise(t *testing.T) {
	t.Run("after a restore, the API lists the shop while the blog runs", func(t *testing.T) {
		r := recordBuiltin(t, "etcd-restore").Recording
		const at = 4*60 + 5
		assert.Equal(t, []string{"blog"}, workloadsRunning(r, "worker-1", at))
		assert.Equal(t, []string{"shop"}, workloadsListed(r, "worker-1", at))
	})
	t.Run("a worker that reboots without a control plane runs nothing", func(t *testing.T) {
		r := recordBuiltin(t, "reboot-without-master").Recording
		const at = 4*60 + 30
		assert.Empty(t, workloadsRunning(r, "worker-1", at))
		assert.Equal(t, []string{"web"}, workloadsListed(r, "worker-1", at))
	})
	t.Run("removed members are outside the cluster and do not run", func(t *testing.T) {
		r := recordBuiltin(t, "one-to-seven").Recording
		const at = 7*60 + 50
		var members, removed int
		for _, c := range componentsNamed(r, film.Etcd) {
			switch state := c.Raft.At(at); {
			case !state.Outside && state.Role == "leader":
				members++
			case state.Outside && !c.States.At(at).Running:
				removed++
			}
		}
		assert.Equal(t, 1, members)
		assert.Equal(t, 6, removed)
	})
	t.Run("in an even split, links are cut, every write fails and no scheduler is active", func(t *testing.T) {
		r := recordBuiltin(t, "even-split").Recording
		const at = 45
		assert.True(t, slices.ContainsFunc(r.LinkCuts, func(c film.LinkCut) bool { return isCutAt(c, at) }))
		for _, c := range componentsNamed(r, film.Scheduler) {
			assert.False(t, c.States.At(at).Active)
		}
		writes := 0
		for _, m := range r.Messages {
			if m.Kind == film.UserRequest && m.Sent > at-5 && m.Sent < at+5 {
				assert.True(t, m.Failed, "%+v", m)
				writes++
			}
		}
		assert.Positive(t, writes)
	})
}

// workloadsRunning returns the workloads of the default namespace that run on a machine.
func workloadsRunning(r *film.Recording, machine string, t float64) []string {
	return workloadsWhere(r, func(p film.Pod) bool { return p.Runs.At(t).Machine == machine })
}

// workloadsListed returns the workloads of the default namespace that the API reports as running on a node.
func workloadsListed(r *film.Recording, node string, t float64) []string {
	return workloadsWhere(r, func(p film.Pod) bool { return p.API.At(t).Node == node && p.API.At(t).Status == "Running" })
}

func workloadsWhere(r *film.Recording, matches func(film.Pod) bool) []string {
	var names []string
	for _, p := range r.Pods {
		if p.Namespace == "default" && matches(p) && !slices.Contains(names, p.Workload) {
			names = append(names, p.Workload)
		}
	}
	return names
}

func componentsNamed(r *film.Recording, name string) []film.Component {
	var all []film.Component
	for _, m := range r.Machines {
		for _, c := range m.Components {
			if c.Name == name {
				all = append(all, c)
			}
		}
	}
	return all
}
