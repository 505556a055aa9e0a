package pages

import (
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// Playback is the playback data of a run, used by the page script and by "ksim run -o film". It lists the machines, pods
// and probes with their state changes. Times are in seconds. It uses lists rather than maps so that thousands of pods
// stay compact.
type Playback struct {
	// Name, Title, Cluster and Seed are set by AddTimelineText
	Name            string            `json:"name,omitempty"`
	Title           string            `json:"title,omitempty"`
	Cluster         string            `json:"cluster,omitempty"`
	Seed            uint64            `json:"seed,omitempty"`
	DurationSeconds float64           `json:"length"`
	Actions         []timedValue      `json:"acts"` // the scenario's steps and user commands
	Machines        []playbackMachine `json:"machines"`
	// leader changes by component: the leading machines, or "" for none
	LeaderChanges map[string][]timedValue `json:"leaders"`
	Pods          []playbackPod           `json:"pods"`
	// timeouts that elapsed for each node, with the setting that controls them
	NodeTimeoutBars []timelineBar          `json:"waits"`
	Probes          []playbackTrafficProbe `json:"probes"`
	// omitted in HTML pages, which contain the timeline as text
	Story []playbackTimelineEntry `json:"story,omitempty"`
}

type playbackMachine struct {
	Name         string       `json:"name"`
	Zone         string       `json:"zone,omitempty"`
	Role         string       `json:"does,omitempty"` // role of a machine that is not a Node, such as "etcd"
	PowerChanges []timedValue `json:"power"`          // power state changes: "up" or "down"
	// Node status changes (True, False, Unknown, Deleted); empty if the machine is not a Node
	ReadyChanges  []timedValue `json:"ready,omitempty"`
	CordonChanges []timedValue `json:"cordon,omitempty"` // cordon changes: "cordoned" or ""
}

type playbackPod struct {
	Name          string            `json:"name"`
	Workload      string            `json:"workload"`
	Label         string            `json:"label,omitempty"`         // what reports call the pod, if that is not Name
	WorkloadLabel string            `json:"workloadLabel,omitempty"` // what reports call the workload, if that is not Workload
	ColorIndex    int               `json:"hue,omitempty"`
	IsSystemPod   bool              `json:"system,omitempty"` // the pod is part of the cluster itself
	Node          string            `json:"node"`             // "" if the pod was never scheduled
	ScheduledAt   float64           `json:"on"`               // when the pod was bound to the node
	DeletedAt     float64           `json:"gone,omitempty"`
	Replaces      string            `json:"replaces,omitempty"` // name of the pod that this one replaced
	StatusChanges []podStatusChange `json:"is"`
}

type playbackTrafficProbe struct {
	Name       string        `json:"name"`
	OutageBars []timelineBar `json:"bars"` // the phases of outages, and the intervals in which no requests were sent
}

// playbackTimelineEntry is a timeline entry: time, subject, lines as [tone, text] pairs, and the command that caused it, if any.
type playbackTimelineEntry [4]any

// timedValue is a time and the value that takes effect at that time.
type timedValue [2]any

// podStatusChange holds a time, the pod status that kubectl shows from then on, and 1 if the pod is ready.
type podStatusChange [3]any

// timelineBar is an interval drawn on the timeline: start, end, category, short label and full description.
type timelineBar [5]any

// workloadColorCount is the number of colors used for workloads. A heuristic: more would look alike, and the bars are labeled
// anyway.
const workloadColorCount = 8

// NewPlayback returns the playback data of a run, without the timeline text.
func NewPlayback(run *story.RunRecord) *Playback {
	f := &Playback{DurationSeconds: run.Duration.Seconds(), LeaderChanges: map[string][]timedValue{}, Actions: []timedValue{}, Machines: []playbackMachine{},
		Pods: []playbackPod{}, NodeTimeoutBars: []timelineBar{}, Probes: []playbackTrafficProbe{}}
	if run.Before == nil {
		return f
	}
	round := func(t time.Duration) float64 { return math.Round(100*t.Seconds()) / 100 }
	at := func(t sim.Time) float64 { return round(min(max(t.Sub(run.Start), 0), run.Duration+time.Second)) }
	for i := range run.Steps {
		f.Actions = append(f.Actions, timedValue{round(run.Steps[i].T), story.StepHeadline(&run.Steps[i])})
	}
	f.addMachines(run, at)
	replaced := run.PredecessorsByPod()
	states := run.IndexStates()
	var workloads []string
	for _, p := range run.Pods {
		workload := states.WorkloadLabel(p)
		hue := slices.Index(workloads, workload)
		if hue < 0 {
			hue, workloads = len(workloads), append(workloads, workload)
		}
		one := playbackPod{Name: path.Base(p.Name), Node: p.Node, ScheduledAt: at(p.ScheduledAt),
			Workload: p.TopLevelWorkload(), ColorIndex: hue % workloadColorCount, IsSystemPod: p.IsSystemPod(),
			StatusChanges: []podStatusChange{}}
		if old := replaced[p]; old != nil {
			one.Replaces = path.Base(old.Name)
		}
		if label := states.ObjectLabel(p.Name); label != one.Name {
			one.Label = label
		}
		if workload != one.Workload {
			one.WorkloadLabel = workload
		}
		if gone := p.RemovedAt.Sub(run.Start); gone < run.Duration {
			one.DeletedAt = at(p.RemovedAt)
		}
		for _, s := range p.StatusChanges {
			ready := 0
			if s.Ready {
				ready = 1
			}
			one.StatusChanges = append(one.StatusChanges, podStatusChange{at(s.Time), s.Status, ready})
		}
		f.Pods = append(f.Pods, one)
	}
	for _, w := range run.NodeTimeouts() {
		f.NodeTimeoutBars = append(f.NodeTimeoutBars, timelineBar{round(w.From), round(w.To), w.Node, w.State + " " + w.Setting, w.Setting})
	}
	for i := range run.Traffic {
		t := &run.Traffic[i]
		one := playbackTrafficProbe{Name: t.Name, OutageBars: []timelineBar{}}
		if start := min(t.StartAt, run.Duration); start > probeWarmUp {
			one.OutageBars = append(one.OutageBars, timelineBar{0, round(start), "off", "none sent", "the probe has not begun"})
		}
		for _, s := range run.ProbeGaps(t) {
			one.OutageBars = append(one.OutageBars, timelineBar{round(s.From), round(s.To), "off", "none sent", t.From + " " + s.State})
		}
		for j := range t.Outages {
			for _, phase := range story.OutagePhases(t, &t.Outages[j]) {
				if kind, text, why := describePhase(t, &phase); kind != "" {
					one.OutageBars = append(one.OutageBars, timelineBar{round(phase.From), round(phase.To), kind, text, why})
				}
			}
		}
		f.Probes = append(f.Probes, one)
	}
	return f
}

// probeWarmUp is the longest start delay of a probe for which the timeline shows no "none sent" bar. Probes of Services always start with
// a short delay.
const probeWarmUp = 2 * time.Second

// describePhase returns the category, label and description of the bar for a phase of an outage. A phase in which requests
// succeed has no bar, and no category.
func describePhase(probe *runner.TrafficResult, phase *story.OutagePhase) (category, label, description string) {
	switch phase.State {
	case story.AllRequestsFail:
		return "fails", "all fail", phase.Reasons
	case story.SomeRequestsFail:
		return "partly", phase.FailureRate() + " fail", phase.Reasons
	case story.RequestsDelayed:
		return "partly", "delayed", fmt.Sprintf("%d of %d wait longer than %s", phase.Late, phase.Sent, story.FormatDuration(probe.LateThreshold))
	}
	return "", "", ""
}

func (p *Playback) addMachines(run *story.RunRecord, at func(sim.Time) float64) {
	index := map[string]int{"admin": -1}
	add := func(name, zone, roleText string) {
		if _, known := index[name]; !known {
			index[name] = len(p.Machines)
			p.Machines = append(p.Machines, playbackMachine{Name: name, Zone: zone, Role: roleText, PowerChanges: []timedValue{}})
		}
	}
	for _, m := range run.Before.Machines {
		roleText := ""
		if slices.Contains(m.Processes, "haproxy") && !slices.Contains(m.Processes, "kubelet") &&
			!slices.Contains(m.Processes, "kube-apiserver") {
			roleText = "API load balancer"
		} else if !slices.Contains(m.Processes, "kubelet") && slices.Contains(m.Processes, "etcd") {
			roleText = "etcd"
		}
		add(m.Name, m.Zone, roleText)
	}
	for _, c := range run.Changes {
		switch c.Kind {
		case story.LeaderChange:
			p.LeaderChanges[c.Name] = append(p.LeaderChanges[c.Name], timedValue{at(c.Time), strings.Join(c.Leaders, " ")})
		case story.PowerChange, story.CordonChange, story.NodeChange:
			add(c.Name, "", "")
			if i := index[c.Name]; i >= 0 {
				p.Machines[i].addState(c.Kind, timedValue{at(c.Time), stateNames[c.State]})
			}
		}
	}
}

func (m *playbackMachine) addState(kind story.ChangeKind, state timedValue) {
	switch kind {
	case story.PowerChange:
		m.PowerChanges = append(m.PowerChanges, state)
	case story.CordonChange:
		m.CordonChanges = append(m.CordonChanges, state)
	case story.NodeChange:
		m.ReadyChanges = append(m.ReadyChanges, state)
	}
}

// stateNames maps machine and node states to the strings that page.js expects.
var stateNames = map[story.State]string{
	story.MachineUp:    "up",
	story.MachineDown:  "down",
	story.NodeReady:    "True",
	story.NodeNotReady: "False",
	story.NodeUnknown:  "Unknown",
	story.NodeDeleted:  "Deleted",
	story.NodeCordoned: "cordoned",
}

// AddTimelineText adds the run's metadata and timeline text to the playback data, and returns p.
func (p *Playback) AddTimelineText(run *story.RunRecord) *Playback {
	p.Name = run.Name
	p.Title = run.Title
	p.Cluster = run.Cluster
	p.Seed = run.Seed
	opening := [][2]string{}
	for _, line := range story.DescribeInitialState(run) {
		opening = append(opening, [2]string{"plain", line})
	}
	p.Story = []playbackTimelineEntry{{0, "ready", opening, ""}}
	for _, s := range story.BuildTimeline(run) {
		one := playbackTimelineEntry{math.Round(100*s.T.Seconds()) / 100, s.Who, nil, ""}
		lines := [][2]string{}
		if s.Step != nil {
			one[1], one[3] = story.StepHeadline(s.Step), s.Step.Command
		}
		for _, line := range s.Lines {
			lines = append(lines, [2]string{cssClassForTone(line.Tone), line.Text})
		}
		one[2] = lines
		p.Story = append(p.Story, one)
	}
	return p
}
