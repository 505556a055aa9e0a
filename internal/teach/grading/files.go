package grading

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ksim/internal/report/layout"
)

// repeated matches the name of another file of the same kind: ann-2 as ksim writes it, "ann (1)" as browsers do.
var repeated = regexp.MustCompile(`^(.+?)(?:-(\d{1,3})| ?\((\d{1,3})\))$`)

// tries returns the name of a file without the numbers that were added to it, and these.
func tries(name string) (first string, numbers []int) {
	for {
		parts := repeated.FindStringSubmatch(name)
		if parts == nil {
			return name, numbers
		}
		n, _ := strconv.Atoi(parts[2] + parts[3]) // it is a number
		name, numbers = parts[1], slices.Insert(numbers, 0, n)
	}
}

// order says which of a student's files is the last: one that can be graded comes after others, then the numbers in the
// names count.
func (h *submission) order() []int {
	_, numbers := tries(strings.TrimSuffix(filepath.Base(h.File), filepath.Ext(h.File)))
	if h.Error != "" {
		return append([]int{0}, numbers...)
	}
	return append([]int{1}, numbers...)
}

// isBy reports whether two files are by the same student. Files in different folders are not, unless the class list
// knows whose these are: whoever puts another one's file into their own folder must not replace it.
func (h *submission) isBy(other *submission) bool {
	return alike(h.Student, other.Student) && h.ID == other.ID && h.folder == other.folder
}

// latest returns a submission for each student, the last one, and notes the others there.
func latest(all []*submission) (last []*submission) {
	var students [][]*submission
	for _, h := range all {
		i := slices.IndexFunc(students, func(files []*submission) bool { return h.isBy(files[0]) })
		if i < 0 {
			i, students = len(students), append(students, nil)
		}
		students[i] = append(students[i], h)
	}
	for _, files := range students {
		slices.SortStableFunc(files, func(a, b *submission) int { return slices.Compare(a.order(), b.order()) })
		h, others := files[len(files)-1], []string{}
		for _, other := range files[:len(files)-1] {
			result := other.Error
			if result == "" {
				result = fmt.Sprintf("%d of %d points", other.Score, other.Max)
			}
			others = append(others, fmt.Sprintf("%s (%s)", other.File, result))
		}
		if len(others) > 0 {
			h.doubt("also handed in %s; only %s counts", layout.Some(others, 5), h.File)
		}
		last = append(last, h)
	}
	return last
}

// endings are those of files that students hand in: sessions, scripts, and texts by mistake.
var endings = []string{"", ".yaml", ".yml", ".txt", ".sh", ".bash"}

// sorted tells what was handed in from other files that lie in the same folders: of the teacher (the drill, a list), of
// the platform, of an operating system. If there is nothing else, it takes these for what was handed in.
func sorted(all []*submission) (handedIn []*submission, others []string) {
	for _, h := range all {
		foreign := h.Error != "" && !h.Failed && len(h.fits) == 0 &&
			(alike(h.owner, h.Scenario) || !slices.Contains(endings, strings.ToLower(filepath.Ext(h.File))))
		if foreign || h.Strange && slices.ContainsFunc(all, func(o *submission) bool { return !o.Strange && o.isBy(h) }) {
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

// enough is how many different commands two sessions must have in common to be told, besides those of the solutions.
// chosen: if students choose the same next command every third time, 8 are the same by chance in one of 6500 pairs, and
// a class of 30 has 435.
const enough = 8

// sameLines finds sessions that are the same, typed line for typed line. The teacher is told if that can hardly be
// chance.
func sameLines(all []*submission) {
	for _, h := range all {
		i := slices.IndexFunc(all, func(o *submission) bool { return o.Typed == h.Typed && !alike(o.Student, h.Student) })
		if i < 0 || h.Typed == "" {
			continue
		}
		h.SameAs = cmp.Or(h.SameAs, all[i].Student)
		if h.Own >= enough {
			h.copied = all[i].Student
			h.doubt("the same lines as %s", h.copied)
		}
	}
}
