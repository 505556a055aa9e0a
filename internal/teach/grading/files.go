package grading

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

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

// sortKey orders a student's files so that the one that counts comes last: gradable files sort after the others, and
// those with commands after empty ones. The attempt number decides among equals.
func (h *submission) sortKey() []int {
	_, numbers := splitAttemptNumbers(strings.TrimSuffix(filepath.Base(h.File), filepath.Ext(h.File)))
	if h.Error != "" {
		return append([]int{0}, numbers...)
	}
	if h.IsEmpty {
		return append([]int{1}, numbers...)
	}
	return append([]int{2}, numbers...)
}

// hasSameAuthor reports whether two files are by the same student. Files in different folders are not, unless the class
// list identifies both. This keeps a student from replacing a classmate's submission with a file in their own folder.
func (h *submission) hasSameAuthor(other *submission) bool {
	return sameName(h.Student, other.Student) && h.ID == other.ID && h.folder == other.folder
}

// latestPerStudent returns each student's last submission, with a note that lists the others.
func latestPerStudent(all []*submission) (last []*submission) {
	var students [][]*submission
	for _, h := range all {
		i := slices.IndexFunc(students, func(files []*submission) bool { return h.hasSameAuthor(files[0]) })
		if i < 0 {
			i, students = len(students), append(students, nil)
		}
		students[i] = append(students[i], h)
	}
	for _, files := range students {
		slices.SortStableFunc(files, func(a, b *submission) int { return slices.Compare(a.sortKey(), b.sortKey()) })
		h, others := files[len(files)-1], []string{}
		for _, other := range files[:len(files)-1] {
			result := other.Error
			if result == "" {
				result = fmt.Sprintf("%d of %d points", other.Score, other.Max)
			}
			others = append(others, fmt.Sprintf("%s (%s)", other.File, result))
		}
		if len(others) > 0 {
			h.addNote("also submitted %s; only %s counts", layout.JoinTruncatedList(others, 5), h.File)
		}
		last = append(last, h)
	}
	return last
}

// submissionExtensions lists the extensions of files that students submit: sessions, scripts, and text files sent by
// mistake.
var submissionExtensions = []string{"", ".yaml", ".yml", ".txt", ".sh", ".bash"}

// separateNonSubmissions separates submissions from other files in the same folders, such as the instructor's drill or
// class list, or files from the platform or operating system. If no submissions remain, it treats all files as
// submissions.
func separateNonSubmissions(all []*submission) (handedIn []*submission, others []string) {
	for _, h := range all {
		foreign := h.Error != "" && !h.ReplayFailed && len(h.candidateStudents) == 0 &&
			(sameName(h.inferredSubmitter, h.Scenario) || !slices.Contains(submissionExtensions, strings.ToLower(filepath.Ext(h.File))))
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
