package steps

import (
	"cmp"
	"fmt"
	"slices"

	"ksim/internal/report/film"
	"ksim/sim"
)

// explainUpgrades adds steps for the upgrades of control plane nodes and kubelets.
func (n *narrator) explainUpgrades() {
	const longestUpgrade = 180.0 // maximum seconds between component upgrades on one machine that share a step
	byMachine := func(e *sim.Event) (float64, string) { return n.timeOf(e), e.Machine }
	byKubeadm := n.events("Upgrading")
	for _, events := range groupByTimeWindow(byKubeadm, longestUpgrade, byMachine) {
		first := events[0]
		n.add(&stepDraft{id: "upgrading/" + first.Machine, lens: film.LensWrite, importance: importanceNotable, at: n.timeOf(first),
			focus:    []string{first.Machine},
			sentence: fmt.Sprintf("kubeadm replaces the static pods on %s one by one, beginning with %s", first.Machine, withArticle(first.Name)),
			reason:   "it changes a manifest, and waits until the kubelet has restarted that pod"}, events...)
	}

	for _, change := range n.versionChanges(film.APIServer) {
		d := &stepDraft{id: "upgraded/" + change.machine, lens: film.LensWrite, importance: importanceMajor, at: change.at,
			focus: endpoints(film.APIServer, change.machine), sentence: fmt.Sprintf("the API server on %s now runs %s", change.machine, change.to)}
		if kubelet := n.stateOf(change.machine, film.Kubelet, change.at).Version; kubelet != "" && kubelet != change.to {
			d.reason = "the kubelet there stays at " + kubelet
			if slices.ContainsFunc(byKubeadm, func(e *sim.Event) bool { return e.Machine == change.machine && n.timeOf(e) <= change.at }) {
				d.reason += ", because kubeadm does not upgrade it"
			}
		}
		n.add(d)
	}
	kubelets := n.versionChanges(film.Kubelet)
	for _, changes := range groupIntoSteps(n, kubelets, lateStartThresholdSeconds, func(c versionChange) (float64, string) { return c.at, c.to }) {
		machines := distinct(changes, func(c versionChange) string { return c.machine })
		n.add(&stepDraft{id: "kubelet-upgraded/" + machines[0], lens: film.LensHeartbeats, importance: importanceNotable, at: last(changes).at,
			focus:    endpoints(film.Kubelet, machines...),
			sentence: inflect(len(machines), "the {kubelet|kubelets} on %s now {runs|run} %s", machineList(machines), changes[0].to),
			reason:   "this is the version that kubectl get nodes shows"})
	}
}

// groupByTimeWindow splits items, which must be in order of time, into groups whose items have the same key and are at most window seconds
// apart. Unlike with groupIntoSteps, a user's action between two items does not begin a new group.
func groupByTimeWindow[T any](items []T, window float64, timeAndKey func(T) (float64, string)) [][]T {
	return splitIntoGroups(items, timeAndKey, func(previous, t float64) bool { return t-previous <= window })
}

// A versionChange is the first start of a component with a version that differs from its previous one.
type versionChange struct {
	machine string
	at      float64
	to      string
}

// versionChanges returns the changes of a component's version on all machines, in order of time.
func (n *narrator) versionChanges(component string) []versionChange {
	var changes []versionChange
	for _, m := range n.recording.Machines {
		c := n.component(m.Name, component)
		if c == nil {
			continue
		}
		version := ""
		for _, sample := range c.States {
			if state := sample.Value; state.Running && state.Version != "" {
				if version != "" && state.Version != version {
					changes = append(changes, versionChange{m.Name, sample.T, state.Version})
				}
				version = state.Version
			}
		}
	}
	slices.SortStableFunc(changes, func(a, b versionChange) int { return cmp.Compare(a.at, b.at) })
	return changes
}
