// Package steps explains a run in steps of one sentence each, and chooses the few that make a lesson.
//
// A step is a film.Step: a sentence together with the shots, or stretches of the run, that illustrate it. It is not the same as a step of
// the scenario; those, and whatever else a person does, are called actions here. Each step has a film.Lens, which is its topic, such as
// Raft or user traffic.
//
// Steps are derived in four stages. First, a narrator writes drafts from the run's trace and recording, with one file for each subject:
// actions.go, write.go, elections.go, nodes.go and so on. Events that none of these explain are taken from the timeline of package story.
// Second, the drafts are sorted, named and reworded as the scenario asks (this file). Third, Derive or NewLesson chooses among them. Last,
// shots.go gives the chosen drafts their shots, so a step takes over the waits and messages of those that were left out.
//
// Sentences are made from typed values, and nothing parses them. The same run always gives the same steps.
//
// Start reading at Derive, then stepDraft.
package steps

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario/condition"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/sim"
)

// Derive returns the steps that explain a run, in order of time. The run must have been simulated with
// runner.Options.RecordAnimation; otherwise there are no steps.
func Derive(run *story.RunRecord) []film.Step {
	n := narrate(run, nil)
	n.trimDefaultSequence()
	return n.buildSteps(n.drafts)
}

// Check returns an error with a position for each entry of the scenario's "stage" section that does not fit the run: it names
// a step that the run lacks, or marks lines that the step's command did not print.
func Check(run *story.RunRecord) error {
	if len(run.Scenario.Stage.Steps) == 0 {
		return nil
	}
	n := narrate(run, nil)
	problems := &source.Problems{}
	report := func(entry int, key, format string, args ...any) {
		p := run.Scenario.ProblemAtYAMLPath(fmt.Sprintf("stage.steps[%d].%s", entry, key), format, args...)
		problems.AddInFile(p.File, p.Line, p.Column, p.Message)
	}
	var ids []string
	for _, d := range n.drafts {
		ids = append(ids, d.id)
	}
	for i, change := range run.Scenario.Stage.Steps {
		d := n.draftWithID(change.ID)
		switch {
		case d == nil:
			report(i, "step", "step: the run has no step %q%s; it has: %s", change.ID,
				source.SuggestClosestWord(change.ID, ids), strings.Join(ids, ", "))
		case change.Deciding != "" && d.command == nil:
			report(i, "deciding", "deciding: the step %s has no command; only steps that begin with do/ have one", d.id)
		case change.Deciding != "" && len(d.command.Deciding) == 0:
			report(i, "deciding", "deciding: no line in the output of %s matches %q", d.id, change.Deciding)
		case d.excludedFromLesson && n.isAskedAbout(d):
			report(i, "lesson", "lesson: false, but a question is asked before %s, so the lesson needs it", d.id)
		}
	}
	return problems.Err()
}

// importance says how much a step adds to the explanation of its run.
type importance int

const (
	importanceMinor   importance = iota + 1 // shown only when the viewer selects the step's topic
	importanceNotable                       // shown unless the run has too many steps
	importanceMajor                         // the run cannot be understood without the step
)

// A stepDraft is a step of the explanation that is still being prepared: it has its text and its time, but no shots (see film.Shot) yet.
type stepDraft struct {
	id       string // made unique by nameDrafts
	lens     film.Lens
	sentence string // lacks its capital letter and full stop until punctuate adds them
	reason   string
	focus    []string
	event    sim.EventID // the first trace event that the step explains, or 0

	importance           importance
	explainsMechanism    bool // the step explains a mechanism, and is shown only if its topic is the run's main topic or the viewer selects it
	showsNormalOperation bool // the step shows normal operation before the first action
	onlyInOwnLens        bool // the step is played only if the viewer selects its topic; see film.Step.OnlyInOwnLens

	isUserAction       bool               // the step shows something that a person did, such as running a command
	step               *runner.StepResult // the step of the scenario that this narration step shows, if any
	isReadOnly         bool               // the step is a user action that changes nothing
	command            *film.Command      // the command and output of the scenario's step
	outputLineTimes    []float64          // when each line of the command's output was printed
	requiredInLesson   bool               // the scenario's author wants the step in the lesson
	excludedFromLesson bool               // the scenario's author has excluded the step, or the step would come before its cause
	isConclusion       bool               // the step states one of the scenario's expectations, to answer a quiz question

	// at is the moment at which the sentence is true. Drafts are sorted by it.
	at float64
	// leadInSeconds is the length in seconds of the wait, such as a timeout, that ends at stepDraft.at. The step shows that wait first.
	leadInSeconds float64
	// hops lists the groups of messages to animate, in causal order. Groups that an earlier step shows are skipped.
	hops []messageHop
	// holdSeconds is how many seconds the step continues after stepDraft.at or after its last hop, unless the next step begins sooner. 0 means
	// defaultHoldSimSeconds.
	holdSeconds float64
	// stillFrameDelay is the least number of seconds between stepDraft.at and the still picture (see film.Step.StillFrameAt), for a sentence
	// whose effect takes time to become visible. It is not used if showsMessagesInFlight is set.
	stillFrameDelay float64
	// effectAt is the time at which a component starts or stops as a delayed result of the action, or 0. If the step lasts until then,
	// its still picture is taken afterward.
	effectAt float64
	// undoneAt is the time at which the sentence stops being true, or 0 if that is not known. The still picture does not wait for the
	// step's immediate effects if that would put it after this time.
	undoneAt float64
	// firstPodDeletionAt is set for a step about the deletion of pods: it is the time of the first deletion. It is 0 for other steps.
	firstPodDeletionAt float64
	// showsMessagesInFlight is set if the step's still picture shows its last messages in flight, rather than the state after they arrive.
	showsMessagesInFlight bool

	// isReferencedBy and until are set for a step about a lasting state, such as an outage. The step can answer a question whose
	// condition refers to that state, as reported by isReferencedBy, and that is about a time no later than until.
	isReferencedBy  func(condition.References) bool
	stateLastsUntil float64
}

// kind returns what sort of step it is: the first part of its ID.
func (d *stepDraft) kind() string {
	kind, _, _ := strings.Cut(d.id, "/")
	return kind
}

// narrate writes all narration steps of a run. For a run with a changed setting, original is the narrator of the unchanged run; otherwise
// it is nil.
func narrate(run *story.RunRecord, original *narrator) *narrator {
	if run.Recording == nil || run.Duration == 0 {
		return &narrator{run: run}
	}
	n := newNarrator(run)
	n.baselineNarrator = original
	n.explainActions()
	n.explainNormalOperation()
	n.explainQuorum()
	n.explainElections()
	n.explainMembers()
	n.explainLeases()
	n.explainNodes()
	n.explainPods()
	n.explainStatusMismatches()
	n.explainUpgrades()
	n.explainBalancers()
	n.explainTraffic()
	n.explainSimpleEvents()
	n.explainRemainingEvents()
	n.sortDrafts()
	n.foldRepetitions()
	n.findAnswers()
	n.sortDrafts()
	n.nameDrafts()
	n.lens = cmp.Or(film.Lens(run.Scenario.Stage.Lens), n.mainLens())
	if original != nil {
		n.lens = original.lens
	}
	n.assignLenses()
	n.punctuate()
	n.applyStageSection()
	return n
}

// sortDrafts sorts the narration steps by time. Simultaneous steps keep their order in the trace, in which causes come first, and are moved
// slightly apart so that each can be animated.
func (n *narrator) sortDrafts() {
	n.drafts = slices.DeleteFunc(n.drafts, func(d *stepDraft) bool { return d.at < 0 || d.at > n.recording.Length })
	slices.SortStableFunc(n.drafts, func(a, b *stepDraft) int {
		const unknown = math.MaxUint64
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(cmp.Or(a.event, unknown), cmp.Or(b.event, unknown)))
	})
	for i := 1; i < len(n.drafts); i++ {
		n.drafts[i].at = max(n.drafts[i].at, roundTime(n.drafts[i-1].at+minStepGapSimSeconds))
	}
}

// foldRepetitions keeps only the first two of many steps with the same ID between two actions, as in a crash loop. The second
// then says how often it happens again.
func (n *narrator) foldRepetitions() {
	const kept = 2
	type series struct {
		id      string
		actions int // the number of actions so far; each action starts a new series of repetitions
	}
	repeats := map[series][]*stepDraft{}
	actions := 0
	for _, d := range n.drafts {
		if d.isUserAction {
			actions++
			continue
		}
		key := series{d.id, actions}
		repeats[key] = append(repeats[key], d)
	}
	folded := map[*stepDraft]bool{}
	for _, all := range repeats { // any order: each iteration modifies a separate set of steps
		if more := len(all) - kept; more > 1 {
			all[kept-1].reason = fmt.Sprintf("something like this happens %s more times, until %s", spellOutNumber(more), formatClock(last(all).at))
			for _, d := range all[kept:] {
				folded[d] = true
			}
		}
	}
	n.drafts = slices.DeleteFunc(n.drafts, func(d *stepDraft) bool { return folded[d] })
}

// nameDrafts makes the IDs of the narration steps unique by appending /2, /3 and so on to duplicates.
func (n *narrator) nameDrafts() {
	taken := map[string]bool{}
	for _, d := range n.drafts {
		id := d.id
		for count := 2; taken[id]; count++ {
			id = fmt.Sprintf("%s/%d", d.id, count)
		}
		taken[id] = true
		d.id = id
	}
}

func (n *narrator) draftWithID(id string) *stepDraft {
	for _, d := range n.drafts {
		if d.id == id {
			return d
		}
	}
	return nil
}

// mainLens returns the run's main topic, which is the lens of the step that answers the first quiz question. If that is an action or there
// is no question, it returns the lens with the most important steps.
func (n *narrator) mainLens() film.Lens {
	if len(n.answers) > 0 && n.answers[0].step.lens != "" && !n.answers[0].step.isUserAction {
		return n.answers[0].step.lens
	}
	weights := map[film.Lens]int{}
	counted := map[string]bool{}
	for _, d := range n.drafts {
		if d.explainsMechanism || d.importance == importanceMinor || d.isUserAction && d.lens == film.LensWrite || counted[d.kind()] &&
			!d.isUserAction {
			continue
		}
		counted[d.kind()] = true
		weight := int(d.importance * d.importance)
		if len(n.answers) > 0 && d.at >= n.answers[0].askedBefore.at && d.at <= n.answers[0].step.at {
			weight *= 3
		}
		weights[d.lens] += weight
	}
	return slices.MaxFunc(film.Lenses(), func(a, b film.Lens) int { return cmp.Compare(weights[a], weights[b]) })
}

// assignLenses gives a topic (lens) to each step that has none. An action that changes the cluster gets the lens of the steps that follow
// from it. Any other step gets the main lens.
func (n *narrator) assignLenses() {
	for i, d := range n.drafts {
		if d.lens == "" && d.isUserAction && !d.isReadOnly {
			d.lens = n.lensOfEffects(n.drafts[i+1:])
		}
		d.lens = cmp.Or(d.lens, n.lens)
	}
}

// lensOfEffects returns the topic (lens) for a user action, given the steps after it. Only those before the next action that changes the
// cluster count. If one of them has the main lens, that is the result. Otherwise it is the lens of the first that is shown by default, or
// the main lens if there is none.
func (n *narrator) lensOfEffects(later []*stepDraft) film.Lens {
	var first film.Lens
	for _, d := range later {
		if d.isUserAction && !d.isReadOnly {
			break
		}
		if d.lens == n.lens {
			return n.lens
		}
		if !d.isUserAction && n.isShownByDefault(d) {
			first = cmp.Or(first, d.lens)
		}
	}
	return cmp.Or(first, n.lens)
}

// isShownByDefault reports whether a step is played when the viewer has selected no topic, unless trimDefaultSequence drops it because the
// run has too many steps.
func (n *narrator) isShownByDefault(d *stepDraft) bool {
	if d.isUserAction || d.requiredInLesson || n.isAnswer(d) {
		return true
	}
	if d.explainsMechanism {
		return d.lens == n.lens && (d.importance > importanceMinor || !d.showsNormalOperation)
	}
	return d.importance > importanceMinor
}

// trimDefaultSequence takes steps out of the default sequence, beginning with the least important, until it is short enough to read.
// They remain in the sequences of their lenses.
func (n *narrator) trimDefaultSequence() {
	const most = 15 // The most steps to play by default. A heuristic: a list of this many fits beside the animation.
	var optional []*stepDraft
	shown := 0
	for _, d := range n.drafts {
		d.onlyInOwnLens = !n.isShownByDefault(d)
		if d.onlyInOwnLens {
			continue
		}
		shown++
		if !d.isUserAction && !d.requiredInLesson && !n.isAnswer(d) {
			optional = append(optional, d)
		}
	}
	worth := n.scoreSteps(optional)
	slices.SortStableFunc(optional, func(a, b *stepDraft) int { return cmp.Compare(worth[b], worth[a]) })
	// Even a run with many actions keeps some of the steps that show their effects.
	room := max(most-(shown-len(optional)), most/2)
	for _, d := range optional[min(room, len(optional)):] {
		d.onlyInOwnLens = true
	}
}

// scoreSteps scores narration steps, which must be in order of time. A step scores higher if it is important, belongs to the run's main
// topic, or is the first of its kind.
func (n *narrator) scoreSteps(drafts []*stepDraft) map[*stepDraft]int {
	worth := map[*stepDraft]int{}
	seen := map[string]bool{}
	for _, d := range drafts {
		worth[d] = 20 * int(d.importance)
		if d.lens == n.lens {
			worth[d] += 15
		}
		if seen[d.kind()] {
			worth[d] -= 22
		}
		seen[d.kind()] = true
	}
	return worth
}

// hasOriginalSettings reports whether the run uses the scenario's own seed and settings. The author's captions are not checked
// against the run, so they may be false for any other.
func (n *narrator) hasOriginalSettings() bool {
	return n.run.Seed == n.run.Scenario.DefaultSeed() && len(n.run.Scenario.Overrides()) == 0
}

// applyStageSection applies the scenario's "stage" section, in which its author rewords steps and includes them in the lesson or
// excludes them. The section's "deciding" patterns, which select output lines to highlight, are applied earlier by linesToHighlight.
func (n *narrator) applyStageSection() {
	for _, change := range n.run.Scenario.Stage.Steps {
		d := n.draftWithID(change.ID)
		if d == nil {
			continue // Unknown step IDs are reported by the function Check.
		}
		if n.hasOriginalSettings() && !n.deviatesFromScenario(d) {
			d.sentence = cmp.Or(printable.EscapeLine(change.Sentence), d.sentence)
			d.reason = cmp.Or(printable.EscapeLine(change.Reason), d.reason)
		}
		if change.InLesson != nil {
			d.requiredInLesson = *change.InLesson
			d.excludedFromLesson = !*change.InLesson
		}
	}
}
