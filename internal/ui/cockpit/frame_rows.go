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
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// overviewRow is a machine, a workload or a probe in the overview.
type overviewRow struct {
	name, zone       string
	objectName       string   // the object that why and describe act on
	detailViewArgs   []string // arguments of the view that Enter opens
	workload         string   // for a workload's row, its name, such as deployment/default/web; the object field then names one of its pods
	isMachine        bool
	processes        []string              // a machine's processes at the start of the run
	workerGroup      string                // the worker group, such as "zone a"; "" for other rows
	trafficResult    *runner.TrafficResult // nil unless the row is a probe
	problemIntervals []problemInterval
	state            string // description of the current state
	wideScreenState  string // a more detailed state for wide screens; "" to use state
	readyPodRatio    string // ready and total pods of a machine, such as 2/3; "" if it has none
	pods             string // pod names, shown on wide screens
	unhealthy        bool
	displayPriority  int // rows with the lowest value are kept when not all fit
}

// Row priorities for when not all rows fit, highest first.
const (
	rowPrioritySelected = iota
	rowPriorityUnhealthy
	rowPriorityControlPlane
	rowPriorityProbe
	rowPriorityWorkload
	rowPriorityWorker
	rowPriorityOther
)

// problemInterval is an interval in which a row had a problem.
type problemInterval struct {
	from, to      time.Duration
	labelVariants []string       // label variants, longest first
	partialOutage *runner.Outage // a partial outage to draw as a failure-rate chart; if nil, a label is drawn
}

// setProblem ends the row's current problem at time t and starts a new one, unless it is the same. Without text, no new
// problem starts.
func (r *overviewRow) setProblem(t, end time.Duration, text ...string) {
	if n := len(r.problemIntervals) - 1; n >= 0 && r.problemIntervals[n].to == end {
		if slices.Equal(r.problemIntervals[n].labelVariants, text) {
			return
		}
		r.problemIntervals[n].to = t
		if r.problemIntervals[n].from == t {
			r.problemIntervals = r.problemIntervals[:n]
		}
	}
	if len(text) > 0 && t < end {
		r.problemIntervals = append(r.problemIntervals, problemInterval{from: t, to: end, labelVariants: text})
	}
}

// problemAt returns the row's problem at time t, or nil.
func (r *overviewRow) problemAt(t time.Duration) *problemInterval {
	if i := slices.IndexFunc(r.problemIntervals, func(s problemInterval) bool { return s.from <= t && t < s.to }); i >= 0 {
		return &r.problemIntervals[i]
	}
	return nil
}

func (f *clusterFrame) addMachines() {
	pods, changes := map[string][]*podRow{}, map[string][]story.StateChange{} // both keyed by machine name
	for _, p := range f.pods {
		if !p.IsCompletedOrReplaced() {
			pods[p.Node] = append(pods[p.Node], p)
		}
	}
	for _, c := range f.runSoFar.Changes {
		if c.Kind != story.LeaderChange {
			changes[c.Name] = append(changes[c.Name], c)
		}
	}
	for _, m := range f.machines {
		r := &overviewRow{name: m.Name, zone: m.Zone, isMachine: true, objectName: "machine/" + m.Name, processes: m.Processes}
		var now machineStatus
		for _, c := range changes[m.Name] {
			now.applyChange(c)
			r.setProblem(f.elapsed(c.Time), f.viewTime, now.problemLabels()...)
		}
		if now.node != story.NoState {
			r.objectName, r.detailViewArgs = "node/"+m.Name, []string{"pods", "--field-selector", nodeFieldSelector + m.Name}
		}
		ready := countFunc(pods[m.Name], func(p *podRow) bool { return p.ready })
		counts := ""
		names := []string(nil)
		for _, p := range pods[m.Name] {
			names = append(names, f.stateHistory.ShortPodLabel(p.PodLifecycle))
			counts = formatRatio(ready, len(names))
		}
		r.readyPodRatio = counts
		lost := now.notReady()
		fault := story.ShortFaultLabel(now.faults...)
		r.displayPriority, r.state, r.wideScreenState = f.describeRole(m)
		r.unhealthy = ready < len(names) || !f.isMachineOn(m.Name) || lost || len(now.faults) > 0 || f.etcdDownOn(m.Name) ||
			r.displayPriority == rowPriorityControlPlane && f.etcd.Leader == ""
		if f.isProviderManaged(m.Name) { // machines that a provider manages matter less than the user's own
			r.displayPriority = rowPriorityOther
		}
		if r.displayPriority == rowPriorityWorker {
			r.workerGroup = "workers"
			if m.Zone != "" {
				r.workerGroup = "zone " + m.Zone
			}
		}
		switch {
		case !f.isMachineOn(m.Name):
			r.state = "off"
			r.wideScreenState = ""
			fault = ""
		case r.displayPriority == rowPriorityWorker && counts == "":
			r.state = "no pods"
			if lost {
				r.state = "NotReady"
			}
		case r.wideScreenState != "":
			r.wideScreenState = joinNonEmpty(fault, r.wideScreenState)
		}
		r.state, r.pods = joinNonEmpty(fault, r.state, counts), strings.Join(names, " ")
		f.rows = append(f.rows, r)
	}
}

// isProviderManaged reports whether a provider runs the machine.
func (f *clusterFrame) isProviderManaged(machine string) bool {
	s := f.runSoFar.Scenario
	return s != nil && slices.ContainsFunc(s.Spec.ControlPlanes(), func(m spec.Machine) bool { return m.Managed && m.Name == machine })
}

// machineStatus is the state of a machine, and of its Node and API server, at one time.
type machineStatus struct {
	off       bool
	cordoned  bool
	node      story.State
	apiServer story.State
	faults    hardware.Faults
}

func (s *machineStatus) applyChange(c story.StateChange) {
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

// problemLabels returns descriptions of what is wrong, from the longest to the shortest, or nil if nothing is.
func (s *machineStatus) problemLabels() []string {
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
		return []string{fault, story.ShortFaultLabel(s.faults...), "FAULT"}
	}
	if len(s.faults) == 0 {
		return forms
	}
	return append([]string{forms[0] + ", " + fault, forms[0] + ", " + story.ShortFaultLabel(s.faults...)}, forms...)
}

func formatRatio(is, want int) string { return fmt.Sprintf("%d/%d", is, want) }

// etcdDownLabel is the state shown for a machine whose etcd member is not running.
const etcdDownLabel = "etcd is down"

// etcdDownOn reports whether a machine has an etcd member that is not running.
func (f *clusterFrame) etcdDownOn(machine string) bool {
	return slices.ContainsFunc(f.etcd.Members, func(m truth.EtcdMember) bool { return m.Machine == machine && !m.Up })
}

// describeRole returns a machine's row priority, its role, and a more detailed role for wide screens. For a worker both
// texts are empty, because its row shows its pods.
func (f *clusterFrame) describeRole(machine truth.Machine) (rank int, role, wide string) {
	if f.state(story.APIServerChange, machine.Name) != story.NoState {
		role = "control plane"
	}
	for _, m := range f.etcd.Members {
		if m.Machine != machine.Name {
			continue
		}
		role = cmp.Or(role, "etcd")
		if !m.Up {
			return rowPriorityControlPlane, etcdDownLabel, etcdDownLabel
		}
		roleText := m.Role
		if m.Name == f.etcd.Leader {
			roleText = "LEADER"
		}
		wide = fmt.Sprintf("etcd %-8s term %d  commit %d", roleText, m.Term, m.Commit)
		if f.etcd.Leader == "" {
			role = "no leader"
		}
	}
	var leads, active []string
	if slices.Contains(f.currentStateChange(story.LeaderChange, "etcd").Leaders, machine.Name) {
		leads = []string{"etcd"}
	}
	for _, component := range [][2]string{{"kube-controller-manager", "ctrl"}, {"kube-scheduler", "sched"}} {
		if slices.Contains(f.currentStateChange(story.LeaderChange, component[0]).Leaders, machine.Name) {
			active = append(active, component[1])
		}
	}
	if len(active) > 0 {
		wide = joinNonEmpty(wide, "+ "+strings.Join(active, ", "))
	}
	leads = append(leads, active...)
	if len(leads) > 0 {
		role = strings.Join(leads, "+") + " leader"
	}
	hasAddress := len(f.currentStateChange(story.VirtualIPChange, machine.Name).VirtualIPs) > 0
	switch balances := slices.Contains(machine.Processes, "haproxy"); {
	case role != "" && hasAddress:
		return rowPriorityControlPlane, "VIP, " + role, joinNonEmpty(wide, "has the virtual IP")
	case role != "":
		return rowPriorityControlPlane, role, wide
	case f.state(story.NodeChange, machine.Name) != story.NoState:
		return rowPriorityWorker, "", ""
	case !balances:
		return rowPriorityOther, "no node", ""
	case !slices.Contains(machine.Processes, "keepalived"):
		return rowPriorityOther, "load balancer", ""
	case !hasAddress:
		return rowPriorityOther, "load balancer", "load balancer  standby"
	}
	return rowPriorityOther, "load balancer", "load balancer  has the virtual IP"
}

// addWorkloads adds a row for each workload, with the number of its ready pods.
func (f *clusterFrame) addWorkloads() {
	families := map[string][]*story.PodLifecycle{} // pods by the trace name of their workload
	for _, p := range f.runSoFar.Pods {
		kind, _, _ := strings.Cut(p.Owner, "/")
		if p.IsSystemPod() || kind == "job" || kind == "" || kind == "node" {
			continue
		}
		key := p.TopLevelObject()
		families[key] = append(families[key], p)
	}
	for _, key := range slices.SortedFunc(maps.Keys(families), compareByNamespaceAndName) {
		pods := families[key]
		parts := strings.Split(key, "/")
		kind, namespace, name := parts[0], parts[1], parts[2]
		label := strings.TrimPrefix(namespace+"/"+name, "default/")
		if f.stateHistory.NeedsKindPrefix(key) {
			label = kind + "/" + label
		}
		r := &overviewRow{name: label, objectName: pods[len(pods)-1].Name, displayPriority: rowPriorityWorkload}
		for _, p := range pods {
			if p.Exists() && !p.IsTerminating() {
				r.objectName = p.Name
			}
		}
		workload := f.workloadAt(key, f.now)
		if workload != nil {
			selector, _, _ := story.WorkloadSpec(workload)
			r.workload = api.TraceObjectName(workload)
			r.detailViewArgs = []string{"pods", "-n", namespace, "-l", strings.ReplaceAll(metav1.FormatLabelSelector(selector), " ", "")}
		}
		steps := f.stateHistory.PodCounts(pods)
		last := steps[len(steps)-1]
		last.Time = f.now // the replica count may have changed since the last pod event
		for _, is := range append(steps, last) {
			wanted, dead := is.NotTerminating, is.Ready-is.Serving
			if workloadThen := f.workloadAt(key, is.Time); workloadThen != nil {
				_, _, wanted = story.WorkloadSpec(workloadThen)
				if _, everywhere := workloadThen.(*appsv1.DaemonSet); everywhere { // a DaemonSet's status does not count lost nodes
					wanted = max(wanted, is.NotTerminating)
				}
			}
			var text []string
			r.unhealthy = is.Serving < wanted
			if dead > 0 {
				text = []string{fmt.Sprintf("%s, %d dead", formatRatio(is.Ready, wanted), dead), fmt.Sprintf("%d dead", dead)}
			} else if r.unhealthy {
				text = []string{formatRatio(is.Ready, wanted)}
			}
			r.setProblem(f.elapsed(is.Time), f.viewTime, text...)
			r.state = formatRatio(is.Serving, wanted)
			if wanted == 0 && workload == nil {
				r.state = "deleted"
			}
		}
		f.rows = append(f.rows, r)
	}
}

// compareByNamespaceAndName orders trace names by namespace/name, and then by kind.
func compareByNamespaceAndName(a, b string) int {
	kindA, restA, _ := strings.Cut(a, "/")
	kindB, restB, _ := strings.Cut(b, "/")
	return cmp.Or(cmp.Compare(restA, restB), cmp.Compare(kindA, kindB))
}

// workloadAt returns the Deployment, ReplicaSet, StatefulSet or DaemonSet with a trace name at the given time, or nil if there is none.
func (f *clusterFrame) workloadAt(workload string, at sim.Time) api.Object {
	kind, rest, _ := strings.Cut(workload, "/")
	namespace, name, _ := strings.Cut(rest, "/")
	for _, res := range []*api.Resource{api.Deployments, api.ReplicaSets, api.StatefulSets, api.DaemonSets} {
		if res.Singular == kind {
			return f.history.Object(res, namespace, name, at)
		}
	}
	return nil
}

func (f *clusterFrame) addTrafficProbeRows() {
	for i := range f.runSoFar.Traffic {
		t := &f.runSoFar.Traffic[i]
		r := &overviewRow{name: t.Name, trafficResult: t, displayPriority: rowPriorityProbe, objectName: t.Name,
			detailViewArgs: []string{"traffic", t.Name}}
		for j := range t.Outages {
			r.problemIntervals = append(r.problemIntervals, outageIntervals(t, &t.Outages[j])...)
		}
		for _, silent := range f.runSoFar.ProbeGaps(t) {
			r.problemIntervals = append(r.problemIntervals, problemInterval{from: silent.From, to: silent.To, labelVariants: []string{"SILENT"}})
		}
		status := f.runSoFar.RequestsAt(t, f.runSoFar.Duration)
		r.state = f.describeRequests(t, status)
		r.unhealthy = status.Now != story.RequestsSucceed && status.Now != story.NoAnswerYet
		f.probeAwaitsFirstResponse = f.probeAwaitsFirstResponse || status.Now == story.NoAnswerYet
		f.requestsAreDelayed = f.requestsAreDelayed || status.Now == story.RequestsDelayed
		f.rows = append(f.rows, r)
	}
}

// outageIntervals returns a problem for each phase of an outage in which requests fail or are delayed.
func outageIntervals(probe *runner.TrafficResult, outage *runner.Outage) []problemInterval {
	var intervals []problemInterval
	for _, phase := range story.OutagePhases(probe, outage) {
		interval := problemInterval{from: phase.From, to: phase.To}
		switch phase.State {
		case story.AllRequestsFail:
			interval.labelVariants = []string{"ALL FAIL", "FAIL"}
		case story.SomeRequestsFail:
			interval.labelVariants = []string{phase.FailureRate() + " FAIL", "FAIL"}
			interval.partialOutage = outage
		case story.RequestsDelayed:
			interval.labelVariants = []string{"DELAYED", "SLOW"}
		default:
			continue
		}
		intervals = append(intervals, interval)
	}
	return intervals
}

// describeRequests says what happens to a probe's requests at the time shown, and for how long it has been so.
func (f *clusterFrame) describeRequests(probe *runner.TrafficResult, status story.RequestStatus) string {
	switch status.Now {
	case story.NoAnswerYet:
		return "no answer yet"
	case story.NoRequestsSent:
		if !f.isMachineOn(probe.From) {
			return "silent: " + probe.From + " is off"
		}
		return "silent: " + probe.From + " is paused"
	case story.RequestsDelayed:
		return "delayed"
	case story.SomeRequestsFail:
		return status.Phase.FailureRate() + " failing for " + formatInterval(f.viewTime-status.Phase.From)
	case story.AllRequestsFail:
		return "down " + formatInterval(f.viewTime-status.Phase.From)
	}
	if status.HasFailed {
		return "OK again"
	}
	return "all OK"
}

// rowLines returns the rows as list lines, including the text that filters match. Large worker groups are collapsed
// unless all is set.
func (f *clusterFrame) rowLines(all bool) []screenLine {
	rows := f.collapsedRows
	if all {
		rows = f.rows
	}
	var lines []screenLine
	for _, r := range rows {
		words := []string{r.workerGroup, r.zone, r.state, r.wideScreenState, r.pods}
		for _, s := range r.problemIntervals {
			words = append(words, s.labelVariants...)
		}
		lines = append(lines, screenLine{overviewRow: r, objectName: fmt.Sprint(r.displayPriority, r.name), text: r.name,
			fullText: strings.Join(words, " ")})
	}
	return lines
}

// maxWorkerRows is the largest number of workers that get individual rows. A heuristic: more do not fit next to the
// other rows.
const maxWorkerRows = 24

// collapseWorkers collapses the workers of each zone into one row if there are many.
func (f *clusterFrame) collapseWorkers() {
	groups := map[string][]*overviewRow{}
	for _, r := range f.rows {
		groups[r.workerGroup] = append(groups[r.workerGroup], r)
	}
	f.collapsedRows = f.rows
	if len(f.rows)-len(groups[""]) <= maxWorkerRows {
		return
	}
	f.collapsedRows = nil
	for _, r := range f.rows {
		members := groups[r.workerGroup]
		if r.workerGroup == "" {
			f.collapsedRows = append(f.collapsedRows, r)
		} else if members[0] == r {
			f.collapsedRows = append(f.collapsedRows, f.workerGroupRow(members))
		}
	}
}

// workerGroupRow returns one row for several workers, showing their number and how many had a problem at each time.
func (f *clusterFrame) workerGroupRow(members []*overviewRow) *overviewRow {
	g := &overviewRow{name: members[0].workerGroup, workerGroup: members[0].workerGroup, zone: members[0].zone, displayPriority: rowPriorityWorker,
		state: story.FormatCountWithNoun(len(members), "node")}
	if n := countFunc(members, func(m *overviewRow) bool { return m.unhealthy }); n > 0 {
		g.unhealthy, g.state = true, fmt.Sprintf("%s, %d unhealthy", g.state, n)
	}
	var moments []time.Duration
	for _, m := range members {
		for _, s := range m.problemIntervals {
			moments = append(moments, s.from, s.to)
		}
	}
	slices.Sort(moments)
	for _, t := range slices.Compact(moments) {
		if count := countFunc(members, func(m *overviewRow) bool { return m.problemAt(t) != nil }); count > 0 {
			g.setProblem(t, f.viewTime, fmt.Sprintf("%d unhealthy", count), fmt.Sprint(count))
		} else {
			g.setProblem(t, f.viewTime)
		}
	}
	return g
}

// newNameShortener returns a replacer that abbreviates long machine names to their first word and a suffix just long
// enough to be unique, as in gke-..9e7a-p9qz.
func newNameShortener(machines []truth.Machine) *strings.Replacer {
	// Hyphenated names over 16 characters are abbreviated; about that many fit in a row at 80 columns. The search for a unique suffix gives up
	// at 63, the RFC 1123 limit for a host name.
	const long, longest = 16, 63
	const longestPrefix = 10 // a long first word is cut, to leave room for the suffix
	machines = slices.Clone(machines)
	longer := func(a, b truth.Machine) int { return len(b.Name) - len(a.Name) }
	slices.SortFunc(machines, longer) // longest first, because one name may be a prefix of another
	for more := 0; ; more++ {
		var pairs []string
		for _, m := range machines {
			host, _, _ := strings.Cut(m.Name, ".")
			if first := strings.IndexByte(host, '-'); first > 0 && len(m.Name) > long {
				prefix := host[:min(first+1, longestPrefix)]
				suffixLength := long - len(prefix) - len("..") + more
				pairs = append(pairs, m.Name, prefix+".."+host[max(len(host)-suffixLength, len(prefix)):])
			}
		}
		if all := slices.Compact(slices.Sorted(slices.Values(pairs))); len(all) == len(pairs) || more == longest {
			return strings.NewReplacer(pairs...)
		}
	}
}
