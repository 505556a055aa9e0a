package grading

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/internal/report/layout"
)

// numberedFilePattern matches the numbered name of a repeated file: "ann-2" from ksim, or "ann (1)" from a browser.
var numberedFilePattern = regexp.MustCompile(`^(.+?)(?:-(\d{1,3})| ?\((\d{1,3})\))$`)

// splitAttemptNumbers splits a file name into its base and the attempt numbers appended to it.
func splitAttemptNumbers(name string) (first string, numbers []int) {
	for {
		parts := numberedFilePattern.FindStringSubmatch(name)
		if parts == nil {
			return name, numbers
		}
		n, _ := strconv.Atoi(parts[2] + parts[3]) // the pattern guarantees digits
		name, numbers = parts[1], slices.Insert(numbers, 0, n)
	}
}

// fileKind ranks a student's files. A file of a higher kind is graded in preference to one of a lower kind, regardless of their names.
type fileKind int

const (
	kindUngradable fileKind = iota
	kindEmpty               // a file without any cluster commands
	kindText                // a text file in which some line is a command, such as a student's notes
	kindScript
	kindSession
)

func (s *submission) kind() fileKind {
	switch {
	case s.Error != "":
		return kindUngradable
	case s.IsEmpty:
		return kindEmpty
	case !s.IsScript:
		return kindSession
	case slices.Contains([]string{".sh", ".bash"}, strings.ToLower(filepath.Ext(s.File))):
		return kindScript
	}
	return kindText
}

var digitsPattern = regexp.MustCompile(`\d+`)

// compareNumbered compares two names that differ only in their numbers, such as attempt-9 and attempt-10. It returns 0 for others.
func compareNumbered(a, b string) int {
	if !slices.Equal(digitsPattern.Split(a, -1), digitsPattern.Split(b, -1)) {
		return 0
	}
	return slices.CompareFunc(digitsPattern.FindAllString(a, -1), digitsPattern.FindAllString(b, -1), func(x, y string) int {
		x, y = strings.TrimLeft(x, "0"), strings.TrimLeft(y, "0")
		return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y))
	})
}

// The times of submission that Blackboard and Brightspace put into names, such as 2026-12-01-09-00-00 and Dec 1, 2026 900 AM.
var (
	blackboardTimePattern  = regexp.MustCompile(`_attempt_(\d{4}(?:-\d\d){5})`)
	brightspaceTimePattern = regexp.MustCompile(`\d+-\d+ - .+? - (\w{3} \d{1,2}, \d{4} \d{1,2})(\d\d [AP]M)`)
)

// submissionTime returns when the platform received a file, according to its path. ok is false if the path does not say.
func (s *submission) submissionTime() (t time.Time, ok bool) {
	if groups := blackboardTimePattern.FindStringSubmatch(s.File); groups != nil {
		t, err := time.Parse("2006-01-02-15-04-05", groups[1])
		return t, err == nil
	}
	if groups := brightspaceTimePattern.FindStringSubmatch(s.File); groups != nil {
		t, err := time.Parse("Jan 2, 2006 3:04 PM", groups[1]+":"+groups[2])
		return t, err == nil
	}
	return time.Time{}, false
}

// compareAttempts returns a positive number if a should be graded rather than b, a negative one for the opposite, and 0 if their kinds and
// paths do not decide. Among files of one kind, the platform's time decides, then the folders, and then the file names.
func compareAttempts(a, b *submission) int {
	return cmp.Or(cmp.Compare(a.kind(), b.kind()), compareSubmissionTimes(a, b), compareFolders(a, b), compareFileNames(a, b))
}

func compareSubmissionTimes(a, b *submission) int {
	timeA, hasA := a.submissionTime()
	timeB, hasB := b.submissionTime()
	if !hasA || !hasB {
		return 0
	}
	return timeA.Compare(timeB)
}

// compareFolders orders two files by the numbers in the names of their folders.
func compareFolders(a, b *submission) int {
	for i := range min(len(a.pathParts), len(b.pathParts)) - 1 {
		// Names with several numbers, such as 12-18-2026, have no certain order.
		if order := compareNumbered(a.pathParts[i], b.pathParts[i]); order != 0 && len(digitsPattern.FindAllString(a.pathParts[i], -1)) == 1 {
			return order
		}
	}
	return 0
}

func compareFileNames(a, b *submission) int {
	nameA := strings.TrimSuffix(filepath.Base(a.File), filepath.Ext(a.File))
	nameB := strings.TrimSuffix(filepath.Base(b.File), filepath.Ext(b.File))
	_, attemptsA := splitAttemptNumbers(nameA)
	_, attemptsB := splitAttemptNumbers(nameB)
	return cmp.Or(slices.Compare(attemptsA, attemptsB), compareNumbered(nameA, nameB))
}

// attemptOrderWarning returns a clause that warns if last may not be the student's latest attempt, or "" if the order is certain or does
// not affect the score.
func attemptOrderWarning(last *submission, files []*submission) string {
	for _, other := range files {
		switch {
		case other == last || other.kind() != last.kind() || other.Score == last.Score || compareSubmissionTimes(last, other) != 0:
		case other.folderArgPosition > last.folderArgPosition && last.folderArgPosition > 0:
			return ", by its number, although another is in a later folder; remove the one that should not count"
		case other.folderArgPosition == last.folderArgPosition && compareAttempts(last, other) == 0:
			return ", although the names do not show which is the last"
		}
	}
	return ""
}

// lastAttempt returns the file that determines a student's grade. Ties go to the later file in the list.
func lastAttempt(files []*submission) *submission {
	last := files[0]
	for _, h := range files[1:] {
		if compareAttempts(h, last) >= 0 {
			last = h
		}
	}
	return last
}

// hasSameAuthor reports whether two files are by the same student. Files in different folders are not, unless the class
// list identifies both. This keeps a student from replacing a classmate's submission with a file in their own folder.
func (s *submission) hasSameAuthor(other *submission) bool {
	return sameName(s.Student, other.Student) && s.ID == other.ID && s.folder == other.folder
}

// groupByAuthor returns the files of each student.
func groupByAuthor(all []*submission) (students [][]*submission) {
	for _, h := range all {
		i := slices.IndexFunc(students, func(files []*submission) bool { return h.hasSameAuthor(files[0]) })
		if i < 0 {
			i, students = len(students), append(students, nil)
		}
		students[i] = append(students[i], h)
	}
	return students
}

// latestPerStudent returns each student's last submission, with a note that lists the others.
func latestPerStudent(all []*submission) (last []*submission) {
	for _, files := range groupByAuthor(all) {
		h := lastAttempt(files)
		var others []string
		for _, other := range files {
			if other != h {
				result := cmp.Or(other.Error, fmt.Sprintf("%d of %d points", other.Score, other.Max))
				if other.MismatchedSessionAuthor != "" {
					result += ", typed by " + other.MismatchedSessionAuthor
				}
				others = append(others, fmt.Sprintf("%s (%s)", other.File, result))
			}
		}
		if len(others) > 0 {
			h.addNote("also submitted %s; only %s counts%s", layout.JoinTruncatedList(others, 5), h.File, attemptOrderWarning(h, files))
		}
		last = append(last, h)
	}
	return last
}

// submissionExtensions lists the extensions of files that students submit: sessions, scripts, and text files sent by
// mistake.
var submissionExtensions = []string{"", ".yaml", ".yml", ".txt", ".sh", ".bash"}

func (s *submission) hasSubmissionExtension() bool {
	return slices.Contains(submissionExtensions, strings.ToLower(filepath.Ext(s.File)))
}

// separateNonSubmissions separates submissions from other files in the same folders, such as the instructor's drill or
// class list, or files from the platform or operating system. If no submissions remain, it treats all files as
// submissions.
func separateNonSubmissions(all []*submission) (handedIn []*submission, others []string) {
	for _, h := range all {
		foreign := h.Error != "" && !h.ReplayFailed && len(h.candidateStudents) == 0 &&
			(sameName(h.inferredSubmitter, h.Scenario) || !h.hasSubmissionExtension())
		if foreign || h.NotASession && slices.ContainsFunc(all, func(o *submission) bool { return !o.NotASession && o.hasSameAuthor(h) }) {
			others = append(others, h.File)
		} else {
			handedIn = append(handedIn, h)
		}
	}
	if len(handedIn) == 0 {
		return all, nil
	}
	return handedIn, others
}
