package stage

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"ksim/internal/report/film"
)

// The number of pods that are shown individually in one area. Beyond it, pods are shown as a count for each workload. The numbers are
// heuristics: more pods take too much room.
const (
	podsPerMachine   = 6
	podsPerSmallCard = 4
	podsInTray       = 2
	maxPodsInFocus   = 2 // per card: how many pods that a step is about are still shown individually when the others are counted
)

// podState is how a pod appears on one card, or in the tray of unscheduled pods. The zero value means that it does not appear there.
type podState struct {
	isRunning    bool
	actualStatus string
	apiStatus    string // the pod's status in the API, if it differs from the true state
}

// withAPI returns a copy of s that also shows the pod's status in the API, which differs from the true state.
func (s podState) withAPI(status string) podState {
	s.apiStatus = apiLabel + " " + status
	return s
}

// podHistory is the history of one pod on one machine's card, or in the tray of unscheduled pods.
type podHistory struct {
	pod    *film.Pod
	states film.Series[podState]
	prefix string // the pod's namespace and a slash, if another namespace has a workload of the same name
	// workload is the label of the pod's workload. It includes the kind and the namespace where they are needed to make it unique.
	workload string
}

func (h podHistory) name() string { return "pod/" + h.pod.Namespace + "/" + h.pod.Name }

// podsInSlot is what a pod slot in the picture shows for a period of time: either one pod, or a count of several pods.
type podsInSlot struct {
	histories   []podHistory
	appearances film.Series[appearance]
	during      interval
}

// podSlot says which part shows a pod, and when.
type podSlot struct {
	part   *part
	during interval
}

// workloadsInSeveralNamespaces returns the workload names that occur in more than one namespace.
func workloadsInSeveralNamespaces(pods []film.Pod) map[string]bool {
	shared := map[string]bool{}
	namespaceOf := map[string]string{}
	for _, pod := range pods {
		if other, isKnown := namespaceOf[pod.Workload]; isKnown && other != pod.Namespace {
			shared[pod.Workload] = true
		}
		namespaceOf[pod.Workload] = pod.Namespace
	}
	return shared
}

// workloadsOfSeveralKinds returns each namespace/name that is used by workloads of more than one kind.
func workloadsOfSeveralKinds(pods []film.Pod) map[string]bool {
	shared := map[string]bool{}
	kindOf := map[string]string{}
	for _, pod := range pods {
		key := pod.Namespace + "/" + pod.Workload
		if other, isKnown := kindOf[key]; isKnown && other != pod.WorkloadKind {
			shared[key] = true
		}
		kindOf[key] = pod.WorkloadKind
	}
	return shared
}

func userPodNames(pods []film.Pod) map[string]bool {
	names := map[string]bool{}
	for _, pod := range pods {
		if !pod.IsSystemPod {
			names["pod/"+pod.Namespace+"/"+pod.Name] = true
		}
	}
	return names
}

func (pp *pictureParts) addPods() {
	needsKind := workloadsOfSeveralKinds(pp.recording.Pods)
	isShared := workloadsInSeveralNamespaces(pp.recording.Pods)
	histories := map[*card][]podHistory{} // the nil key holds the unscheduled pods
	for i := range pp.recording.Pods {
		pod := &pp.recording.Pods[i]
		prefix := ""
		if isShared[pod.Workload] {
			prefix = pod.Namespace + "/"
			pp.podPrefixes["pod/"+pod.Namespace+"/"+pod.Name] = prefix
		}
		workload := prefix + pod.Workload
		if needsKind[pod.Namespace+"/"+pod.Workload] {
			workload = pod.WorkloadKind + "/" + workload
		}
		for _, place := range pp.placesOf(pod) {
			times := [][]float64{changeTimes(pod.Runs), changeTimes(pod.API)}
			if place != nil {
				times = append(times, place.powerChanges())
			}
			states := sample(func(t float64) podState { return pp.podStateAt(pod, place, t) }, times...)
			if anyValueMatches(states, func(s podState) bool { return s != podState{} }) {
				histories[place] = append(histories[place], podHistory{pod, states, prefix, workload})
			}
		}
	}
	for _, card := range pp.cards {
		var ordinary []podHistory
		var badges []podsInSlot
		for _, s := range histories[card] {
			if !card.showsSeveralMachines() && pp.isShownAsBadge(s, card) {
				badges = append(badges, slotContentForBadge(s))
			} else {
				ordinary = append(ordinary, s)
			}
		}
		capacity := podsPerMachine
		if len(pp.cardsOf(card.tier)) > 3 || card.showsSeveralMachines() {
			capacity = podsPerSmallCard
		}
		card.pods = pp.addSlots(podPart, card, pp.slotContentsOf(ordinary, capacity))
		card.badges = append(card.badges, pp.addSlots(badgePart, card, badges)...)
	}
	pp.unscheduledPodSlots = pp.addSlots(podPart, nil, pp.slotContentsOf(histories[nil], podsInTray))
	pp.addUnscheduledPodTray()
}

// placesOf returns the machine cards on which a pod may appear. The result includes nil, which stands for the tray of unscheduled pods.
func (pp *pictureParts) placesOf(pod *film.Pod) []*card {
	places := []*card{nil}
	for _, run := range pod.Runs {
		places = appendNew(places, pp.cardOf[run.Value.Machine])
	}
	for _, api := range pod.API {
		places = appendNew(places, pp.cardOf[api.Value.Node])
	}
	return places
}

// podStateAt returns how a pod appears on a card at time t: whether it really runs there, and what the API says if that differs. A nil
// card means the tray of unscheduled pods.
func (pp *pictureParts) podStateAt(pod *film.Pod, place *card, t float64) podState {
	run, api := pod.Runs.At(t), pod.API.At(t)
	listed := api.Status != "" && pp.cardOf[api.Node] == place
	if place == nil {
		if !listed {
			return podState{}
		}
		if api.Node != "" {
			return podState{actualStatus: api.Status, apiStatus: "on " + api.Node}
		}
		return podState{actualStatus: api.Status}
	}
	runs := run.Containers > 0 && pp.cardOf[run.Machine] == place
	state := podState{isRunning: true, actualStatus: "runs"}
	if runs && pp.machines[run.Machine].Power.At(t) == film.PowerFrozen {
		state = podState{actualStatus: "frozen"}
	}
	switch {
	case runs && api.Status == "":
		return state.withAPI("no such pod")
	case runs && !listed:
		return state.withAPI("on " + cmp.Or(api.Node, "no node"))
	case runs && api.Status == "Running" && !api.Ready:
		return state.withAPI("not ready")
	case runs && (api.Status != "Running" || !state.isRunning):
		return state.withAPI(api.Status)
	case runs:
		return podState{isRunning: true, actualStatus: "Running"}
	case !listed:
		return podState{}
	case api.Status == "Running":
		return podState{actualStatus: "does not run", apiStatus: apiLabel + " Running"}
	case api.Status == "Terminating":
		return podState{actualStatus: "does not run", apiStatus: apiLabel + " Terminating"}
	}
	return podState{actualStatus: api.Status}
}

// isShownAsBadge reports whether a pod is drawn only as a small badge. That is so for the cluster's own pods, such as CoreDNS,
// unless a step is about them.
func (pp *pictureParts) isShownAsBadge(s podHistory, card *card) bool {
	return s.pod.IsSystemPod && !pp.focus[s.name()] && card.frame.kind == framePart
}

// slotContentsOf decides how to show the pods of one card or of the tray, which has capacity slots. If the pods fit, each is shown
// individually. Otherwise they are counted by workload, except for a few that a step is about.
func (pp *pictureParts) slotContentsOf(histories []podHistory, capacity int) []podsInSlot {
	var contents []podsInSlot
	for _, s := range histories {
		contents = append(contents, slotContentForPod(s))
	}
	if len(assignSlots(contents)) <= capacity {
		return contents
	}
	contents = nil
	var counted []podHistory
	for _, s := range histories {
		if pp.focus[s.name()] && len(contents) < maxPodsInFocus {
			contents = append(contents, slotContentForPod(s))
		} else {
			counted = append(counted, s)
		}
	}
	workloads := groupBy(counted, func(s podHistory) string { return s.workload })
	room := max(capacity-len(assignSlots(contents)), 1)
	for i, workload := range workloads {
		if i == room-1 && len(workloads) > room {
			return append(contents, pp.slotContentForPodCounts("other", slices.Concat(workloads[i:]...)))
		}
		if len(workload) == 1 {
			contents = append(contents, slotContentForPod(workload[0]))
		} else {
			contents = append(contents, pp.slotContentForPodCounts(workload[0].workload, workload))
		}
	}
	return contents
}

func newSlotContent(histories []podHistory, appearances film.Series[appearance]) podsInSlot {
	o := podsInSlot{histories: histories, appearances: appearances, during: interval{math.Inf(1), math.Inf(1)}}
	for _, f := range appearances {
		if f.Value.style != "" {
			o.during.from = min(o.during.from, f.T)
		}
	}
	if last := appearances[len(appearances)-1]; last.Value.style == "" {
		o.during.to = last.T
	}
	return o
}

func (s podState) style() string {
	if s.isRunning {
		return "pod runs"
	}
	return "pod"
}

func slotContentForPod(s podHistory) podsInSlot {
	return newSlotContent([]podHistory{s}, sample(func(t float64) appearance {
		state := s.states.At(t)
		if state == (podState{}) {
			return appearance{}
		}
		f := appearance{style: state.style(), title: s.prefix + withShortPodNames(s.pod.Name), lines: []line{{text: state.actualStatus}}}
		if state.apiStatus != "" {
			f.lines = append(f.lines, line{state.apiStatus, styleAPIStatus})
		}
		return f
	}, changeTimes(s.states)))
}

// slotContentForBadge returns the content of a pod's small badge, which shows only the workload name and whether the pod runs.
func slotContentForBadge(s podHistory) podsInSlot {
	return newSlotContent([]podHistory{s}, sample(func(t float64) appearance {
		state := s.states.At(t)
		if state == (podState{}) {
			return appearance{}
		}
		return appearance{style: state.style() + " modest", title: s.workload}
	}, changeTimes(s.states)))
}

// slotContentForPodCounts returns slot content that counts the given pods by state, instead of showing each one.
func (pp *pictureParts) slotContentForPodCounts(workload string, histories []podHistory) podsInSlot {
	type change struct {
		t        float64
		from, to podState
	}
	var changes []change
	var times []float64
	for _, s := range histories {
		var previous podState
		for _, state := range s.states {
			changes = append(changes, change{state.T, previous, state.Value})
			times = append(times, state.T)
			previous = state.Value
		}
	}
	slices.SortStableFunc(changes, func(a, b change) int { return cmp.Compare(a.t, b.t) })
	counts := map[podState]int{}
	// sample calls this with increasing times, so the changes can be consumed in order.
	return newSlotContent(histories, sample(func(t float64) appearance {
		for len(changes) > 0 && changes[0].t <= t {
			counts[changes[0].from]--
			counts[changes[0].to]++
			changes = changes[1:]
		}
		return podCountsAppearance(workload, counts)
	}, pp.thinUpdateTimes(times)))
}

// thinUpdateTimes limits how often a displayed pod count is updated. If there are more than 300 times, it keeps only an evenly spread
// sample, the end of each burst of changes, and the times of each step's still picture and end.
func (pp *pictureParts) thinUpdateTimes(times []float64) []float64 {
	const most = 300
	slices.Sort(times)
	times = slices.Compact(times)
	if len(times) <= most {
		return times
	}
	var kept []float64
	for chunk := range slices.Chunk(times, len(times)/most+1) {
		kept = append(kept, chunk[len(chunk)-1])
	}
	for i := 1; i < len(times); i++ {
		if times[i]-times[i-1] > 1 { // Keep the last change of a burst; otherwise a stale count would stay on screen for a long time.
			kept = append(kept, times[i-1])
		}
	}
	for _, step := range pp.steps {
		kept = append(kept, step.StillFrameAt, step.Shots[len(step.Shots)-1].To)
	}
	return kept
}

func podCountsAppearance(workload string, counts map[podState]int) appearance {
	const mostLines = 3
	states := slices.SortedFunc(maps.Keys(counts), func(a, b podState) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a.actualStatus, b.actualStatus), cmp.Compare(a.apiStatus, b.apiStatus))
	})
	f := appearance{style: "pod"}
	total, listed := 0, 0
	for _, state := range states {
		count := counts[state]
		if state == (podState{}) || count == 0 {
			continue
		}
		total += count
		if state.isRunning {
			f.style = state.style()
		}
		if len(f.lines) < mostLines {
			listed += count
			f.lines = append(f.lines, state.textLineWithCount(count))
		}
	}
	if total == 0 {
		return appearance{}
	}
	if listed < total {
		f.lines = append(f.lines, line{text: fmt.Sprintf("and %d more", total-listed)})
	}
	f.title = plural(total, workload+" pod")
	return f
}

func (s podState) textLineWithCount(count int) line {
	if s.apiStatus == "" {
		return line{text: fmt.Sprintf("%d × %s", count, s.actualStatus)}
	}
	return line{fmt.Sprintf("%d × %s · %s", count, s.actualStatus, s.apiStatus), styleAPIStatus}
}

// assignSlots assigns each pod, or group of pods, to the first display slot that is free when it appears. It returns each slot's contents
// in chronological order.
func assignSlots(contents []podsInSlot) [][]podsInSlot {
	contents = slices.Clone(contents)
	slices.SortStableFunc(contents, func(a, b podsInSlot) int { return cmp.Compare(a.during.from, b.during.from) })
	var places [][]podsInSlot
	for _, o := range contents {
		free := slices.IndexFunc(places, func(place []podsInSlot) bool { return place[len(place)-1].during.to <= o.during.from })
		if free < 0 {
			free = len(places)
			places = append(places, nil)
		}
		places[free] = append(places[free], o)
	}
	return places
}

// addSlots adds as many pod slots to a machine's card as are needed to show contents. A nil card means the tray of unscheduled pods.
func (pp *pictureParts) addSlots(kind partKind, card *card, contents []podsInSlot) []*part {
	var parts []*part
	for _, place := range assignSlots(contents) {
		p := pp.add(&part{kind: kind, card: card, highlightedIn: []film.Lens{film.LensWrite, film.LensHeartbeats, film.LensTraffic}})
		var times [][]float64
		if card == nil {
			p.name = "pending"
		} else {
			times = append(times, card.powerChanges())
		}
		for _, o := range place {
			times = append(times, changeTimes(o.appearances))
			if len(o.histories) > 1 {
				p.name = "counted"
			}
			for _, s := range o.histories {
				pp.podSlots[s.name()] = append(pp.podSlots[s.name()], podSlot{p, o.during})
			}
		}
		p.appearances = sample(func(t float64) appearance { return slotAppearanceAt(place, card, t) }, times...)
		parts = append(parts, p)
	}
	return parts
}

func slotAppearanceAt(place []podsInSlot, card *card, t float64) appearance {
	for _, o := range place {
		if f := o.appearances.At(t); f.style != "" {
			if card != nil {
				f.style += card.powerStyle(t)
			}
			return f
		}
	}
	return appearance{}
}

// podSlotAt returns the part of a card that shows a pod at a time, or nil.
func (pp *pictureParts) podSlotAt(pod string, card *card, t float64) *part {
	for _, podSlot := range pp.podSlots[pod] {
		if podSlot.part.card == card && podSlot.during.contains(t) {
			return podSlot.part
		}
	}
	return nil
}

// addUnscheduledPodTray adds the outline around the pods that have no node. It is drawn only while there are any.
func (pp *pictureParts) addUnscheduledPodTray() {
	if len(pp.unscheduledPodSlots) == 0 {
		return
	}
	var times [][]float64
	for _, p := range pp.unscheduledPodSlots {
		times = append(times, changeTimes(p.appearances))
	}
	pp.unscheduledPodTray = pp.add(&part{kind: trayPart, appearances: sample(func(t float64) appearance {
		if slices.ContainsFunc(pp.unscheduledPodSlots, func(p *part) bool { return p.appearances.At(t).style != "" }) {
			return appearance{style: "tray", title: "without a node"}
		}
		return appearance{}
	}, times...)})
}
