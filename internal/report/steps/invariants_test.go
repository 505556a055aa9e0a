package steps

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/thorough"
	"ksim/sim"
)

func TestStepsOfBuiltinScenariosKeepTheirInvariants(t *testing.T) {
	var course []string
	for _, chapter := range scenario.GuideChapters() {
		course = append(course, chapter.Lessons...)
	}
	for _, name := range scenario.Builtins() {
		t.Run(name, func(t *testing.T) {
			thorough.SkipUnlessSampled(10, t)
			t.Parallel()
			run := recordBuiltin(t, name)
			require.NoError(t, Check(run))
			checkInvariants(t, run)
			if slices.Contains(course, name) {
				count := len(lessonOf(run).Steps)
				assert.True(t, count >= MinLessonSteps && count <= MaxLessonSteps, "the lesson has %d steps", count)
			}
		})
	}
}

func checkInvariants(t *testing.T, run *story.RunRecord) {
	all := Derive(run)
	require.Equal(t, all, Derive(run), "the same run gives the same steps")
	assert.Len(t, idsOf(all), len(all), "IDs are unique")
	assert.Len(t, filter(all, func(s film.Step) bool { return s.Command != nil }), len(run.Steps), "each command has a step")
	checkSequence(t, run, filter(all, func(s film.Step) bool { return !s.OnlyInOwnLens }))
	for _, lens := range film.Lenses() {
		checkSequence(t, run, filter(all, func(s film.Step) bool { return s.IsUserAction || s.Lens == lens }))
	}
	checkCausesComeFirst(t, run)

	lesson := lessonOf(run)
	checkSequence(t, run, lesson.Steps)
	checkStatements(t, run, slices.Concat(all, lesson.Steps))
	for i, place := range lesson.Questions {
		q := &run.Scenario.Questions[i]
		require.True(t, 0 <= place.Before && place.Before <= place.Answer && place.Answer < len(lesson.Steps), "%s: %v", q.Ask, place)
		assert.Equal(t, "do/"+slug(q.BeforeStep), lesson.Steps[place.Before].ID)
	}
}

// checkSequence checks steps that are played one after the other.
func checkSequence(t *testing.T, run *story.RunRecord, steps []film.Step) {
	now := 0.0
	for _, step := range steps {
		assert.Contains(t, film.Lenses(), step.Lens, step.ID)
		assert.Regexp(t, `^\S.*[.?!]$`, step.Sentence, step.ID)
		assert.NotRegexp(t, `%!|\{n\}|\{[a-z ]*\|`, step.Sentence+step.Reason, "a placeholder in %s is not filled in", step.ID)
		require.NotEmpty(t, step.Shots, step.ID)
		hasStill := false
		for _, shot := range step.Shots {
			assert.True(t, now <= shot.From && shot.From < shot.To && shot.Seconds > 0, "%s: %v follows %v", step.ID, shot, now)
			now = shot.To
			showsStill := shot.From <= step.StillFrameAt && step.StillFrameAt < shot.To
			hasStill = hasStill || showsStill
			if shot.FollowsMessages() {
				checkHop(t, run, &step, shot, showsStill)
			}
		}
		assert.True(t, hasStill, "%s: no shot of %v has the still at %v", step.ID, step.Shots, step.StillFrameAt)
		if step.Command != nil {
			for _, line := range step.Command.Deciding {
				assert.Less(t, line, len(step.Command.Output), step.ID)
			}
		}
	}
}

func checkHop(t *testing.T, run *story.RunRecord, step *film.Step, shot film.Shot, showsStill bool) {
	travels, travelsInStill := false, false
	for _, index := range shot.Messages {
		require.Less(t, index, len(run.Recording.Messages), step.ID)
		m := &run.Recording.Messages[index]
		travels = travels || m.Sent < shot.To && (m.Lost() || m.ArrivedAt > shot.From)
		travelsInStill = travelsInStill || m.Sent <= step.StillFrameAt && (m.Lost() || step.StillFrameAt <= m.ArrivedAt)
	}
	assert.True(t, travels, "%s: no message travels in %v", step.ID, shot)
	assert.True(t, travelsInStill || !showsStill, "%s: no message travels at %v", step.ID, step.StillFrameAt)
}

// checkCausesComeFirst checks that no step accounts for an event whose cause a later step accounts for. Only the first event of
// each step counts, because a step also stands for the repetitions that follow.
func checkCausesComeFirst(t *testing.T, run *story.RunRecord) {
	n := narrate(run, nil)
	places := map[sim.EventID]int{}
	for i, d := range n.drafts {
		places[d.event] = i
	}
	for i, d := range n.drafts {
		if d.event == 0 {
			continue
		}
		for id := n.event(d.event).Cause; id != 0; id = min(n.event(id).Cause, id-1) {
			if place, found := places[id]; found && place > i {
				t.Errorf("%s comes before its cause %s", d.id, n.drafts[place].id)
			}
		}
	}
}

// checkStatements compares what some kinds of steps say with their still pictures.
func checkStatements(t *testing.T, run *story.RunRecord, steps []film.Step) {
	states := run.IndexStates()
	for _, step := range steps {
		still := run.Start.Add(toDuration(step.StillFrameAt))
		kind, subject, _ := strings.Cut(step.ID, "/")
		subject, _, _ = strings.Cut(subject, "/")
		switch kind {
		case "silent", "ready":
			assert.Equal(t, story.NodeReady, states.At(story.NodeChange, subject, still).State, step.ID)
		case "not-ready", "tolerated":
			assert.NotEqual(t, story.NodeReady, states.At(story.NodeChange, subject, still).State, step.ID)
		case "elected", "quorum-back":
			assert.Contains(t, states.At(story.LeaderChange, "etcd", still).Leaders, memberName(film.Endpoint(step.Focus[0])), step.ID)
		case "takeover":
			assert.False(t, states.At(story.LeaderChange, "kube-"+subject, still).Leaderless(), step.ID)
		}
		for _, component := range leaderElectedComponents {
			if strings.Contains(step.Reason, "o "+componentName(component)+" is active") && !step.IsUserAction {
				assert.True(t, states.At(story.LeaderChange, component, still).Leaderless(), "%s: %s", step.ID, step.Reason)
			}
		}
	}
}
