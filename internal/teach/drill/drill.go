package drill

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/text/unicode/norm"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/shell"
	"ksim/sim/userland/program"
)

// defaultPassThreshold is the fraction of points needed to pass, in millionths, unless the scenario sets one.
const defaultPassThreshold = 600_000

// Errors for requests that do not match the scenario.
var (
	ErrNoDrill              = errors.New("the scenario has no drill: it has nothing to grade")
	ErrSessionDrillMismatch = errors.New("the session belongs to another drill")
)

// Options configure a drill run.
type Options struct {
	// Seed is the random seed. If it is nil, the seed comes from Student, the session or the scenario, in that order.
	Seed    *uint64
	Student string
	// InExam is set if the drill is part of an exam, where its own pass mark has no effect.
	InExam bool
	// GradingSeed reseeds the simulation after "done"; nil keeps the same seed. It has no effect before "done".
	GradingSeed *uint64
	// IdleBeforeGrading is how long Replay lets the cluster run between the last command and "done". It is capped by the time limit.
	IdleBeforeGrading time.Duration
	// BuildCluster creates the simulated cluster. If it is nil, runner.BuildCluster is used.
	BuildCluster runner.ClusterBuilder
	// Progress is called periodically with the virtual time of the current phase. Returning false aborts the drill with
	// runner.ErrInterrupted.
	Progress func(time.Duration) bool
}

// SeedForStudent returns a student's seed for a drill. A generated incident has the same seed for all students: the one in its name.
func SeedForStudent(student, drill string) uint64 {
	if seed, isIncident := scenario.IncidentSeed(drill); isIncident {
		return seed
	}
	return xxhash.Sum64String(drill+"\n"+NormalizeStudentID(student))&0xffffffff + 1 // keep the seed short enough to type, and never 0
}

// SameStudent reports whether two IDs refer to the same student. It ignores case and Unicode normalization, which file
// systems and platforms may change.
func SameStudent(a, b string) bool { return NormalizeStudentID(a) == NormalizeStudentID(b) }

// NormalizeStudentID returns the spelling that all IDs of one student have in common.
func NormalizeStudentID(student string) string { return strings.ToLower(norm.NFC.String(student)) }

// IsDrill reports whether a scenario has a drill.
func IsDrill(s *scenario.Scenario) bool { return len(s.Grade) > 0 }

// Drill is a drill in progress. After Open, the learner types commands; EndLearnerPhase and Finish then determine the grade.
type Drill struct {
	*runner.ScenarioRun
	// Task is the task description shown to the learner.
	Task string
	// SetupFailures lists the setup steps that did not end as the scenario specifies.
	SetupFailures []runner.ExpectationResult
	// KilledBackgroundJobCount is the number of the learner's background jobs that were still running when the prompt closed, and were killed.
	KilledBackgroundJobCount int
	// BeforeExamination, if set, is called at the end of the learner's phase. It must not change the cluster.
	BeforeExamination func()

	scenario                 *scenario.Scenario // the scenario, with variants resolved for the seed
	options                  Options
	learnerGrant             *program.Grant
	learnerJobs              []*hardware.Process // the background jobs that were started from the prompt
	inputLines               []inputLine
	skippedLines             []runner.RecordedCommand // the lines that RunLine got after the drill was over
	hintGiven                []bool                   // whether each hint has been given
	fingerprint              string                   // the cached result of sessionFingerprint
	done                     bool
	harmCheckResult          *runner.Result
	promptOpenedAt           sim.Time
	promptOpenFor            time.Duration // the time from the first prompt to "done"
	noticesBeforeExamination int           // length of Kernel.Notices() when the examination began
}

// inputLine is a line that the learner entered: a cluster command, or a built-in command of the drill.
type inputLine struct {
	command *runner.InteractiveCommand
	builtin runner.RecordedCommand
	// The lengths of Kernel.Notices() and Supervisor.Refusals() when the command was typed. They are used to attribute later reports of
	// unmodeled input to this command.
	priorNoticeCount, priorRefusalCount int
}

// learnerCapabilities are the capabilities that commands at a drill's prompt have until the learner types "done".
const learnerCapabilities = program.CapSwitchPower | program.CapWaitForObjects

// LearnerMayInjectFault reports whether a learner may use a verb of the fault command.
func LearnerMayInjectFault(verb string) bool {
	return learnerCapabilities&shell.CapabilityForFault(verb) != 0
}

// Replay replays a session in a drill and grades it. It fails if the request is invalid (ErrNoDrill, ErrSessionDrillMismatch), if
// the cluster cannot be prepared, or on an internal error.
func Replay(s *scenario.Scenario, session *SavedSession, o Options) (*Result, error) {
	d, err := session.Open(s, o)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	if err := d.TypeSession(session); err != nil {
		return nil, err
	}
	result, err := d.EndAndGrade()
	if err != nil {
		return nil, err
	}
	if d.DiffersFromThatOf(session) {
		result.addNote("needs a review, because the drill's setup, task or time limit has changed since this session was saved, " +
			"or the student used other parameters")
	}
	return result, nil
}

// DiffersFromThatOf reports whether a session was saved in a drill with another setup, task, time limit or parameters. It is false if the
// session does not say, like a plain script.
func (d *Drill) DiffersFromThatOf(session *SavedSession) bool {
	return session.Fingerprint != "" && !isFingerprintOf(session.Fingerprint, d.scenario)
}

// TypeSession enters all lines of a session, and waits until the last command has ended.
func (d *Drill) TypeSession(session *SavedSession) error {
	for _, line := range session.RecordedCommands() {
		if err := d.RunLine(line); err != nil {
			return err
		}
	}
	return d.AdvanceToCommandTime(runner.RecordedCommand{})
}

// EndAndGrade closes the prompt after TypeSession, and grades the drill.
func (d *Drill) EndAndGrade() (*Result, error) {
	isDone := func(line runner.RecordedCommand) bool { return strings.TrimSpace(line.Run) == "done" }
	open := !d.done && !d.Shell().Closed() && !slices.ContainsFunc(d.skippedLines, isDone)
	skipped := d.DescribeSkipped(d.skippedLines)
	idle := d.options.IdleBeforeGrading
	if d.IsOver() {
		idle = 0
	}
	if err := d.EndLearnerPhase(idle); err != nil {
		return nil, err
	}
	result, err := d.Finish()
	if err != nil {
		return nil, err
	}
	result.Unfinished = open
	if skipped != "" {
		result.addNote("%s", skipped)
	}
	return result, nil
}

// CheckDrill returns ErrSessionDrillMismatch if the session was recorded in a different drill. A plain script matches any drill.
func (s *SavedSession) CheckDrill(in *scenario.Scenario) error {
	if s.Drill != "" && !scenario.IsSameName(s.Drill, in.Name) && !isAnonymousNameOf(s.Drill, in) {
		return fmt.Errorf("%w: it was recorded in %s, not in %s", ErrSessionDrillMismatch, s.Drill, in.Name)
	}
	return nil
}

// RecordedSeed returns the seed with which to replay the session in a drill, or nil if the session records none. A learner's copy of an
// incident records a substitute seed, so for such sessions the real seed is taken from the incident's name.
func (s *SavedSession) RecordedSeed(in *scenario.Scenario) *uint64 {
	if seed, isIncident := scenario.IncidentSeed(in.Name); isIncident && s.Drill != in.Name {
		return &seed
	}
	return s.Seed
}

// Open opens the session's drill, using the session's seed unless the options specify a seed or a student.
func (s *SavedSession) Open(in *scenario.Scenario, o Options) (*Drill, error) {
	if err := s.CheckDrill(in); err != nil {
		return nil, err
	}
	if o.Student == "" && o.Seed == nil {
		o.Student = s.Student
		o.Seed = s.RecordedSeed(in)
	}
	return Open(in, o)
}

// Open builds the cluster, runs the scenario's setup steps, and opens the prompt.
func Open(s *scenario.Scenario, o Options) (*Drill, error) {
	if !IsDrill(s) {
		return nil, ErrNoDrill
	}
	seed := uint64(1)
	switch {
	case o.Seed != nil:
		seed = *o.Seed
	case o.Student != "":
		seed = SeedForStudent(o.Student, s.Name)
	case s.Seed != nil:
		seed = *s.Seed
	}
	s, err := s.ForSeed(seed)
	if err != nil {
		return nil, err
	}
	r, err := runner.NewRun(s.InteractiveCopy(scenario.MaxDuration), runner.Options{Seed: &seed, OmitEvents: true,
		AddGradingMachine: true, Progress: o.Progress, BuildCluster: o.BuildCluster})
	if err != nil {
		return nil, err
	}
	d := &Drill{ScenarioRun: r, Task: strings.TrimSpace(s.Task), scenario: s, options: o, hintGiven: make([]bool, len(s.Hints))}
	if err := d.setUp(); err != nil {
		r.Close()
		return nil, err
	}
	return d, nil
}

// setUp runs the scenario's steps and opens the prompt.
func (d *Drill) setUp() error {
	if err := d.Prepare(); err != nil {
		return err
	}
	if err := d.RunSteps(); err != nil {
		return err
	}
	d.SetupFailures = d.ScenarioRun.Finish().Expectations
	d.learnerGrant = &program.Grant{Capabilities: learnerCapabilities,
		OnJobStarted: func(job *hardware.Process) { d.learnerJobs = append(d.learnerJobs, job) }}
	d.Cluster.Supervisor().OpenPrompt()
	err := d.StartPhase(runner.Phase{Expect: expectationsOfCriteria(d.scenario.Harm), Length: d.TimeLimit(), ShellPermissions: d.learnerGrant})
	d.promptOpenedAt = d.Start
	d.Shell().Interactive = true
	d.Shell().SurvivesUnsetVariable = true
	d.Cluster.Registry().FreezeImageBehaviors()
	return err
}

// Shell returns the shell session that the learner types into.
func (d *Drill) Shell() *shell.Session { return d.ScenarioRun.ShellSession(spec.AdminMachineName) }

// TimeLimit returns how long the prompt stays open at most.
func (d *Drill) TimeLimit() time.Duration {
	if d.scenario.TimeLimit != nil {
		return *d.scenario.TimeLimit
	}
	return scenario.DefaultDrillTimeLimit
}

// IsOver reports whether the learner typed "done", ran out of time, or exited the shell.
func (d *Drill) IsOver() bool { return d.done || d.Ended() || d.Shell().Closed() }

// StartLearnerCommand starts a command at the current time. The caller must run the simulation until the command ends.
func (d *Drill) StartLearnerCommand(command string) *runner.InteractiveCommand {
	line := inputLine{priorNoticeCount: len(d.Kernel.Notices()), priorRefusalCount: len(d.Cluster.Supervisor().Refusals())}
	line.command = d.ScenarioRun.TypeCommand(command)
	d.inputLines = append(d.inputLines, line)
	return line.command
}

// AdvanceToCommandTime advances the simulation to when a line is due: its own time or, if it has none, the end of the previous
// command.
func (d *Drill) AdvanceToCommandTime(line runner.RecordedCommand) error {
	switch n := len(d.inputLines); {
	case d.IsOver():
		return nil
	case line.At != nil:
		return d.ScenarioRun.RunUntil(*line.At)
	case n > 0 && d.inputLines[n-1].command != nil:
		return d.inputLines[n-1].command.Wait(nil)
	}
	return nil
}

// RunLine enters a line at its recorded time. A line without a time is run to completion. Once the drill is over, lines
// are skipped, and EndAndGrade reports them.
func (d *Drill) RunLine(line runner.RecordedCommand) error {
	if err := d.AdvanceToCommandTime(line); err != nil {
		return err
	}
	if d.IsOver() {
		d.skippedLines = append(d.skippedLines, line)
		return nil
	}
	if _, answered := d.RunBuiltin(line.Run); answered {
		return nil
	}
	t := d.StartLearnerCommand(line.Run)
	t.ReplayInput(line)
	if line.At != nil {
		return nil
	}
	return t.Wait(nil)
}

// Transcript returns the session recorded so far.
func (d *Drill) Transcript() *SavedSession {
	if d.fingerprint == "" {
		d.fingerprint = sessionFingerprint(d.scenario)
	}
	s := &SavedSession{Drill: d.scenario.Name, Seed: &d.Seed, Student: d.options.Student,
		Kubernetes: d.scenario.Release(), Fingerprint: d.fingerprint}
	for _, e := range d.inputLines {
		if e.command != nil {
			s.Typed = append(s.Typed, savedCommand(e.command.Recorded()))
		} else {
			s.Typed = append(s.Typed, savedCommand(e.builtin))
		}
	}
	return s
}

// Finish runs the examination that follows "done" and grades the drill. The score is 0 if the examination itself fails.
func (d *Drill) Finish() (*Result, error) {
	if err := d.runToEnd(); err != nil {
		return nil, err
	}
	after := d.ScenarioRun.Finish()
	result := &Result{Scenario: d.scenario.Name, Seed: d.Seed, Student: d.options.Student, Duration: runner.Seconds(d.promptOpenFor),
		Kubernetes: d.scenario.Release(), Digest: after.Digest, After: after, Unmodeled: d.unmodeledInputs(),
		Grade: criterionResults(d.scenario.Grade, after),
		Harm:  criterionResults(d.scenario.Harm, d.harmCheckResult)}
	for _, failure := range d.SetupFailures {
		result.SetupFailures = append(result.SetupFailures, fmt.Sprintf("step %q: %s", failure.FailedStep, failure.Detail))
	}
	for _, cause := range d.scenario.Causes {
		result.Causes = append(result.Causes, cause.Name)
	}
	for _, given := range d.hintGiven {
		if given {
			result.Hints++
		}
	}
	stepFailures := slices.Concat(after.Expectations[len(d.scenario.Grade):], unfinishedGradedSteps(d.scenario.Grade, after.Steps))
	ungradedFailures := result.applyGradedSteps(d.scenario.Grade, stepFailures)
	result.checkGradingSteps(d.scenario.PostDrillSteps, ungradedFailures)
	result.computeScore(d.passThreshold())
	return result, nil
}

// passThreshold returns the fraction of points needed to pass, in millionths.
func (d *Drill) passThreshold() int64 {
	if d.scenario.PassThreshold != nil {
		return int64(*d.scenario.PassThreshold)
	}
	return defaultPassThreshold
}

func (d *Drill) runToEnd() error {
	for !d.Ended() {
		if err := d.Step(); err != nil {
			return err
		}
	}
	return nil
}

func expectationsOfCriteria(list []scenario.GradeCriterion) []scenario.Expectation {
	var all []scenario.Expectation
	for _, g := range list {
		expectation := g.Expectation
		if !slices.ContainsFunc(g.Clauses(), func(c scenario.ExpectationClause) bool { return *c.Condition != "" }) {
			expectation.Finally = "true" // the criterion has no condition, so only the success of its steps counts
		}
		all = append(all, expectation)
	}
	return all
}
