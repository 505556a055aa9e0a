package cockpit

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/live/session"
	"ksim/internal/report/history"
	"ksim/internal/report/story"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
)

// frame is an immutable picture of the cluster at one time.
type frame struct {
	at       time.Duration    // the time shown
	effects  []*story.Trouble // that somebody notices, the worst first
	faults   []*story.Trouble // of machines
	headline []string         // one sentence, from its longest form to its shortest
	wrong    bool             // the headline reports a problem
	about    string           // the object that the headline is about; "": none
	counts   map[string]count // of the first line: etcd, API, nodes, pods
	rows     []*row
	folded   []*row         // with one for each group of workers, if there are many
	next     []story.Coming // in the played future; with the time open: it is still so at its end
	forecast bool           // next was played before the latest requests of real clients
	story    []story.Scene
	opening  []string
	pods     []*podRow // by name, without those of kube-system

	short    func(text string) string // shortens long names of machines
	run      *story.Run               // up to the time shown
	whole    *story.Run               // further, if that is known
	machines []truth.Machine          // as they were at the start, without the administrator's
	now      sim.Time
	history  *history.History
	etcd     truth.Etcd
	states   *story.States
	drill    *session.Drill // nil: this is none
}

// count is a pair of numbers in the first line: nodes 6/7.
type count struct {
	text  string
	wrong bool
}

// podRow is a pod as kubectl shows it, and its true state.
type podRow struct {
	*story.PodLife
	status string // 1/1 Running
	really string
	ready  bool // it can serve requests
}

// newFrame returns the picture of a run at a time. The run may go on after that: then it also shows what comes next.
func newFrame(whole *story.Run, at time.Duration, drill *session.Drill) *frame {
	run := whole.Until(at)
	f := &frame{at: at, run: run, whole: whole, now: run.Start.Add(at), history: run.History, drill: drill,
		states: run.States(), story: story.Tell(run), opening: story.Opening(run), counts: map[string]count{}}
	f.machines = slices.DeleteFunc(slices.Clone(run.Before.Machines), func(m truth.Machine) bool {
		return m.Name == spec.Admin
	})
	f.etcd = f.history.Etcd(f.now)
	f.addPods()
	f.addMachines()
	f.addWorkloads()
	f.addProbes()
	f.count()
	f.effects, f.faults = story.Troubles(run, whole, !drill.Hides())
	f.expect()
	f.writeHeadline()
	f.fold()
	return f
}

// current returns the change that is in effect at the time shown.
func (f *frame) current(kind story.ChangeKind, name string) story.Change {
	return f.states.At(kind, name, f.now)
}

// state returns the state of a machine, node or API server at the time shown.
func (f *frame) state(kind story.ChangeKind, name string) story.State {
	return f.current(kind, name).State
}

func (f *frame) on(machine string) bool {
	return f.state(story.PowerChange, machine) == story.MachineUp
}

// those returns the sorted names of the machines or nodes that are in one of the given states.
func (f *frame) those(kind story.ChangeKind, states ...story.State) []string {
	return f.states.Those(kind, states...)
}

// time converts a time of the trace to one since the scenario's start.
func (f *frame) time(t sim.Time) time.Duration { return max(t.Sub(f.run.Start), 0) }

func short(object string) string { return object[strings.LastIndexByte(object, '/')+1:] }

func system(p *story.PodLife) bool { return strings.HasPrefix(p.Name, "pod/kube-system/") }

func (f *frame) addPods() {
	for _, p := range f.run.Pods {
		parts := strings.Split(p.Name, "/") // pod/default/web-1
		pod, _ := f.history.Object(api.Pods, parts[1], parts[2], f.now).(*corev1.Pod)
		if pod == nil || !p.There() || system(p) {
			continue
		}
		now, really := p.States[len(p.States)-1], f.really(pod)
		running := number(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.Ready })
		f.pods = append(f.pods, &podRow{PodLife: p, really: really, ready: now.Ready && really != "OFF",
			status: ratio(running, len(pod.Spec.Containers)) + " " + now.Status})
	}
	slices.SortFunc(f.pods, func(a, b *podRow) int { return cmp.Compare(a.Name, b.Name) })
}

// number returns how many elements fit.
func number[T any](all []T, fits func(T) bool) (n int) {
	for _, e := range all {
		if fits(e) {
			n++
		}
	}
	return n
}

// really returns the true state of a pod. Its machine may be off although the API says that it runs.
func (f *frame) really(pod *corev1.Pod) string {
	if !f.states.Back(api.EventName(pod), pod.Spec.NodeName, f.now) {
		return "OFF"
	}
	if f.states.Evicted(api.EventName(pod)) {
		return "ended"
	}
	runs := func(c corev1.ContainerStatus) bool { return c.State.Running != nil }
	return map[bool]string{true: "runs"}[slices.ContainsFunc(pod.Status.ContainerStatuses, runs)]
}

func (f *frame) count() {
	add := func(what string, is, want int, wrong bool) {
		wrong = wrong || is < want
		f.counts[what] = count{what + " " + ratio(is, want) + map[bool]string{true: " !"}[wrong], wrong}
	}
	voters, all := f.states.Voters(&f.etcd)
	add("etcd", voters, all, f.etcd.Leader == "")
	servers := f.those(story.APIServerChange, story.APIServerReady)
	add("API", len(servers), len(f.those(story.APIServerChange, story.APIServerReady, story.APIServerNotReady)), false)
	nodes := f.those(story.NodeChange, story.NodeReady, story.NodeNotReady, story.NodeUnknown)
	add("nodes", len(f.those(story.NodeChange, story.NodeReady)), len(nodes), false)
	add("pods", number(f.pods, func(p *podRow) bool { return p.ready && !p.Left() }),
		number(f.pods, func(p *podRow) bool { return !p.Left() }), false)
	if len(servers) == 0 { // nobody can ask
		f.counts["nodes"] = count{"nodes ?", true}
	}
}
