package pages

import (
	"math"
	"slices"

	"ksim/internal/report/film"
	"ksim/internal/report/steps"
	"ksim/internal/report/story"
	"ksim/sim"
)

// FilmDocument is what "ksim run -o film" prints: the playback data of a run, and what its recording adds. docs/film.md
// describes the format.
type FilmDocument struct {
	*Playback
	Pods        []filmPod         `json:"pods"` // shadows Playback.Pods
	LinkCuts    []film.LinkCut    `json:"cuts"`
	Connections []film.Connection `json:"connections"`
	Messages    []film.Message    `json:"messages"`
	Timers      []film.Timer      `json:"timers"`
	Omissions   []film.Omission   `json:"omissions"`
	Steps       []film.Step       `json:"steps"`
}

// filmPod extends a pod's playback data with two time series: whether the pod really runs, and what the API reports about it.
type filmPod struct {
	playbackPod
	Namespace string                            `json:"namespace"`
	Runs      film.Series[film.PodRuntimeState] `json:"runs"`
	API       film.Series[film.PodAPIState]     `json:"api"`
}

// NewFilmDocument returns the film of a run, which must have a recording.
func NewFilmDocument(run *story.RunRecord) *FilmDocument {
	r := run.Recording
	d := &FilmDocument{
		Playback:    NewPlayback(run).AddTimelineText(run),
		Pods:        []filmPod{},
		LinkCuts:    orEmpty(r.LinkCuts),
		Connections: orEmpty(r.Connections),
		Messages:    orEmpty(r.Messages),
		Timers:      orEmpty(r.Timers),
		Omissions:   orEmpty(r.Omissions),
		Steps:       steps.Derive(run),
	}
	d.addPods(run)
	return d
}

// orEmpty replaces a nil slice with an empty one, so that it is encoded in JSON as [] rather than null.
func orEmpty[List ~[]T, T any](list List) List {
	if list == nil {
		return List{}
	}
	return list
}

// addPods adds the pods that existed in the API, in the order of Playback.Pods, and then those that ran but never appeared in the API.
func (d *FilmDocument) addPods(run *story.RunRecord) {
	recorded := run.Recording.Pods
	indexesByName := map[string][]int{}
	for i, p := range recorded {
		name := "pod/" + p.Namespace + "/" + p.Name
		indexesByName[name] = append(indexesByName[name], i)
	}
	isAdded := make([]bool, len(recorded))
	for i, listed := range d.Playback.Pods {
		lifecycle := run.Pods[i]
		created := secondsSinceStart(run, lifecycle.CreatedAt)
		candidates := indexesByName[lifecycle.Name]
		j := slices.IndexFunc(candidates, func(k int) bool { return recorded[k].API.At(created).Status != "" })
		if j < 0 {
			d.Pods = append(d.Pods, componentPod(run, listed, lifecycle))
			continue
		}
		p := recorded[candidates[j]]
		isAdded[candidates[j]] = true
		d.Pods = append(d.Pods, filmPod{playbackPod: listed, Namespace: p.Namespace, Runs: p.Runs, API: p.API})
	}
	for i, p := range recorded {
		if isAdded[i] || len(p.Runs) == 0 {
			continue
		}
		unlisted := playbackPod{Name: p.Name, Workload: p.Workload, IsSystemPod: p.IsSystemPod,
			Node: p.Runs[0].Value.Machine, ScheduledAt: p.Runs[0].T, StatusChanges: []podStatusChange{}}
		d.Pods = append(d.Pods, filmPod{playbackPod: unlisted, Namespace: p.Namespace, Runs: p.Runs, API: p.API})
	}
}

// secondsSinceStart converts a trace timestamp to seconds since the scenario started, rounded to the microsecond as in a recording.
func secondsSinceStart(run *story.RunRecord, t sim.Time) float64 {
	return math.Round(float64(t.Sub(run.Start))/1e3) / 1e6
}

// componentPod returns the filmPod for a static pod, such as kube-apiserver. A recording does not list static pods, so the result is
// built from the pod's lifecycle and the states of the component that it runs.
func componentPod(run *story.RunRecord, listed playbackPod, lifecycle *story.PodLifecycle) filmPod {
	p := filmPod{playbackPod: listed, Namespace: "kube-system", Runs: film.Series[film.PodRuntimeState]{}, API: film.Series[film.PodAPIState]{}}
	for _, change := range lifecycle.StatusChanges {
		status := film.PodAPIState{Status: change.Status, Node: listed.Node, Ready: change.Ready}
		p.API = append(p.API, film.Sample[film.PodAPIState]{T: secondsSinceStart(run, change.Time), Value: status})
	}
	if !lifecycle.Exists() {
		p.API = append(p.API, film.Sample[film.PodAPIState]{T: secondsSinceStart(run, lifecycle.RemovedAt)})
	}
	wasRunning := false
	for _, state := range statesOfStaticPod(run.Recording, listed) {
		if state.Value.Running == wasRunning {
			continue
		}
		wasRunning = state.Value.Running
		sample := film.Sample[film.PodRuntimeState]{T: state.T}
		if wasRunning {
			sample.Value = film.PodRuntimeState{Machine: listed.Node, Containers: 1}
		}
		p.Runs = append(p.Runs, sample)
	}
	return p
}

// statesOfStaticPod returns the states of the component that a static pod runs.
func statesOfStaticPod(r *film.Recording, pod playbackPod) film.Series[film.ComponentState] {
	for _, m := range r.Machines {
		for _, c := range m.Components {
			if m.Name == pod.Node && c.Name+"-"+m.Name == pod.Name {
				return c.States
			}
		}
	}
	return nil
}
