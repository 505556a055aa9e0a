package source

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// SuggestionCandidate is a valid name that SimilarNames may suggest for a mistyped one.
type SuggestionCandidate struct {
	Name  string
	Title string // optional description whose words are also matched
}

// maxSuggestions is the maximum number of names that SimilarNames returns, so that they fit on one line.
const maxSuggestions = 4

// SimilarNames returns the candidate names most similar to a mistyped name, best first. Names that differ only by a typo are
// preferred; if there are none, it matches individual words of names and titles. Ties go to the earlier candidate.
func SimilarNames(name string, candidates []SuggestionCandidate) []string {
	name = strings.ToLower(name)
	scores := typoScores(name, candidates)
	if !slices.ContainsFunc(scores, func(score int) bool { return score > 0 }) {
		scores = sharedWordScores(name, candidates)
	}
	var matches []int
	for i, score := range scores {
		if score > 0 {
			matches = append(matches, i)
		}
	}
	slices.SortStableFunc(matches, func(a, b int) int { return cmp.Compare(scores[b], scores[a]) })
	var names []string
	for _, i := range matches[:min(len(matches), maxSuggestions)] {
		names = append(names, candidates[i].Name)
	}
	return names
}

// typoScores gives one point to each candidate at the smallest edit distance from name, provided that the distance is
// small enough to be a typo.
func typoScores(name string, candidates []SuggestionCandidate) []int {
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

// sharedWordScores gives points for each word that a candidate shares with name. The weights are a heuristic: a match in the
// candidate's name counts more than one in its title, and a match at the same position counts most.
func sharedWordScores(name string, candidates []SuggestionCandidate) []int {
	const samePosition, inName, inTitle = 5, 4, 3
	words := splitWords(name)
	words = words[:min(len(words), 10)] // bound the work, since a name from a file may be very long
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

// similarWords reports whether two words are equal or, if they are long enough, differ only by a suffix or a typo.
func similarWords(a, b string) bool {
	shorter := min(len(a), len(b))
	switch {
	case shorter < 4:
		return a == b
	case strings.HasPrefix(a, b) || strings.HasPrefix(b, a):
		return true
	case shorter < 5 || a[0] != b[0]: // require the same first letter, so that "brain" does not match "drain"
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
