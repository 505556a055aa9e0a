package grading

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/host/memory"
	"ksim/internal/host/rlimit"
	"ksim/internal/host/version"
	"ksim/internal/report/debrief"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
	"ksim/internal/teach/exam"
	"ksim/internal/ui/cli"
)

// Resource limits for replaying one session. A heuristic: sessions of the largest drill need about a tenth of this.
const (
	SessionCPULimit    = 30 * time.Second // CPU time per seed; see --seeds
	SessionMemoryLimit = 1 << 30
)

// WorkerCommand is the hidden subcommand that replays one session in a separate process.
const WorkerCommand = "grade-worker"

// workerJob is what a worker does with a file.
type workerJob int

const (
	jobRead    workerJob = iota // read the session's metadata without replaying it
	jobGrade                    // replay the session and grade it
	jobDebrief                  // replay the session to generate its debriefs
)

// workerTask is the input of a worker process: a submitted file, and the incident or exam drills that were drawn for it.
type workerTask struct {
	Job         workerJob
	Drill, File string
	// Student is the ID of the student who took the exam. For a single drill, it is used only if the session names no student.
	Student     string
	Seeds       int
	GCHeapBytes int // heap size in bytes at which the worker collects garbage

	Incident string        // for a randomly generated drill, its YAML
	ExamSeed uint64        // for an exam, the seed from which Slots were drawn
	Slots    []exam.Slot   // for an exam, the student's drills
	Graded   *drill.Result // for jobDebrief, the official result from jobGrade
}

// grader hands the submissions for a drill or an exam to workers. Each worker is a process of its own, so that no file
// can affect the others.
type grader struct {
	*Options
	executor    *cli.Executor
	scenario    *scenario.Scenario // the drill that is graded; for an exam, a placeholder from cli.ExamFile.AsScenario
	exam        *cli.ExamFile      // nil for a single drill
	gcHeapBytes int
}

// gradeAll determines the author and the result of each submission. An error means that ksim itself failed, or was stopped.
func (g *grader) gradeAll(class []rosterEntry, all []*submission) error {
	// A heuristic: the workers share one process's memory budget, with a minimum that avoids constant garbage collection.
	g.gcHeapBytes = max(memory.DefaultHeapBudget/max(min(runtime.GOMAXPROCS(0), len(all)), 1), 96<<20)
	for _, h := range all {
		h.Result = drill.ZeroScoreResult(g.scenario, "")
	}
	firstJob := jobGrade
	if g.exam != nil { // the drills depend on the author, who is known only after the file has been read
		firstJob = jobRead
	}
	err := g.runWorkers(firstJob, all)
	for _, h := range all {
		h.resolveAuthor(class)
	}
	reassignMisattributedFiles(all)
	if err != nil || g.exam == nil {
		return err
	}
	if err := chooseExamDrills(g.executor, g.exam, all); err != nil {
		return err
	}
	return g.runWorkers(jobGrade, all)
}

// runWorkers runs the job in a worker process for each submission, and stores the workers' reports. If a report has no result, the
// submission keeps its previous one.
func (g *grader) runWorkers(job workerJob, all []*submission) error {
	return g.forEachReadable(all, "sessions", func(h *submission) error {
		report, err := g.newTask(job, h).run(g.limits(g.Seeds))
		if err != nil {
			return err
		}
		report.Result = cmp.Or(report.Result, h.Result)
		h.workerResult = report
		h.isGradingFinished = job == jobGrade || report.Error != ""
		return nil
	})
}

// forEachReadable calls do in parallel for the submissions that have no error so far. what names them in the progress line.
func (g *grader) forEachReadable(all []*submission, what string, do func(*submission) error) error {
	return g.executor.ForEachParallel(len(all), what, func(i int) error {
		if all[i].Error != "" {
			return nil
		}
		err := do(all[i])
		if errors.Is(err, runner.ErrInterrupted) {
			g.executor.Interrupt()
		}
		return err
	})
}

// limits returns the limits of a worker that runs each drill the given number of times.
func (g *grader) limits(runs int) rlimit.Limits {
	if g.exam != nil {
		runs *= len(g.scenario.Grade)
	}
	return rlimit.Limits{Memory: SessionMemoryLimit, CPUTime: time.Duration(runs) * SessionCPULimit}
}

func (g *grader) newTask(job workerJob, h *submission) *workerTask {
	t := &workerTask{Job: job, Drill: g.Drill, File: h.File, Student: h.inferredSubmitter, Seeds: g.Seeds, GCHeapBytes: g.gcHeapBytes}
	if g.exam != nil {
		t.Student = h.Student
		t.ExamSeed = h.Seed
		t.Slots = h.examDrillSlots
	}
	if _, isIncident := scenario.IncidentSeed(g.scenario.Name); isIncident {
		t.Incident = g.scenario.Text
	}
	return t
}

// run does the task in a worker process and returns its report. If the worker crashes or exceeds its limits, the report
// says so. The error is runner.ErrInterrupted if Ctrl-C or SIGTERM ended the worker. Any other means that no worker could be started.
func (t *workerTask) run(limits rlimit.Limits) (workerResult, error) {
	var p workerResult
	var in, out bytes.Buffer
	if err := gob.NewEncoder(&in).Encode(t); err != nil {
		return p, err
	}
	worker, err := rlimit.Start([]string{WorkerCommand}, limits, func(c *exec.Cmd) { c.Stdin, c.Stdout = &in, &out })
	if err != nil {
		return p, err
	}
	ended := worker.Wait()
	// Terminals and timeout(1) signal the whole process group, including the workers.
	if status := worker.ExitStatus(); status == cli.ExitInterrupted || status == cli.ExitTerminated {
		return p, runner.ErrInterrupted
	}
	if over, ok := errors.AsType[*rlimit.LimitError](ended); ok {
		p.Error = over.Error() + ", and was killed (see ksim help limits)"
	} else if err := gob.NewDecoder(&out).Decode(&p); err != nil {
		p.setInternalError(cmp.Or(ended, err))
	} else if p.Result != nil {
		restoreEmptyLists(p.Result)
	}
	p.Error = printable.EscapeLine(p.Error)
	return p, nil
}

// restoreEmptyLists replaces the nil that gob makes of an empty slice, so that JSON output has [] instead of null.
func restoreEmptyLists(r *drill.Result) {
	if r.Harm == nil {
		r.Harm = []drill.CriterionResult{}
	}
	if r.Unmodeled == nil {
		r.Unmodeled = []runner.Notice{}
	}
	for _, part := range r.Drills {
		restoreEmptyLists(part)
	}
}

// RunWorker is the main function of a worker process. It reads a task from standard input and writes the result to
// standard output.
func RunWorker(s *cli.Streams, _ []string) error {
	var t workerTask
	if err := gob.NewDecoder(s.In).Decode(&t); err != nil {
		return err
	}
	var p workerResult
	if err := cli.CallRecoveringPanic(func() error { return t.perform(s, &p) }); err != nil {
		p.setInternalError(err)
	}
	return gob.NewEncoder(cli.RawWriter(s.Out, false)).Encode(p)
}

// perform reads the session, does the task's job, and stores the outcome in p.
func (t *workerTask) perform(s *cli.Streams, p *workerResult) error {
	sc, examFile, err := t.load(s)
	if err != nil {
		return err
	}
	session, err := p.readSession(t.File, sc)
	if err != nil {
		p.Error = describeSessionError(err)
		return nil
	}
	p.StudentInSession = session.Student
	p.SeedInSession = ptr.Deref(session.Seed, 0)
	p.HasSeed = session.Seed != nil
	p.LacksFingerprint = session.LacksFingerprint()
	p.IsEmpty = session.IsEmpty()
	p.ExamDurationMinutes = session.ExamDurationMinutes
	p.MismatchedKsimVersion = session.MismatchedKsimVersion(version.WithProgramName())
	if t.Job == jobRead {
		return nil
	}
	gcTuner := memory.NewGCTuner(t.GCHeapBytes)
	r := &replayer{drill: sc, session: session}
	r.options = drill.Options{Seed: session.RecordedSeed(sc), Student: cmp.Or(session.Student, t.Student), Progress: func(time.Duration) bool {
		gcTuner.CollectIfNeeded()
		return true
	}}
	if examFile != nil {
		if r.exam, err = examFile.Assemble(t.Student, t.ExamSeed, t.Slots); err != nil {
			return err
		}
	}
	if t.Job == jobDebrief {
		p.Debriefs, err = r.debriefs(t.Graded)
		return err
	}
	if p.Result, err = r.worstResult(t.Seeds); err != nil {
		return err
	}
	p.Anomalies = p.Result.Notes
	// A file truncated between two drills still ends with "done", so also check that the last drill is present.
	if e := r.exam; e != nil && session.Drill != "" && !p.Unfinished && e.SessionFor(session, len(e.Drills)-1) == nil {
		p.Anomalies = append(p.Anomalies,
			"the file has nothing for the last drill: either it was cut off, or the student did not start that drill")
	}
	return p.recordCommandsAndAnomalies(session, r.drills())
}

// load returns the drill or exam that t.Drill names. A generated incident is parsed from t.Incident rather than generated again.
func (t *workerTask) load(s *cli.Streams) (*scenario.Scenario, *cli.ExamFile, error) {
	if t.Incident == "" {
		return loadDrillOrExam(s, t.Drill)
	}
	incident, err := scenario.Parse(scenario.Source{Name: t.Drill, Data: []byte(t.Incident)})
	return incident, nil, err
}

// describeSessionError returns why a session cannot be read, in one line.
func describeSessionError(err error) string {
	var problems *source.Problems
	if !errors.As(err, &problems) {
		return err.Error()
	}
	first := problems.List()[0]
	if first.Line > 1 {
		return fmt.Sprintf("the file is damaged: line %d: %s", first.Line, first.Message)
	}
	return first.Message
}

// replayer replays one session.
type replayer struct {
	drill   *scenario.Scenario // unused for an exam
	exam    *cli.Exam          // nil for a single drill
	session *drill.SavedSession
	options drill.Options
}

// worstResult replays and grades the session count times, and returns the worst result. The replays differ only in the random seed used
// after the learner has typed "done".
func (r *replayer) worstResult(count int) (worst *drill.Result, err error) {
	for n := range uint64(count) {
		o := r.options
		if n > 0 {
			o.GradingSeed = &n
		}
		var result *drill.Result
		if r.exam != nil {
			result, err = r.exam.Grade(r.session, o)
		} else {
			result, err = drill.Grade(r.drill, r.session, o)
		}
		if err != nil {
			return nil, err
		}
		if worst == nil || worst.IsBetterThan(result) {
			worst = result
		}
	}
	for _, result := range append([]*drill.Result{worst}, worst.Drills...) {
		result.After = nil // not needed for grading
	}
	return worst, nil
}

// debriefs returns a debrief for each drill. graded is the official result, which the debriefs show.
func (r *replayer) debriefs(graded *drill.Result) ([]*debrief.Debrief, error) {
	if r.exam != nil {
		return debriefExam(r.exam, r.session, graded, r.options)
	}
	d, err := debriefDrill(r.drill, r.session, graded, r.options)
	return []*debrief.Debrief{d}, err
}

// drills returns the drills that the session is graded against: all drills of the exam, or just r.drill if there is no exam.
func (r *replayer) drills() []*scenario.Scenario {
	if r.exam == nil {
		return []*scenario.Scenario{r.drill}
	}
	var all []*scenario.Scenario
	for _, part := range r.exam.Drills {
		all = append(all, part.Scenario)
	}
	return all
}

// recordCommandsAndAnomalies records what was typed in a session, and anything unusual that a teacher should know about.
func (r *workerResult) recordCommandsAndAnomalies(session *drill.SavedSession, drills []*scenario.Scenario) error {
	solutions := ""
	for _, s := range drills {
		variant, err := s.ForSeed(r.Seed)
		if err != nil {
			return err
		}
		for _, solution := range variant.Solutions {
			solutions += strings.Join(strings.Fields(solution.Run), " ") + "\n"
		}
	}
	nonClusterCommands := []string{"", "task", "status", "hint", "done", "help", "exit"}
	for _, line := range session.RecordedCommands() {
		run := strings.TrimSpace(line.Run)
		if slices.Contains(nonClusterCommands, run) {
			continue
		}
		r.Typed += run + "\n" + line.Input
		if command := normalizeCommand(run); !strings.Contains(solutions, command) {
			r.CommandsNotInSolutions = append(r.CommandsNotInSolutions, command)
		}
	}
	slices.Sort(r.CommandsNotInSolutions)
	r.CommandsNotInSolutions = slices.Compact(r.CommandsNotInSolutions)
	if r.Typed == "" {
		r.Anomalies = append(r.Anomalies, "no command was typed")
	} else if !session.HasKnownCommand() {
		r.Anomalies = append(r.Anomalies, "none of the lines is a command that exists")
	}
	if session.Drill != "" && r.Unfinished { // a script does not need to end with "done"
		r.Anomalies = append(r.Anomalies, "the file does not end with done: either it was cut off, or the student had not finished")
	}
	return nil
}
