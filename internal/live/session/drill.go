package session

import (
	"slices"
	"strings"
	"time"

	"ksim/internal/report/debrief"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/sim"
)

// Drill holds the drill state of a run. Time zero is when the prompt opened. After "done", the hidden part of the
// scenario runs and the drill is graded. From then on, any command is allowed and no causes are hidden.
type Drill struct {
	Attempt             *drill.Drill
	Ended               bool          // the user typed "done", or the time limit was reached
	PromptClosedAt      time.Duration // the time at which the prompt closed
	Result              *drill.Result // the grade; nil until the drill is graded
	GradeNotYetShown    bool          // the grade has not been shown yet
	InstructionsShown   bool          // the learner has been told what to hand in after a sealed drill
	InitialStateProblem string        // describes a problem with the drill's initial state; "" if there is none

	SavedPath       string // the file in which the typed commands were saved; "" if there is none
	CurrentDirError string // why the file could not be saved in the current directory; "" if it was

	lastEventBeforePromptOpened sim.EventID    // the last event before the prompt opened
	examinationBegun            bool           // the hidden grading steps have begun, which happens once the cluster is quiet after "done"
	setupNoticeCount            int            // the number of notices before the prompt opened
	setupDigest                 string         // the digest of the trace when the prompt opened
	earlierPhases               *runner.Result // the combined result of the phases that have ended
	debriefRecorder             *debrief.Recorder
	cachedDebrief               *debrief.Debrief // the result of Debrief; nil until its first call
}

// openDrill runs a drill up to the point where its prompt opens.
func (s *Session) openDrill(build runner.ClusterBuilder) (*InteractiveRun, error) {
	d, err := drill.Open(s.Scenario, drill.Options{Seed: &s.options.Seed, Student: s.options.Student,
		InExam: s.options.ExamName != "", Progress: s.onRunProgress, BuildCluster: build})
	if err != nil {
		return nil, err
	}
	r := newRecordedRun(d.ScenarioRun)
	r.Drill = &Drill{Attempt: d, lastEventBeforePromptOpened: sim.EventID(d.Kernel.Trace().Len()),
		setupNoticeCount: len(d.Kernel.Notices()), setupDigest: d.Kernel.Trace().Digest(), debriefRecorder: debrief.NewRecorder(d, r.recorder)}
	switch n := len(d.SetupFailures); {
	case n == 0:
	case s.Scenario.IsHiddenFromLearner(): // the setup error would reveal the fault that the learner must find
		r.Drill.InitialStateProblem = "its setup failed; tell your teacher"
	default:
		r.Drill.InitialStateProblem = printable.EscapeLine(d.SetupFailures[n-1].Name + ": " + d.SetupFailures[n-1].Detail)
	}
	return r, nil
}

// HidesRootCauses reports whether root causes must be hidden from the learner because the drill has not been graded yet. For a sealed
// drill, which only the teacher can grade, it is always true.
func (d *Drill) HidesRootCauses() bool { return d != nil && d.Result == nil }

// acceptsInput reports whether the drill's prompt accepts input.
func (d *Drill) acceptsInput() bool { return d != nil && !d.Ended }

// isOver reports whether the drill's prompt has closed.
func (d *Drill) isOver() bool { return d != nil && d.Ended }

// redactSetupEvents removes everything that happened before the prompt opened from a report. Until the drill is graded, it also
// removes what an administrator could not see: faults, the active controller managers and schedulers, and why requests
// were refused.
func (d *Drill) redactSetupEvents(run *story.RunRecord) {
	run.HideEventsUpTo(d.lastEventBeforePromptOpened)
	if d.Result != nil {
		return
	}
	run.Changes = slices.DeleteFunc(slices.Clone(run.Changes), func(c story.StateChange) bool {
		return c.Kind == story.FaultChange
	})
	for i := range run.Changes {
		if c := &run.Changes[i]; c.Kind == story.LeaderChange && c.Name != "etcd" {
			c.Leaders = []string{story.RedactedLeaderName}
		}
	}
	for i := range run.Traffic {
		for j := range run.Traffic[i].FailureKinds {
			kind := &run.Traffic[i].FailureKinds[j]
			kind.What = kind.ClientError
		}
		for _, outage := range run.Traffic[i].Outages {
			for j := range outage.Failures {
				outage.Failures[j].What = outage.Failures[j].ClientError
			}
		}
	}
}

// handleDrillCommand runs a drill command such as hint, and reports whether command was one.
func (r *InteractiveRun) handleDrillCommand(command string) bool {
	if !r.Drill.acceptsInput() {
		return false
	}
	text, answered := r.Drill.Attempt.RunBuiltin(command)
	r.pendingOutput.WriteString(text)
	return answered
}

// advanceDrillPhase starts the drill's next phase if the current one is over.
func (r *InteractiveRun) advanceDrillPhase() {
	d := r.Drill
	// after "exit", wait for the shell to finish first
	if d.acceptsInput() && d.Attempt.IsOver() && !(d.Attempt.Shell().Closed() && r.IsCommandRunning()) {
		r.closeDrillPrompt()
	}
	if d != nil && d.Ended && !d.examinationBegun && r.run.Ended() {
		r.beginExamination()
	}
	// only the teacher may see the grade of a sealed drill
	if d.HidesRootCauses() && d.examinationBegun && r.run.Ended() && !r.run.Scenario.IsHiddenFromLearner() {
		r.gradeDrill()
	}
}

// closeDrillPrompt stops accepting the learner's commands. Grading does not start until the cluster has settled.
func (r *InteractiveRun) closeDrillPrompt() {
	d := r.Drill
	d.PromptClosedAt = r.Now()
	if d.Attempt.Ended() {
		d.Attempt.RunBuiltin("done") // "done" is implied when the time limit is reached
	}
	must(d.Attempt.ClosePrompt(0))
	d.Ended, r.commands = true, nil
}

// beginExamination starts the drill's grading steps, which are hidden from the learner.
func (r *InteractiveRun) beginExamination() {
	d := r.Drill
	d.earlierPhases = r.resultSoFar()
	d.examinationBegun = true
	must(d.Attempt.BeginExamination())
}

// unboundedPhaseDuration is the length of the phase after grading. A heuristic: longer than anyone would keep a session open.
const unboundedPhaseDuration = 100 * 365 * 24 * time.Hour

// gradeDrill grades the drill. Afterward, any command may be typed.
func (r *InteractiveRun) gradeDrill() {
	d := r.Drill
	d.earlierPhases = r.resultSoFar()
	result, err := d.Attempt.Finish()
	must(err)
	d.Result = result
	d.debriefRecorder.RecordGrade(result)
	printable.SanitizeAllStrings(&d.Result.Grade)
	printable.SanitizeAllStrings(&d.Result.Harm)
	d.GradeNotYetShown = true
	must(r.run.StartPhase(runner.Phase{Length: unboundedPhaseDuration}))
}

// drillPhaseStartTime returns the time from the start of the run to the start of its current phase. Only drills have more than
// one phase.
func (r *InteractiveRun) drillPhaseStartTime() time.Duration { return r.run.Start.Sub(r.start) }

// resultSoFar returns the combined result of all phases of the run, with times relative to the run's start.
func (r *InteractiveRun) resultSoFar() *runner.Result {
	whole := r.run.PartialResult()
	passed := r.drillPhaseStartTime()
	now := r.Now()
	whole.Duration = runner.Seconds(now)
	whole.Unmodeled = r.Notices()
	whole.LastFaultEnd += passed
	for i := range whole.Steps {
		s := &whole.Steps[i]
		s.T += passed
		if s.EndedAt > 0 {
			s.EndedAt += passed
		}
	}
	for i := range whole.Traffic {
		probe := whole.Traffic[i].Shifted(passed)
		if last := len(probe.Outages) - 1; last >= 0 && probe.Outages[last].Ongoing {
			probe.Outages[last].To = now // an ongoing outage lasts until now, not just until the last event
		}
		whole.Traffic[i] = probe
	}
	if r.Drill == nil || r.Drill.earlierPhases == nil {
		return whole
	}
	before := r.Drill.earlierPhases
	whole.Steps = slices.Concat(before.Steps, whole.Steps)
	for i := range whole.Traffic {
		whole.Traffic[i] = before.Traffic[i].FollowedBy(&whole.Traffic[i], now)
	}
	return whole
}

// AnswerDrillQuery handles the drill's read-only commands: task, status, help and why. answered is false for any other
// line.
func (r *InteractiveRun) AnswerDrillQuery(line string) (text string, answered bool) {
	line, _, _ = strings.Cut(strings.Join(strings.Fields(line), " "), " #")
	switch d := r.Drill; {
	case d == nil || line == "" || strings.HasPrefix(line, "save"):
		return "", false
	case d.Ended && slices.Contains([]string{"hint", "done", "status"}, line):
		return "You finished at " + scenario.FormatScenarioTime(d.PromptClosedAt) + ". Press u to go back.", true
	case d.Ended && line != "task", line == "hint", line == "done": // "hint" and "done" are not read-only, so they are recorded as actions instead
		return "", false
	default:
		return d.Attempt.RunBuiltin(line)
	}
}
