// Package grading replays the drill sessions that students have submitted, and writes their grades as a table, as an
// HTML page for the instructor, or in the formats of learning platforms.
//
// Evaluating a single session is the job of package drill.
//
// One student's submission never affects another's score, and each is replayed within fixed memory and time limits.
//
// Start reading at Options.GradeSubmissions.
package grading

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/host/memory"
	"ksim/internal/host/rlimit"
	driven "ksim/internal/live/session"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// Options holds the options of `ksim grade`.
type Options struct {
	cli.StrictOption
	Drill         string
	ClassListPath string // path of the class list; "" if there is none
	Seeds         int
	Output        cli.EnumFlagValue
}

// submission is a session file that a student has submitted, with its grade.
type submission struct {
	workerResult
	rosterEntry
	File                    string   `json:"file"`
	MismatchedSessionAuthor string   `json:"typedBy,omitempty"` // the student named in the session, if that is not the submitter
	IdenticalToStudent      string   `json:"sameAs,omitempty"`  // another student whose session is identical to this one
	Notes                   []string `json:"notes,omitempty"`   // remarks for the instructor; they do not affect the score

	copiedFrom string // the student with identical commands, if a coincidence is unlikely
	// folder names below the path given on the command line, then the file name without extension
	pathParts         []string
	folder            string        // the outermost folder; "" if there is none or the class list identifies its owner
	inferredSubmitter string        // the submitter, according to all evidence except the session itself
	candidateStudents []rosterEntry // class list entries that match the path; a single match is conclusive
	Written           time.Time     `json:"-"`
}

// workerResult is what a worker process reports about a session.
type workerResult struct {
	*drill.Result              // the worst result of all replays
	StudentInSession    string `json:"-"`                 // the student named in the session
	ExamDurationMinutes int    `json:"minutes,omitempty"` // wall-clock duration of an exam, according to the session
	// the ksim version that saved the session, if it differs from this one
	MismatchedKsimVersion string `json:"savedBy,omitempty"`
	Typed                 string `json:"-" text:"lines"` // all commands that were typed
	NotASession           bool   `json:"-"`              // the file is neither a session nor a script
	IsEmpty               bool   `json:"-"`              // the session has no command for the cluster
	// number of distinct commands in Typed that appear in no solution
	NonSolutionCommandCount int      `json:"-"`
	Anomalies               []string `json:"-"`               // signs that the session may be incomplete or unusual
	Error                   string   `json:"error,omitempty"` // why the session could not be replayed; its score is then 0
	// ksim failed to replay the session, through no fault of the student
	ReplayFailed bool `json:"-"`
}

// setInternalError records that ksim failed to replay a session.
func (p *workerResult) setInternalError(err error) {
	said, _, _ := strings.Cut(err.Error(), "\n")
	*p = workerResult{ReplayFailed: true, Error: "ksim failed, which is not the student's fault: " + said}
}

// GradeSubmissions replays the submitted sessions and writes the grades. args are the drill, then files or folders with sessions.
func (o *Options) GradeSubmissions(s *cli.Streams, args []string) error {
	o.Drill = args[0]
	scenario, exam, err := loadDrillOrExam(s, o.Drill)
	if err != nil {
		return err
	}
	class, err := readClassList(o.ClassListPath)
	if err != nil {
		return err
	}
	all, err := collectSubmissions(args[1:], o.Drill, o.ClassListPath)
	if err != nil {
		return err
	}
	if err := o.identifySubmitters(s, class, all); err != nil {
		return err
	}
	parts := 1
	if exam != nil {
		parts = len(exam.Drills)
	}
	if err := o.replayAll(s, scenario, parts, all); err != nil {
		return cli.InternalError(err)
	}
	for _, h := range all {
		h.resolveAuthor(class)
		for _, note := range h.Anomalies {
			h.addNote("%s", note)
		}
		for _, notice := range h.Unmodeled {
			h.addNote("needs a review, because this is not modelled: %s", printable.EscapeLine(notice.String()))
		}
		h.MismatchedKsimVersion = printable.EscapeLine(h.MismatchedKsimVersion)
		if h.MismatchedKsimVersion != "" {
			h.addNote("was saved by %s, which might grade it differently from this %s", h.MismatchedKsimVersion, driven.SavedByVersionStamp())
		}
		if exam != nil && exam.Minutes > 0 && h.ExamDurationMinutes > exam.Minutes {
			h.addNote("took %d minutes; the exam allows %d", h.ExamDurationMinutes, exam.Minutes)
		}
	}
	failed := slices.ContainsFunc(all, func(h *submission) bool { return h.ReplayFailed })
	all, others := separateNonSubmissions(all)
	if len(others) > 0 {
		s.PrintNote("ignored, as these are not sessions: %s", printable.EscapeLine(layout.JoinTruncatedList(others, 10)))
	}
	all = latestPerStudent(all)
	flagIdenticalSessions(all)
	all = append(all, missingSubmissions(class, all, scenario)...)
	o.printNotes(s, all)
	if err := newClassReport(scenario, all).write(s, o.Output); err != nil {
		return err
	}
	if failed {
		return cli.StatusErrorf(cli.ExitInternal, "ksim failed on at least one session, which is not the students' fault")
	}
	var notices []runner.Notice
	for _, h := range all {
		notices = runner.MergeNotices(notices, h.Unmodeled)
	}
	return o.CheckNotices(notices)
}

// loadDrillOrExam loads what is graded. An exam is also returned as a scenario with one grade entry for each of its drills.
// For a single drill, the exam is nil.
func loadDrillOrExam(s *cli.Streams, word string) (*scenario.Scenario, *drill.Exam, error) {
	exam, err := cli.LoadExam(word, false)
	if err != nil {
		return nil, nil, err
	}
	if exam != nil {
		return exam.AsScenario(), exam.Exam, nil
	}
	loaded, err := (&cli.LoadOptions{KeepAllSections: true}).LoadIgnoringTime(s, word)
	if err != nil {
		return nil, nil, err
	}
	if err := loaded[0].CheckDrill(); err != nil {
		return nil, nil, err
	}
	return loaded[0].Scenario, nil, nil
}

// collectSubmissions lists the session files in the given files and folders, sorted by name within each folder. It
// skips the instructor's own files.
func collectSubmissions(words []string, own ...string) (all []*submission, err error) {
	for _, word := range words {
		info, err := os.Stat(word)
		if err != nil {
			return nil, fmt.Errorf("%s: %s", word, files.ErrorTextWithoutPath(err))
		}
		if !info.IsDir() {
			all = append(all, &submission{File: word, pathParts: pathElements(word), Written: info.ModTime()})
			continue
		}
		// the trailing separator makes WalkDir follow a symlink to a folder
		found, folder := len(all), word+string(filepath.Separator)
		err = filepath.WalkDir(folder, func(path string, e fs.DirEntry, err error) error {
			below, _ := filepath.Rel(folder, path) // cannot fail: path is inside folder
			h := &submission{File: path, pathParts: pathElements(below)}
			switch {
			case err != nil && path == folder:
				return err
			case err != nil:
				h.Error = files.ErrorTextWithoutPath(err)
			case path != folder && e.IsDir() && strings.HasPrefix(e.Name(), "."): // skip hidden folders such as .git
				return filepath.SkipDir
			case e.IsDir() || strings.HasPrefix(e.Name(), "."): // skip hidden files such as .DS_Store
				return nil
			case !e.Type().IsRegular(): // a student could point a symlink at any file
				h.Error = "not a regular file, but a link or a device"
			case cli.WouldOverwrite(path, own) != "":
				return nil
			}
			if info, err := e.Info(); err == nil {
				h.Written = info.ModTime()
			}
			all = append(all, h)
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %s", word, files.ErrorTextWithoutPath(err))
		}
		if len(all) == found {
			return nil, fmt.Errorf("%s: there is no file in this folder", word)
		}
	}
	return all, nil
}

// canvasFilePattern matches the name of a file downloaded from Canvas: student name and number, file number, and
// original name.
var canvasFilePattern = regexp.MustCompile(`^(\pL[^_]*(?:_LATE)?_\d+)_\d+_(.+)$`)

// pathElements returns the folder names of a path, then the file name without extension. The prefix that Canvas adds to
// a file name counts as a folder.
func pathElements(file string) []string {
	names := strings.Split(strings.TrimSuffix(filepath.ToSlash(filepath.Clean(file)), filepath.Ext(file)), "/")
	if parts := canvasFilePattern.FindStringSubmatch(names[len(names)-1]); parts != nil {
		names = append(names[:len(names)-1], parts[1:]...)
	}
	return names
}

// readSession reads a session file and checks that it can be replayed.
func (p *workerResult) readSession(file string, scenario *scenario.Scenario) (*drill.SavedSession, error) {
	text, err := files.Read(file, source.MaxFileBytes)
	if err != nil {
		return nil, fmt.Errorf("%s", files.ErrorTextWithoutPath(err))
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New("the file is empty")
	}
	p.NotASession = !drill.IsKsimYAML(text)
	session, err := drill.ReadSession(file, text)
	if err != nil {
		return nil, err
	}
	if err := session.CheckDrill(scenario); err != nil {
		return nil, err
	}
	if session.Drill == "" && !session.HasKnownCommand() {
		return nil, errors.New("no line of this text is a command")
	}
	p.NotASession = false
	return session, nil
}

// printNotes prints the remarks and errors that the instructor should review.
func (o *Options) printNotes(s *cli.Streams, all []*submission) {
	files := map[string]string{}
	for _, h := range all {
		if other := files[h.Student]; other != "" {
			h.addNote("%s also submitted %s", h.Student, other)
		}
		file := printable.EscapeLine(h.File)
		files[h.Student] = file
		for _, note := range h.Notes {
			if o.Output != "table" {
				s.PrintNote("%s: %s", file, note)
			}
		}
		// table and JSON output already include the error
		if h.Error != "" && file != "" && o.Output != "table" && o.Output != "json" {
			s.PrintNote("%s: %s", file, h.Error)
		}
	}
}

// gradeEntries returns the grade entries followed by the harm entries.
func (h *submission) gradeEntries() []drill.CriterionResult { return slices.Concat(h.Grade, h.Harm) }

// VirtualDuration returns the virtual time from the first prompt to "done".
func (h *submission) VirtualDuration() time.Duration { return time.Duration(h.Duration) }

// Resource limits for replaying one session. A heuristic: sessions of the largest drill need about a tenth of this.
const (
	SessionCPULimit    = 30 * time.Second // CPU time for each of --seeds
	SessionMemoryLimit = 1 << 30
)

// WorkerCommand is the hidden subcommand that replays one session in a separate process.
const WorkerCommand = "grade-worker"

// workerTask is a file for a worker to grade. Student is used if the session names none.
type workerTask struct {
	Drill, File, Student string
	Seeds                int
	GCHeapBytes          int // heap size in bytes at which the worker collects garbage
}

// replayAll replays all sessions in parallel, each in its own process so that it cannot affect the others. drills is
// the number of drills per session. An error means that ksim itself failed.
func (o *Options) replayAll(s *cli.Streams, scenario *scenario.Scenario, drills int, all []*submission) error {
	limits := rlimit.Limits{Memory: SessionMemoryLimit, CPUTime: time.Duration(o.Seeds*drills) * SessionCPULimit}
	// A heuristic: the workers share one process's memory budget, with a minimum that avoids constant garbage collection.
	heap := max(memory.DefaultHeapBudget/max(min(runtime.GOMAXPROCS(0), len(all)), 1), 96<<20)
	return (&cli.Executor{Streams: s}).ForEachParallel(len(all), "sessions", func(i int) error {
		h := all[i]
		if h.Error == "" {
			t := workerTask{o.Drill, h.File, h.inferredSubmitter, o.Seeds, heap}
			if err := t.grade(&h.workerResult, limits); err != nil {
				return err
			}
			h.Error = printable.EscapeLine(h.Error)
		}
		if h.Result == nil {
			h.Result = drill.ZeroScoreResult(scenario, "")
		}
		return nil
	})
}

// grade replays the file in a worker process and stores the outcome in p. If the worker crashes or exceeds its limits,
// that is recorded in p too. An error means that no worker could be started.
func (t *workerTask) grade(p *workerResult, limits rlimit.Limits) error {
	var in, out bytes.Buffer
	if err := gob.NewEncoder(&in).Encode(t); err != nil {
		return err
	}
	worker, err := rlimit.Start([]string{WorkerCommand}, limits, func(c *exec.Cmd) { c.Stdin, c.Stdout = &in, &out })
	if err != nil {
		return err
	}
	ended := worker.Wait()
	var over *rlimit.LimitError
	if errors.As(ended, &over) {
		p.Error = over.Error() + ", and was killed (see ksim help limits)"
	} else if err := gob.NewDecoder(&out).Decode(p); err != nil {
		p.setInternalError(cmp.Or(ended, err))
	} else if p.Result != nil {
		restoreEmptyLists(p.Result)
	}
	return nil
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
	if err := cli.CallRecoveringPanic(func() error { return t.replaySession(s, &p) }); err != nil {
		p.setInternalError(err)
	}
	return gob.NewEncoder(cli.RawWriter(s.Out, false)).Encode(p)
}

// replaySession replays a session in the drill variant in which it was recorded, and stores the result in p. It does so
// t.Seeds times, with different randomness after "done", and keeps the worst result.
func (t *workerTask) replaySession(s *cli.Streams, p *workerResult) error {
	keeper := memory.NewGCTuner(t.GCHeapBytes)
	sc, exam, err := loadDrillOrExam(s, t.Drill)
	if err != nil {
		return err
	}
	replay := func(session *drill.SavedSession, o drill.Options) (*drill.Result, error) {
		if exam != nil {
			return exam.Grade(session, o)
		}
		return drill.Grade(sc, session, o)
	}
	session, err := p.readSession(t.File, sc)
	if err != nil {
		p.Error = err.Error()
		var problems *source.Problems
		if errors.As(err, &problems) {
			first := problems.List()[0]
			p.Error = first.Message
			if first.Line > 1 {
				p.Error = fmt.Sprintf("the file is damaged: line %d: %s", first.Line, first.Message)
			}
		}
		return nil
	}
	p.StudentInSession = session.Student
	p.IsEmpty = session.IsEmpty()
	p.ExamDurationMinutes = session.ExamDurationMinutes
	p.MismatchedKsimVersion = session.MismatchedKsimVersion(driven.SavedByVersionStamp())
	for n := range uint64(t.Seeds) {
		o := drill.Options{Seed: session.Seed, Student: cmp.Or(p.StudentInSession, t.Student), Progress: func(time.Duration) bool {
			keeper.CollectIfNeeded()
			return true
		}}
		if n > 0 {
			o.GradingSeed = &n
		}
		result, err := replay(session, o)
		if err != nil {
			return err
		}
		if p.Result == nil || p.IsBetterThan(result) {
			result.After = nil // not needed for grading
			p.Result = result
		}
	}
	p.Anomalies = p.Result.Notes
	drills := []*scenario.Scenario{sc}
	if exam != nil {
		drills = nil
		for _, part := range exam.Drills {
			drills = append(drills, part.Scenario)
		}
	}
	return p.recordCommandsAndAnomalies(session, drills)
}

// recordCommandsAndAnomalies records what was typed in a session, and anything unusual that a teacher should know about.
func (p *workerResult) recordCommandsAndAnomalies(session *drill.SavedSession, drills []*scenario.Scenario) error {
	solutions, own := "", map[string]bool{}
	for _, s := range drills {
		variant, err := s.ForSeed(p.Seed)
		if err != nil {
			return err
		}
		for _, solution := range variant.Solutions {
			solutions += solution.Run + "\n"
		}
	}
	answered := []string{"", "task", "status", "hint", "done", "help", "exit"} // commands that do not act on the cluster
	for _, line := range session.RecordedCommands() {
		run := strings.TrimSpace(line.Run)
		if slices.Contains(answered, run) {
			continue
		}
		p.Typed += run + "\n" + line.Input
		if !strings.Contains(solutions, run) {
			own[run] = true
		}
	}
	p.NonSolutionCommandCount = len(own)
	if p.Typed == "" {
		p.Anomalies = append(p.Anomalies, "no command was typed")
	} else if !session.HasKnownCommand() {
		p.Anomalies = append(p.Anomalies, "none of the lines is a command that exists")
	}
	if session.Drill != "" && p.Unfinished { // a script does not need to end with "done"
		p.Anomalies = append(p.Anomalies, "the file does not end with done: either it was cut off, or the student had not finished")
	}
	return nil
}
