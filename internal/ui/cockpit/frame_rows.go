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
type overviewRow struct {
	name, zone string
	object     string   // the object that why and describe act on
	viewArgs   []string // arguments of the view that Enter opens
	workload   string   // the workload, such as deployment/default/web; object is then one of its pods
	isMachine  bool
	processes  []string              // a machine's processes at the start of the run
	group      string                // the worker group, such as "zone a"; "" for other rows
	probe      *runner.TrafficResult // nil unless the row is a probe
	segments   []segment
	state      string // description of the current state
	wideState  string // a more detailed state for wide screens; "" to use state
	pods       string // pod names, shown on wide screens
	unhealthy  bool
	rank       int // rows with the lowest rank are kept when not all fit
}

// Row priorities for when not all rows fit, highest first.
const (
	rankSelected = iota
	rankUnhealthy
	rankControl
	rankProbe
	rankWorkload
	rankWorker
	rankOther
)

// segment is an interval in which a row had a problem.
type segment struct {
	from, to      time.Duration
	text          []string       // label variants, longest first
	partialOutage *runner.Outage // a partial outage to draw as a failure-rate chart; if nil, text is drawn
}

// setProblem ends the row's current problem at time t and starts a new one, unless it is the same. Without text, no new
// problem starts.
func (r *overviewRow) setProblem(t, end time.Duration, text ...string) {
	if n := len(r.segments) - 1; n >= 0 && r.segments[n].to == end {
		if slices.Equal(r.segments[n].text, text) {
			return
		}
		r.segments[n].to = t
		if r.segments[n].from == t {
			r.segments = r.segments[:n]
		}
	}
	if len(text) > 0 && t < end {
		r.segments = append(r.segments, segment{from: t, to: end, text: text})
	}
}

// problemAt returns the row's problem at time t, or nil.
func (r *overviewRow) problemAt(t time.Duration) *segment {
	if i := slices.IndexFunc(r.segments, func(s segment) bool { return s.from <= t && t < s.to }); i >= 0 {
		return &r.segments[i]
	}
	return nil
}

func (f *frame) addMachines() {
	pods, changes := map[string][]*podRow{}, map[string][]story.Change{} // both keyed by machine name
	for _, p := range f.pods {
		if !p.IsRetired() {
			pods[p.Node] = append(pods[p.Node], p)
		}
	}
	for _, c := range f.run.Changes {
		if c.Kind != story.LeaderChange {
			changes[c.Name] = append(changes[c.Name], c)
		}
	}
	for _, m := range f.machines {
		r := &overviewRow{name: m.Name, zone: m.Zone, isMachine: true, object: "machine/" + m.Name, processes: m.Processes}
		var now machineStatus
		for _, c := range changes[m.Name] {
			now.apply(c)
			r.setProblem(f.elapsed(c.T), f.at, now.problem()...)
		}
		if now.node != story.NoState {
			r.object, r.viewArgs = "node/"+m.Name, []string{"pods", "--field-selector", nodeFieldSelector + m.Name}
		}
		ready := countFunc(pods[m.Name], func(p *podRow) bool { return p.ready })
		counts := ""
		names := []string(nil)
		for _, p := range pods[m.Name] {
			names = append(names, p.ShortName())
			counts = formatRatio(ready, len(names))
		}
		lost := now.notReady()
		fault := shortFaultLabel(story.FaultLabel(now.faults...))
		r.rank, r.state, r.wideState = f.describeRole(m)
		r.unhealthy = ready < len(names) || !f.isOn(m.Name) || lost || len(now.faults) > 0 || f.etcdDownOn(m.Name) ||
			r.rank == rankControl && f.etcd.Leader == ""
		if r.rank == rankWorker {
			r.group = "workers"
			if m.Zone != "" {
				r.group = "zone " + m.Zone
			}
		}
		switch {
		case !f.isOn(m.Name):
			r.state = "off"
			r.wideState = ""
			fault = ""
		case r.rank == rankWorker && counts == "":
			r.state = "no pods"
			if lost {
				r.state = "NotReady"
			}
		case r.wideState != "":
			r.wideState = joinNonEmpty(fault, r.wideState)
		}
		r.state, r.pods = joinNonEmpty(fault, r.state, counts), strings.Join(names, " ")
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
		return []string{fault, shortFaultLabel(fault), "FAULT"}
	}
	if len(s.faults) == 0 {
		return forms
	}
	return append([]string{forms[0] + ", " + fault, forms[0] + ", " + shortFaultLabel(fault)}, forms...)
}

// shortFaultLabel shortens the label of a fault to its first two words, such as "cut off" or "slow disk".
func shortFaultLabel(fault string) string {
	words := strings.Fields(fault)
	return strings.TrimSuffix(strings.Join(words[:min(len(words), 2)], " "), ":")
}

func formatRatio(is, want int) string { return fmt.Sprintf("%d/%d", is, want) }

// etcdDownLabel is the state shown for a machine whose etcd member is not running.
const etcdDownLabel = "etcd is down"

// etcdDownOn reports whether a machine has an etcd member that is not running.
func (f *frame) etcdDownOn(machine string) bool {
	return slices.ContainsFunc(f.etcd.Members, func(m truth.Member) bool { return m.Machine == machine && !m.Up })
}

// describeRole returns a machine's row priority, its role, and a more detailed role for wide screens. For a worker both
// texts are empty, because its row shows its pods.
func (f *frame) describeRole(machine truth.Machine) (rank int, role, wide string) {
	if f.state(story.APIServerChange, machine.Name) != story.NoState {
		role = "control plane"
	}
	for _, m := range f.etcd.Members {
		if m.Machine != machine.Name {
			continue
		}
		role = cmp.Or(role, "etcd")
		if !m.Up {
			return rankControl, etcdDownLabel, etcdDownLabel
		}
		does := m.Role
		if m.Name == f.etcd.Leader {
			does = "LEADER"
		}
		wide = fmt.Sprintf("etcd %-8s term %d  commit %d", does, m.Term, m.Commit)
		if f.etcd.Leader == "" {
			role = "no leader"
		}
	}
	var leads []string
	for _, led := range [][2]string{{"etcd", "etcd"}, {"kube-controller-manager", "ctrl"}, {"kube-scheduler", "sched"}} {
		if slices.Contains(f.current(story.LeaderChange, led[0]).Leaders, machine.Name) {
			leads = append(leads, led[1])
		}
	}
	if len(leads) > 0 {
		role = "leads " + strings.Join(leads, ", ")
		if others := slices.DeleteFunc(leads, func(l string) bool { return l == "etcd" }); len(others) > 0 {
			wide = joinNonEmpty(wide, "+ "+strings.Join(others, ", "))
		}
	}
	hasAddress := len(f.current(story.AddressChange, machine.Name).Addresses) > 0
	switch balances := slices.Contains(machine.Processes, "haproxy"); {
	case role != "" && hasAddress:
		role = strings.Replace("address, "+role, "address, control plane", "has the address", 1)
		return rankControl, role, joinNonEmpty(wide, "has the shared address")
	case role != "":
		return rankControl, role, wide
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
		if isSystemPod(p) || kind == "job" || kind == "" || kind == "node" {
			continue
		}
		key := strings.Split(p.Name, "/")[1] + "/" + p.TopLevelWorkload()
		families[key] = append(families[key], p)
	}
	for _, key := range slices.Sorted(maps.Keys(families)) {
		namespace, name, _ := strings.Cut(key, "/")
		pods := families[key]
		r := &overviewRow{name: strings.TrimPrefix(key, "default/"), object: pods[len(pods)-1].Name, rank: rankWorkload}
		for _, p := range pods {
			if p.There() && !p.IsTerminating() {
				r.object = p.Name
			}
		}
		workload := f.workloadAt(pods[0].Owner, namespace, name, f.now)
		if workload != nil {
			selector, _, _ := story.WorkloadSpec(workload)
			r.workload = api.EventName(workload)
			r.viewArgs = []string{"pods", "-n", namespace, "-l", strings.ReplaceAll(metav1.FormatLabelSelector(selector), " ", "")}
		}
		steps := f.states.PodCounts(pods)
		last := steps[len(steps)-1]
		last.T = f.now // the replica count may have changed since the last pod event
		for _, is := range append(steps, last) {
			wanted, dead := is.There, is.Ready-is.Serving
			if then := f.workloadAt(pods[0].Owner, namespace, name, is.T); then != nil {
				_, _, wanted = story.WorkloadSpec(then)
				if _, everywhere := then.(*appsv1.DaemonSet); everywhere { // a DaemonSet's status does not count lost nodes
					wanted = max(wanted, is.There)
				}
			}
			var text []string
			r.unhealthy = is.Serving < wanted
			if dead > 0 {
				text = []string{fmt.Sprintf("%s, %d dead", formatRatio(is.Ready, wanted), dead), fmt.Sprintf("%d dead", dead)}
			} else if r.unhealthy {
				text = []string{formatRatio(is.Ready, wanted)}
			}
			r.setProblem(f.elapsed(is.T), f.at, text...)
			r.state = formatRatio(is.Serving, wanted)
			if wanted == 0 && workload == nil {
				r.state = "deleted"
			}
		}
		f.rows = append(f.rows, r)
	}
}

// workloadAt returns the workload of a pod owner at the given time, preferring the Deployment of a ReplicaSet. It
// returns nil if the workload does not exist.
func (f *frame) workloadAt(owner, namespace, name string, at sim.Time) api.Object {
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
		r := &overviewRow{name: t.Name, probe: t, state: "all answered", rank: rankProbe, object: t.Name,
			viewArgs: []string{"traffic", t.Name}}
		for _, s := range t.Outages {
			now := segment{from: s.From, to: min(s.To, f.at), text: []string{"ALL FAIL", "FAIL"}}
			if s.Failed < s.Sent {
				now.text[0], now.partialOutage = story.FailureRate(&s)+" FAIL", &s
			}
			r.segments, r.unhealthy = append(r.segments, now), s.Ongoing
			switch since, down := s.TotalSince(f.at); {
			case !s.Ongoing:
				r.state = "answered again"
			case down:
				r.state = "down " + formatClock(f.at-since)
			default:
				r.state = story.FailureRate(&s) + " fail for " + formatClock(f.at-s.From)
			}
		}
		for _, silent := range f.run.ProbeGaps(t) {
			r.segments = append(r.segments, segment{from: silent.From, to: silent.To, text: []string{"SILENT"}})
			if silent.To >= f.at && f.at > 0 {
				why := silent.State
				if silent.Cause == hardware.FaultPoweredOff {
					why = "is off"
				}
				r.unhealthy = true
				r.state = "silent: " + t.From + " " + why
			}
		}
		f.rows = append(f.rows, r)
	}
}

// rowLines returns the rows as list lines, including the text that filters match. Large worker groups are collapsed
// unless all is set.
func (f *frame) rowLines(all bool) []screenLine {
	rows := f.collapsedRows
	if all {
		rows = f.rows
	}
	var lines []screenLine
	for _, r := range rows {
		words := []string{r.group, r.zone, r.state, r.wideState, r.pods}
		for _, s := range r.segments {
			words = append(words, s.text...)
		}
		lines = append(lines, screenLine{row: r, object: fmt.Sprint(r.rank, r.name), text: r.name,
			fullText: strings.Join(words, " ")})
	}
	return lines
}

// maxWorkerRows is the largest number of workers that get individual rows. A heuristic: more do not fit next to the
// other rows.
const maxWorkerRows = 24

// collapseWorkers collapses the workers of each zone into one row if there are many.
func (f *frame) collapseWorkers() {
	groups := map[string][]*overviewRow{}
	for _, r := range f.rows {
		groups[r.group] = append(groups[r.group], r)
	}
	f.collapsedRows = f.rows
	if len(f.rows)-len(groups[""]) <= maxWorkerRows {
		return
	}
	f.collapsedRows = nil
	for _, r := range f.rows {
		if members := groups[r.group]; r.group == "" {
			f.collapsedRows = append(f.collapsedRows, r)
		} else if members[0] == r {
			f.collapsedRows = append(f.collapsedRows, f.groupRow(members))
		}
	}
}

// groupRow returns one row for several workers, showing their number and how many had a problem at each time.
func (f *frame) groupRow(members []*overviewRow) *overviewRow {
	g := &overviewRow{name: members[0].group, group: members[0].group, zone: members[0].zone, rank: rankWorker,
		state: story.CountNoun(len(members), "node")}
	if n := countFunc(members, func(m *overviewRow) bool { return m.unhealthy }); n > 0 {
		g.unhealthy, g.state = true, fmt.Sprintf("%s, %d in trouble", g.state, n)
	}
	var moments []time.Duration
	for _, m := range members {
		for _, s := range m.segments {
			moments = append(moments, s.from, s.to)
		}
	}
	slices.Sort(moments)
	for _, t := range slices.Compact(moments) {
		if count := countFunc(members, func(m *overviewRow) bool { return m.problemAt(t) != nil }); count > 0 {
			g.setProblem(t, f.at, fmt.Sprintf("%d in trouble", count), fmt.Sprint(count))
		} else {
			g.setProblem(t, f.at)
		}
	}
	return g
}

// newNameShortener returns a replacer that abbreviates long machine names to their first word and a suffix just long
// enough to be unique, as in gke-..9e7a-p9qz.
func newNameShortener(machines []truth.Machine) *strings.Replacer {
	// 16 is an estimate of what fits in a row at 80 columns; 63 is the RFC 1123 limit for a host name.
	const long, longest = 16, 63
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
