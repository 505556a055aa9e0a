package grading

import (
	"cmp"
	"slices"
	"strings"
)

// minCommandsForPlagiarism is how many distinct commands, excluding those in the solutions, two sessions must share to be
// reported as copies. A heuristic: if students pick the same next command a third of the time, 8 match by chance in one
// of 6500 pairs, and a class of 30 has 435 pairs.
const minCommandsForPlagiarism = 8

// Heuristic thresholds for reporting sessions that are not identical as copies. Honest students also share many commands, such as kubectl
// get nodes, so the shared commands must make up nearly all of both sessions, or most of the rare commands in one of them.
const (
	minSharedCommandPercent     = 80
	minSharedRareCommandPercent = 70
)

// normalizeCommand removes what a copier can change without understanding a command: spacing, and a comment at its end.
func normalizeCommand(command string) string {
	words := strings.Fields(command)
	comment := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "#") })
	if comment >= 0 && !strings.Contains(strings.TrimSpace(command), "\n") {
		words = words[:comment]
	}
	return strings.TrimSuffix(strings.Join(words, " "), ";")
}

// flagPlagiarism finds sessions with the same or nearly the same commands, and adds a note for the instructor if a coincidence
// is unlikely.
func flagPlagiarism(all []*submission) {
	rare := rareCommands(all)
	for i, h := range all {
		others := func(matches func(j int) bool) *submission {
			for j, other := range all {
				if !sameName(other.Student, h.Student) && matches(j) {
					return other
				}
			}
			return nil
		}
		if twin := others(func(j int) bool { return h.Typed != "" && all[j].Typed == h.Typed }); twin != nil {
			h.IdenticalToStudent = cmp.Or(h.IdenticalToStudent, twin.Student)
			if len(h.CommandsNotInSolutions) >= minCommandsForPlagiarism {
				h.copiedFrom = twin.Student
				h.addNote("the same lines as %s", twin.Student)
			}
			continue
		}
		if similar := others(func(j int) bool {
			return areNearCopies(h.CommandsNotInSolutions, all[j].CommandsNotInSolutions, rare[i], rare[j])
		}); similar != nil {
			h.copiedFrom = similar.Student
			h.IdenticalToStudent = cmp.Or(h.IdenticalToStudent, similar.Student)
			h.addNote("shares %d commands with %s, out of %d that are in no solution",
				countShared(h.CommandsNotInSolutions, similar.CommandsNotInSolutions),
				similar.Student, len(h.CommandsNotInSolutions))
		}
	}
}

// flagCopiesOfEarlierAttempts adds a note to each graded file that has the same commands as another student's superseded attempt.
func flagCopiesOfEarlierAttempts(counting, attempts []*submission) {
	for _, h := range counting {
		if h.copiedFrom != "" || len(h.CommandsNotInSolutions) < minCommandsForPlagiarism {
			continue
		}
		i := slices.IndexFunc(attempts, func(other *submission) bool { return other.Typed == h.Typed && !sameName(other.Student, h.Student) })
		if i >= 0 {
			h.copiedFrom = attempts[i].Student
			h.IdenticalToStudent = cmp.Or(h.IdenticalToStudent, h.copiedFrom)
			h.addNote("the same lines as %s, an earlier attempt of %s", attempts[i].File, h.copiedFrom)
		}
	}
}

// rareCommands returns, for each submission, the commands that appear in no solution and that few students typed: at most a quarter of the
// class or three students, whichever is more.
func rareCommands(all []*submission) [][]string {
	typedBy := map[string]int{}
	for _, h := range all {
		for _, command := range h.CommandsNotInSolutions {
			typedBy[command]++
		}
	}
	few := max(len(all)/4, 3)
	rare := make([][]string, len(all))
	for i, h := range all {
		rare[i] = slices.DeleteFunc(slices.Clone(h.CommandsNotInSolutions), func(command string) bool { return typedBy[command] > few })
	}
	return rare
}

// areNearCopies reports whether two sessions share more than chance explains. It takes the commands of each, and the rare
// ones among them.
func areNearCopies(a, b, rareA, rareB []string) bool {
	shared := countShared(a, b)
	if shared < minCommandsForPlagiarism {
		return false
	}
	if 100*shared >= minSharedCommandPercent*max(len(a), len(b)) {
		return true
	}
	shared = countShared(rareA, rareB)
	return shared >= minCommandsForPlagiarism && 100*shared >= minSharedRareCommandPercent*min(len(rareA), len(rareB))
}

// countShared returns the number of commands that are in both sorted lists.
func countShared(a, b []string) int {
	if len(a) > len(b) {
		a, b = b, a
	}
	shared := 0
	for _, command := range a {
		if _, found := slices.BinarySearch(b, command); found {
			shared++
		}
	}
	return shared
}
