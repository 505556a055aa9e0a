package cockpit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// overviewRow is a machine, a workload or a probe in the overview.
type row struct {
	name, zone string
	object     string   // the object that why and describe act on
	opens      []string // arguments of the view that Enter opens
	itself     string   // the workload, such as deployment/default/web; object is then one of its pods
	machine    bool
	processes  []string              // a machine's processes at the start of the run
	group      string                // the worker group, such as "zone a"; "" for other rows
	probe      *runner.TrafficResult // nil unless the row is a probe
	strip      []segment
	state      string // description of the current state
	wide       string // a more detailed state for wide screens; "" to use state
	pods       string // pod names, shown on wide screens
	wrong      bool
	rank       int // rows with the lowest rank are kept when not all fit
}

// Row priorities for when not all rows fit, highest first.
const (
	rankSelected = iota
	rankWrong
	rankControl
	rankProbe
	rankWorkload
	rankWorker
	rankOther
)

// segment is an interval in which a row had a problem.
type segment struct {
	from, to time.Duration
	text     []string      // label variants, longest first
	part     *runner.Spell // a partial outage to draw as a failure-rate chart; if nil, text is drawn
}

// setProblem ends the row's current problem at time t and starts a new one, unless it is the same. Without text, no new
// problem starts.
func (r *row) turns(t, end time.Duration, text ...string) {
	if n := len(r.strip) - 1; n >= 0 && r.strip[n].to == end {
		if slices.Equal(r.strip[n].text, text) {
			return
		}
		if r.strip[n].to = t; r.strip[n].from == t {
			r.strip = r.strip[:n]
		}
	}
	if len(text) > 0 && t < end {
		r.strip = append(r.strip, segment{from: t, to: end, text: text})
	}
}

// problemAt returns the row's problem at time t, or nil.
func (r *row) during(t time.Duration) *segment {
	if i := slices.IndexFunc(r.strip, func(s segment) bool { return s.from <= t && t < s.to }); i >= 0 {
		return &r.strip[i]
	}
	return nil
}

func (f *frame) addMachines() {
	pods, changes := map[string][]*podRow{}, map[string][]story.Change{} // both keyed by machine name
	for _, p := range f.pods {
		if !p.Left() {
			pods[p.Node] = append(pods[p.Node], p)
		}
	}
	for _, c := range f.run.Changes {
		if c.Kind != story.LeaderChange {
			changes[c.Name] = append(changes[c.Name], c)
		}
	}
	for _, m := range f.machines {
		r := &row{name: m.Name, zone: m.Zone, machine: true, object: "machine/" + m.Name, processes: m.Processes}
		var now machineStatus
		for _, c := range changes[m.Name] {
			now.apply(c)
			r.turns(f.time(c.T), f.at, now.problem()...)
		}
		if now.node != story.NoState {
			r.object, r.opens = "node/"+m.Name, []string{"pods", "--field-selector", onNode + m.Name}
		}
		ready, counts, names := number(pods[m.Name], func(p *podRow) bool { return p.ready }), "", []string(nil)
		for _, p := range pods[m.Name] {
			names = append(names, p.Nick())
			counts = ratio(ready, len(names))
		}
		lost := now.notReady()
		fault := briefly(story.FaultLabel(now.faults...))
		r.rank, r.state, r.wide = f.serves(m)
		r.wrong = ready < len(names) || !f.on(m.Name) || lost || len(now.faults) > 0 || f.etcdDownOn(m.Name) ||
			r.rank == rankControl && f.etcd.Leader == ""
		if r.rank == rankWorker {
			if r.group = "workers"; m.Zone != "" {
				r.group = "zone " + m.Zone
			}
		}
		switch {
		case !f.on(m.Name):
			r.state, r.wide, fault = "off", "", ""
		case r.rank == rankWorker && counts == "":
			r.state = map[bool]string{true: "NotReady", false: "no pods"}[lost]
		case r.wide != "":
			r.wide = joined(fault, r.wide)
		}
		r.state, r.pods = joined(fault, r.state, counts), strings.Join(names, " ")
		f.rows = append(f.rows, r)
	}
}

// machineStatus is the state of a machine, and of its Node and API server, at one time.
type machineStatus struct {
	off       bool
	cordoned  bool
	node      story.State
	apiServer story.State
	faults    hardware.Faults
}

func (s *machineStatus) apply(c story.Change) {
	switch c.Kind {
	case story.PowerChange:
		s.off = c.State == story.MachineDown
	case story.CordonChange:
		s.cordoned = c.State == story.NodeCordoned
	case story.NodeChange:
		s.node = c.State
	case story.APIServerChange:
		s.apiServer = c.State
	case story.FaultChange:
		s.faults = c.Faults
	}
}

func (s *machineStatus) notReady() bool {
	return s.node == story.NodeNotReady || s.node == story.NodeUnknown
}

// problem returns descriptions of what is wrong, from the longest to the shortest, or nil if nothing is.
func (s *machineStatus) problem() []string {
	fault := story.FaultLabel(s.faults...)
	var forms []string
	switch {
	case s.off && s.node == story.NodeReady:
		return []string{"OFF, unnoticed", "OFF"}
	case s.off && s.notReady():
		return []string{"OFF, NotReady", "NotReady", "OFF"}
	case s.off:
		return []string{"OFF"}
	case s.node == story.NodeDeleted:
		forms = []string{"not in the API", "deleted"}
	case s.notReady():
		forms = []string{"NotReady"}
	case s.cordoned:
		forms = []string{"cordoned"}
	case s.apiServer == story.APIServerNotReady:
		forms = []string{"API not ready", "no API"}
	case len(s.faults) > 0:
		return []string{fault, briefly(fault), "FAULT"}
	}
	if len(s.faults) == 0 {
		return forms
	}
	return append([]string{forms[0] + ", " + fault, forms[0] + ", " + briefly(fault)}, forms...)
}

// shortFaultLabel shortens the label of a fault to its first two words, such as "cut off" or "slow disk".
func briefly(fault string) string {
	words := strings.Fields(fault)
	return strings.TrimSuffix(strings.Join(words[:min(len(words), 2)], " "), ":")
}

func ratio(is, want int) string { return fmt.Sprintf("%d/%d", is, want) }

// etcdDownLabel is the state shown for a machine whose etcd member is not running.
const noMember = "etcd is down"

// etcdDownOn reports whether a machine has an etcd member that is not running.
func (f *frame) etcdDownOn(machine string) bool {
	return slices.ContainsFunc(f.etcd.Members, func(m truth.Member) bool { return m.Machine == machine && !m.Up })
}

// describeRole returns a machine's row priority, its role, and a more detailed role for wide screens. For a worker both
// texts are empty, because its row shows its pods.
func (f *frame) serves(machine truth.Machine) (rank int, is, wide string) {
	if f.state(story.APIServerChange, machine.Name) != story.NoState {
		is = "control plane"
	}
	for _, m := range f.etcd.Members {
		if m.Machine != machine.Name {
			continue
		}
		if is = cmp.Or(is, "etcd"); !m.Up {
			return rankControl, noMember, noMember
		}
		does := map[bool]string{true: "LEADER", false: m.Role}[m.Name == f.etcd.Leader]
		wide = fmt.Sprintf("etcd %-8s term %d  commit %d", does, m.Term, m.Commit)
		if f.etcd.Leader == "" {
			is = "no leader"
		}
	}
	var leads []string
	for _, led := range [][2]string{{"etcd", "etcd"}, {"kube-controller-manager", "ctrl"}, {"kube-scheduler", "sched"}} {
		if slices.Contains(f.current(story.LeaderChange, led[0]).Leaders, machine.Name) {
			leads = append(leads, led[1])
		}
	}
	if len(leads) > 0 {
		is = "leads " + strings.Join(leads, ", ")
		if others := slices.DeleteFunc(leads, func(l string) bool { return l == "etcd" }); len(others) > 0 {
			wide = joined(wide, "+ "+strings.Join(others, ", "))
		}
	}
	hasAddress := len(f.current(story.AddressChange, machine.Name).Addresses) > 0
	switch balances := slices.Contains(machine.Processes, "haproxy"); {
	case is != "" && hasAddress:
		is = strings.Replace("address, "+is, "address, control plane", "has the address", 1)
		return rankControl, is, joined(wide, "has the shared address")
	case is != "":
		return rankControl, is, wide
	case f.state(story.NodeChange, machine.Name) != story.NoState:
		return rankWorker, "", ""
	case !balances:
		return rankOther, "no node", ""
	case !slices.Contains(machine.Processes, "keepalived"):
		return rankOther, "load balancer", ""
	case !hasAddress:
		return rankOther, "load balancer", "load balancer  stands by"
	}
	return rankOther, "load balancer", "load balancer  has the shared address"
}

// addWorkloads adds a row for each workload, with the number of its ready pods.
func (f *frame) addWorkloads() {
	families := map[string][]*story.PodLife{} // pods by namespace/name of their workload
	for _, p := range f.run.Pods {
		kind, _, _ := strings.Cut(p.Owner, "/")
		if system(p) || kind == "job" || kind == "" || kind == "node" {
			continue
		}
		key := strings.Split(p.Name, "/")[1] + "/" + p.Family()
		families[key] = append(families[key], p)
	}
	for _, key := range slices.Sorted(maps.Keys(families)) {
		namespace, name, _ := strings.Cut(key, "/")
		pods := families[key]
		r := &row{name: strings.TrimPrefix(key, "default/"), object: pods[len(pods)-1].Name, rank: rankWorkload}
		for _, p := range pods {
			if p.There() && !p.Leaving() {
				r.object = p.Name
			}
		}
		workload := f.workload(pods[0].Owner, namespace, name, f.now)
		if workload != nil {
			selector, _, _ := story.PartsOf(workload)
			r.itself = api.EventName(workload)
			r.opens = []string{"pods", "-n", namespace, "-l", strings.ReplaceAll(metav1.FormatLabelSelector(selector), " ", "")}
		}
		steps := f.states.Tallies(pods)
		last := steps[len(steps)-1]
		last.T = f.now // the replica count may have changed since the last pod event
		for _, is := range append(steps, last) {
			wanted, dead := is.There, is.Ready-is.Alive
			if then := f.workload(pods[0].Owner, namespace, name, is.T); then != nil {
				_, _, wanted = story.PartsOf(then)
				if _, everywhere := then.(*appsv1.DaemonSet); everywhere { // a DaemonSet's status does not count lost nodes
					wanted = max(wanted, is.There)
				}
			}
			var text []string
			if r.wrong = is.Alive < wanted; dead > 0 {
				text = []string{fmt.Sprintf("%s, %d dead", ratio(is.Ready, wanted), dead), fmt.Sprintf("%d dead", dead)}
			} else if r.wrong {
				text = []string{ratio(is.Ready, wanted)}
			}
			r.turns(f.time(is.T), f.at, text...)
			if r.state = ratio(is.Alive, wanted); wanted == 0 && workload == nil {
				r.state = "deleted"
			}
		}
		f.rows = append(f.rows, r)
	}
}

// workloadAt returns the workload of a pod owner at the given time, preferring the Deployment of a ReplicaSet. It
// returns nil if the workload does not exist.
func (f *frame) workload(owner, namespace, name string, at sim.Time) api.Object {
	kind, _, _ := strings.Cut(owner, "/")
	for _, res := range map[string][]*api.Resource{"replicaset": {api.Deployments, api.ReplicaSets},
		"statefulset": {api.StatefulSets}, "daemonset": {api.DaemonSets}}[kind] {
		if o := f.history.Object(res, namespace, name, at); o != nil {
			return o
		}
	}
	return nil
}

func (f *frame) addProbes() {
	for i := range f.run.Traffic {
		t := &f.run.Traffic[i]
		r := &row{name: t.Name, probe: t, state: "all answered", rank: rankProbe, object: t.Name,
			opens: []string{"traffic", t.Name}}
		for _, s := range t.Spells {
			now := segment{from: s.From, to: min(s.To, f.at), text: []string{"ALL FAIL", "FAIL"}}
			if s.Failed < s.Sent {
				now.text[0], now.part = story.Share(&s)+" FAIL", &s
			}
			r.strip, r.wrong = append(r.strip, now), s.Open
			switch since, down := s.Down(f.at); {
			case !s.Open:
				r.state = "answered again"
			case down:
				r.state = "down " + clock(f.at-since)
			default:
				r.state = story.Share(&s) + " fail for " + clock(f.at-s.From)
			}
		}
		for _, silent := range f.run.Silences(t) {
			r.strip = append(r.strip, segment{from: silent.From, to: silent.To, text: []string{"SILENT"}})
			if silent.To >= f.at && f.at > 0 {
				why := silent.State
				if silent.Cause == hardware.FaultPoweredOff {
					why = "is off"
				}
				r.wrong = true
				r.state = "silent: " + t.From + " " + why
			}
		}
		f.rows = append(f.rows, r)
	}
}

// rowLines returns the rows as list lines, including the text that filters match. Large worker groups are collapsed
// unless all is set.
func (f *frame) lines(all bool) []line {
	rows := f.folded
	if all {
		rows = f.rows
	}
	var lines []line
	for _, r := range rows {
		words := []string{r.group, r.zone, r.state, r.wide, r.pods}
		for _, s := range r.strip {
			words = append(words, s.text...)
		}
		lines = append(lines, line{row: r, object: fmt.Sprint(r.rank, r.name), text: r.name,
			long: strings.Join(words, " ")})
	}
	return lines
}

// maxWorkerRows is the largest number of workers that get individual rows. A heuristic: more do not fit next to the
// other rows.
const crowd = 24

// collapseWorkers collapses the workers of each zone into one row if there are many.
func (f *frame) fold() {
	groups := map[string][]*row{}
	for _, r := range f.rows {
		groups[r.group] = append(groups[r.group], r)
	}
	if f.folded = f.rows; len(f.rows)-len(groups[""]) <= crowd {
		return
	}
	f.folded = nil
	for _, r := range f.rows {
		if members := groups[r.group]; r.group == "" {
			f.folded = append(f.folded, r)
		} else if members[0] == r {
			f.folded = append(f.folded, f.together(members))
		}
	}
}

// groupRow returns one row for several workers, showing their number and how many had a problem at each time.
func (f *frame) together(members []*row) *row {
	g := &row{name: members[0].group, group: members[0].group, zone: members[0].zone, rank: rankWorker,
		state: story.Count(len(members), "node")}
	if n := number(members, func(m *row) bool { return m.wrong }); n > 0 {
		g.wrong, g.state = true, fmt.Sprintf("%s, %d in trouble", g.state, n)
	}
	var moments []time.Duration
	for _, m := range members {
		for _, s := range m.strip {
			moments = append(moments, s.from, s.to)
		}
	}
	slices.Sort(moments)
	for _, t := range slices.Compact(moments) {
		if count := number(members, func(m *row) bool { return m.during(t) != nil }); count > 0 {
			g.turns(t, f.at, fmt.Sprintf("%d in trouble", count), fmt.Sprint(count))
		} else {
			g.turns(t, f.at)
		}
	}
	return g
}

// newNameShortener returns a replacer that abbreviates long machine names to their first word and a suffix just long
// enough to be unique, as in gke-..9e7a-p9qz.
func nicknames(machines []truth.Machine) *strings.Replacer {
	const long, longest = 16, 63 // 16 is an estimate of what fits in a row at 80 columns; 63 is the RFC 1123 limit for a host name.
	machines = slices.Clone(machines)
	longer := func(a, b truth.Machine) int { return len(b.Name) - len(a.Name) }
	slices.SortFunc(machines, longer) // longest first, because one name may be a prefix of another
	for more := 0; ; more++ {
		var pairs []string
		for _, m := range machines {
			host, _, _ := strings.Cut(m.Name, ".")
			if first := strings.IndexByte(host, '-'); first > 0 && len(m.Name) > long {
				pairs = append(pairs, m.Name, host[:first]+"-.."+host[max(len(host)-(long-first-3)-more, first+1):])
			}
		}
		if all := slices.Compact(slices.Sorted(slices.Values(pairs))); len(all) == len(pairs) || more == longest {
			return strings.NewReplacer(pairs...)
		}
	}
}
