package story

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"
	"time"

	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
)

// Trouble is something that is wrong at the end of a run: a fault of machines, or an effect that somebody notices, or
// would notice soon.
type Trouble struct {
	Rank   Rank
	What   string        // nothing can be changed
	Brief  string        // What, without details; "": it has none
	Why    string        // etcd has 1 of 3 members, and needs 2; "": that is unknown
	Until  time.Duration // it ends by itself then; Never: it does not; 0: What says enough
	Hosts  []string      // the machines that have the fault
	Causes []*Trouble    // the faults that are known to lead to the effect
	Object string        // that ksim why explains
	Fault  string        // as truth.Machine has it; "": this is an effect
}

// Text says what is wrong, and until when.
func (t *Trouble) Text() string {
	if t.Until > 0 && t.Until != Never {
		return cmp.Or(t.Brief, t.What) + " until " + Clock(t.Until.Round(100*time.Millisecond))
	}
	return t.What
}

// Explained is Text with the reason.
func (t *Trouble) Explained() string {
	text := strings.TrimSuffix(t.Text()+": "+strings.TrimSuffix(t.Why, "."), ": ")
	return strings.Replace(text, ": after ", " after ", 1)
}

// Several names machines, or counts them.
func Several(machines []string) string {
	const most = 30 // chosen: half a line of a small terminal
	if names := Names(machines); len(names) <= most || len(machines) == 1 {
		return names
	}
	return Count(len(machines), "machine")
}

// diagnosis finds out what is wrong at the end of a run.
type diagnosis struct {
	*memory
	now     sim.Time
	further *States // of the same run, as far as it is known
	traces  bool    // effects to the faults behind them
	faults  []*Trouble
	effects []*Trouble
}

// Troubles tells what is wrong at the end of a run, the worst first. How the run goes on says until when. With causes,
// effects are traced to the faults behind them.
func Troubles(run, further *Run, causes bool) (effects, faults []*Trouble) {
	if run.After == nil {
		return nil, nil
	}
	d := &diagnosis{memory: remember(run), now: run.Start.Add(run.Duration), further: further.States(), traces: causes}
	answers := run.After.Etcd.Quorum && run.After.Etcd.Leader != "" && len(d.Those("api", "ready")) > 0
	d.machines()
	d.controlPlane()
	d.requests(answers)
	d.applications()
	if answers { // else that explains it
		d.leaders()
		d.nodes()
	}
	d.drains()
	slices.SortStableFunc(d.effects, func(a, b *Trouble) int { return cmp.Compare(a.Rank, b.Rank) })
	return d.effects, d.faults
}

func (d *diagnosis) add(t Trouble) {
	t.Causes = only(d.faults, func(f *Trouble) bool { return slices.Contains(t.Causes, f) }) // in their order
	d.effects = append(d.effects, &t)
}

func (d *diagnosis) state(what, name string) string { return d.At(what, name, never).State }

func (d *diagnosis) on(machine string) bool { return d.powered(machine, never) }

// when returns the first time after the run at which something holds; Never: it does not as far as that is known.
func (d *diagnosis) when(holds func(at sim.Time) bool) time.Duration {
	for _, c := range d.further.run.Changes {
		if c.T > d.now && holds(c.T) {
			return d.since(c.T)
		}
	}
	return Never
}

// controlPlane tells what etcd and the API servers lack. The first of them that stops everything explains the others,
// and a lost member and a lost API server are one machine less.
func (d *diagnosis) controlPlane() {
	etcd, servers, down := &d.run.After.Etcd, d.Those("api", "ready", "not ready"), d.Those("api", "not ready")
	up, all := d.Voters(etcd)
	needed, about := Majority(all), ""
	var causes []*Trouble
	for m := range each(etcd.Members) {
		if m.Alarm == "NOSPACE" {
			d.add(Trouble{What: "nothing can be written", Why: "etcd's database is full", Object: "etcdmember/" + m.Name})
			return
		}
		if !m.Connected {
			causes, about = append(causes, d.ofMember(m)), "etcdmember/"+m.Name
		}
	}
	writable := func(at sim.Time) bool {
		etcd := d.further.run.History.Etcd(at)
		return etcd.Quorum && etcd.Leader != "" && slices.ContainsFunc(servers, func(server string) bool {
			return d.further.At("api", server, at).State == "ready"
		})
	}
	switch {
	case all > 0 && !etcd.Quorum:
		why := fmt.Sprintf("etcd has %d of %d members, and needs %d", up, all, needed)
		if up >= needed {
			why = "the members of etcd do not reach each other"
		}
		d.add(Trouble{What: "nothing can be changed", Why: why, Until: d.when(writable), Causes: causes, Object: about})
	case all > 0 && etcd.Leader == "":
		d.add(Trouble{What: "nothing can be changed while etcd elects a leader", Causes: causes, Object: about})
	case len(down) > 0 && len(down) == len(servers):
		d.add(Trouble{What: "no API server is ready, so nothing can be changed", Until: d.when(writable),
			Causes: d.ofServers(down)})
	case up < all:
		spare := strings.Replace(fmt.Sprintf("can lose %d more", max(up-needed, 0)), " 0 ", " no ", 1)
		d.add(Trouble{Rank: Cluster, What: fmt.Sprintf("etcd has %d of %d members and %s", up, all, spare),
			Brief: "etcd " + spare, Causes: causes, Object: about})
	case len(down) > 0:
		d.add(Trouble{Rank: Cluster, What: "the API server on " + Names(down) + " is not ready; the others serve",
			Causes: d.ofServers(down), Object: "pod/kube-system/kube-apiserver-" + down[0]})
	}
}

func (d *diagnosis) requests(answers bool) {
	at := d.run.Duration
	for i, probe := range d.run.Traffic {
		last := len(probe.Spells) - 1
		if last < 0 || probe.Service == "" && !answers { // that nothing can be changed says the same
			continue
		}
		s, later := &probe.Spells[last], &d.further.run.Traffic[i].Spells[last]
		if !s.Open || !later.Fails(at) {
			continue
		}
		t := Trouble{Rank: Users, What: Share(s) + " of the requests of " + probe.Name + " fail", Until: Never,
			Why: Reasons(s), Object: "traffic/" + probe.Name}
		if _, down := s.Down(at); down {
			t.What = "all requests of " + probe.Name + " fail"
		}
		const sure = 10 * time.Second // chosen: where a part fails, some seconds without a failure are chance
		if !later.Open && later.To+sure <= d.further.run.Duration {
			t.Until = later.To
		}
		switch act, known := d.origin(s.Cause(at)); {
		case d.unwanted(probe.Service):
			t.Why = "the Service has no pods"
		case known && isTyped(&act):
			t.Why = after(&act)
		default:
			t.Causes = d.ofRequests(s)
		}
		d.add(t)
	}
}

// applications tells which pods do not work: those on machines with a trouble, others, and those that nobody has
// created. Then it tells which stay although others have taken their place.
func (d *diagnosis) applications() {
	var lost, waiting, replaced []*PodLife
	works, until := 0, d.complete()
	runs := func(p *PodLife) bool {
		return p.Ended == 0 && p.Ready != never && p.Waits == "" && d.Back(p.Name, p.Node, d.now) && !d.Evicted(p.Name)
	}
	for _, p := range d.run.Pods {
		switch {
		case system(p) || !p.There():
		case p.Left():
			if strings.HasPrefix(d.says(p), "stays") {
				replaced = append(replaced, p)
			}
		case d.alive(p, d.now):
			works++
		case p.Node != "" && (d.faulty(p.Node) || d.state("node", p.Node) != "True" || runs(p)):
			lost = append(lost, p)
		default:
			waiting = append(waiting, p)
		}
	}
	if slices.ContainsFunc(slices.Concat(lost, waiting), (*PodLife).bare) { // nothing replaces them
		until = Never
	}
	add := func(what, why, about string, causes ...*Trouble) {
		d.add(Trouble{Rank: Applications, What: what, Why: why, Until: until, Causes: causes, Object: about})
	}
	if n := len(lost); n > 0 {
		what := Count(n, "pod") + " down"
		if n == len(only(lost, runs)) {
			what = Say(n, "{n} {pod runs and counts|pods run and count} as not ready")
		}
		add(what, d.saying(lost), "node/"+lost[0].Node, d.ofPods(lost)...)
	}
	if n := len(waiting); n > 0 {
		what := Say(n, "{n} of %d pods {is|are} not ready", works+n)
		if len(lost) > 0 {
			what = Say(n, "{n} more {pod is|pods are} not ready")
		}
		add(what, d.saying(waiting), waiting[0].Name)
	}
	for w := range each(d.run.After.Workloads) {
		pods := d.podsOf(w)
		there := only(pods, func(p *PodLife) bool { return p.There() && !p.Left() })
		ready := only(there, func(p *PodLife) bool { return d.alive(p, d.now) })
		if len(pods) > 0 && len(there) < w.Wanted {
			add(fmt.Sprintf("%s has %d of %d pods", w.Name, len(ready), w.Wanted), d.run.blocked(w), pods[len(pods)-1].Name)
		}
	}
	if len(replaced) > 0 {
		d.add(Trouble{Rank: Applications, What: d.saying(replaced), Causes: d.ofPods(replaced), Object: replaced[0].Name})
	}
}

// saying tells what pods wait for: api-..bwj7r and api-..mpswx wait: no node fits.
func (d *diagnosis) saying(pods []*PodLife) string {
	var waits groups[string]
	for _, p := range pods {
		waits.add(d.says(p), p.Nick())
	}
	var all []string
	for _, g := range waits {
		names, n := Names(g.names), len(g.names)
		if n > 2 {
			names = Count(n, "pod")
		}
		if g.key != "" {
			all = append(all, names+" "+agree(n, g.key))
		}
	}
	return strings.Join(all, "; ")
}

// says tells what a pod that does not work waits for; "": that is not known.
func (d *diagnosis) says(p *PodLife) string {
	_, what := d.waits(p, d.now)
	switch {
	case p.Ended > 0:
		return "has failed, and nothing replaces {it|them}"
	case p.Node == "" && strings.HasPrefix(p.Waits, "cannot "): // be scheduled, and why
		return p.Waits
	case what == "" && p.Waits != "":
		return "waits: " + p.Waits
	}
	return what
}

// complete returns when all workloads that lack pods have them again; Never: some do not.
func (d *diagnosis) complete() (until time.Duration) {
	for _, w := range d.run.After.Workloads {
		pods := only(d.podsOf(&w), func(p *PodLife) bool { return p.There() && !p.Left() })
		if len(pods) > 0 && kind(pods[0].Owner) == "daemonset" { // its status does not count nodes that are lost
			w.Wanted = max(w.Wanted, len(pods))
		}
		for _, p := range d.further.shortages(&w) {
			if p.From <= d.run.Duration && p.To > d.run.Duration {
				until = max(until, p.To)
			}
		}
	}
	return cmp.Or(until, Never)
}

// leaders tells of components that nobody leads, or whose leader does not work.
func (d *diagnosis) leaders() {
	expired := firstOf(d.faults, func(t *Trouble) bool { // each instance uses the API server on its own machine
		return strings.HasPrefix(t.Fault, "expired ") && len(t.Hosts) >= len(d.Those("api", "ready"))
	})
	for _, c := range [][2]string{{"kube-controller-manager", "pods that die are not replaced"},
		{"kube-scheduler", "new pods get no node"}} {
		idle := regexp.MustCompile("paused " + c[0] + "|stands still|cut off from every")
		now := d.state("leader", c[0])
		works := func(machine string) bool {
			return d.on(machine) && !idle.MatchString(d.state("fault", machine))
		}
		if leads := strings.Fields(now); !slices.ContainsFunc(leads, works) {
			causes := []*Trouble{expired}
			for _, machine := range leads {
				causes = append(causes, d.blame(symptom{machine: machine, program: c[0]}))
			}
			d.add(Trouble{Rank: Cluster, What: c[1], Why: "no " + properName(c[0]) + " is active",
				Causes: causes,
				Object: "lease/kube-system/" + c[0], Until: d.when(func(at sim.Time) bool {
					next := d.further.At("leader", c[0], at).State
					return next != "" && next != now
				})})
		}
	}
}

// nodes tells of nodes that are not Ready although nothing is wrong with their machines, and of machines that run
// although their Node was deleted.
func (d *diagnosis) nodes() {
	if lost := slices.DeleteFunc(d.Those("node", "False", "Unknown"), d.faulty); len(lost) > 0 {
		var causes []*Trouble
		for _, node := range lost {
			causes = append(causes, d.ofNode(node, d.now))
		}
		why := ""
		if act, known := d.origin(d.notReady(lost[0])); known {
			why = after(&act)
		}
		d.add(Trouble{Rank: Cluster, What: Names(lost) + Say(len(lost), " {is|are} NotReady"),
			Why: why, Causes: jointly(causes), Object: "node/" + lost[0],
			Until: d.when(func(at sim.Time) bool { return d.further.At("node", lost[0], at).State == "True" })})
	}
	for _, m := range d.run.Before.Machines {
		if d.state("node", m.Name) == nodeDeleted && d.on(m.Name) &&
			slices.Contains(m.Processes, "kubelet") {
			d.add(Trouble{Rank: Rest, What: m.Name + " runs, but has no Node in the API any more", Object: "node/" + m.Name})
		}
	}
}

func (d *diagnosis) drains() {
	for e := range each(d.run.Trace) {
		p := d.pods[e.Object]
		asks := func(s runner.StepResult) bool {
			return s.T <= d.since(e.T) && (s.Ended == 0 || s.Ended > d.run.Duration)
		}
		if e.Reason == "EvictionRefused" && p != nil && p.There() && !p.Left() && slices.ContainsFunc(d.run.Steps, asks) {
			d.add(Trouble{Rank: Rest, What: p.Nick() + " stays on " + p.Node, Object: e.Object,
				Why: fmt.Sprintf("its PodDisruptionBudget wants %d ready, %d are", e.Of, e.Count)})
			return
		}
	}
}

// faulty reports whether something is wrong with a machine.
func (d *diagnosis) faulty(machine string) bool {
	return !d.on(machine) || d.state("fault", machine) != ""
}

// wrong lists the faults of a machine.
func (d *diagnosis) wrong(machine string) []string {
	if !d.on(machine) {
		return []string{PowerOff}
	}
	return only(strings.Split(d.state("fault", machine), "; "), func(fault string) bool { return fault != "" })
}

// kindOf is the same for all machines of a partition, though each is cut off from others.
func kindOf(fault string) string {
	if strings.HasPrefix(fault, "cut off from ") && fault != "cut off from every machine" {
		return "cut off from other machines"
	}
	return fault
}

// failingEtcd is the fault of a machine whose member of etcd does not run, if no other fault explains that.
const failingEtcd = "failing etcd"

// machines tells what is wrong with machines. Those with the same fault stand together.
func (d *diagnosis) machines() {
	var faults, failing groups[string] // machines, by what is wrong with them
	for _, m := range d.run.Before.Machines {
		for _, fault := range d.wrong(m.Name) {
			if m.Name != spec.Admin {
				faults.add(kindOf(fault), m.Name)
			}
		}
	}
	d.addFaults(faults)
	for m := range each(d.run.After.Etcd.Members) {
		if m.Machine != "" && !m.Up && d.ofMember(m) == nil {
			failing.add(failingEtcd+d.failure(m.Name), m.Machine)
		}
	}
	d.addFaults(failing)
}

func (d *diagnosis) addFaults(faults groups[string]) {
	for _, g := range faults {
		t := &Trouble{Rank: Cluster, What: Fault(g.key, Names(g.names), len(g.names)), Hosts: g.names,
			Object: "machine/" + g.names[0], Fault: g.key}
		t.Brief, _, _ = strings.Cut(Fault(g.key, Several(g.names), len(g.names)), " (")
		if g.key == PowerOff && len(g.names) == 1 {
			t.What = g.names[0] + " has been off since " + Clock(d.since(d.At("machine", g.names[0], never).T))
		}
		t.Until = d.when(func(at sim.Time) bool {
			return !slices.ContainsFunc(g.names, func(host string) bool {
				still := strings.Contains(d.further.At("fault", host, at).State, strings.TrimSuffix(g.key, " other machines"))
				return !d.further.powered(host, at) || g.key != PowerOff && still
			})
		})
		if strings.HasPrefix(g.key, "shutting ") { // then it is off, and not well
			t.Until = 0
		}
		acts := func(s runner.StepResult) bool { return s.T > d.run.Duration && s.T <= t.Until } // which may end it
		if strings.HasPrefix(g.key, failingEtcd) || slices.ContainsFunc(d.further.run.Steps, acts) {
			t.Until = Never
		}
		d.faults = append(d.faults, t)
	}
}

// failure returns why a member of etcd does not start; "": that is not known.
func (d *diagnosis) failure(member string) string {
	e := d.logged(d.now, func(e *sim.Event) bool { return e.Reason == "MemberFailed" && e.Object == "etcdmember/"+member })
	switch {
	case e == nil:
		return ""
	case e.Name != "":
		return ": " + e.Name + " is missing"
	}
	return ": " + e.Message
}

// logged returns the last matching event shortly before a time, even one that the story omits; nil: there is none.
func (d *diagnosis) logged(until sim.Time, fits func(*sim.Event) bool) *sim.Event {
	const lately = 10_000 // events. chosen: a few minutes, in which a container that crashes is started again
	log := d.run.Log
	if log == nil {
		return nil
	}
	last := sort.Search(log.Len(), func(i int) bool { return log.Event(sim.EventID(i+1)).T > until })
	var e sim.Event
	for id := last; id > max(last-lately, 0); id-- {
		if e = log.Event(sim.EventID(id)); fits(&e) {
			return &e
		}
	}
	return nil
}

func (s *States) podsOf(w *Workload) []*PodLife {
	return only(s.run.Pods, func(p *PodLife) bool { return p.of(w) })
}

// waits says what a pod waits for at a time, and since when; "": for nothing that is known.
func (m *memory) waits(p *PodLife, now sim.Time) (since sim.Time, what string) {
	node := m.At("node", p.Node, now)
	lost := p.Node != "" && node.State != "True"
	switch {
	case p.Marked <= now && (lost || now.Sub(p.Marked) > time.Minute): // chosen: longer than most containers may take
		return p.Marked, "stays Terminating: no kubelet confirms the end"
	case p.Marked <= now:
		return p.Marked, "is Terminating: its containers have time to end (terminationGracePeriodSeconds)"
	case p.Scheduled > now && m.At("leader", "kube-scheduler", now).State == "":
		return p.Created, "waits: no scheduler is active"
	case p.Scheduled > now && !slices.ContainsFunc(m.said("FailedScheduling", p.Name), func(e *sim.Event) bool {
		return e.T <= now
	}):
		return p.Created, "waits for a node"
	case p.Scheduled > now:
		return p.Created, "waits: no node fits"
	case !lost || m.alive(p, now): // a kubelet without containerd is NotReady, and its pods still run
		return 0, ""
	case p.Unreachable == forever:
		return node.T, "waits for " + p.Node
	}
	return node.T, m.held(p, now)
}

// Voters returns how many etcd members vote, without learners, and how many of them work, or would if a majority did.
// The role of a member that is down is unknown: it counts as a voter.
func (s *States) Voters(etcd *truth.Etcd) (up, all int) {
	for _, m := range etcd.Members {
		fault := s.At("fault", m.Machine, never).State
		paused := strings.Contains(fault, "stands still") || strings.Contains(fault, "paused etcd")
		if m.Role != "learner" {
			up, all = up+map[bool]int{true: 1}[m.Connected || m.Up && !etcd.Quorum && !paused], all+1
		}
	}
	if etcd.Quorum && up < Majority(all) { // then those that are down only learn
		all = up
	}
	return up, all
}

// Majority is how many members have to agree.
func Majority(members int) int { return members/2 + 1 }

// Never is the time of what does not come in a run.
const Never = time.Duration(1<<63 - 1)
