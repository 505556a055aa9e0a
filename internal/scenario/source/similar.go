package source

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Candidate is something that a mistyped name may have meant.
type Candidate struct {
	Name  string
	Title string // may be empty
}

// maxSimilar is how many names Similar returns at most: as many as fit into one line.
const maxSimilar = 4

// Similar returns the few names that are most like a mistyped one, the best first. If some differ from it only by a
// typo, it returns these. Otherwise it compares the words of names and titles. Of equally good candidates, the earlier
// ones win.
func Similar(name string, candidates []Candidate) []string {
	name = strings.ToLower(name)
	scores := typoScores(name, candidates)
	if !slices.ContainsFunc(scores, func(score int) bool { return score > 0 }) {
		scores = wordScores(name, candidates)
	}
	var matches []int
	for i, score := range scores {
		if score > 0 {
			matches = append(matches, i)
		}
	}
	slices.SortStableFunc(matches, func(a, b int) int { return cmp.Compare(scores[b], scores[a]) })
	var names []string
	for _, i := range matches[:min(len(matches), maxSimilar)] {
		names = append(names, candidates[i].Name)
	}
	return names
}

// typoScores gives a point to the candidates at the smallest edit distance from the name, if that is a typo's.
func typoScores(name string, candidates []Candidate) []int {
	tooFar := min(len(name)/3, 2) + 1
	smallest := tooFar
	distances := make([]int, len(candidates))
	for i, candidate := range candidates {
		distances[i] = editDistance(name, candidate.Name, tooFar)
		smallest = min(smallest, distances[i])
	}
	scores := make([]int, len(candidates))
	for i, distance := range distances {
		if distance == smallest && distance < tooFar {
			scores[i] = 1
		}
	}
	return scores
}

// wordScores gives points for each word that a candidate shares with the name. The weights are a heuristic: a word in
// a name counts more than one in a title, and most at the same position.
func wordScores(name string, candidates []Candidate) []int {
	const samePosition, inName, inTitle = 5, 4, 3
	words := splitWords(name)
	words = words[:min(len(words), 10)] // a name from a file may be very long
	scores := make([]int, len(candidates))
	for i, candidate := range candidates {
		nameWords := splitWords(candidate.Name)
		titleWords := splitWords(candidate.Title)
		for position, word := range words {
			matches := func(other string) bool { return similarWords(word, other) }
			switch {
			case position < len(nameWords) && matches(nameWords[position]):
				scores[i] += samePosition
			case slices.ContainsFunc(nameWords, matches):
				scores[i] += inName
			case len(word) > 3 && slices.ContainsFunc(titleWords, matches):
				scores[i] += inTitle
			}
		}
	}
	return scores
}

func splitWords(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
}

// similarWords reports whether two words are equal, or long enough and differ only by an ending or a typo.
func similarWords(a, b string) bool {
	shorter := min(len(a), len(b))
	switch {
	case shorter < 4:
		return a == b
	case strings.HasPrefix(a, b) || strings.HasPrefix(b, a):
		return true
	case shorter < 5 || a[0] != b[0]: // brain is no typo for drain
		return false
	}
	distance := editDistance(a, b, 3)
	swapped := distance == 2 && sortedLetters(a) == sortedLetters(b)
	return distance < 2 || swapped
}

func sortedLetters(word string) string {
	letters := []rune(word)
	slices.Sort(letters)
	return string(letters)
}

// DidYouMean returns a hint such as ` (did you mean "a", "b" or "c"?)`, or "" if there are no names.
func DidYouMean(names []string) string {
	if len(names) == 0 {
		return ""
	}
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = strconv.Quote(name)
	}
	last := len(quoted) - 1
	list := quoted[last]
	if last > 0 {
		list = strings.Join(quoted[:last], ", ") + " or " + list
	}
	return " (did you mean " + list + "?)"
}
