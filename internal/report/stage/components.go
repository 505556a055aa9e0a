package stage

import (
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"ksim/internal/report/film"
)

const kubeProxy = "kube-proxy"

// versions lists the versions that occur in a run, oldest first.
type versions struct {
	kubernetes []string
	etcd       []string
}

func versionsOf(recording *film.Recording) versions {
	var all versions
	for _, m := range recording.Machines {
		for _, component := range m.Components {
			for _, state := range component.States {
				switch version := state.Value.Version; {
				case version == "":
				case isEtcdMember(component.Name):
					all.etcd = appendNew(all.etcd, version)
				case isKubernetesComponent(component.Name):
					all.kubernetes = appendNew(all.kubernetes, version)
				}
			}
		}
	}
	semver.Sort(all.kubernetes)
	return all
}

func isKubernetesComponent(name string) bool {
	return name == film.APIServer || name == film.Kubelet || usesLeaderElection(name)
}

// usesLeaderElection reports whether a component takes part in leader election.
func usesLeaderElection(name string) bool {
	return name == film.ControllerManager || name == film.Scheduler
}

func isEtcdMember(name string) bool {
	return name == film.Etcd || strings.HasPrefix(name, film.Etcd+":")
}

// lensesOf returns the views (lenses), such as Raft or heartbeats, that a component is relevant to.
func lensesOf(name string) []film.Lens {
	switch {
	case isEtcdMember(name):
		return []film.Lens{film.LensWrite, film.LensRaft}
	case name == film.ControllerManager:
		return []film.Lens{film.LensWrite, film.LensLeases, film.LensHeartbeats}
	case name == film.Scheduler:
		return []film.Lens{film.LensWrite, film.LensLeases}
	case name == film.Kubelet:
		return []film.Lens{film.LensWrite, film.LensHeartbeats}
	case name == film.Users:
		return []film.Lens{film.LensTraffic}
	}
	return []film.Lens{film.LensWrite, film.LensLeases, film.LensHeartbeats, film.LensTraffic}
}

func (pp *pictureParts) addComponents() {
	versions := versionsOf(pp.recording)
	for _, card := range pp.cards {
		if card.frame.kind == pillPart {
			continue
		}
		if card.showsSeveralMachines() {
			pp.addFoldedKubelets(card, versions)
			continue
		}
		m := card.machines[0]
		for i := range m.Components {
			if component := &m.Components[i]; pp.isWorthShowing(m, component) {
				pp.addComponent(card, component, versions)
			}
		}
		slices.SortFunc(card.leaderElectedComponents, func(a, b *part) int { return strings.Compare(a.name, b.name) })
	}
}

// isWorthShowing reports whether a component is drawn. Every node has containerd and kube-proxy, so these two are drawn only if a step
// is about them, or if they stop or freeze while their machine is on.
func (pp *pictureParts) isWorthShowing(m *film.Machine, component *film.Component) bool {
	// A component that is not running this soon after power-on does not count as stopped. Every machine boots faster than this.
	const bootSeconds = 60
	if component.Name == kubeProxy && slices.ContainsFunc(pp.recording.Pods, func(p film.Pod) bool { return p.Workload == kubeProxy }) {
		return false // kube-proxy is drawn as a pod instead.
	}
	ordinary := component.Name == "containerd" || component.Name == kubeProxy
	if !ordinary || pp.focus[string(film.NewEndpoint(m.Name, component.Name))] {
		return true
	}
	return slices.ContainsFunc(component.States, func(s film.Sample[film.ComponentState]) bool {
		stopped := !s.Value.Running || s.Value.Frozen
		return stopped && m.Power.At(s.T) == film.PowerOn && m.Power.At(max(s.T-bootSeconds, 0)) == film.PowerOn
	})
}

func (pp *pictureParts) addComponent(card *card, component *film.Component, versions versions) {
	m := card.machines[0]
	p := pp.add(&part{kind: chipPart, name: component.Name, card: card, highlightedIn: lensesOf(component.Name)})
	pp.endpoints[film.NewEndpoint(m.Name, component.Name)] = p
	switch {
	case isEtcdMember(component.Name):
		p.kind = memberPart
		card.etcdMembers = append(card.etcdMembers, p)
	case usesLeaderElection(component.Name):
		card.leaderElectedComponents = append(card.leaderElectedComponents, p)
	case component.Name == film.APIServer, component.Name == film.Kubelet && card.tier == workerTier:
		card.mainComponent = p
	default:
		p.kind = badgePart
		card.badges = append(card.badges, p)
	}
	installed := firstAppearance(component)
	times := [][]float64{changeTimes(m.Power), changeTimes(m.Node), changeTimes(component.States), {installed}}
	if p.kind == memberPart {
		times = append(times, pp.allRoleChanges())
	}
	p.appearances = sample(func(t float64) appearance {
		if t < installed || !card.exists(t) {
			return appearance{}
		}
		var f appearance
		switch state := component.States.At(t); {
		case p.kind == memberPart:
			f = pp.memberAppearance(m, component, versions, t)
		case p.name == film.Kubelet && !state.Running && joinsLater(m, t):
			f = appearance{style: "chip standby", title: p.name, lines: []line{{text: "not running"}}}
		default:
			f = componentAppearance(p, state, m.Power.At(t), versions)
		}
		f.style += card.powerStyle(t)
		return f
	}, times...)
}

// firstAppearance returns when a component first ran, or 0 if it never did.
func firstAppearance(component *film.Component) float64 {
	for _, state := range component.States {
		if state.Value.Running {
			return state.T
		}
	}
	return 0
}

func componentAppearance(p *part, state film.ComponentState, power film.Power, versions versions) appearance {
	f := appearance{style: "chip", title: p.name}
	var status line
	switch {
	case power == film.PowerOff:
		status = line{text: "down"}
	case !state.Running:
		f.style = "chip stopped"
		status = line{"down", styleTrouble}
	case state.Frozen || power == film.PowerFrozen:
		f.style = "chip stopped"
		status = line{"frozen", styleTrouble}
	case state.Unready:
		status = line{"runs, not ready", styleTrouble}
	case state.Active && state.HoldsLease:
		f.style = "chip active"
		status = line{text: "active"}
	case state.Active:
		f.style = "chip active"
		status = line{text: "active · no Lease"}
	case state.HoldsLease:
		// The Lease still names this machine: it was held by an earlier process there, or by this process before it stopped leading.
		f.style = "chip standby"
		status = line{"waits · old Lease", styleAPIStatus}
	case usesLeaderElection(p.name):
		f.style = "chip standby"
		status = line{text: "standby"}
	}
	if state.HoldsLease && f.style != "chip standby" {
		status.text += " · has the Lease"
		if f.style != "chip active" {
			status.style = styleAPIStatus
		}
	}
	// Small components (badges) omit their status while the machine is off or frozen, because the machine's box already shows that.
	if status.text != "" && (p.kind == chipPart || power == film.PowerOn) {
		f.lines = append(f.lines, status)
	}
	mixed := len(versions.kubernetes) > 1 && isKubernetesComponent(p.name)
	if state.Running && state.Version != "" && (mixed || p == p.card.mainComponent && len(f.lines) == 0) {
		f.lines = append(f.lines, versions.versionTextLine(state.Version))
	}
	return f
}

// versionTextLine returns the line of text for a Kubernetes version. If the run has several versions, the line is highlighted, and the newest
// version has a style of its own.
func (v versions) versionTextLine(version string) line {
	switch {
	case len(v.kubernetes) < 2:
		return line{text: version}
	case version == v.kubernetes[len(v.kubernetes)-1]:
		return line{version, "newest"}
	}
	return line{version, styleStrong}
}

// addFoldedKubelets adds a single part for all kubelets of a card that shows several workers.
func (pp *pictureParts) addFoldedKubelets(card *card, versions versions) {
	var kubelets []film.Series[film.ComponentState]
	times := card.powerChanges()
	for _, m := range card.machines {
		for _, component := range m.Components {
			if component.Name == film.Kubelet {
				kubelets = append(kubelets, component.States)
				times = append(times, changeTimes(component.States)...)
			}
		}
	}
	card.mainComponent = pp.add(&part{kind: chipPart, name: film.Kubelet, card: card, highlightedIn: lensesOf(film.Kubelet)})
	card.mainComponent.appearances = sample(func(t float64) appearance {
		if !card.exists(t) {
			return appearance{}
		}
		var lines []line
		for _, states := range kubelets {
			switch state := states.At(t); {
			case !state.Running:
				lines = append(lines, line{"down", styleTrouble})
			case state.Frozen:
				lines = append(lines, line{"frozen", styleTrouble})
			default:
				lines = append(lines, versions.versionTextLine(state.Version))
			}
		}
		return appearance{style: "chip" + card.powerStyle(t), title: "kubelets", lines: mergeEqualLines(lines, len(kubelets))}
	}, times)
}
