package scenario

import (
	"fmt"
	"slices"
	"strings"

	"ksim/internal/scenario/source"
)

// Matches reports whether each word of the query occurs in the name, title, theme or lesson. Case is ignored.
func (s *Summary) Matches(query string) bool {
	text := strings.ToLower(strings.Join([]string{s.Name, s.Title, s.Theme, s.Lesson}, "\n"))
	for word := range strings.FieldsSeq(strings.ToLower(query)) {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}

// UnknownScenarioError returns the error for a name that matches no built-in scenario. The message suggests similar names.
func UnknownScenarioError(name string) error {
	return fmt.Errorf("unknown scenario %q%s; ksim list --all shows all", name, SuggestScenarios(name))
}

// SuggestScenarios returns a "did you mean" hint with the built-in scenarios most similar to name, or "" if there are
// none.
func SuggestScenarios(name string) string {
	return suggestBuiltins(name, func(Summary) bool { return true })
}

// SuggestDrills is like SuggestScenarios but considers only drills.
func SuggestDrills(name string) string {
	return suggestBuiltins(name, func(s Summary) bool { return s.Drill })
}

func suggestBuiltins(name string, wanted func(Summary) bool) string {
	all, err := Summaries()
	if err != nil {
		return "" // the hint is optional
	}
	// Put the guide's scenarios first so that they win ties.
	var inGuide []string
	for _, chapter := range GuideChapters() {
		inGuide = append(inGuide, chapter.Scenarios()...)
	}
	rank := func(s Summary) int {
		if i := slices.Index(inGuide, s.Name); i >= 0 {
			return i
		}
		return len(inGuide)
	}
	slices.SortStableFunc(all, func(a, b Summary) int { return rank(a) - rank(b) })

	var candidates []source.SuggestionCandidate
	for _, s := range all {
		if wanted(s) {
			candidates = append(candidates, source.SuggestionCandidate{Name: s.Name, Title: s.Title})
		}
	}
	return source.DidYouMean(source.SimilarNames(name, candidates))
}

// SuggestTopologies returns a "did you mean" hint with the built-in topologies most similar to name, or "" if there are
// none.
func SuggestTopologies(name string) string {
	var candidates []source.SuggestionCandidate
	for _, topology := range TopologyNames() {
		candidates = append(candidates, source.SuggestionCandidate{Name: topology})
	}
	return source.DidYouMean(source.SimilarNames(name, candidates))
}
