package session

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"ksim/internal/host/files"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
)

// DrillFile stores one attempt at a drill or an exam on disk. The same file is used to resume the attempt and to submit it. Attempts are
// numbered: ann.yaml, ann-2.yaml and so on.
//
// A DrillFile overwrites only what it has written or resumed itself, and only while that is unfinished.
type DrillFile struct {
	Path            string // "" until something is written or resumed
	CurrentDirError string // why the file is not in the current folder; "" if it is
	// EarlierPath is set if the session was not saved because it is empty and an earlier attempt has commands. It is that attempt's file.
	EarlierPath string
	// KeepEmpty saves a session without commands to a new file, even if an earlier attempt has commands.
	KeepEmpty bool
	// AfterUndo tells Write that the learner has just undone a command. The session then replaces its unfinished file even if it is empty, so
	// that the command is neither resumed nor graded.
	AfterUndo bool

	drill, student string
	seed           uint64
	settings       string
	isPrivate      bool                // only the owner may read a new file
	saved          *drill.SavedSession // the session that is stored at Path
	text           []byte              // the file's content when it was last written or resumed
	unlock         func()              // releases the lock on Path; nil if none is held
}

// NewDrillFile returns the file for an attempt at the named drill or exam. student may be "".
func NewDrillFile(name, student string, seed uint64) *DrillFile {
	return &DrillFile{drill: name, student: student, seed: seed}
}

// DrillFile returns the file in which SaveDrill saves the session.
func (s *Session) DrillFile() *DrillFile {
	if s.drillFile == nil {
		s.drillFile = NewDrillFile(s.Scenario.Name, s.options.Student, s.Drill.Attempt.Seed)
		s.drillFile.settings = s.settings()
	}
	return s.drillFile
}

// SaveDrill saves the commands typed in a drill so far, and returns the file's name, or "" if nothing was saved.
func (s *Session) SaveDrill() string { return s.saveDrillSession(s.DrillProgress()) }

func (s *Session) saveDrillSession(typed *drill.SavedSession) string {
	file := s.DrillFile()
	file.AfterUndo = s.HasJustUndone()
	s.AddMessage(file.Write(typed))
	s.Drill.SavedPath = file.Path
	s.Drill.CurrentDirError = file.CurrentDirError
	if file.EarlierPath != "" {
		s.Drill.SavedPath = ""
	}
	return s.Drill.SavedPath
}

// fallbackDrillFolder returns where session files go if the current folder cannot be written.
func fallbackDrillFolder() string { return privateFolder("drills") }

// stem returns the name of the first attempt's file, without its extension.
func (f *DrillFile) stem() string { return cmp.Or(f.student, scenario.FileStem(f.drill)+"-session") }

// numberedFile is a file whose name matches that of a saved drill attempt, such as ann-2.yaml. Its content has not been checked.
type numberedFile struct {
	path   string
	number int
	info   fs.FileInfo
}

// numberedFiles returns the files in a folder whose names match those of saved drill attempts, such as ann-2.yaml, highest number first.
func (f *DrillFile) numberedFiles(folder string) []numberedFile {
	entries, _ := os.ReadDir(folder) // A folder that cannot be read has nothing to resume.
	var found []numberedFile
	for _, entry := range entries {
		number := attemptNumber(entry.Name(), f.stem())
		if number == 0 {
			continue
		}
		if info, err := entry.Info(); err == nil {
			found = append(found, numberedFile{filepath.Join(folder, entry.Name()), number, info})
		}
	}
	slices.SortStableFunc(found, func(a, b numberedFile) int { return cmp.Compare(b.number, a.number) })
	return found
}

// attemptNumber returns 1 for the file name STEM.yaml, N for STEM-N.yaml, and 0 for any other. As in ksim grade, N has
// at most three digits.
func attemptNumber(name, stem string) int {
	name, isYAML := strings.CutSuffix(name, ".yaml")
	if !isYAML {
		return 0
	}
	if drill.SameStudent(name, stem) {
		return 1
	}
	dash := strings.LastIndexByte(name, '-')
	number, err := strconv.Atoi(name[dash+1:])
	if dash < 0 || err != nil || number > 999 || !drill.SameStudent(name[:dash], stem) {
		return 0
	}
	return number
}

// savedAttempt is a session file that has been read.
type savedAttempt struct {
	numberedFile
	text    []byte
	session *drill.SavedSession // nil if no part of the file can be read
	readErr error               // why the file, or its end, cannot be read; nil if it is intact
}

// readAttempt reads a session file. If the file is damaged, the session has what precedes the damage.
func readAttempt(file numberedFile) savedAttempt {
	a := savedAttempt{numberedFile: file}
	a.text, a.readErr = files.Read(file.path, source.MaxFileBytes)
	if a.readErr != nil {
		a.readErr = fmt.Errorf("%s: %s", file.path, files.ErrorTextWithoutPath(a.readErr))
		return a
	}
	if len(a.text) == 0 {
		a.readErr = fmt.Errorf("%s: the file is empty", file.path)
		return a
	}
	// maxCuts limits how many times the text of a damaged file is truncated and parsed again. A heuristic: a parse error is rarely reported
	// more than 20 lines after the start of the damaged entry.
	const maxCuts = 20
	text := a.text
	for range maxCuts {
		saved, err := drill.ReadSession(file.path, text)
		var problems *source.Problems
		if !errors.As(err, &problems) {
			a.session = saved
			break
		}
		first := problems.List()[0]
		a.readErr = cmp.Or(a.readErr, errors.New(first.String()))
		lines := slices.Collect(bytes.Lines(text))
		intact := min(first.Line, len(lines)) - 1
		if intact <= 0 { // The error may have no line number, so drop only the last line.
			intact = max(len(lines)-1, 0)
		}
		text = bytes.Join(lines[:intact], nil)
	}
	return a
}

// attempts reads the saved drill attempts in a folder, highest number first. It skips anything that is not a regular file.
func (f *DrillFile) attempts(folder string) []savedAttempt {
	var all []savedAttempt
	for _, file := range f.numberedFiles(folder) {
		if file.info.Mode().IsRegular() {
			all = append(all, readAttempt(file))
		}
	}
	return all
}

// isByLearner reports whether a saved session has the same student and drill as f, regardless of seed and settings.
func (f *DrillFile) isByLearner(s *drill.SavedSession) bool {
	return s != nil && s.Drill == f.drill && drill.SameStudent(s.Student, f.student)
}

// isSameVariant reports whether a saved session has the same drill, student, seed and settings as this attempt.
func (f *DrillFile) isSameVariant(s *drill.SavedSession) bool {
	return f.isByLearner(s) && s.Seed != nil && *s.Seed == f.seed && (s.Unfinished == nil || s.Unfinished.Settings == f.settings)
}

// latestAttempt returns the latest saved attempt with the same drill, student, seed and settings, or nil. It also reports the unreadable
// files that may hold later attempts.
func (f *DrillFile) latestAttempt() (latest *savedAttempt, unreadable []error) {
	for _, folder := range []string{".", fallbackDrillFolder()} {
		for _, a := range f.attempts(folder) {
			if a.readErr != nil && (a.session == nil || a.session.Drill == "") {
				unreadable = append(unreadable, a.readErr)
			}
			if !f.isSameVariant(a.session) {
				continue
			}
			// From the fallback folder, only unfinished attempts count: a finished one may belong to another working directory.
			isHereOrOpen := folder == "." || a.session.Unfinished != nil
			if isHereOrOpen && (latest == nil || a.info.ModTime().After(latest.info.ModTime())) {
				latest = &a
			}
			break
		}
	}
	return latest, unreadable
}

// Resumption is what DrillFile.Resume has found.
type Resumption struct {
	Session *drill.SavedSession // the session to resume; nil if there is none
	From    string              // the file that Session was read from
	Notes   []string            // messages for the user about damaged files and finished attempts
}

// Resume looks for the latest attempt with the same drill, student and seed, and takes its file over if it is
// unfinished. A damaged file is left as it is, and its intact part continues in a new one. Resume fails if another
// process is writing the file.
func (f *DrillFile) Resume() (Resumption, error) {
	var r Resumption
	latest, unreadable := f.latestAttempt()
	for _, err := range unreadable {
		r.Notes = append(r.Notes, fmt.Sprintf("warning: a file cannot be resumed, and is left as it is: %v", err))
	}
	if latest == nil {
		return r, nil
	}
	name := printable.ShellQuote(latest.path)
	if latest.session.Unfinished == nil {
		if f.student != "" && !latest.session.IsEmpty() {
			r.Notes = append(r.Notes, fmt.Sprintf("Your finished attempt stays in %s. This is a new one, with a file of its own.", name))
		}
		return r, nil
	}
	if latest.readErr != nil {
		r.Notes = append(r.Notes, fmt.Sprintf("warning: only the beginning of a damaged file is resumed: %v", latest.readErr))
	} else {
		unlock, ok := files.TryLock(latest.path)
		if !ok {
			return r, fmt.Errorf("%s is in use by ksim in another terminal; go on there, or close that terminal and try again", name)
		}
		f.Path = latest.path
		f.saved = latest.session
		f.text = latest.text
		f.unlock = unlock
	}
	r.Session = latest.session
	r.From = latest.path
	return r, nil
}

// UnfinishedDrills returns the names of the drills that Resume would continue for a student, who may be "". The one
// that was worked on last comes first.
func UnfinishedDrills(student string) []string {
	var names []string
	for _, a := range unfinishedAttempts(student) {
		names = append(names, a.session.Drill)
	}
	return names
}

// UnfinishedSeed returns the seed with which Resume would continue the named drill or exam for a learner without an ID.
func UnfinishedSeed(name string) (seed uint64, found bool) {
	for _, a := range unfinishedAttempts("") {
		if a.session.Drill == name {
			return *a.session.Seed, true
		}
	}
	return 0, false
}

// unfinishedAttempts returns a student's attempts that can be resumed, one for each drill and seed, the latest first.
func unfinishedAttempts(student string) []*savedAttempt {
	var found []*savedAttempt
	for _, folder := range []string{".", fallbackDrillFolder()} {
		paths, _ := filepath.Glob(filepath.Join(folder, "*.yaml")) // An invalid pattern matches nothing.
		for _, path := range paths {
			text, err := files.Read(path, source.MaxFileBytes)
			if err != nil || !bytes.Contains(text, []byte("\nunfinished:")) {
				continue
			}
			saved := readAttempt(numberedFile{path: path}).session
			if saved == nil || saved.Seed == nil {
				continue
			}
			latest, _ := NewDrillFile(saved.Drill, student, *saved.Seed).latestAttempt()
			isKnown := func(a *savedAttempt) bool { return a.path == latest.path }
			if latest != nil && latest.session.Unfinished != nil && !slices.ContainsFunc(found, isKnown) {
				found = append(found, latest)
			}
		}
	}
	slices.SortStableFunc(found, func(a, b *savedAttempt) int { return b.info.ModTime().Compare(a.info.ModTime()) })
	return found
}

// Write saves the session, and returns a warning or note for the user, or "". An empty session is not saved if an earlier attempt has
// commands. If the current folder is not writable, the file is saved in fallbackDrillFolder.
func (f *DrillFile) Write(typed *drill.SavedSession) (message string) {
	text, err := typed.Save()
	must(err)
	f.EarlierPath = ""
	replacesUndoneCommands := f.AfterUndo && f.Path != "" && f.saved.Unfinished != nil
	if typed.IsEmpty() && !replacesUndoneCommands {
		f.EarlierPath = f.attemptWithCommands()
	}
	if f.EarlierPath != "" && typed.Unfinished == nil {
		return fmt.Sprintf("This session has no commands, so it is not saved. Your earlier one is still in %s.",
			printable.ShellQuote(f.EarlierPath))
	}
	if f.EarlierPath != "" || bytes.Equal(text, f.text) && f.checkUnchanged() == nil {
		return ""
	}
	reasonBefore := f.CurrentDirError
	if f.Path != "" && f.saved.Unfinished != nil {
		err := f.replace(text)
		if err == nil {
			f.recordWrite(typed, text)
			return ""
		}
		message = fmt.Sprintf("%s cannot be updated: %s. ", printable.ShellQuote(f.Path), files.ErrorTextWithoutPath(err))
	}
	f.create(text, typed.Unfinished == nil)
	f.recordWrite(typed, text)
	switch {
	case f.Path == "" && f.CurrentDirError != reasonBefore:
		return fmt.Sprintf("warning: %sYour commands cannot be saved: %s", message, f.CurrentDirError)
	case f.Path == "":
		return "" // An earlier call has already returned this warning.
	case f.CurrentDirError != "":
		message = fmt.Sprintf("This folder cannot be written: %s. ", f.CurrentDirError)
	case message == "":
		return ""
	}
	return fmt.Sprintf("%sYour commands are saved in %s.", message, printable.ShellQuote(f.Path))
}

// attemptWithCommands returns the file of the learner's latest session that is not empty, or "".
func (f *DrillFile) attemptWithCommands() string {
	if f.Path != "" && !f.saved.IsEmpty() {
		return f.Path
	}
	if f.KeepEmpty {
		return ""
	}
	for _, a := range f.attempts(".") {
		if f.isByLearner(a.session) && !a.session.IsEmpty() {
			return a.path
		}
	}
	return ""
}

// checkUnchanged returns an error unless the file still holds what was last written to it.
func (f *DrillFile) checkUnchanged() error {
	onDisk, err := os.ReadFile(f.Path)
	if err != nil {
		return err
	}
	if !bytes.Equal(onDisk, f.text) {
		return errors.New("another program has changed it")
	}
	return nil
}

// replace overwrites the file. It fails if another process has changed the file since the last write.
func (f *DrillFile) replace(text []byte) error {
	if err := f.checkUnchanged(); err != nil {
		return err
	}
	return files.Replace(f.Path, text)
}

// create writes a new file in the current folder, or else in the fallback folder. If both fail, Path is "".
func (f *DrillFile) create(text []byte, isFinished bool) {
	var err error
	f.CurrentDirError = ""
	f.Path, err = f.createIn(".", text, isFinished)
	if err != nil {
		f.CurrentDirError = files.ErrorTextWithoutPath(err)
		f.Path, _ = f.createIn(fallbackDrillFolder(), text, isFinished) // If this fails too, only the error for the current directory is reported.
	}
}

// createIn writes a file whose number is higher than that of any other attempt in the folder. A finished session that
// equals the last attempt is not written twice.
func (f *DrillFile) createIn(folder string, text []byte, isFinished bool) (string, error) {
	number := 1
	if others := f.numberedFiles(folder); len(others) > 0 {
		onDisk, _ := files.Read(others[0].path, source.MaxFileBytes) // A file that cannot be read counts as different.
		if isFinished && bytes.Equal(onDisk, text) {
			return others[0].path, nil
		}
		number = others[0].number + 1
	}
	writeNew := files.WriteNew
	if f.isPrivate {
		writeNew = files.WriteNewPrivate
	}
	for ; ; number++ {
		path := filepath.Join(folder, f.stem()+".yaml")
		if number > 1 {
			path = filepath.Join(folder, fmt.Sprintf("%s-%d.yaml", f.stem(), number))
		}
		err := writeNew(path, text)
		if err == nil {
			return path, nil
		}
		if !errors.Is(err, fs.ErrExist) {
			return "", err
		}
	}
}

// recordWrite remembers the session and the bytes that were last saved. It keeps the file locked if the drill is unfinished.
func (f *DrillFile) recordWrite(typed *drill.SavedSession, text []byte) {
	f.Close()
	f.saved = typed
	f.text = text
	if f.Path == "" {
		f.text = nil
	} else if typed.Unfinished != nil {
		f.unlock, _ = files.TryLock(f.Path) // Failing to lock is safe: replace detects changes made by another process.
	}
}

// Close releases the file, so that another process can resume it.
func (f *DrillFile) Close() {
	if f.unlock != nil {
		f.unlock()
		f.unlock = nil
	}
}

// SubmissionInstructions tells the learner which file to hand in.
func (f *DrillFile) SubmissionInstructions() string {
	switch {
	case f.EarlierPath != "":
		return "You typed no command this time. Your earlier session is in " + printable.ShellQuote(f.EarlierPath) + "."
	case f.Path == "":
		return "Your commands cannot be saved here: " + f.CurrentDirError
	}
	return "You are done. Hand in the file " + printable.ShellQuote(f.Path) + "."
}
