package story

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sort"
	"strings"
	"time"

	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// Line is one line of a scene.
type Line struct {
	Tone Tone
	Text string
}

// Scene is what one subject went through at one time, told in one place.
type Scene struct {
	T     time.Duration // since the start
	Who   string
	Act   bool               // done by the outside world
	Note  bool               // a remark of the author
	Step  *runner.StepResult // that did it
	Lines []Line

	topic  *topic
	events []*sim.Event // that the scene tells, in order
	joined []string     // the subjects, if the scene tells of several
}

// all returns the subjects of the scene.
func (s *Scene) all() []string {
	if s.joined != nil {
		return s.joined
	}
	return []string{s.Who}
}

// last is when the last event of the scene happened.
func (s *Scene) last() sim.Time { return s.events[len(s.events)-1].T }

// Tell gathers a run's events into scenes, in order of time, and tells each.
func Tell(run *Run) []Scene {
	m, done := remember(run), acts{typed: map[sim.EventID]*Scene{}}
	for step := range each(run.Steps) {
		s := &Scene{T: step.T, Act: true, Step: step}
		if step.Failed != "" {
			s.Lines = []Line{{Loss, step.Failed}}
		}
		done.scenes, done.typed[step.Event] = append(done.scenes, s), s
	}
	gathered := gather(m, &done)
	scenes := slices.Concat(done.scenes, gathered, spells(m))
	for _, n := range run.Notes {
		scenes = append(scenes, &Scene{T: n.At, Who: "note", Note: true, topic: &given, Lines: []Line{{Strong, n.Text}}})
	}
	inOrder(scenes)
	scenes = together(scenes, run.From)
	for _, s := range scenes {
		if s.Act {
			s.Lines = append(s.Lines, effects(s)...)
			if run.Unjudged {
				nameAfterFault(s)
			}
		} else if s.topic.tell != nil {
			s.Lines = s.topic.tell(m, s)
		}
	}
	crowds(scenes)
	var told []Scene
	for _, s := range scenes {
		if s.Act || len(s.Lines) > 0 {
			told = append(told, *s)
		}
	}
	return slices.DeleteFunc(explained(run, told), func(s Scene) bool { return s.T < run.From })
}

// gather puts events that belong together into a scene, but for those of steps.
func gather(m *memory, done *acts) (scenes []*Scene) {
	events := append(slices.Collect(m.events()), m.unsaid()...)
	slices.SortStableFunc(events, func(a, b *sim.Event) int { return cmp.Compare(a.T, b.T) })
	open := map[string]*Scene{} // by topic and subject
	told := map[string]*Scene{} // by what was said: what is said again belongs to the same scene
	for _, e := range events {
		if e.Reason == "Step" { // what goes on after the outside world has acted is told anew
			clear(told)
		}
		now := m.since(e.T)
		if done.take(e, now) || m.leftOut(e) {
			continue
		}
		t := topicOf(e)
		who, said := t.subject(m, e), ""
		of := fmt.Sprint(t.name, who, now < m.run.From)
		if t == &plain || t == &podLife { // a container crashes again and again, a service comes and goes
			said = of + e.Object + timestamp.ReplaceAllString(sentence(e), "")
		}
		s := told[said]
		if s == nil || e.T.Sub(s.last()) > loopWindow {
			s = open[of]
			if s == nil || e.T.Sub(s.last()) > t.window || said != "" && now-s.T > t.window {
				s = &Scene{T: now, Who: who, topic: t}
				open[of] = s
				scenes = append(scenes, s)
			}
			if said != "" {
				told[said] = s
			}
		}
		s.events = append(s.events, e)
	}
	return scenes
}

// timestamp matches the times in a program's message, which make each repetition of an error look new.
var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

// loopWindow is how long after something happened it happens again rather than anew. The longest back-off of containers
// and images is five minutes.
const loopWindow = 330 * time.Second

// unsaid makes events of what the trace does not tell, from what the recorder has seen: pods that were gone long after
// they were marked for deletion, and machines that failed while nobody was there to notice.
func (m *memory) unsaid() []*sim.Event {
	var all []*sim.Event
	for _, p := range m.run.Pods {
		if how := m.ending(p); how != "" {
			all = append(all, &sim.Event{T: p.Gone, Reason: "PodRemoved", Object: p.Name, Related: "node/" + p.Node,
				Details: sim.Details{How: how}})
		}
	}
	const soon = 2 * time.Minute // chosen: longer than any usual grace period
	for _, c := range m.run.Changes {
		later := c.T.Add(soon)
		if c.Kind == PowerChange && c.State == MachineDown && c.T > m.run.Start && m.since(later) <= m.run.Duration &&
			!m.powered(c.Name, later) && m.At(NodeChange, c.Name, later).State == NodeReady &&
			m.At(LeaderChange, "kube-controller-manager", later).Leaderless() {
			all = append(all, &sim.Event{T: c.T.Add(time.Minute), Reason: "NodeUnnoticed", Object: "node/" + c.Name})
		}
	}
	return all
}

// ending says how a pod was removed, as phrases.yaml knows it; "": soon after it was marked for deletion, or not yet.
func (m *memory) ending(p *PodLife) string {
	returns := func(o *PodLife) bool { // a static pod has a new manifest
		return o.Name == p.Name && o.Created >= p.Gone && o.Created.Sub(p.Gone) < time.Minute
	}
	took := p.Gone.Sub(p.Marked)
	switch {
	case p.Gone == never:
		return ""
	case kind(p.Owner) == "node" && (!m.removedByKubelet(p) || slices.ContainsFunc(m.run.Pods, returns)):
		return ""
	case kind(p.Owner) == "node":
		return "Withdrawn"
	case p.Marked == never, took < time.Minute && m.At(NodeChange, p.Node, p.Marked).State != NodeUnknown,
		m.said("DeletionByPodGC", p.Name) != nil: // which is told for itself
		return ""
	case !m.powered(p.Node, p.Gone):
		return "Erased"
	case p.Running:
		return "Forced"
	case m.said("PodGone", p.Name) == nil && took >= time.Minute:
		return "Late"
	case p.Ready != never && !m.wasOff(p.Node, p.Scheduled, p.Gone):
		return "Stopped"
	}
	return "Confirmed"
}

// removedByKubelet reports whether a pod's kubelet has deleted its object. If anybody else deletes a mirror pod, its
// static pod goes on running.
func (m *memory) removedByKubelet(p *PodLife) bool {
	const near = time.Second // chosen: more than the answer to a write takes
	log := m.run.Log
	if log == nil {
		return false
	}
	before := sort.Search(log.Len(), func(i int) bool { return log.TimeOf(sim.EventID(i+1)) >= p.Gone.Add(-near) })
	for id := sim.EventID(before + 1); int(id) <= log.Len() && log.TimeOf(id) < p.Gone.Add(near); id++ {
		if e := log.Event(id); e.Object == p.Name && e.Reason == "Deleted" && e.Component == "kubelet" {
			return true
		}
	}
	return false
}

// leftOut reports whether the story tells an event with others, or not at all.
func (m *memory) leftOut(e *sim.Event) bool {
	return e.Reason == "PodGone" && len(m.run.Pods) > 0 || // unsaid knows more of that
		e.Reason == "Started" && len(m.said("ContainerDied", e.Object)) > 2 || // in a crash loop each end has a start
		e.Reason == "LeaderElection" && e.How == "Released" && !m.idle(e) ||
		e.Reason == "MemberStopping" || // MemberStopped follows
		m.failsAgain(e) || m.healed(e) || m.renewing(e) || topicOf(e) == &podLife && m.arriving(e)
}

// healthCheck reports whether an event is part of the Job by which kubeadm tries the cluster before an upgrade, or of a
// probe. Of the first only what goes wrong matters to a reader; the second tells by itself what went wrong.
func healthCheck(e *sim.Event) bool {
	return ofProbe(e.Object) || namespace(e.Object) == "kube-system" && toneOf(e) != Loss &&
		strings.HasPrefix(short(e.Object), "upgrade-health-check-")
}

// ofProbe reports whether an object is there only because a probe asks whether there can be any.
func ofProbe(object string) bool {
	return namespace(object) == "kube-system" && strings.HasPrefix(short(object), "probe-")
}

// inOrder sorts scenes by time. A step stands before what it causes, but after what it waited for, which is told a
// moment later: that has an earlier cause.
func inOrder(scenes []*Scene) {
	const moment = 100 * time.Millisecond // chosen: from a write to the event that tells of it
	slices.SortStableFunc(scenes, func(a, b *Scene) int {
		// Steps know their time to the microsecond.
		return cmp.Or(cmp.Compare(a.T.Round(time.Microsecond), b.T.Round(time.Microsecond)), actsFirst(a.Act, b.Act),
			cmp.Compare(a.T, b.T))
	})
	for i, step := range scenes {
		for j := i; step.Act && j+1 < len(scenes) && scenes[j+1].T-step.T < moment && scenes[j+1].precedes(step); j++ {
			scenes[j], scenes[j+1] = scenes[j+1], step
		}
	}
}

// actsFirst compares what the outside world did with what followed.
func actsFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// precedes reports whether a scene began with something that was caused before the step was typed.
func (s *Scene) precedes(step *Scene) bool {
	return len(s.events) > 0 && len(step.events) > 0 && !s.Act && s.events[0].Cause < step.events[0].Seq
}

// acts are the scenes of steps, in their order, and by the event that says that one was typed.
type acts struct {
	scenes []*Scene // also of faults that a step's script causes after a while, as in a loop with sleep
	typed  map[sim.EventID]*Scene
	last   *Scene // to which something was done
}

// take gives what the outside world did to the step that did it, and reports whether there is one.
func (a *acts) take(e *sim.Event, t time.Duration) bool {
	act := a.typed[e.Cause]
	switch {
	case e.Reason == "Command":
		if act != nil && t-act.T >= sameAct {
			act = &Scene{T: t, Act: true, Step: &runner.StepResult{Command: e.Message, T: t, Ended: t}}
		}
		a.typed[e.Seq] = act
		return true
	case e.Reason == "ClientRequest" && a.typed[e.Since] != nil:
		act = a.typed[e.Since]
	case e.Reason == "ClientRequest":
		act = &Scene{T: t, Act: true, Step: &runner.StepResult{Command: e.Name, T: t, Ended: t}}
		a.typed[e.Seq] = act
	case e.Reason == "Step":
		act = a.typed[e.Seq]
	case e.Level != sim.Fault:
		return false
	case act == nil && a.last != nil && t-a.last.T < sameAct: // it does several things, each caused by the one before
		act = a.last
	}
	if act == nil {
		return false
	}
	if act != a.last && !slices.Contains(a.scenes, act) {
		a.scenes = append(a.scenes, act)
	}
	act.events, a.last = append(act.events, e), act
	return true
}

// sameAct is within which time of a command a fault belongs to it. chosen: a script that waits does so for longer.
const sameAct = time.Second

// effects tells what a command did to whom, where the command does not name them: fault crash etcd/leader. Machines to
// which the same was done share a line.
func effects(act *Scene) []Line {
	if n := len(act.events); n > 1 && act.events[0].Reason == "ClientRequest" {
		return []Line{{Explain, "and " + Count(n-1, "more change")}}
	}
	words := strings.FieldsFunc(act.Step.Command, func(r rune) bool { return strings.ContainsRune(" ,;\n", r) })
	unnamed := func(e *sim.Event) bool { return isMachineFault(e) && !slices.Contains(words, short(e.Object)) }
	if !slices.ContainsFunc(act.events, unnamed) {
		return nil
	}
	return faultLines(act)
}

func isMachineFault(e *sim.Event) bool { return e.Message != "" && kind(e.Object) == "machine" }

// faultLines says what a step did to machines: cp-2 and cp-3 lose power.
func faultLines(act *Scene) []Line {
	var done groups[string]
	for _, e := range only(act.events, isMachineFault) {
		machine := short(e.Object)
		what, its := strings.CutPrefix(sentence(e), machine+" ")
		if !its || e.Reason == "NetworkPartitioned" { // which says the same of every machine
			what, machine = sentence(e), ""
		}
		done.add(what, machine)
	}
	var lines []Line
	for _, g := range done {
		what := agree(max(len(g.names), 1), g.key)
		lines = append(lines, Line{Act, strings.TrimSpace(Names(g.names) + " " + what)})
	}
	return lines
}

// nameAfterFault gives a step without a name the fault that it caused as its headline, if it is a single command that
// caused one kind of fault.
func nameAfterFault(act *Scene) {
	lines := faultLines(act)
	if len(lines) != 1 || act.Step.Headline() != "" || strings.ContainsAny(act.Step.Command, ";\n") {
		return
	}
	named := *act.Step
	named.Name = lines[0].Text
	act.Step = &named
	act.Lines = slices.DeleteFunc(act.Lines, func(l Line) bool { return l == lines[0] })
}

// find returns the first event of the scene that has a reason, nil if none does.
func (s *Scene) find(reason string) *sim.Event {
	for _, e := range s.events {
		if e.Reason == reason {
			return e
		}
	}
	return nil
}

// together joins scenes that tell the same of different nodes or probes at about the same time, but for those before a
// time with those after it.
func together(scenes []*Scene, from time.Duration) []*Scene {
	const near = 15 * time.Second // chosen: a heartbeat's rhythm, and a look at the nodes
	first := map[string]*Scene{}
	return slices.DeleteFunc(scenes, func(s *Scene) bool {
		if s.Act {
			clear(first)
		}
		says := s.says()
		f := first[says]
		if says == "" || f == nil || s.T-f.T >= near || f.T < from && s.T >= from {
			first[says] = s
			return false
		}
		f.events = append(f.events, s.events...)
		if !slices.Contains(f.all(), s.Who) {
			f.joined = append(f.all(), s.Who)
			f.Who = strings.ReplaceAll(Names(f.joined), " and ", ", ")
		}
		if n := len(f.joined); n >= manyAlike {
			f.Who = Count(n, f.topic.each)
		}
		return true
	})
}

// says is what a scene tells, without its subject; "" if no others can be joined with it.
func (s *Scene) says() string {
	switch s.topic {
	case &traffic:
		return fmt.Sprint(Clock(s.T), s.Lines)
	case &nodeLost, &podEnd:
		var said []string
		for _, e := range s.events {
			said = append(said, fmt.Sprint(e.Reason, e.How, e.Name, e.Wait.Round(time.Second)))
		}
		return fmt.Sprint(slices.Compact(said))
	}
	return ""
}

// manyAlike is from how many scenes on that tell the same of different subjects only the first is told. chosen: a zone
// of a small cluster is still told node by node; nobody reads a hundred.
const manyAlike = 10

// crowds leaves only the first of many scenes that tell the same between two acts of the outside world.
func crowds(scenes []*Scene) {
	type crowd struct {
		topic *topic
		tone  Tone
		acts  int // so many were before
	}
	acts, crowds := 0, map[crowd][]*Scene{}
	for _, s := range scenes {
		if s.Act {
			acts++
		} else if s.topic.each != "" && len(s.Lines) > 0 {
			of := crowd{s.topic, s.Lines[0].Tone, acts}
			crowds[of] = append(crowds[of], s)
		}
	}
	for _, all := range crowds { // any order: each has its own scenes
		if len(all) < manyAlike {
			continue
		}
		for _, s := range all[1:] {
			s.Lines = nil
		}
		all[0].Lines = append(all[0].Lines, Line{Explain, likewise(all)})
	}
}

// likewise says how many followed the first of some scenes, and until when.
func likewise(all []*Scene) string {
	subjects, pods := map[string]bool{}, map[string]bool{}
	for _, s := range all {
		for _, who := range s.all() {
			subjects[who] = true
		}
		for _, e := range s.events {
			pods[e.Object], pods[e.Related] = true, true
		}
	}
	maps.DeleteFunc(pods, func(object string, _ bool) bool { return kind(object) != "pod" })
	text := "and so on"
	if others := len(subjects) - len(all[0].all()); others > 0 {
		text = "and the same for " + Count(others, "more "+all[0].topic.each)
	}
	text += " until " + Clock(all[len(all)-1].T)
	if n := len(pods); n > 0 {
		text += ", " + Count(n, "pod") + " in all"
	}
	return text
}
