package stage

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"ksim/internal/report/film"
)

// member is an etcd member with its machine.
type member struct {
	machine *film.Machine
	*film.Component
}

func (pp *pictureParts) members() []member {
	var members []member
	for i := range pp.recording.Machines {
		m := &pp.recording.Machines[i]
		for j := range m.Components {
			if isEtcdMember(m.Components[j].Name) {
				members = append(members, member{m, &m.Components[j]})
			}
		}
	}
	return members
}

func (m member) isUp(t float64) bool {
	return m.machine.Power.At(t) == film.PowerOn && isComponentUp(m.machine, m.Name, t)
}

func (m member) isFrozen(t float64) bool {
	state, power := m.States.At(t), m.machine.Power.At(t)
	return state.Running && (power == film.PowerFrozen || power == film.PowerOn && state.Frozen)
}

// inOtherCluster reports whether a running member's cluster ID differs from that of the members in etcd's member list.
func (pp *pictureParts) inOtherCluster(component *film.Component, t float64) bool {
	own := component.Raft.At(t)
	return own.Outside && own.Role != "" && own.ClusterID != "" && slices.ContainsFunc(pp.members(), func(m member) bool {
		listed := m.Raft.At(t)
		return !listed.Outside && listed.ClusterID != "" && listed.ClusterID != own.ClusterID
	})
}

// allRoleChanges returns the times at which the role, term, membership or cluster ID of any etcd member changes.
func (pp *pictureParts) allRoleChanges() []float64 {
	var times []float64
	for _, m := range pp.members() {
		times = append(times, roleChanges(m.Raft)...)
	}
	return times
}

// clusterNotes returns a note for each member on a machine that belongs to another cluster.
func (pp *pictureParts) clusterNotes(m *film.Machine, t float64) []line {
	var notes []line
	for i := range m.Components {
		if component := &m.Components[i]; pp.inOtherCluster(component, t) {
			notes = append(notes, line{memberTitle(component) + ": other cluster", styleTrouble})
		}
	}
	return notes
}

func memberTitle(component *film.Component) string {
	return strings.TrimPrefix(component.Name, film.Etcd+":")
}

// roleChanges returns the times at which an etcd member's role, term, membership or cluster ID changes. Changes of its log are ignored.
func roleChanges(states film.Series[film.RaftState]) []float64 {
	var times []float64
	var previous film.RaftState
	for _, s := range states {
		state := s.Value
		state.Last = 0
		state.Commit = 0
		if state != previous {
			times = append(times, s.T)
		}
		previous = state
	}
	return times
}

// everBefore reports whether a member had a state that satisfies a condition at or before a time.
func everBefore(states film.Series[film.RaftState], t float64, condition func(film.RaftState) bool) bool {
	return slices.ContainsFunc(states, func(s film.Sample[film.RaftState]) bool { return s.T <= t && condition(s.Value) })
}

func (pp *pictureParts) memberAppearance(m *film.Machine, component *film.Component, versions versions, t float64) appearance {
	state := component.States.At(t)
	raft := component.Raft.At(t)
	foreign := pp.inOtherCluster(component, t)
	unlisted := raft.Outside && !foreign
	f := appearance{style: "member", title: memberTitle(component)}
	if len(versions.etcd) > 1 && state.Version != "" && f.title == film.Etcd {
		f.title += " " + strings.TrimPrefix(semver.MajorMinor("v"+strings.TrimPrefix(state.Version, "v")), "v")
	}
	role := line{text: raft.Role}
	switch {
	case unlisted && everBefore(component.Raft, t, func(s film.RaftState) bool { return s.Role != "" && !s.Outside }):
		f.style = "member outside"
		role = line{text: "removed"}
	case unlisted:
		f.style = "member outside"
		role = line{text: "not added"}
	case m.Power.At(t) == film.PowerOff:
		f.style = "member down"
		role = line{text: "down"}
	case !state.Running:
		f.style = "member stopped"
		role = line{"down", styleTrouble}
	case state.Frozen || m.Power.At(t) == film.PowerFrozen:
		f.style = "member stopped"
		role = line{"frozen", styleTrouble}
	case raft.Role == "":
		role = line{text: "starting"}
	case raft.Role == "leader":
		f.style = "member leader"
	}
	if foreign {
		f.style += " foreign"
	}
	f.lines = []line{role}
	if !unlisted && raft.Term > 0 {
		f.lines = append(f.lines, line{text: fmt.Sprintf("term %d", raft.Term)})
	}
	return f
}

// logWindow describes the last few entries of an etcd member's Raft log, which are the ones that are drawn.
type logWindow struct {
	highestDrawnIndex uint64 // the highest raft log index that is drawn; the same for all members, so that their logs line up
	lastIndex         uint64
	commitIndex       uint64
}

// addLogs adds the log of each member. It is hidden while it changes too quickly to be read.
func (pp *pictureParts) addLogs() {
	members := pp.members()
	lenses := []film.Lens{film.LensWrite, film.LensRaft}
	var changes []float64
	for _, m := range members {
		changes = append(changes, changeTimes(m.Raft)...)
	}
	slices.Sort(changes)
	detailed := pp.detailedIntervals(changes, lenses...)
	omitted := pp.omittedIntervals(film.LensRaft)
	changes = slices.DeleteFunc(changes, func(t float64) bool { return !detailed.contains(t) })
	for _, m := range members {
		owner := pp.endpoints[film.NewEndpoint(m.machine.Name, m.Name)]
		if owner == nil {
			continue
		}
		owner.log = pp.add(&part{kind: logPart, card: owner.card, visibleIn: lenses})
		owner.log.appearances = sample(func(t float64) appearance {
			raft := m.Raft.At(t)
			if !owner.isConnectable(t) || !detailed.contains(t) || omitted.contains(t) {
				return appearance{}
			}
			window := logWindow{highestDrawnIndex: longestLog(members, raft, t) + 1, lastIndex: raft.Last, commitIndex: raft.Commit}
			return appearance{style: "log" + owner.card.powerStyle(t), log: window}
		}, changes, detailed.edges(), omitted.edges(), changeTimes(owner.appearances))
	}
}

// longestLog returns the highest Raft log index at time t among the members that are in the same etcd cluster as own.
func longestLog(members []member, own film.RaftState, t float64) uint64 {
	var longest uint64
	for _, m := range members {
		if raft := m.Raft.At(t); raft.ClusterID == own.ClusterID && raft.Outside == own.Outside {
			longest = max(longest, raft.Last)
		}
	}
	return longest
}

// addQuorumCaption adds the sentence that says whether etcd has a quorum.
func (pp *pictureParts) addQuorumCaption() {
	members := pp.members()
	times := [][]float64{changeTimes(pp.network.states), changeTimes(pp.recording.Voters)}
	for _, m := range members {
		times = append(times, changeTimes(m.machine.Power), changeTimes(m.States), roleChanges(m.Raft))
	}
	pp.addCaption("quorum", sample(func(t float64) appearance { return pp.quorumAppearance(members, t) }, times...))
}

func (pp *pictureParts) addCaption(name string, appearances film.Series[appearance]) *part {
	caption := pp.add(&part{kind: captionPart, name: name, appearances: appearances})
	pp.captions = append(pp.captions, caption)
	return caption
}

func captionAppearance(text, style string) appearance {
	return appearance{style: "caption", lines: []line{{text, style}}}
}

func (pp *pictureParts) quorumAppearance(members []member, t float64) appearance {
	if clusters := pp.clustersAt(members, t); len(clusters) > 1 {
		text := fmt.Sprintf("etcd's members belong to %d clusters: %s", len(clusters), strings.Join(clusters, "; "))
		return captionAppearance(text, styleStrong)
	}
	var voters, up []member
	for _, m := range members {
		raft := m.Raft.At(t)
		if raft.Outside || raft.ClusterID == "" && raft.Term == 0 || m.lastRole(t) == "learner" {
			continue
		}
		voters = append(voters, m)
		if m.isUp(t) {
			up = append(up, m)
		}
	}
	if len(voters) == 0 {
		return appearance{}
	}
	size := max(len(voters), pp.recording.Voters.At(t))
	switch {
	case size == 1 && len(up) == 1:
		return captionAppearance("etcd: its only member is up", "")
	case size == 1 && voters[0].isFrozen(t):
		return captionAppearance("etcd has no quorum: its only member is frozen", styleTrouble)
	case size == 1:
		return captionAppearance("etcd has no quorum: its only member is down", styleTrouble)
	}
	quorum := size/2 + 1
	connected := pp.largestConnectedGroup(up, t)
	text := fmt.Sprintf("%d of %d members up", len(up), size)
	if connected < len(up) {
		text += fmt.Sprintf(", at most %d on one side of the cut", connected)
	}
	text += fmt.Sprintf(" · quorum is %d", quorum)
	if connected < quorum {
		return captionAppearance("etcd has no quorum: "+text, styleTrouble)
	}
	return captionAppearance("etcd: "+text, "")
}

// clustersAt returns one text for each etcd cluster ID at time t. The text lists the machines whose members have that ID.
func (pp *pictureParts) clustersAt(members []member, t float64) []string {
	members = slices.DeleteFunc(slices.Clone(members), func(m member) bool {
		raft := m.Raft.At(t)
		return raft.ClusterID == "" || raft.Outside && !pp.inOtherCluster(m.Component, t)
	})
	var clusters []string
	for _, cluster := range groupBy(members, func(m member) string { return m.Raft.At(t).ClusterID }) {
		var names []string
		for _, m := range cluster {
			names = appendNew(names, m.machine.Name)
		}
		clusters = append(clusters, listNames(names))
	}
	return clusters
}

// lastRole returns the role that a member has at a time, or had before it went down.
func (m member) lastRole(t float64) string {
	role := ""
	for _, s := range m.Raft {
		if s.T <= t && s.Value.Role != "" {
			role = s.Value.Role
		}
	}
	return role
}

// largestConnectedGroup returns how many of the members the best-connected one can exchange messages with, counting itself.
func (pp *pictureParts) largestConnectedGroup(members []member, t float64) int {
	largest := 0
	for _, a := range members {
		size := 0
		for _, b := range members {
			if !pp.network.isCutEitherWay(a.machine.Name, b.machine.Name, t) {
				size++
			}
		}
		largest = max(largest, size)
	}
	return largest
}
