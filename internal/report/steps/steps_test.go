package steps

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/golden"
	"ksim/internal/report/film"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	_ "ksim/internal/testheap" // collects garbage less often
)

func record(t *testing.T, from scenario.Source) *story.RunRecord {
	t.Helper()
	s, err := scenario.Parse(from)
	require.NoError(t, err)
	run, err := story.Simulate(s, s.DefaultSeed(), runner.Options{OmitEvents: true, RecordAnimation: true})
	require.NoError(t, err)
	run.Sanitize()
	return run
}

func recordBuiltin(t *testing.T, name string) *story.RunRecord {
	t.Helper()
	from, err := scenario.Builtin(name)
	require.NoError(t, err)
	return record(t, from)
}

func recordText(t *testing.T, text string) *story.RunRecord {
	t.Helper()
	return record(t, scenario.Source{Name: "mine.yaml", Data: []byte(text)})
}

func lessonOf(run *story.RunRecord) *Lesson {
	var questions []*scenario.Question
	for i := range run.Scenario.Questions {
		questions = append(questions, &run.Scenario.Questions[i])
	}
	return NewLesson(run, questions...)
}

func idsOf(steps []film.Step) []string {
	return distinct(steps, func(s film.Step) string { return s.ID })
}

func stepWithID(t *testing.T, steps []film.Step, id string) *film.Step {
	t.Helper()
	require.Contains(t, idsOf(steps), id)
	return &steps[slices.Index(idsOf(steps), id)]
}

// format writes a run's steps as a golden file has them. Steps that are set aside are in parentheses.
func format(run *story.RunRecord) string {
	var text strings.Builder
	for _, step := range Derive(run) {
		head := fmt.Sprintf("%s, %s", step.ID, step.Lens)
		if step.OnlyInOwnLens {
			head = "(" + head + ")"
		}
		fmt.Fprintf(&text, "%s %s\n     %s\n", formatClock(step.StillFrameAt), head, strings.TrimSpace(step.Sentence+" "+step.Reason))
		if step.Command != nil {
			for _, i := range step.Command.Deciding {
				fmt.Fprintf(&text, "     > %s\n", step.Command.Output[i])
			}
		}
	}
	lesson := lessonOf(run)
	fmt.Fprintf(&text, "\nlesson: %s\n", strings.Join(idsOf(lesson.Steps), ", "))
	for _, place := range lesson.Questions {
		fmt.Fprintf(&text, "question before %s, answered by %s\n", lesson.Steps[place.Before].ID, lesson.Steps[place.Answer].ID)
	}
	return strings.ReplaceAll(text.String(), layout.NBSP, " ")
}

func TestStepsReadAsRecorded(t *testing.T) {
	for _, name := range []string{"node-failure", "quorum-loss"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			golden.Assert(t, "testdata/"+name+".txt", format(recordBuiltin(t, name)))
		})
	}
}

func TestAnInstructorsOwnFileGetsStepsWithoutExtraWork(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/tour.yaml")
	require.NoError(t, err)
	run := recordText(t, string(text))
	golden.Assert(t, "testdata/tour.txt", format(run))
	checkInvariants(t, run)

	steps := Derive(run)
	kinds := map[string]film.MessageKind{"write/forward": film.RaftProposal, "write/append": film.RaftAppend,
		"write/commit": film.RaftAppendResponse, "write/response": film.APIResponse, "schedule/web": film.APIRequest,
		"normal/raft": film.RaftHeartbeat, "election/pre-vote": film.RaftPreVote, "election/vote": film.RaftVote}
	for id, kind := range kinds { // any order: the steps are checked separately
		step := stepWithID(t, steps, id)
		shot := last(step.Shots)
		require.True(t, shot.FollowsMessages() && shot.From < step.StillFrameAt, "the still picture of %s shows a message", id)
		assert.Equal(t, kind, run.Recording.Messages[shot.Messages[0]].Kind, id)
	}
}

const lostWorker = `ksim: 1
name: mine
duration: 3m
try: [node-monitor-grace-period=20s]
cluster: {workers: 2}
steps:
  - {name: worker-1 loses power, at: 30s, run: fault crash worker-1}
  - {name: look, at: 2m, run: kubectl get nodes}
`

func TestAnAuthorCanRewordStepsAndChooseTheLesson(t *testing.T) {
	t.Parallel()
	derived := lessonOf(recordText(t, lostWorker)).Steps
	require.Contains(t, idsOf(derived), "silent/worker-1")
	require.NotContains(t, idsOf(derived), "normal/write")
	look := stepWithID(t, derived, "do/look").Command
	require.Len(t, look.Deciding, 1)
	assert.Contains(t, look.Output[look.Deciding[0]], "worker-1")

	run := recordText(t, lostWorker+`stage:
  lens: leases
  steps:
    - {step: not-ready/worker-1, sentence: It is given up., lesson: true}
    - {step: normal/write, reason: Because., lesson: true}
    - {step: silent/worker-1, lesson: false}
    - {step: do/look, deciding: ^worker-2}
`)
	require.NoError(t, Check(run))
	steps := lessonOf(run).Steps
	assert.NotContains(t, idsOf(steps), "silent/worker-1")
	assert.Contains(t, idsOf(steps), "normal/leases")
	assert.Equal(t, "Because.", stepWithID(t, steps, "normal/write").Reason)
	reworded := stepWithID(t, steps, "not-ready/worker-1")
	assert.Equal(t, "It is given up.", reworded.Sentence)
	assert.Equal(t, stepWithID(t, derived, "not-ready/worker-1").Reason, reworded.Reason)
	look = stepWithID(t, steps, "do/look").Command
	require.Len(t, look.Deciding, 1)
	assert.Contains(t, look.Output[look.Deciding[0]], "worker-2")
}

func TestChangesThatDoNotFitTheRunAreErrors(t *testing.T) {
	t.Parallel()
	err := Check(recordText(t, lostWorker+`questions:
  - {before: look, ask: "What?", choices: [this, that], answer: 1}
stage:
  steps:
    - {step: not-ready/worker-2, lesson: true}
    - {step: not-ready/worker-1, deciding: x}
    - {step: do/worker-1-loses-power, deciding: x}
    - {step: do/look, lesson: false}
`))
	require.Error(t, err)
	lines := strings.Split(err.Error(), "\n")
	require.Len(t, lines, 4)
	assert.Regexp(t, `^mine.yaml:13:14: step: the run has no step "not-ready/worker-2" \(did you mean "not-ready/worker-1"\?\); `+
		`it has: .*do/worker-1-loses-power, .*do/look`, lines[0])
	assert.Regexp(t, `^mine.yaml:14:\d+: deciding: the step not-ready/worker-1 has no command`, lines[1])
	assert.Regexp(t, `^mine.yaml:15:\d+: deciding: no line in the output`, lines[2])
	assert.Regexp(t, `^mine.yaml:16:\d+: lesson: false, but a question is asked before do/look`, lines[3])
}

func TestAVariationSaysWhatDiffersAndDropsTheAuthorsWords(t *testing.T) {
	t.Parallel()
	run := recordText(t, lostWorker+"stage: {steps: [{step: not-ready/worker-1, reason: It has waited 50 s.}]}\n")
	v, err := NewVariation(run)
	require.NoError(t, err)
	assert.Equal(t, "node-monitor-grace-period=20s", v.Setting)
	assert.Contains(t, stepWithID(t, v.Steps, "not-ready/worker-1").Reason, "20"+layout.NBSP+"s")
	assert.Regexp(t, `^This comes [23]\d.s sooner: “The controller manager marks worker-1 NotReady.”$`, v.Differences[0])
	checkSequence(t, v.Run, v.Steps)

	v, err = NewVariation(recordText(t, strings.Replace(lostWorker, "try: [node-monitor-grace-period=20s]\n", "", 1)))
	require.NoError(t, err)
	assert.Nil(t, v)

	_, err = NewVariation(recordText(t, strings.Replace(lostWorker, "node-monitor-grace-period=20s", "nonsense=1", 1)))
	assert.ErrorContains(t, err, "try: nonsense=1: ")
}

func TestAnEventWithoutWordingOfItsOwnStillGetsAStep(t *testing.T) {
	t.Parallel()
	steps := Derive(recordBuiltin(t, "version-skew"))
	assert.Contains(t, stepWithID(t, steps, "event/versionskew").Sentence, "is not supported with kube-apiserver")
}

func TestARunWithoutARecordingHasNoSteps(t *testing.T) {
	assert.Empty(t, Derive(&story.RunRecord{}))
}

func TestDecidingLinesAreThoseThatAPatternCovers(t *testing.T) {
	lines := []string{"NAME  STATUS", "a  Ready", "b  NotReady", "c  Ready", "d  Ready"}
	assert.Equal(t, []int{2}, linesMatching(lines, `NotReady\n`))
	assert.Equal(t, []int{1, 3, 4}, linesMatching(lines, ` Ready$`))
	assert.Equal(t, []int{1, 4}, linesMatching(lines, `a (.|\n)*d `))
	assert.Empty(t, linesMatching(lines, `^`))
}

func TestAgesDoNotCountAsChangesOfOutput(t *testing.T) {
	before := []string{"NAME  STATUS  AGE", "a  Ready  50s", "b  Ready  50s"}
	after := []string{"NAME  STATUS     AGE", "a  Ready     2m10s", "b  NotReady  2m10s"}
	assert.Equal(t, []int{2}, changedLines(after, before))
}

func TestShortenedOutputKeepsItsDecidingLine(t *testing.T) {
	var lines []string
	for i := range 40 {
		lines = append(lines, fmt.Sprint("line ", i))
	}
	kept, marked, origins := shortenOutput(lines, []int{20})
	assert.Equal(t, []int{4, 5, 20, 21, 35}, origins[4:9])
	assert.Equal(t, []string{"line 4", "[15 lines left out]", "line 20", "[14 lines left out]", "line 35"}, kept[4:9])
	assert.Equal(t, []int{6}, marked)
}

func TestOutputAfterTheStillPictureIsSetOff(t *testing.T) {
	t.Parallel()
	steps := Derive(recordText(t, `ksim: 1
name: mine
duration: 2m
cluster: {workers: 2}
steps:
  - {name: look, at: 10s, run: echo now; sleep 20; echo later, output: later}
`))
	look := stepWithID(t, steps, "do/look").Command
	assert.Equal(t, []string{"now", "[printed later, at 0:30:]", "later"}, look.Output)
	assert.Equal(t, []int{2}, look.Deciding)
}

func TestAnActionsPictureShowsTheComponentThatItStarts(t *testing.T) {
	t.Parallel()
	run := recordBuiltin(t, "who-does-what")
	n := newNarrator(run)
	assert.True(t, n.isRunning("cp-1", film.Scheduler, stepWithID(t, lessonOf(run).Steps, "do/the-scheduler-is-back").StillFrameAt))
	assert.True(t, n.isRunning("cp-1", film.ControllerManager, stepWithID(t, Derive(run), "do/the-controller-manager-is-back").StillFrameAt))
}

// kindsFollowedBy returns the kinds of the messages that a step's shots follow.
func kindsFollowedBy(run *story.RunRecord, step *film.Step) []film.MessageKind {
	var kinds []film.MessageKind
	for _, shot := range step.Shots {
		for _, i := range shot.Messages {
			kinds = append(kinds, run.Recording.Messages[i].Kind)
		}
	}
	return kinds
}

func TestAnAnswerAboutUsersFollowsOneOfTheirRequests(t *testing.T) {
	run := recordBuiltin(t, "only-master")
	step := stepWithID(t, lessonOf(run).Steps, "do/kubectl-gets-no-response")
	assert.Subset(t, kindsFollowedBy(run, step), []film.MessageKind{film.UserRequest, film.UserResponse})
}

func TestALoadBalancerDropsAServerAfterAFailedCheck(t *testing.T) {
	run := recordBuiltin(t, "one-of-three")
	step := stepWithID(t, lessonOf(run).Steps, "balancer-drops/cp-2")
	require.NotEmpty(t, step.Shots[0].Messages)
	assert.True(t, run.Recording.Messages[step.Shots[0].Messages[0]].Lost())
}

func TestAStepWithoutANameIsCalledAfterItsMainCommand(t *testing.T) {
	for _, c := range [][2]string{
		{"kubectl delete pod db-1 --force", "you run kubectl delete pod db-1 --force"},
		{"ssh cp-1 sudo systemctl stop kubelet", "you run systemctl stop kubelet on cp-1"},
		{"export A=1\n. ./env\netcdctl --endpoints $all member list | grep a", "you run etcdctl member list (with --endpoints)"},
		{`for n in a b; do ssh $n "apt-get update; kubeadm upgrade node"; done`, "you run a script with kubeadm upgrade node"},
	} {
		assert.Equal(t, c[1], describeCommand(&runner.StepResult{Command: c[0]}))
	}
}

func TestAVariationShowsAndNamesACommandWithAnotherResult(t *testing.T) {
	t.Parallel()
	v, err := NewVariation(recordText(t, `ksim: 1
name: mine
duration: 1m
try: [workers=3]
cluster: {workers: 2}
steps:
  - {name: look, at: 10s, run: kubectl get nodes, output: worker-1}
  - {name: there is no third worker, at: 20s, run: kubectl get node worker-3, exit: 1}
`))
	require.NoError(t, err)
	assert.Equal(t, []string{"At 0:20, kubectl get node succeeded; before, it failed."}, v.Differences)
	actions := filter(v.Steps, func(s film.Step) bool { return s.IsUserAction })
	require.Len(t, actions, 2)
	require.Len(t, actions[0].Command.Deciding, 1)
	assert.Contains(t, actions[0].Command.Output[actions[0].Command.Deciding[0]], "worker-3")
	assert.Equal(t, "You run kubectl get node worker-3.", actions[1].Sentence)
}

func TestRequestsRecoverAfterTheBalancerDropsTheDeadServer(t *testing.T) {
	var order []string
	for _, step := range Derive(recordBuiltin(t, "cloud-checks")) {
		if step.ID == "balancer-drops/cp-1" || step.ID == "recovered/users" {
			order = append(order, step.ID)
		}
	}
	assert.Equal(t, []string{"balancer-drops/cp-1", "recovered/users"}, order)
}
