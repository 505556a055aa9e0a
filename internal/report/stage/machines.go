package stage

import (
	"fmt"
	"slices"
	"strings"

	"ksim/internal/report/film"
)

// addCards creates the cards that show the machines. Each machine gets its own, except that similar workers may share one.
func (pp *pictureParts) addCards() {
	var workers []*film.Machine
	for i := range pp.recording.Machines {
		m := &pp.recording.Machines[i]
		pp.machines[m.Name] = m
		if tierOf(m) == workerTier {
			workers = append(workers, m)
		} else {
			pp.addCard(m.Name, []*film.Machine{m})
		}
	}
	for _, group := range pp.foldWorkers(workers) {
		pp.addCard(groupName(group, workers), group)
	}
}

func tierOf(m *film.Machine) tier {
	switch {
	case slices.Contains(m.Roles, film.RoleControlPlane) || hasComponent(m, film.APIServer):
		return controlPlaneTier
	case slices.Contains(m.Roles, film.RoleEtcd) || hasComponent(m, film.Etcd):
		return etcdTier
	case slices.Contains(m.Roles, film.RoleBalancer) && !slices.Contains(m.Roles, film.RoleWorker):
		return balancerTier
	case slices.Contains(m.Roles, film.RoleAdmin):
		return adminTier
	}
	return workerTier
}

func hasComponent(m *film.Machine, name string) bool {
	return slices.ContainsFunc(m.Components, func(c film.Component) bool { return c.Name == name })
}

func (pp *pictureParts) addCard(name string, machines []*film.Machine) {
	card := &card{name: name, tier: tierOf(machines[0]), machines: machines}
	times := [][]float64{changeTimes(pp.network.states)}
	if slices.ContainsFunc(pp.members(), func(m member) bool { return m.machine == machines[0] }) {
		times = append(times, pp.allRoleChanges())
	}
	for _, m := range machines {
		pp.cardOf[m.Name] = card
		times = append(times, changeTimes(m.Power), changeTimes(m.Node), changeTimes(m.Faults), changeTimes(m.VirtualIPs))
		for _, component := range m.Components {
			times = append(times, changeTimes(component.States))
		}
	}
	card.frame = pp.add(&part{kind: framePart, card: card})
	switch card.tier {
	case balancerTier, adminTier:
		card.frame.kind = pillPart
		card.frame.name = name
		card.frame.highlightedIn = []film.Lens{film.LensWrite, film.LensLeases, film.LensHeartbeats, film.LensTraffic}
		programs := pp.programsOn(machines[0])
		times = append(times, changeTimes(programs))
		card.frame.appearances = sample(func(t float64) appearance { return pp.pillAppearance(card, programs.At(t), t) }, times...)
	default:
		zoned := pp.hasZones()
		if card.tier == workerTier {
			card.frame.highlightedIn = []film.Lens{film.LensWrite, film.LensHeartbeats, film.LensTraffic}
		}
		card.frame.appearances = sample(func(t float64) appearance { return pp.frameAppearance(card, zoned, t) }, times...)
	}
	pp.cards = append(pp.cards, card)
}

// hasZones reports whether the machines are in more than one zone.
func (pp *pictureParts) hasZones() bool {
	var zones []string
	for i := range pp.recording.Machines {
		if m := &pp.recording.Machines[i]; m.Zone != "" && tierOf(m) != adminTier {
			zones = appendNew(zones, m.Zone)
		}
	}
	return len(zones) > 1
}

// foldWorkers divides the workers into groups, one for each card. In a small cluster, each worker has its own card. In a large one,
// only a few do, preferably those that a step is about. The others are grouped by their history of power, Node status and network cuts.
func (pp *pictureParts) foldWorkers(workers []*film.Machine) [][]*film.Machine {
	// With up to mostUnfolded workers (one row), each gets its own box. With more, between leastSingle (enough as examples) and mostSingle
	// (about two rows) do, and the rest share at most mostFolds boxes. The numbers are heuristics.
	const mostUnfolded, leastSingle, mostSingle, mostFolds = 6, 3, 10, 3
	if len(workers) <= mostUnfolded {
		return slices.Collect(slices.Chunk(workers, 1))
	}
	single := map[*film.Machine]bool{}
	for _, m := range workers {
		if len(single) < mostSingle && pp.isInFocus(m) {
			single[m] = true
		}
	}
	var groups [][]*film.Machine
	var others []*film.Machine
	for _, m := range workers {
		if len(single) < leastSingle {
			single[m] = true
		}
		if single[m] {
			groups = append(groups, []*film.Machine{m})
		} else {
			others = append(others, m)
		}
	}
	folds := groupBy(others, pp.historyKey)
	if len(folds) > mostFolds {
		folds = append(folds[:mostFolds-1], slices.Concat(folds[mostFolds-1:]...))
	}
	return append(groups, folds...)
}

// isInFocus reports whether a step is about the machine or one of its components.
func (pp *pictureParts) isInFocus(m *film.Machine) bool {
	return pp.focus[m.Name] || slices.ContainsFunc(m.Components, func(component film.Component) bool {
		return pp.focus[string(film.NewEndpoint(m.Name, component.Name))]
	})
}

// historyKey returns a key that is equal for machines with the same sequence of power states, Node states and network cuts.
func (pp *pictureParts) historyKey(m *film.Machine) string {
	var fate strings.Builder
	for _, power := range m.Power {
		fmt.Fprint(&fate, power.Value, " ")
	}
	for _, node := range m.Node {
		fmt.Fprint(&fate, node.Value.Ready, node.Value.Unschedulable, " ")
	}
	for _, links := range pp.network.states {
		fmt.Fprint(&fate, links.Value.notes[m.Name] != "", " ")
	}
	return fate.String()
}

// groupName returns the title of the card for a group of workers. It is a range, as in "worker-4 … worker-9", only if
// the workers are consecutive.
func groupName(group, workers []*film.Machine) string {
	first, last := group[0], group[len(group)-1]
	if len(group) == 1 {
		return first.Name
	}
	start := slices.Index(workers, first)
	if start+len(group) <= len(workers) && slices.Equal(workers[start:start+len(group)], group) {
		return first.Name + " … " + last.Name
	}
	return fmt.Sprintf("%s and %d more", first.Name, len(group)-1)
}

// powerStyle returns the CSS class to append to the style of each part of a card: " off" or " frozen" if all of the card's machines are
// in that state at time t, and otherwise "".
func (c *card) powerStyle(t float64) string {
	power := c.machines[0].Power.At(t)
	if power == film.PowerOn || slices.ContainsFunc(c.machines, func(m *film.Machine) bool { return m.Power.At(t) != power }) {
		return ""
	}
	if power == film.PowerFrozen {
		return " frozen"
	}
	return " off"
}

// powerChanges returns the times at which powerStyle may change.
func (c *card) powerChanges() []float64 {
	var times []float64
	for _, m := range c.machines {
		times = append(times, changeTimes(m.Power)...)
	}
	return times
}

// exists reports whether any machine shown in this box has been added by time t.
func (c *card) exists(t float64) bool {
	return slices.ContainsFunc(c.machines, func(m *film.Machine) bool { return m.Power.At(t) != "" })
}

func (pp *pictureParts) frameAppearance(card *card, zoned bool, t float64) appearance {
	if !card.exists(t) {
		return appearance{}
	}
	var lines, notes []line
	var zones []string
	cutOff := 0
	for _, m := range card.machines {
		lines = append(lines, powerLines(m, t)...)
		lines = append(lines, pp.nodeLines(m, t)...)
		notes = append(notes, pp.machineNotes(m, t)...)
		if zoned && m.Zone != "" {
			zones = appendNew(zones, m.Zone)
		}
		if pp.network.states.At(t).notes[m.Name] != "" {
			cutOff++
		}
	}
	f := appearance{style: "frame" + card.powerStyle(t), title: card.name, lines: lines}
	if cutOff == len(card.machines) {
		f.style += " cut-off"
	}
	if card.showsSeveralMachines() {
		f.lines = mergeEqualLines(lines, len(card.machines))
		f.notes = []line{{fmt.Sprintf("%d machines", len(card.machines)), styleStrong}}
		notes = mergeEqualLines(notes, len(card.machines))
	}
	if len(zones) == 1 {
		f.zone = "zone " + zones[0]
	}
	f.notes = append(f.notes, notes...)
	return f
}

// mergeEqualLines merges the equal lines of several machines. A line that applies to fewer than all machines gets a count, as in "2 ×
// frozen".
func mergeEqualLines(lines []line, all int) []line {
	var merged []line
	for _, same := range groupBy(lines, func(l line) string { return l.text }) {
		l := same[0]
		if len(same) < all {
			l.text = fmt.Sprintf("%d × %s", len(same), l.text)
		}
		merged = append(merged, l)
	}
	return merged
}

func powerLines(m *film.Machine, t float64) []line {
	switch m.Power.At(t) {
	case film.PowerOff:
		return []line{{"no power", styleStrong}}
	case film.PowerFrozen:
		return []line{{"frozen", styleStrong}}
	}
	return nil
}

// nodeLines returns the line that gives the status of a machine's Node. The line begins with "API:" if the Node is deleted or not
// Ready, or if it is Ready although the machine or its kubelet is down or cut off.
func (pp *pictureParts) nodeLines(m *film.Machine, t float64) []line {
	ready := m.Node.At(t).Ready
	isNode := anyValueMatches(m.Node, func(n film.Node) bool { return n.Ready != "" })
	switch {
	case !isNode:
		return nil
	case joinsLater(m, t):
		return []line{{text: "not joined yet"}}
	case ready == "":
		return []line{{apiLabel + " no such Node", styleAPIStatus}}
	case ready != "True":
		return []line{{apiLabel + " NotReady", styleAPIStatus}}
	case m.Power.At(t) != film.PowerOn || !isComponentUp(m, film.Kubelet, t):
		return []line{{apiLabel + " still Ready", styleAPIStatus}}
	case pp.network.states.At(t).notes[m.Name] != "":
		return []line{{text: apiLabel + " Ready"}}
	}
	return []line{{text: "Ready"}}
}

// joinsLater reports whether a machine has yet to join the cluster at time t. It has a Node later in the run, and either has never had
// one or has been reset.
func joinsLater(m *film.Machine, t float64) bool {
	wasNode, willBeNode := false, false
	for _, s := range m.Node {
		wasNode = wasNode || s.Value.Ready != "" && s.T <= t
		willBeNode = willBeNode || s.Value.Ready != "" && s.T > t
	}
	isReset := m.Node.At(t).Ready == "" && m.Power.At(t) == film.PowerOn && !isComponentUp(m, film.Kubelet, t)
	return willBeNode && (!wasNode || isReset)
}

// isComponentUp reports whether a component runs and is not frozen.
func isComponentUp(m *film.Machine, name string, t float64) bool {
	return slices.ContainsFunc(m.Components, func(c film.Component) bool {
		state := c.States.At(t)
		return c.Name == name && state.Running && !state.Frozen
	})
}

func (pp *pictureParts) machineNotes(m *film.Machine, t float64) []line {
	notes := pp.clusterNotes(m, t)
	if cut := pp.network.states.At(t).notes[m.Name]; cut != "" {
		notes = append(notes, line{cut, styleTrouble})
	}
	for _, fault := range m.Faults.At(t) {
		if fault != film.KubeletStoppedFaultLabel || !joinsLater(m, t) {
			notes = append(notes, line{fault, styleTrouble})
		}
	}
	if len(m.VirtualIPs.At(t)) > 0 {
		notes = append(notes, line{"has the virtual IP", styleGood})
	}
	node := m.Node.At(t)
	if node.Unschedulable {
		notes = append(notes, line{"cordoned", styleStrong})
	}
	if len(node.Taints) > 0 {
		notes = append(notes, line{text: "taint: NoExecute"})
	}
	return notes
}

// lastSegment returns what follows the last slash of a name.
func lastSegment(name string) string { return name[strings.LastIndexByte(name, '/')+1:] }

// pillAppearance returns the appearance of a load balancer or of the administrator's machine. program is the command that the
// administrator's machine is shown running.
func (pp *pictureParts) pillAppearance(card *card, program string, t float64) appearance {
	if !card.exists(t) {
		return appearance{}
	}
	m := card.machines[0]
	f := appearance{style: "pill" + card.powerStyle(t), title: "$ " + program}
	name := m.Name
	var stopped []line
	if card.tier == balancerTier {
		f.title = "load balancer"
		for i, component := range m.Components {
			if i == 0 {
				name += " · " + component.Name
			}
			if m.Power.At(t) == film.PowerOn && !isComponentUp(m, component.Name, t) {
				stopped = append(stopped, line{component.Name + " is down", styleTrouble})
			}
		}
	}
	if pp.network.states.At(t).notes[m.Name] != "" {
		f.style += " cut-off"
	}
	f.lines = slices.Concat([]line{{text: name}}, powerLines(m, t), stopped, pp.machineNotes(m, t))
	return f
}
