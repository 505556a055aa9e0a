package steps

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// Variation is the last part of a lesson: a second run of the scenario with one setting changed, and how it differs from the first.
type Variation struct {
	Setting     string           // as --set takes it, such as tolerationSeconds=60
	Run         *story.RunRecord // the changed run, with its recording
	Steps       []film.Step      // chosen in the same way as the steps of a lesson
	Differences []string         // one to three sentences
}

// NewVariation runs the scenario of a recorded run again, with its first "try" setting. It returns nil if there is none, and an
// error if the scenario cannot run with it.
func NewVariation(original *story.RunRecord) (*Variation, error) {
	if len(original.Scenario.SuggestedOverrides) == 0 {
		return nil, nil
	}
	setting := original.Scenario.SuggestedOverrides[0]
	name, value, _ := strings.Cut(setting, "=")
	changed, err := original.Scenario.Variant(scenario.Param{Name: name, Value: value})
	if err != nil {
		return nil, fmt.Errorf("try: %s: %w", setting, err)
	}
	run, err := story.Simulate(changed, original.Seed, runner.Options{OmitEvents: true, RecordAnimation: true})
	if err != nil {
		return nil, fmt.Errorf("try: %s: %w", setting, err)
	}
	if run.Result.SetupError != nil {
		return nil, changed.StartupError(run.Result.SetupError)
	}
	run.Sanitize()

	before := narrate(original, nil)
	after := narrate(run, before)
	after.reuseSentences()
	differing := after.stepsThatDiffer()
	lesson := before.chooseLesson(nil)
	// Prefer the steps that show a difference, and then those that the original lesson has, so that the two runs can be compared.
	chosen := after.chooseLesson(func(d *stepDraft) int {
		if slices.Contains(differing, d) {
			return 200
		}
		if slices.ContainsFunc(lesson, d.correspondsTo) {
			return 30
		}
		return 0
	})
	differences, err := describeDifferences(before, after, lesson, chosen)
	if err != nil {
		return nil, fmt.Errorf("try: %s: %w", setting, err)
	}
	return &Variation{Setting: setting, Run: run, Steps: after.buildSteps(chosen), Differences: differences}, nil
}

// correspondsTo reports whether a step of another run of the scenario is about the same thing. Machines may differ.
func (d *stepDraft) correspondsTo(other *stepDraft) bool {
	if d.step != nil && other.step != nil {
		return d.step.Line == other.step.Line
	}
	if d.explainsMechanism {
		return d.id == other.id
	}
	return d.kind() == other.kind()
}

// isMajorClusterEvent reports whether a step describes something major that the cluster does by itself, as opposed to an action or an
// explanation.
func (d *stepDraft) isMajorClusterEvent() bool {
	return d.importance == importanceMajor && !d.isUserAction && !d.explainsMechanism && !d.isConclusion && d.kind() != "undisturbed"
}

// describeDifferences compares two runs by their steps, the requests of their probes and the results of their commands. If those
// are alike, it compares their metrics.
func describeDifferences(before, after *narrator, originalLesson, changedLesson []*stepDraft) ([]string, error) {
	const most = 3
	texts := slices.Concat(compareSteps(before, after, originalLesson, changedLesson), after.compareProbes(),
		after.compareResults(changedLesson))
	if len(texts) == 0 {
		var err error
		if texts, err = compareMetrics(after.run); err != nil {
			return nil, err
		}
	}
	names := properNames(after.run)
	var sentences []string
	for _, text := range texts[:min(len(texts), most)] {
		if !strings.HasSuffix(text, "”") {
			text = formatSentence(text, names)
		}
		sentences = append(sentences, text)
	}
	return sentences, nil
}

// compareMetrics returns the differences that ksim run --set reports. There is a line even if nothing differs.
func compareMetrics(changed *story.RunRecord) ([]string, error) {
	baseline := story.Baseline{SkipExtraSeeds: true, RunScenarios: func(all []*scenario.Scenario, seeds []uint64) ([]*story.RunRecord, error) {
		run, err := story.Simulate(all[0], seeds[0], runner.Options{OmitEvents: true})
		return []*story.RunRecord{run}, err
	}}
	diff, err := baseline.Compare(changed.Scenario, []*story.RunRecord{changed})
	if err != nil {
		return nil, err
	}
	var texts []string
	for _, line := range diff.Lines() {
		if line.Tone == story.TonePlain {
			texts = append(texts, line.Text)
		}
	}
	return texts, nil
}

// compareSteps returns sentences about the first major step that each of two runs has and the other lacks. If there is none, it
// describes the last major step that happens much sooner or later. originalLesson and changedLesson are the steps of the runs' lessons.
func compareSteps(before, after *narrator, originalLesson, changedLesson []*stepDraft) []string {
	onlyIn := func(drafts []*stepDraft, other *narrator) []*stepDraft {
		return filter(drafts, func(d *stepDraft) bool {
			return d.isMajorClusterEvent() && !slices.ContainsFunc(other.drafts, d.correspondsTo)
		})
	}
	var sentences []string
	if gone := onlyIn(originalLesson, after); len(gone) > 0 {
		sentences = append(sentences, "This no longer happens: “"+gone[0].sentence+"”")
	}
	if added := onlyIn(changedLesson, before); len(added) > 0 {
		sentences = append(sentences, "This is new: “"+added[0].sentence+"”")
	}
	if len(sentences) > 0 {
		return sentences
	}
	for _, old := range slices.Backward(originalLesson) {
		now := after.draftWithID(old.id)
		if now == nil || !old.isMajorClusterEvent() || old.holdSeconds > 0 {
			continue
		}
		was, is := old.at-before.lastChangeTime(old.at), now.at-after.lastChangeTime(now.at)
		sameAction := slices.Index(before.changeTimes, before.lastChangeTime(old.at)) ==
			slices.Index(after.changeTimes, after.lastChangeTime(now.at))
		// Report a difference in timing only if it is too large to be timer jitter. The thresholds are heuristics.
		if distance := math.Abs(was - is); sameAction && distance > 2 && (distance > 20 || distance > 0.4*max(was, is)) {
			direction := "later"
			if is < was {
				direction = "sooner"
			}
			return []string{fmt.Sprintf("This comes %s %s: “%s”", formatDuration(distance), direction, now.sentence)}
		}
	}
	// Search all steps of the original run, because the one that differs may have been left out of the lesson.
	if gone := onlyIn(before.drafts, after); len(gone) > 0 {
		return []string{"This no longer happens: “" + gone[0].sentence + "”"}
	}
	return nil
}
