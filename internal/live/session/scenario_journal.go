package session

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

const (
	// unfinishedSessionPrefix begins the first line of a journal whose session has not ended cleanly. The rest of the line is the
	// command that continues the session.
	unfinishedSessionPrefix = "# This session has not ended. To continue it: "
	// JournalRetentionDays is how long the journal of a scenario is kept. A heuristic: longer than a holiday.
	JournalRetentionDays = 30
)

// journalNamePattern matches the files of a journal. Its groups are the scenario's name and the extension.
var journalNamePattern = regexp.MustCompile(`^(.+)-\d{8}-\d{6}\.\d{6}(\.yaml|\.clients\.jsonl)$`)

// ScenarioJournal autosaves a session that is not a drill, as a scenario that replays it. The file is in the user's cache directory,
// because the user has not asked for it. Every session has a file of its own.
type ScenarioJournal struct {
	session    *Session
	subcommand string // the command of ksim that continues the session, such as "serve"
	path       string
	written    bool   // the file exists
	failed     bool   // the last write failed, and the user has been told
	unlock     func() // releases the lock on the file
}

// NewScenarioJournal returns a journal for a session of a subcommand of ksim, such as "shell". It writes nothing yet, but deletes
// journals that have expired.
func NewScenarioJournal(s *Session, subcommand string) *ScenarioJournal {
	folder := privateFolder("journals")
	name := scenario.FileStem(s.Scenario.Name) + time.Now().UTC().Format("-20060102-150405.000000") + ".yaml"
	j := &ScenarioJournal{session: s, subcommand: subcommand, path: filepath.Join(folder, name), unlock: func() {}}
	if folder != os.TempDir() { // Never delete from the temporary directory, which is shared with other programs.
		j.deleteExpired()
	}
	return j
}

// journalsInFolder returns the files of all journals in the same folder. Those of one scenario are in chronological order.
func (j *ScenarioJournal) journalsInFolder() []os.DirEntry {
	entries, _ := os.ReadDir(filepath.Dir(j.path)) // A folder that cannot be read has no journals.
	return slices.DeleteFunc(entries, func(entry os.DirEntry) bool { return !journalNamePattern.MatchString(entry.Name()) })
}

func (j *ScenarioJournal) deleteExpired() {
	for _, entry := range j.journalsInFolder() {
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > JournalRetentionDays*24*time.Hour {
			_ = os.Remove(filepath.Join(filepath.Dir(j.path), entry.Name())) // If this fails, the next session tries again.
		}
	}
}

// UnfinishedSessionCommand returns the command that continues the previous session of the same scenario, if that did not end cleanly and is
// not running elsewhere. Otherwise it returns "".
func (j *ScenarioJournal) UnfinishedSessionCommand() string {
	for _, entry := range slices.Backward(j.journalsInFolder()) {
		parts := journalNamePattern.FindStringSubmatch(entry.Name())
		if parts[1] != scenario.FileStem(j.session.Scenario.Name) || parts[2] != ".yaml" {
			continue
		}
		path := filepath.Join(filepath.Dir(j.path), entry.Name())
		unlock, isFree := files.TryLock(path)
		unlock()
		if !isFree {
			continue
		}
		text, _ := files.Read(path, source.MaxFileBytes) // An unreadable journal cannot be resumed, so the error is ignored.
		firstLine, _, _ := bytes.Cut(text, []byte("\n"))
		if command, isCutOff := strings.CutPrefix(string(firstLine), unfinishedSessionPrefix); isCutOff {
			return printable.EscapeLine(command)
		}
		break
	}
	return ""
}

// Write saves the session so far.
func (j *ScenarioJournal) Write() {
	s := j.session
	command := fmt.Sprintf("%s@%s", s.commandOnScenarioFile(j.subcommand, j.path), s.Now().Truncate(time.Millisecond)+time.Millisecond)
	j.writeWithHeader(unfinishedSessionPrefix + printable.EscapeLine(command) + "\n")
}

func (j *ScenarioJournal) writeWithHeader(header string) {
	err := j.session.saveUsing(j.path, func(path string, text []byte) error {
		if path == j.path { // Only the scenario file gets the header, not the separate recording of real clients.
			text = append([]byte(header), text...)
		}
		return j.session.replaceFile(path, text)
	})
	if err != nil && !j.failed {
		j.session.AddMessage(fmt.Sprintf("warning: the journal of this session cannot be written: %v", err))
	}
	j.failed = err != nil
	j.written = j.written || err == nil
	j.unlock()
	j.unlock, _ = files.TryLock(j.path) // The result can be ignored, because no other process writes this file.
}

// Close saves the session one last time and returns the file's path, or "" if nothing was written. If isCutOff is set, the session stays
// marked as unfinished, so that UnfinishedSessionCommand offers to resume it.
func (j *ScenarioJournal) Close(isCutOff bool) string {
	if !j.written && !j.session.UserIntervened() {
		return ""
	}
	switch {
	case len(j.session.Actions) == 0: // All actions were undone, so keep the last saved content.
		if !isCutOff {
			j.markAsEnded()
		}
	case isCutOff:
		j.Write()
	default:
		j.writeWithHeader("")
	}
	j.unlock()
	if !j.written {
		return ""
	}
	return j.path
}

// markAsEnded removes the header that marks the journal's session as unfinished.
func (j *ScenarioJournal) markAsEnded() {
	text, err := files.Read(j.path, source.MaxFileBytes)
	if err != nil || !bytes.HasPrefix(text, []byte(unfinishedSessionPrefix)) {
		return
	}
	_, rest, _ := bytes.Cut(text, []byte("\n"))
	_ = files.ReplacePrivate(j.path, rest) // If this fails, the only harm is that ksim later offers to resume a finished session.
}

// IsRewritableFile reports whether path names a file that can be written again and again, unlike a pipe or a terminal.
func IsRewritableFile(path string) bool {
	info, err := os.Stat(path)
	return path != "" && (err != nil || info.Mode().IsRegular())
}

// IsSavedSessionWithInput reports whether a file is a saved session with commands or with requests of real clients.
func IsSavedSessionWithInput(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	text, _ := files.Read(path, source.MaxFileBytes) // An unreadable file does not count as a saved session.
	has := func(key string) bool { return bytes.Contains(text, []byte("\n"+key+":")) }
	return scenario.IsSavedSession(text) && (has("steps") || has("clients") || has("typed") || has("drills"))
}
