package steps

import (
	"cmp"
	"slices"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
)

// The usual number of steps in a lesson. A lesson has fewer only if the run has too few steps, and more only if its questions and the
// scenario's author require more.
const (
	MinLessonSteps = 4
	MaxLessonSteps = 7
)

// Lesson is a run summarized in a few steps, with the positions of its questions.
type Lesson struct {
	Steps     []film.Step
	Questions []QuestionPlacement // one for each question, in the order in which they were given
}

// QuestionPlacement says where a quiz question belongs in a lesson. Both fields are indexes into Lesson.Steps.
type QuestionPlacement struct {
	Before int // the question is asked before this step plays
	Answer int // this step shows the answer; it is never less than Before
}

// NewLesson chooses the few steps that best explain a run: the actions, the step that answers each question, and the steps that lead up
// to those answers. The questions must be those of the run's scenario. A question that is to be asked before a scenario step which did
// not run is placed at the first step of the lesson.
func NewLesson(run *story.RunRecord, questions ...*scenario.Question) *Lesson {
	n := narrate(run, nil)
	chosen := n.chooseLesson(nil)
	lesson := &Lesson{Steps: n.buildSteps(chosen)}
	for _, q := range questions {
		var place QuestionPlacement
		for _, a := range n.answers {
			if a.question.BeforeStep == q.BeforeStep && a.question.Ask == q.Ask {
				place = QuestionPlacement{Before: slices.Index(chosen, a.askedBefore), Answer: slices.Index(chosen, a.step)}
			}
		}
		lesson.Questions = append(lesson.Questions, place)
	}
	return lesson
}

// chooseLesson returns the narration steps that make up the lesson, in order. If bonus is not nil, its result is added to the score of each
// step.
func (n *narrator) chooseLesson(bonus func(*stepDraft) int) []*stepDraft {
	chosen := map[*stepDraft]bool{}
	for _, d := range n.drafts {
		if d.requiredInLesson {
			chosen[d] = true
		}
	}
	for _, a := range n.answers {
		if a.step.excludedFromLesson {
			a.step = n.latestMajorStep(a)
		}
		chosen[a.askedBefore] = true
		chosen[a.step] = true
	}

	candidates := filter(n.drafts, func(d *stepDraft) bool { return !chosen[d] && !d.excludedFromLesson })
	worth := n.scoreLessonCandidates(candidates)
	if bonus != nil {
		for _, d := range candidates {
			worth[d] += bonus(d)
		}
	}
	slices.SortStableFunc(candidates, func(a, b *stepDraft) int { return cmp.Compare(worth[b], worth[a]) })
	for _, d := range candidates {
		if worth[d] < minLessonStepScore && len(chosen) >= MinLessonSteps {
			break
		}
		// Choose a step only together with the preceding action that changed the cluster, so that no effect appears without its cause.
		needed := filter([]*stepDraft{d, n.mutatingActionBefore(d)}, func(d *stepDraft) bool { return d != nil && !chosen[d] && !d.excludedFromLesson })
		if len(chosen)+len(needed) <= MaxLessonSteps {
			for _, d := range needed {
				chosen[d] = true
			}
		}
	}
	return filter(n.drafts, func(d *stepDraft) bool { return chosen[d] })
}

// minLessonStepScore is the score that a step needs to be added to a lesson that already has MinLessonSteps steps.
const minLessonStepScore = 50

// scoreLessonCandidates scores the candidates for a lesson; the higher the score, the sooner a step is chosen. The numbers are heuristics,
// tuned by reading the lessons of the course.
func (n *narrator) scoreLessonCandidates(candidates []*stepDraft) map[*stepDraft]int {
	end := n.recording.Length
	if len(n.answers) > 0 {
		end = slices.MaxFunc(n.answers, func(a, b *quizAnswer) int { return cmp.Compare(a.step.at, b.step.at) }).step.at
	}
	isAboutWritePath := len(n.answers) == 0 && len(n.changeTimes) == 1 ||
		slices.ContainsFunc(n.answers, func(a *quizAnswer) bool { return a.step.kind() == "write" })
	worth := n.scoreSteps(filter(n.drafts, func(d *stepDraft) bool {
		return !d.isUserAction && !d.explainsMechanism && d.importance > importanceMinor
	}))
	for _, d := range candidates {
		switch {
		case d.isUserAction && !d.isReadOnly && d.at < end:
			worth[d] = 100 // Actions that change the cluster score highest, because the quiz answers follow from them.
		case d.isReadOnly && len(d.command.Deciding) > 0:
			worth[d] = 72
		case d.isUserAction:
			worth[d] = 62
		case !d.explainsMechanism || d.lens != n.lens:
		case d.lens == film.LensWrite && !isAboutWritePath:
			worth[d] = 10 * int(d.importance) // every lesson has writes, but few are about the path that a write takes
		case d.showsNormalOperation:
			worth[d] = 64
		default:
			worth[d] = 20*int(d.importance) + 14
		}
		if d.at > n.nextChangeTime(end) || d.at >= end && d.isUserAction && !d.isReadOnly {
			worth[d] -= 15 // the step comes after the last quiz answer, so it matters less
		}
	}
	return worth
}

// mutatingActionBefore returns the latest action before d that changes the cluster. It returns nil if there is none, or if d
// itself is such an action.
func (n *narrator) mutatingActionBefore(d *stepDraft) *stepDraft {
	var latest *stepDraft
	for _, other := range n.drafts {
		if other.at < d.at && other.isUserAction && !other.isReadOnly && (!d.isUserAction || d.isReadOnly) {
			latest = other
		}
	}
	return latest
}
