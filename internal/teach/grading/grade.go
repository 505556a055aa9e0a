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
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/host/version"
	"ksim/internal/load"
	"ksim/internal/report/debrief"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
	"ksim/internal/teach/exam"
	"ksim/internal/ui/cli"
)

// Options holds the options of `ksim grade`.
type Options struct {
	cli.StrictOption
	Drill         string
	ClassListPath string // path of the class list; "" if there is none
	DebriefFolder string // where to write a debrief for each student; "" for nowhere
	Seeds         int
	Output        cli.EnumFlagValue
}

// outputsLMSFormat reports whether the output is the results file of a learning platform.
func (o *Options) outputsLMSFormat() bool {
	return o.Output == "gradescope" || o.Output == "prairielearn" || o.Output == "classroom50"
}

// submission is a session file that a student has submitted, with its grade.
type submission struct {
	workerResult
	rosterEntry
	File                    string   `json:"file"`
	MismatchedSessionAuthor string   `json:"typedBy,omitempty"` // the student named in the session, if that is not the submitter
	IdenticalToStudent      string   `json:"sameAs,omitempty"`  // another student whose session is the same or nearly so
	Notes                   []string `json:"notes,omitempty"`   // remarks for the instructor; they do not affect the score

	isGradingFinished bool   // a worker has graded the file, or found that it cannot be graded
	copiedFrom        string // another student whose commands are too similar to be a coincidence
	// the folder names in the argument that the file was found in, except those that all arguments have in common
	argFolderNames []string
	// 1-based position of the command-line folder that contains the file; 0 if the file was named directly
	folderArgPosition int
	// the folder names and the file name (without extension) that are matched against the class list; they begin with argFolderNames if
	// those may name a student
	pathParts             []string
	folder                string        // the outermost folder; "" if there is none or the class list identifies its owner
	folderOwnerIsOnRoster bool          // the class list identifies the owner of the outermost folder
	inferredSubmitter     string        // the submitter, according to all evidence except the session itself
	candidateStudents     []rosterEntry // class list entries that match the path; a single match is conclusive
	platformIDs           []string      // the submitter's IDs, if an autograder's platform reports them
	examDrillSlots        []exam.Slot   // the drills that were drawn for the submitter of an exam
	Written               time.Time     `json:"-"`
}

// workerResult is what a worker process reports about a session.
type workerResult struct {
	*drill.Result              // the worst result of all replays
	StudentInSession    string `json:"-"` // the student named in the session
	SeedInSession       uint64 `json:"-"` // the seed that the session records, if HasSeed
	HasSeed             bool   `json:"-"`
	ExamDurationMinutes int    `json:"minutes,omitempty"` // wall-clock duration of an exam, according to the session
	// the ksim version that saved the session, if it differs from this one
	MismatchedKsimVersion string `json:"savedBy,omitempty"`
	Typed                 string `json:"-" text:"lines"` // all commands that were typed
	NotASession           bool   `json:"-"`              // the file is neither a session nor a script
	IsScript              bool   `json:"-"`              // the file is plain text with commands, and was not saved by ksim
	IsEmpty               bool   `json:"-"`              // the session has no command for the cluster
	LacksFingerprint      bool   `json:"-"`              // the saved session has no hash of the drill in which it was recorded
	// the distinct commands in Typed that appear in no solution, normalized and sorted
	CommandsNotInSolutions []string           `json:"-"`
	Debriefs               []*debrief.Debrief `json:"debriefs,omitempty" text:"-"` // one per drill; empty unless the output includes debriefs
	Anomalies              []string           `json:"-"`                           // signs that the session may be incomplete or unusual
	Error                  string             `json:"error,omitempty"`             // why the session could not be replayed; its score is then 0
	// ksim failed to replay the session, through no fault of the student
	ReplayFailed bool `json:"-"`
}

// setInternalError records that ksim failed to replay a session.
func (r *workerResult) setInternalError(err error) {
	firstLine, _, _ := strings.Cut(err.Error(), "\n")
	*r = workerResult{ReplayFailed: true, Error: "ksim failed, which is not the student's fault: " + firstLine}
}

// GradeSubmissions replays the submitted sessions and writes the grades. args are the drill, then files or folders with sessions.
func (o *Options) GradeSubmissions(s *cli.Streams, args []string) error {
	o.Drill = args[0]
	scenario, exam, err := loadDrillOrExam(s, o.Drill)
	if err != nil {
		return err
	}
	if exam != nil {
		cli.Warn(s.Err, exam.SecretWarnings())
	}
	class, err := readClassList(o.ClassListPath)
	if err != nil {
		return err
	}
	found, err := collectSubmissions(args[1:], o.Drill, o.ClassListPath)
	if err != nil {
		return err
	}
	if err := found.reportSkipped(s); err != nil {
		return err
	}
	all := found.submissions
	if err := o.identifySubmitters(s, class, all); err != nil {
		return err
	}
	g := &grader{Options: o, executor: &cli.Executor{Streams: s}, scenario: scenario, exam: exam}
	release := g.executor.StopGracefully()
	defer release()
	err = g.gradeAll(class, all)
	for _, h := range all {
		h.addReviewNotes(exam)
	}
	if err != nil {
		return g.abortWithPartialScores(all, err)
	}
	failed := slices.ContainsFunc(all, func(h *submission) bool { return h.ReplayFailed })
	all, others := separateNonSubmissions(all)
	noteIgnored(s, "not sessions", others)
	attempts := all
	all = latestPerStudent(attempts)
	flagPlagiarism(all)
	flagCopiesOfEarlierAttempts(all, attempts)
	if o.wantsDebriefs(exam != nil) {
		if err := g.addDebriefs(all); err != nil {
			return g.abortWithPartialScores(all, err)
		}
	}
	if o.outputsLMSFormat() && len(all) > 1 {
		s.PrintNote("warning: the output is a list of %d results, but %s reads only one; name one student's file", len(all), o.Output)
	}
	if !o.outputsLMSFormat() || len(all) > 1 { // An autograder reports on a single student, so it must not list missing submissions.
		all = append(all, missingSubmissions(class, all, scenario)...)
	}
	o.printNotes(s, all)
	noteMissingFingerprints(s, all)
	report := newClassReport(scenario, all)
	report.isStrict = o.Strict
	var debriefErr error
	if o.DebriefFolder != "" { // Write these first, because ksim ends if a program such as head stops reading the table.
		debriefErr = writeDebriefs(s, o.DebriefFolder, all)
	}
	if err := errors.Join(report.write(s, o.Output), debriefErr); err != nil {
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

// addReviewNotes adds the remarks that do not depend on other submissions. exam is nil for a single drill.
func (s *submission) addReviewNotes(exam *cli.ExamFile) {
	s.noteUnexpectedSeed(exam)
	for _, failure := range s.SetupFailures {
		s.addNote("needs a review, because the drill's setup failed: %s", failure)
	}
	for _, note := range s.Anomalies {
		s.addNote("%s", note)
	}
	for _, notice := range s.Unmodeled {
		s.addNote("needs a review, because this is not modelled: %s", printable.EscapeLine(notice.String()))
	}
	s.MismatchedKsimVersion = printable.EscapeLine(s.MismatchedKsimVersion)
	if s.MismatchedKsimVersion != "" {
		s.addNote("was saved by %s, which might grade it differently from this %s", s.MismatchedKsimVersion, version.WithProgramName())
	}
	if exam != nil && exam.Minutes > 0 && s.ExamDurationMinutes > exam.Minutes {
		s.addNote("took %d minutes; the exam allows %d (as the file says; this does not change the score)", s.ExamDurationMinutes, exam.Minutes)
	}
}

// loadDrillOrExam loads what is graded. An exam is also returned as a scenario with one grade entry for each of its drills.
// For a single drill, the exam is nil.
func loadDrillOrExam(s *cli.Streams, word string) (*scenario.Scenario, *cli.ExamFile, error) {
	if name := cli.ScenarioNameInArg(word); load.IsPipe(name) || name == load.StdinName {
		return nil, nil, fmt.Errorf("%s: the drill or exam is read again for each student; want an ordinary file, not a pipe", word)
	}
	exam, err := cli.LoadExam(word, false)
	if err != nil {
		return nil, nil, err
	}
	if exam != nil {
		return exam.AsScenario(), exam, nil
	}
	loaded, err := (&cli.LoadOptions{KeepAllSections: true}).LoadIgnoringTime(s, word)
	if err != nil {
		return nil, nil, err
	}
	if loaded[0].ParsedArg.ExplicitSeed != nil {
		return nil, nil, fmt.Errorf("%s: ksim grade takes no seed after the ?, because each student's seed follows from the student's ID", word)
	}
	if err := loaded[0].CheckDrill(); err != nil {
		return nil, nil, err
	}
	return loaded[0].Scenario, nil, nil
}

// platformPrefixPatterns match the names of files downloaded from learning platforms. The first group is what the platform
// says about the student, and the second is the name that the student chose.
var platformPrefixPatterns = []*regexp.Regexp{
	regexp.MustCompile(`^(\pL[^_]*(?:_LATE)?_\d+)_\d+_(.+)$`),        // Canvas: name and number, then the file's number
	regexp.MustCompile(`^(.+?_attempt)_\d{4}(?:-\d\d){5}_(.+)$`),     // Blackboard: assignment and login, then the time
	regexp.MustCompile(`^(.+?_\d+_assignsubmission_file)_(.+)$`),     // Moodle without folders: name and number
	regexp.MustCompile(`^(\d+-\d+ - .+?) - .*?\b\d{4}\b.*? - (.+)$`), // Brightspace: numbers and name, then the time
}

// platformPartPattern matches a part of a path that a platform has named after a student.
var platformPartPattern = regexp.MustCompile(`^\pL[^_]*(_LATE)?_\d{4,}$|_attempt$|_\d+_assignsubmission_file_?$|^\d+-\d+ - `)

// pathElements returns the folder names of a path, then the file name without extension. The prefix that a platform adds to
// a name counts as a folder.
func pathElements(file string) []string {
	var parts []string
	for name := range strings.SplitSeq(strings.TrimSuffix(filepath.ToSlash(filepath.Clean(file)), filepath.Ext(file)), "/") {
		parts = append(parts, splitPlatformPrefixes(name)...)
	}
	return parts
}

// splitPlatformPrefixes splits a name after each prefix of a platform. A student may imitate such a prefix, but the platform's
// comes first and is the shortest.
func splitPlatformPrefixes(name string) []string {
	prefix, rest := "", ""
	for _, pattern := range platformPrefixPatterns {
		if groups := pattern.FindStringSubmatch(name); groups != nil && (prefix == "" || len(groups[1]) < len(prefix)) {
			prefix, rest = groups[1], groups[2]
		}
	}
	if prefix == "" {
		return []string{name}
	}
	return append([]string{prefix}, splitPlatformPrefixes(rest)...)
}

// readSession reads a session file and checks that it can be replayed.
func (r *workerResult) readSession(file string, scenario *scenario.Scenario) (*drill.SavedSession, error) {
	text, err := files.Read(file, source.MaxFileBytes)
	if err != nil {
		return nil, fmt.Errorf("%s", files.ErrorTextWithoutPath(err))
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New("the file is empty")
	}
	r.NotASession = !drill.IsKsimYAML(text)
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
	r.NotASession = false
	r.IsScript = !drill.IsKsimYAML(text)
	return session, nil
}

// printNotes prints the remarks and errors that the instructor should review.
func (o *Options) printNotes(s *cli.Streams, all []*submission) {
	files := map[string]string{}
	for _, h := range all {
		if other := files[h.Student]; other != "" {
			h.addNote("%s also submitted %s, and ksim cannot tell which counts; remove one of the files", h.Student, other)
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

// noteMissingFingerprints prints one note about all saved sessions that have no fingerprint.
func noteMissingFingerprints(s *cli.Streams, all []*submission) {
	var paths []string
	for _, h := range all {
		if h.LacksFingerprint {
			paths = append(paths, h.File)
		}
	}
	if len(paths) > 0 {
		s.PrintNote("no fingerprint in %s, so a change to the drill may go unnoticed", printable.EscapeLine(layout.JoinTruncatedList(paths, 3)))
	}
}

// gradeEntries returns the grade entries followed by the harm entries.
func (s *submission) gradeEntries() []drill.CriterionResult { return slices.Concat(s.Grade, s.Harm) }

// VirtualDuration returns the virtual time from the first prompt to "done".
func (s *submission) VirtualDuration() time.Duration { return time.Duration(s.Duration) }
