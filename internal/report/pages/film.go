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
	Name     string                  `json:"name,omitempty"` // Name, Title, Cluster and Seed are set by AddStory
	Title    string                  `json:"title,omitempty"`
	Cluster  string                  `json:"cluster,omitempty"`
	Seed     uint64                  `json:"seed,omitempty"`
	Length   float64                 `json:"length"`
	Actions  []timedValue            `json:"acts"` // the scenario's steps and user commands
	Machines []filmMachine           `json:"machines"`
	Leaders  map[string][]timedValue `json:"leaders"` // leader changes by component: the leading machines, or "" for none
	Pods     []filmPod               `json:"pods"`
	// timeouts that elapsed for each node, with the setting that controls them
	Waits  []timelineBar `json:"waits"`
	Probes []filmProbe   `json:"probes"`
	Story  []filmScene   `json:"story,omitempty"` // omitted in HTML pages, which contain the timeline as text
}

type filmMachine struct {
	Name  string       `json:"name"`
	Zone  string       `json:"zone,omitempty"`
	Role  string       `json:"does,omitempty"` // role of a machine that is not a Node, such as "etcd"
	Power []timedValue `json:"power"`          // power state changes: "up" or "down"
	// Node status changes (True, False, Unknown, Deleted); empty if the machine is not a Node
	Ready  []timedValue `json:"ready,omitempty"`
	Cordon []timedValue `json:"cordon,omitempty"` // cordon changes: "cordoned" or ""
}

type filmPod struct {
	Name          string            `json:"name"`
	Workload      string            `json:"workload"`
	Hue           int               `json:"hue,omitempty"`
	System        bool              `json:"system,omitempty"` // the pod is in kube-system
	Node          string            `json:"node"`             // "" if the pod was never scheduled
	ScheduledAt   float64           `json:"on"`               // when the pod was bound to the node
	DeletedAt     float64           `json:"gone,omitempty"`
	Replaces      string            `json:"replaces,omitempty"` // name of the pod that this one replaced
	StatusChanges []podStatusChange `json:"is"`
}

type filmProbe struct {
	Name string        `json:"name"`
	Bars []timelineBar `json:"bars"` // intervals in which requests failed or none were sent
}

// filmScene is a timeline entry: time, subject, lines as [tone, text] pairs, and the command that caused it, if any.
type filmScene [4]any

// timedValue is a time and the value that takes effect at that time.
type timedValue [2]any

// podStatusChange holds a time, the pod status that kubectl shows from then on, and 1 if the pod is ready.
type podStatusChange [3]any

// timelineBar is an interval drawn on the timeline: start, end, category, short label and full description.
type timelineBar [5]any

// hueCount is the number of colors used for workloads. A heuristic: more would look alike, and the bars are labeled
// anyway.
const hueCount = 8

// NewFilm returns the playback data of a run, without the timeline text.
func NewFilm(run *story.RunRecord) *Film {
	f := &Film{Length: run.Duration.Seconds(), Leaders: map[string][]timedValue{}, Actions: []timedValue{}, Machines: []filmMachine{},
		Pods: []filmPod{}, Waits: []timelineBar{}, Probes: []filmProbe{}}
	if run.Before == nil {
		return f
	}
	round := func(t time.Duration) float64 { return math.Round(100*t.Seconds()) / 100 }
	at := func(t sim.Time) float64 { return round(min(max(t.Sub(run.Start), 0), run.Duration+time.Second)) }
	for i := range run.Steps {
		f.Actions = append(f.Actions, timedValue{round(run.Steps[i].T), story.HeadlineOf(&run.Steps[i])})
	}
	f.addMachines(run, at)
	replaced := run.ReplacedPods()
	var workloads []string
	for _, p := range run.Pods {
		hue := slices.Index(workloads, p.TopLevelWorkload())
		if hue < 0 {
			hue, workloads = len(workloads), append(workloads, p.TopLevelWorkload())
		}
		one := filmPod{Name: p.Name[strings.LastIndexByte(p.Name, '/')+1:], Node: p.Node, ScheduledAt: at(p.ScheduledAt),
			Workload: p.TopLevelWorkload(), Hue: hue % hueCount, System: strings.HasPrefix(p.Name, "pod/kube-system/"),
			Replaces: replaced[p.Name], StatusChanges: []podStatusChange{}}
		if gone := p.Gone.Sub(run.Start); gone < run.Duration {
			one.DeletedAt = at(p.Gone)
		}
		for _, s := range p.States {
			ready := 0
			if s.Ready {
				ready = 1
			}
			one.StatusChanges = append(one.StatusChanges, podStatusChange{at(s.T), s.Status, ready})
		}
		f.Pods = append(f.Pods, one)
	}
	for _, w := range run.NodeWaits() {
		f.Waits = append(f.Waits, timelineBar{round(w.From), round(w.To), w.Node, w.State + " " + w.Setting, w.Setting})
	}
	for i := range run.Traffic {
		t := &run.Traffic[i]
		one := filmProbe{Name: t.Name, Bars: []timelineBar{}}
		for _, s := range run.ProbeGaps(t) {
			one.Bars = append(one.Bars, timelineBar{round(s.From), round(s.To), "off", "none sent", t.From + " " + s.State})
		}
		for j := range t.Outages {
			s := &t.Outages[j]
			kind, text := "fails", "all fail"
			if s.Failed < s.Sent {
				kind, text = "partly", story.FailureRate(s)+" fail"
			}
			one.Bars = append(one.Bars, timelineBar{round(s.From), round(s.To), kind, text, story.FailureReasons(s)})
		}
		f.Probes = append(f.Probes, one)
	}
	return f
}

func (f *Film) addMachines(run *story.RunRecord, at func(sim.Time) float64) {
	index := map[string]int{"admin": -1}
	add := func(name, zone, does string) {
		if _, known := index[name]; !known {
			index[name] = len(f.Machines)
			f.Machines = append(f.Machines, filmMachine{Name: name, Zone: zone, Role: does, Power: []timedValue{}})
		}
	}
	for _, m := range run.Before.Machines {
		does := ""
		if slices.Contains(m.Processes, "haproxy") && !slices.Contains(m.Processes, "kubelet") &&
			!slices.Contains(m.Processes, "kube-apiserver") {
			does = "API load balancer"
		} else if !slices.Contains(m.Processes, "kubelet") && slices.Contains(m.Processes, "etcd") {
			does = "etcd"
		}
		add(m.Name, m.Zone, does)
	}
	for _, c := range run.Changes {
		switch c.Kind {
		case story.LeaderChange:
			f.Leaders[c.Name] = append(f.Leaders[c.Name], timedValue{at(c.T), strings.Join(c.Leaders, " ")})
		case story.PowerChange, story.CordonChange, story.NodeChange:
			add(c.Name, "", "")
			if i := index[c.Name]; i >= 0 {
				f.Machines[i].addState(c.Kind, timedValue{at(c.T), stateNames[c.State]})
			}
		}
	}
}

func (m *filmMachine) addState(kind story.ChangeKind, state timedValue) {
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
func (f *Film) AddStory(run *story.RunRecord) *Film {
	f.Name = run.Name
	f.Title = run.Title
	f.Cluster = run.Cluster
	f.Seed = run.Seed
	opening := [][2]string{}
	for _, line := range story.DescribeInitialState(run) {
		opening = append(opening, [2]string{"plain", line})
	}
	f.Story = []filmScene{{0, "ready", opening, ""}}
	for _, s := range story.BuildScenes(run) {
		one, lines := filmScene{math.Round(100*s.T.Seconds()) / 100, s.Who, nil, ""}, [][2]string{}
		if s.Step != nil {
			one[1], one[3] = story.HeadlineOf(s.Step), s.Step.Command
		}
		for _, line := range s.Lines {
			lines = append(lines, [2]string{toneClass(line.Tone), line.Text})
		}
		one[2] = lines
		f.Story = append(f.Story, one)
	}
	return f
}
