package pages

import (
	"math"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/story"
	"ksim/sim"
)

// Film is the playback data of a run, used by the page script and by "ksim run -o film". It lists the machines, pods
// and probes with their state changes. Times are in seconds. It uses lists rather than maps so that thousands of pods
// stay compact.
type Film struct {
	Name     string              `json:"name,omitempty"` // Name, Title, Cluster and Seed are set by AddStory
	Title    string              `json:"title,omitempty"`
	Cluster  string              `json:"cluster,omitempty"`
	Seed     uint64              `json:"seed,omitempty"`
	Length   float64             `json:"length"`
	Acts     []moment            `json:"acts"` // the scenario's steps and user commands
	Machines []machine           `json:"machines"`
	Leaders  map[string][]moment `json:"leaders"` // leader changes by component: the leading machines, or "" for none
	Pods     []pod               `json:"pods"`
	Waits    []bar               `json:"waits"` // timeouts that elapsed for each node, with the setting that controls them
	Probes   []probe             `json:"probes"`
	Story    []scene             `json:"story,omitempty"` // omitted in HTML pages, which contain the timeline as text
}

type machine struct {
	Name   string   `json:"name"`
	Zone   string   `json:"zone,omitempty"`
	Does   string   `json:"does,omitempty"`   // role of a machine that is not a Node, such as "etcd"
	Power  []moment `json:"power"`            // power state changes: "up" or "down"
	Ready  []moment `json:"ready,omitempty"`  // Node status changes (True, False, Unknown, Deleted); empty if the machine is not a Node
	Cordon []moment `json:"cordon,omitempty"` // cordon changes: "cordoned" or ""
}

type pod struct {
	Name     string      `json:"name"`
	Workload string      `json:"workload"`
	Hue      int         `json:"hue,omitempty"`
	System   bool        `json:"system,omitempty"` // the pod is in kube-system
	Node     string      `json:"node"`             // "" if the pod was never scheduled
	On       float64     `json:"on"`               // when the pod was bound to the node
	Gone     float64     `json:"gone,omitempty"`
	Replaces string      `json:"replaces,omitempty"` // name of the pod that this one replaced
	Moments  []podMoment `json:"is"`
}

type probe struct {
	Name string `json:"name"`
	Bars []bar  `json:"bars"` // intervals in which requests failed or none were sent
}

// filmScene is a timeline entry: time, subject, lines as [tone, text] pairs, and the command that caused it, if any.
type scene [4]any

// timedValue is a time and the value that takes effect at that time.
type moment [2]any

// podStatusChange holds a time, the pod status that kubectl shows from then on, and 1 if the pod is ready.
type podMoment [3]any

// timelineBar is an interval drawn on the timeline: start, end, category, short label and full description.
type bar [5]any

// hueCount is the number of colors used for workloads. A heuristic: more would look alike, and the bars are labeled
// anyway.
const hues = 8

// NewFilm returns the playback data of a run, without the timeline text.
func FilmOf(run *story.Run) *Film {
	f := &Film{Length: run.Duration.Seconds(), Leaders: map[string][]moment{}, Acts: []moment{}, Machines: []machine{},
		Pods: []pod{}, Waits: []bar{}, Probes: []probe{}}
	if run.Before == nil {
		return f
	}
	round := func(t time.Duration) float64 { return math.Round(100*t.Seconds()) / 100 }
	at := func(t sim.Time) float64 { return round(min(max(t.Sub(run.Start), 0), run.Duration+time.Second)) }
	for i := range run.Steps {
		f.Acts = append(f.Acts, moment{round(run.Steps[i].T), story.HeadlineOf(&run.Steps[i])})
	}
	f.machines(run, at)
	replaced := run.Replaced()
	var workloads []string
	for _, p := range run.Pods {
		hue := slices.Index(workloads, p.Family())
		if hue < 0 {
			hue, workloads = len(workloads), append(workloads, p.Family())
		}
		one := pod{Name: p.Name[strings.LastIndexByte(p.Name, '/')+1:], Node: p.Node, On: at(p.Scheduled),
			Workload: p.Family(), Hue: hue % hues, System: strings.HasPrefix(p.Name, "pod/kube-system/"),
			Replaces: replaced[p.Name], Moments: []podMoment{}}
		if gone := p.Gone.Sub(run.Start); gone < run.Duration {
			one.Gone = at(p.Gone)
		}
		for _, s := range p.States {
			one.Moments = append(one.Moments, podMoment{at(s.T), s.Status, map[bool]int{true: 1}[s.Ready]})
		}
		f.Pods = append(f.Pods, one)
	}
	for _, w := range run.NodeWaits() {
		f.Waits = append(f.Waits, bar{round(w.From), round(w.To), w.Node, w.State + " " + w.Setting, w.Setting})
	}
	for i := range run.Traffic {
		t := &run.Traffic[i]
		one := probe{Name: t.Name, Bars: []bar{}}
		for _, s := range run.Silences(t) {
			one.Bars = append(one.Bars, bar{round(s.From), round(s.To), "off", "none sent", t.From + " " + s.State})
		}
		for j := range t.Spells {
			s := &t.Spells[j]
			kind, text := "fails", "all fail"
			if s.Failed < s.Sent {
				kind, text = "partly", story.Share(s)+" fail"
			}
			one.Bars = append(one.Bars, bar{round(s.From), round(s.To), kind, text, story.Reasons(s)})
		}
		f.Probes = append(f.Probes, one)
	}
	return f
}

func (f *Film) machines(run *story.Run, at func(sim.Time) float64) {
	index := map[string]int{"admin": -1}
	add := func(name, zone, does string) {
		if _, known := index[name]; !known {
			index[name] = len(f.Machines)
			f.Machines = append(f.Machines, machine{Name: name, Zone: zone, Does: does, Power: []moment{}})
		}
	}
	for _, m := range run.Before.Machines {
		does := ""
		if slices.Contains(m.Processes, "haproxy") && !slices.Contains(m.Processes, "kubelet") &&
			!slices.Contains(m.Processes, "kube-apiserver") {
			does = "load balancer of the API"
		} else if !slices.Contains(m.Processes, "kubelet") && slices.Contains(m.Processes, "etcd") {
			does = "etcd"
		}
		add(m.Name, m.Zone, does)
	}
	for _, c := range run.Changes {
		switch c.Kind {
		case story.LeaderChange:
			f.Leaders[c.Name] = append(f.Leaders[c.Name], moment{at(c.T), strings.Join(c.Leaders, " ")})
		case story.PowerChange, story.CordonChange, story.NodeChange:
			add(c.Name, "", "")
			if i := index[c.Name]; i >= 0 {
				f.Machines[i].addState(c.Kind, moment{at(c.T), stateNames[c.State]})
			}
		}
	}
}

func (m *machine) addState(kind story.ChangeKind, state moment) {
	switch kind {
	case story.PowerChange:
		m.Power = append(m.Power, state)
	case story.CordonChange:
		m.Cordon = append(m.Cordon, state)
	case story.NodeChange:
		m.Ready = append(m.Ready, state)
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

// AddStory adds the run's metadata and timeline text to the film, and returns f.
func (f *Film) Tell(run *story.Run) *Film {
	f.Name, f.Title, f.Cluster, f.Seed = run.Name, run.Title, run.Cluster, run.Seed
	opening := [][2]string{}
	for _, line := range story.Opening(run) {
		opening = append(opening, [2]string{"plain", line})
	}
	f.Story = []scene{{0, "ready", opening, ""}}
	for _, s := range story.Tell(run) {
		one, lines := scene{math.Round(100*s.T.Seconds()) / 100, s.Who, nil, ""}, [][2]string{}
		if s.Step != nil {
			one[1], one[3] = story.HeadlineOf(s.Step), s.Step.Command
		}
		for _, line := range s.Lines {
			lines = append(lines, [2]string{toneOf(line.Tone), line.Text})
		}
		one[2] = lines
		f.Story = append(f.Story, one)
	}
	return f
}
