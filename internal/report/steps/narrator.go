package steps

import (
	"math"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/sim"
)

// A narrator collects the narration steps of one run. Its times are those of package film: seconds since the scenario started.
type narrator struct {
	run              *story.RunRecord
	baselineNarrator *narrator // if this run has a changed setting: the narrator of the unchanged run
	states           *story.StateIndex
	recording        *film.Recording
	machines         map[string]*film.Machine
	members          []*member
	etcd             film.Series[etcdStatus]
	pods             []*story.PodLifecycle            // excluding static pods and health check pods
	podsByName       map[string][]*story.PodLifecycle // the elements of pods by trace name, in order of creation

	trace           []sim.Event             // all events; the event with ID i has index i-1
	writes          map[string][]*sim.Event // the API writes since the scenario started, by object
	messagesByWrite map[sim.EventID][]int   // for each API write, the indexes of the recorded messages that carry it
	timelineEvents  []*sim.Event            // the events that the story's timeline reports
	explainedEvents map[sim.Event]bool      // the timeline events that a draft step already covers

	drafts      []*stepDraft
	changeTimes []float64     // the start times of the actions that change the cluster, in order
	answers     []*quizAnswer // in the order in which the questions are asked
	lens        film.Lens     // the main lens, which is the run's main topic

	// firstUserChangeAt is the time of the first typed command that changed the cluster, or +Inf. See deviatesFromScenario.
	firstUserChangeAt float64
}

func newNarrator(run *story.RunRecord) *narrator {
	n := &narrator{
		run:             run,
		states:          run.IndexStates(),
		recording:       run.Recording,
		machines:        map[string]*film.Machine{},
		trace:           run.FullTrace.Events(),
		podsByName:      map[string][]*story.PodLifecycle{},
		writes:          map[string][]*sim.Event{},
		messagesByWrite: map[sim.EventID][]int{},
		timelineEvents:  story.ReportedEvents(run),
		explainedEvents: map[sim.Event]bool{},
	}
	for i := range n.recording.Machines {
		m := &n.recording.Machines[i]
		n.machines[m.Name] = m
	}
	for i := range n.trace {
		if e := &n.trace[i]; e.T >= run.Start && isAPIWrite(e) {
			n.writes[e.Object] = append(n.writes[e.Object], e)
		}
	}
	for i := range n.recording.Messages {
		if id := sim.EventID(n.message(i).WriteEventID); id != 0 {
			n.messagesByWrite[id] = append(n.messagesByWrite[id], i)
		}
	}
	for _, p := range run.Pods {
		if kindOf(p.Owner) != "node" && !p.IsHealthCheck() {
			n.pods = append(n.pods, p)
			n.podsByName[p.Name] = append(n.podsByName[p.Name], p)
		}
	}
	n.members = membersOf(n.recording)
	n.etcd = n.etcdHistory()
	return n
}

// isAPIWrite reports whether an event is a write to the API, other than that of an Event object.
func isAPIWrite(e *sim.Event) bool {
	switch e.Reason {
	case "Created": // a kubelet also uses this reason, for containers; that is not a write
		return kindOf(e.Object) != "event" && e.Component != film.Kubelet
	case "Updated", "Patched", "Deleted", "MarkedForDeletion":
		return kindOf(e.Object) != "event"
	}
	return false
}

// add adds a draft step, and marks the given events as explained.
func (n *narrator) add(d *stepDraft, events ...*sim.Event) {
	if len(events) > 0 {
		d.event = events[0].Seq
	}
	n.drafts = append(n.drafts, d)
	n.markExplained(events...)
}

func (n *narrator) markExplained(events ...*sim.Event) {
	for _, e := range events {
		n.explainedEvents[*e] = true
	}
}

// events returns the timeline events that have one of the given reasons and that no draft step explains yet.
func (n *narrator) events(reasons ...string) []*sim.Event {
	return filter(n.timelineEvents, func(e *sim.Event) bool { return slices.Contains(reasons, e.Reason) && !n.explainedEvents[*e] })
}

// eventsBetween is like events, but only for an interval.
func (n *narrator) eventsBetween(from, to float64, reasons ...string) []*sim.Event {
	return filter(n.events(reasons...), func(e *sim.Event) bool { return n.timeOf(e) >= from && n.timeOf(e) <= to })
}

// event returns the event with the given ID, or nil for ID 0.
func (n *narrator) event(id sim.EventID) *sim.Event {
	if id == 0 {
		return nil
	}
	return &n.trace[id-1]
}

// findWriteNear returns the first write to an object that was made within a second of t and for which fits returns true, or nil.
func (n *narrator) findWriteNear(object string, t float64, fits func(*sim.Event) bool) *sim.Event {
	for _, e := range n.writes[object] {
		if math.Abs(n.timeOf(e)-t) < 1 && fits(e) {
			return e
		}
	}
	return nil
}

// seconds converts a time of the trace to seconds since the scenario started. The value for "never" becomes a time after the run's end.
func (n *narrator) seconds(t sim.Time) float64 { return toSeconds(t.Sub(n.run.Start)) }

func (n *narrator) timeOf(e *sim.Event) float64 { return n.seconds(e.T) }

func toSeconds(d time.Duration) float64 { return roundTime(d.Seconds()) }

func toDuration(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds*1e6)) * time.Microsecond
}

// roundTime rounds to the microsecond, as all times of package film are.
func roundTime(seconds float64) float64 { return math.Round(seconds*1e6) / 1e6 }

// nextChangeTime returns the start time of the first action after t that changes the cluster, or else the end of the run.
func (n *narrator) nextChangeTime(t float64) float64 {
	for _, at := range n.changeTimes {
		if at > t {
			return at
		}
	}
	return n.recording.Length
}

// addWaitStep adds a narration step whose sentence is true throughout the interval between from and to. The step's time is the middle of the
// interval, or earlier if that is needed to come before the next action.
func (n *narrator) addWaitStep(d *stepDraft, from, to float64) {
	to = min(to, n.recording.Length)
	d.at = from + (to-from)/2
	for _, other := range n.drafts {
		if other.isUserAction && other.at > from+(to-from)/20 {
			d.at = min(d.at, from+(other.at-from)*3/4)
		}
	}
	d.at = roundTime(d.at)
	d.leadInSeconds = d.at - from
	d.holdSeconds = to - d.at
	d.stateLastsUntil = to
	n.add(d)
}

// groupIntoSteps splits items, which must be in order of time, into groups that one step can describe. The items of a group have the same
// key, each is at most window seconds after the previous one, and no action that changes the cluster comes between them.
func groupIntoSteps[T any](n *narrator, items []T, window float64, timeAndKey func(T) (float64, string)) [][]T {
	return splitIntoGroups(items, timeAndKey, func(previous, t float64) bool { return t-previous <= window && t <= n.nextChangeTime(previous) })
}

// splitIntoGroups groups items by key. An item starts a new group if follows returns false for the time of the previous item with that key
// and its own time.
func splitIntoGroups[T any](items []T, timeAndKey func(T) (float64, string), follows func(previous, t float64) bool) [][]T {
	type openGroup struct {
		index int
		last  float64
	}
	var groups [][]T
	open := map[string]*openGroup{}
	for _, item := range items {
		t, key := timeAndKey(item)
		g := open[key]
		if g == nil || !follows(g.last, t) {
			g = &openGroup{index: len(groups)}
			open[key] = g
			groups = append(groups, nil)
		}
		g.last = t
		groups[g.index] = append(groups[g.index], item)
	}
	return groups
}

// groupEvents groups events that have the same Reason and How, are at most window seconds apart, and are not separated by an action that
// changes the cluster.
func (n *narrator) groupEvents(events []*sim.Event, window float64) [][]*sim.Event {
	return groupIntoSteps(n, events, window, func(e *sim.Event) (float64, string) { return n.timeOf(e), e.Reason + "/" + e.How })
}

func (n *narrator) isMachineOn(machine string, t float64) bool {
	m := n.machines[machine]
	return m != nil && m.Power.At(t) == film.PowerOn
}

// stateOf returns the state of a component, which is the zero value if the machine never had it.
func (n *narrator) stateOf(machine, component string, t float64) film.ComponentState {
	if c := n.component(machine, component); c != nil {
		return c.States.At(t)
	}
	return film.ComponentState{}
}

func (n *narrator) component(machine, name string) *film.Component {
	m := n.machines[machine]
	if m == nil {
		return nil
	}
	for i := range m.Components {
		if m.Components[i].Name == name {
			return &m.Components[i]
		}
	}
	return nil
}

// isRunning reports whether a component runs on a machine, and is not frozen.
func (n *narrator) isRunning(machine, component string, t float64) bool {
	state := n.stateOf(machine, component, t)
	return n.isMachineOn(machine, t) && state.Running && !state.Frozen
}

// isFrozenAnywhere reports whether a component is frozen on some machine, either by itself or because the machine is frozen.
func (n *narrator) isFrozenAnywhere(component string, t float64) bool {
	return slices.ContainsFunc(n.recording.Machines, func(m film.Machine) bool {
		state := n.stateOf(m.Name, component, t)
		return state.Running && (state.Frozen || m.Power.At(t) == film.PowerFrozen)
	})
}

// downOrFrozen returns the word for the state of a machine that is not on.
func (n *narrator) downOrFrozen(machine string, t float64) string {
	if m := n.machines[machine]; m != nil && m.Power.At(t) == film.PowerFrozen {
		return "frozen"
	}
	return "down"
}

// machinesRunning returns the machines on which a component runs.
func (n *narrator) machinesRunning(component string, t float64) []string {
	var names []string
	for _, m := range n.recording.Machines {
		if n.isRunning(m.Name, component, t) {
			names = append(names, m.Name)
		}
	}
	return names
}

// activeMachines returns the machines on which a leader-elected component, such as the scheduler, is running and acting as the leader.
func (n *narrator) activeMachines(component string, t float64) []string {
	return filter(n.machinesRunning(component, t), func(m string) bool { return n.stateOf(m, component, t).Active })
}

// nodeAt returns what the API says about a machine.
func (n *narrator) nodeAt(machine string, t float64) film.Node {
	if m := n.machines[machine]; m != nil {
		return m.Node.At(t)
	}
	return film.Node{}
}

// isLinkCut reports whether packets are lost in either direction between two machines.
func (n *narrator) isLinkCut(a, b string, t float64) bool {
	return slices.ContainsFunc(n.recording.LinkCuts, func(c film.LinkCut) bool {
		between := c.From == a && c.To == b || c.From == b && c.To == a
		return between && c.Begin <= t && (c.End == 0 || t < c.End)
	})
}

// countCutLinks returns the number of machines from which a machine is cut off.
func (n *narrator) countCutLinks(machine string, t float64) int {
	return len(filter(n.recording.Machines, func(other film.Machine) bool { return n.isLinkCut(machine, other.Name, t) }))
}

// controlPlaneOutageReason says why no client can use the API at time t, not even one that connects to an API server directly. It returns
// "" if no reason is known.
func (n *narrator) controlPlaneOutageReason(t float64) string {
	if len(n.machinesRunning(film.APIServer, t)) == 0 {
		if n.isFrozenAnywhere(film.APIServer, t) {
			return "no API server answers"
		}
		return "no API server is running"
	}
	if status := n.etcd.At(t); status.runningVoters == 0 {
		return n.describeEtcdDown(t)
	} else if !status.hasQuorum() {
		return "etcd has no quorum"
	}
	return ""
}

// apiOutageReason says why kubectl and the workers cannot use the API at time t, or returns "" if no reason is known.
func (n *narrator) apiOutageReason(t float64) string {
	if reason := n.controlPlaneOutageReason(t); reason != "" {
		return reason
	}
	var balancers []string
	for _, m := range n.recording.Machines {
		if slices.Equal(m.Roles, []film.Role{film.RoleBalancer}) {
			balancers = append(balancers, m.Name)
		}
	}
	if len(balancers) > 0 && !slices.ContainsFunc(balancers, func(m string) bool { return n.isMachineOn(m, t) }) {
		return "the load balancer is down"
	}
	return ""
}

// kindOf returns the kind in the trace's name of an object, such as pod for pod/default/web-1.
func kindOf(object string) string {
	kind, _, _ := strings.Cut(object, "/")
	return kind
}

// nameOf returns the last element of an object's trace name, such as web-1 for pod/default/web-1.
func nameOf(object string) string { return object[strings.LastIndexByte(object, '/')+1:] }

func filter[T any](all []T, fits func(T) bool) []T {
	var matching []T
	for _, item := range all {
		if fits(item) {
			matching = append(matching, item)
		}
	}
	return matching
}

// distinct returns the non-empty values of a property of the items, each once, in the order of their first appearance.
func distinct[T any](items []T, property func(T) string) []string {
	var values []string
	seen := map[string]bool{"": true}
	for _, item := range items {
		if value := property(item); !seen[value] {
			seen[value] = true
			values = append(values, value)
		}
	}
	return values
}

// objectNames returns the names of the objects that events are about.
func objectNames(events []*sim.Event) []string {
	return distinct(events, func(e *sim.Event) string { return nameOf(e.Object) })
}

func last[T any](items []T) T { return items[len(items)-1] }

// endpoints returns the endpoints of a component on several machines, as Step.Focus lists them.
func endpoints(component string, machines ...string) []string {
	var all []string
	for _, machine := range machines {
		all = append(all, string(film.NewEndpoint(machine, component)))
	}
	return all
}
