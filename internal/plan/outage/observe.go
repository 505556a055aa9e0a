package outage

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"mvdan.cc/sh/v3/syntax"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// Observation is what one run of the scenario has shown. As JSON it travels between shards.
type Observation struct {
	// Down has what was lost after each failure, and Back what was lost after each return. The part that failed last
	// comes back first.
	Down []map[Promise]Phase `json:"down"`
	Back []map[Promise]Phase `json:"back"`
	// Roles say what each machine did before the first failure, and when the cluster had settled after it.
	Roles [2]map[string]Role `json:"roles"`
	// Took is how long planned work or a restore took, in seconds. Down has one entry then, with all that was lost.
	Took float64 `json:"took,omitempty"`
	// Events is how many the simulation had, as a measure of its cost.
	Events uint64 `json:"events"`
	// WritesLost is how many writes are lost for good although etcd had confirmed them.
	WritesLost int64 `json:"writesLost"`
	// Alarms is how often a healthy worker was marked NotReady. Noticed is after how many seconds the first worker that
	// had failed was; 0: none was.
	Alarms  int     `json:"alarms,omitempty"`
	Noticed float64 `json:"noticed,omitempty"`
	// Times are those of the requests in a run that measures them.
	Times map[Promise]Percentiles `json:"times,omitempty"`
}

// Phase is what was lost of a promise between two failures or returns.
type Phase struct {
	Settled float64 `json:"settled"` // share of the requests that failed at its end
	Lost    float64 `json:"lost"`    // seconds of requests that failed in addition
}

// Role is what a machine does.
type Role struct {
	Up    bool     `json:"up"`
	Pods  int      `json:"pods"`  // of the application
	Leads []string `json:"leads"` // etcd, kube-controller-manager, kube-scheduler
	// Address is set for the machine that has the shared address.
	Address bool `json:"address,omitempty"`
}

// scenario returns the name of the built-in scenario that shows the run.
func (p Play) scenario() string {
	own := map[Kind]string{Upgrade: "planned-work", Reboot: "planned-work", Timing: "response-times",
		Restore: "recovery-time"}
	return cmp.Or(own[p.parts(p.sequence)[0].Kind], "lose")
}

// params returns the parameters of the scenario, apart from the topology.
func (p Play) params() []scenario.Param {
	parts := p.parts(p.sequence)
	if parts[0].set != nil {
		return parts[0].set
	}
	var targets []string
	for _, part := range parts {
		targets = append(targets, part.target)
	}
	all := []scenario.Param{{Name: "fail", Value: strings.Join(targets, " ")}, {Name: "fault", Value: parts[0].fault},
		{Name: "repair", Value: parts[0].repair}}
	return slices.DeleteFunc(all, func(p scenario.Param) bool { return p.Value == "" }) // the scenario's default
}

// Command returns the command that shows the run.
func (p Play) Command() string {
	command := "ksim run " + p.scenario()
	for _, param := range slices.Concat([]scenario.Param{{Name: "topology", Value: cmp.Or(p.Of, p.Name)}}, p.Set,
		p.params()) {
		value, err := syntax.Quote(param.Value, syntax.LangBash)
		if err != nil { // a name that no shell can take
			value = param.Value
		}
		command += " --set " + param.Name + "=" + value
	}
	if p.seed > 1 {
		command += fmt.Sprint(" --seed ", p.seed)
	}
	return command
}

// Observe plays the run.
func (p Play) Observe(progress func(time.Duration) bool) (*Observation, error) {
	s, err := parse(p.scenario(), p.Topology, p.params())
	if err != nil {
		return nil, err
	}
	options := runner.Options{Quiet: true, Seed: &p.seed, Progress: progress}
	var failing []string
	for _, part := range p.parts(p.sequence) {
		failing = append(failing, part.Machines...)
	}
	switch p.parts(p.sequence)[0].Kind {
	case Upgrade, Reboot:
		return observeWork(s, options)
	case Timing:
		return observeTimes(s, options)
	case Restore:
		return observeRestore(s, options)
	}
	return observe(s, options, failing)
}

// parse returns a built-in scenario with a topology and other parameters.
func parse(name string, t *scenario.Topology, params []scenario.Param) (*scenario.Scenario, error) {
	from, err := scenario.Builtin(name)
	if err != nil {
		return nil, err
	}
	return scenario.Parse(from, slices.Concat([]scenario.Param{{Name: "topology", Value: t.Value}}, t.Set, params)...)
}

// Vary returns a topology with other values in fields of its cluster, and what ksim ignores of that cluster.
func Vary(t *scenario.Topology, set []scenario.Param) (*scenario.Topology, []source.Problem, error) {
	usual, err := parse("lose", t, nil)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range set {
		fields := source.Keys(reflect.TypeFor[scenario.Cluster]())
		_, isSetting := usual.Setting(p.Name)
		isField := slices.Contains(fields, strings.Split(p.Name, ".")[0])
		if p.Name == "topology" || !isField && !isSetting {
			return nil, nil, fmt.Errorf("--set: %q%s, want a field of the cluster other than topology, as disk.fsync, "+
				"or a flag, as node-monitor-grace-period", p.Name, source.Suggest(p.Name, fields))
		}
	}
	s, err := parse("lose", t, set)
	if err != nil {
		return nil, nil, err
	}
	variant := *t
	variant.Of, variant.Spec = t.Name, s.Spec
	if !reflect.DeepEqual(s.Spec, usual.Spec) { // else it needs no own runs
		variant.Set = set
	}
	return &variant, s.Warnings, nil
}

// observeWork plays the scenario of planned work, which has one step.
func observeWork(s *scenario.Scenario, options runner.Options) (*Observation, error) {
	run, err := newWatch(s, options, nil)
	if err != nil {
		return nil, err
	}
	defer run.Kernel.Close()
	result, err := run.finish()
	if err != nil {
		return nil, err
	}
	lost, step := map[Promise]Phase{}, &result.Steps[0]
	for promise, count := range run.counters(result) { // any order: each by itself
		lost[promise] = Phase{Lost: count(window{0, step.Ended}).Seconds()}
	}
	return &Observation{Down: []map[Promise]Phase{lost}, Back: []map[Promise]Phase{{}},
		Took: (step.Ended - step.T).Seconds(), Events: run.Kernel.Steps(), Alarms: run.alarms}, nil
}

// failed returns what a step of the scenario has printed that failed.
func failed(result *runner.Result) error {
	for _, step := range result.Steps {
		if step.Exit != 0 {
			return fmt.Errorf("%s: %s", step.Command, strings.TrimSpace(step.Stderr))
		}
	}
	return nil
}

// observe plays the scenario, which has two steps. In the first, the parts in its parameter fail one after the other;
// in the second they come back. Each step gives all of them the same time.
func observe(s *scenario.Scenario, options runner.Options, failing []string) (*Observation, error) {
	value := func(name string) string {
		i := slices.IndexFunc(s.Params, func(p scenario.Param) bool { return p.Name == name })
		return s.Params[i].Value
	}
	settle, err := time.ParseDuration(value("settle"))
	if err != nil {
		return nil, err
	}
	run, err := newWatch(s, options, failing)
	if err != nil {
		return nil, err
	}
	defer run.Kernel.Close()
	o := &Observation{}
	for i := range o.Roles {
		if err := run.reach(*s.Steps[0].At + time.Duration(i)*settle - time.Millisecond); err != nil {
			return nil, err
		}
		o.Roles[i] = rolesIn(run.Cluster.World())
	}
	parts := len(strings.Fields(value("fail")))
	if parts > 1 { // half of their runs need not go on
		if err := run.reach(*s.Steps[0].At + time.Duration(parts)*settle + time.Second); err != nil {
			return nil, err
		}
		o.Down, o.Back = run.phases(run.SoFar(), 0, parts), make([]map[Promise]Phase, parts)
		o.Events = run.Kernel.Steps()
		if harmless(o.Down[parts-1]) {
			return o, nil
		}
	}
	result, err := run.finish()
	if err != nil {
		return nil, err
	}
	o.WritesLost = run.forgotten
	o.Events = run.Kernel.Steps()
	o.Alarms = run.alarms
	o.Noticed = max(run.noticed-*s.Steps[0].At, 0).Seconds()
	o.Down, o.Back = run.phases(result, 0, parts), run.phases(result, 1, parts)
	return o, nil
}

// harmless reports whether every promise is kept while parts are down. Then nothing stops when they come back but for
// seconds, and several parts are so rarely down together that these do not count.
func harmless(down map[Promise]Phase) bool {
	for _, phase := range down { // any order: all are looked at
		if phase.Settled >= availability.Lasting {
			return false
		}
	}
	return true
}

// phases returns what was lost during a step, in so many parts of it that are equally long.
func (w *watch) phases(result *runner.Result, step, parts int) []map[Promise]Phase {
	began := result.Steps[step].T
	each := (result.Steps[step].Ended - began) / time.Duration(parts)
	var all []map[Promise]Phase
	for i := range time.Duration(parts) {
		lost := map[Promise]Phase{}
		for promise, count := range w.counters(result) { // any order: each by itself
			lost[promise] = window{began + i*each, began + (i+1)*each}.phase(count)
		}
		all = append(all, lost)
	}
	return all
}

// promiseOf returns the promise that a probe tests.
func promiseOf(t *runner.TrafficResult) Promise {
	if t.Service != "" {
		return App
	}
	return Promise(t.API)
}

// window is a time in a run.
type window struct{ from, to time.Duration }

// counter returns for how long a promise was broken during a window.
type counter func(window) time.Duration

// counters returns a counter for each promise that the run tests.
func (w *watch) counters(result *runner.Result) map[Promise]counter {
	all := map[Promise]counter{Heartbeat: w.overdueIn}
	for i := range result.Traffic {
		probe := &result.Traffic[i]
		all[promiseOf(probe)] = func(during window) time.Duration { return during.lost(probe) }
	}
	return all
}

// The end of a phase shows what fails once the cluster has settled. chosen: long enough for a probe that sends a
// request every ten seconds. The last requests are left out, since they may still wait for an answer when the phase
// ends.
const (
	lookBack = 70 * time.Second
	lookAway = 10 * time.Second
)

func (w window) phase(lost counter) Phase {
	tail := window{max(w.from, w.to-lookBack), w.to - lookAway}
	settled := min(lost(tail).Seconds()/(tail.to-tail.from).Seconds(), 1)
	if settled > 0.98 { // requests are counted by the second, so one may fall outside the window
		settled = 1
	}
	return Phase{settled, max(lost(w).Seconds()-settled*(w.to-w.from).Seconds(), 0)}
}

// lost returns for how long requests failed. Each stands for the time until the next one.
func (w window) lost(t *runner.TrafficResult) time.Duration {
	failed := 0
	for i := range t.Spells {
		for j, second := range t.Spells[i].Seconds {
			if at := t.Spells[i].From + time.Duration(j)*time.Second; at >= w.from && at < w.to {
				failed += int(second.Failed)
			}
		}
	}
	return time.Duration(failed) * t.Every
}

// rolesIn returns what each machine does now.
func rolesIn(world truth.World) map[string]Role {
	roles := map[string]Role{}
	for _, m := range world.Machines() {
		roles[m.Name] = Role{Up: m.Up, Address: len(world.Inspect(m.Name).Addresses) > 0}
	}
	add := func(machine string, pods int, leads ...string) {
		r := roles[machine]
		r.Pods, r.Leads = r.Pods+pods, append(r.Leads, leads...)
		roles[machine] = r
	}
	for _, m := range world.Etcd().Members {
		if m.Role == "leader" {
			add(m.Machine, 0, "etcd")
		}
	}
	for _, component := range []string{"kube-controller-manager", "kube-scheduler"} {
		add(world.Holder(component), 0, component)
	}
	for _, object := range world.Objects(api.Pods) {
		if pod, ok := object.(*corev1.Pod); ok && pod.Namespace == corev1.NamespaceDefault {
			add(pod.Spec.NodeName, 1)
		}
	}
	return roles
}
