package site

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"ksim/docs"
)

// writeSearchIndex writes the data that assets/search.js searches on a list page: for each scenario's name, passages of
// plain text, the most important first.
func (w *siteWriter) writeSearchIndex(list string, groups []*scenarioGroup, passagesOf searchableTextsFunc) error {
	claims, err := loadClaims()
	if err != nil {
		return err
	}
	index := map[string][]string{}
	for _, e := range entriesOf(groups) {
		passages := []string{}
		for _, passage := range passagesOf(e, claims) {
			if text := plainText(passage); text != "" && !slices.Contains(passages, text) {
				passages = append(passages, text)
			}
		}
		index[e.Name] = passages
	}
	w.files["data/search/"+list+".js"], err = encodeAsJavaScript(index)
	return err
}

// searchableTextsFunc returns the passages to put in the search index for a scenario. claims holds the numbered statements about Kubernetes
// from docs/claims.md, by number.
type searchableTextsFunc func(e *scenarioEntry, claims map[string]string) []string

// drillSearchTexts returns only a drill's task, because anything else could give the solution away.
func drillSearchTexts(e *scenarioEntry, _ map[string]string) []string {
	return strings.Split(e.Task, "\n\n")
}

// librarySearchTexts returns what a scenario teaches, and the commands, settings and kinds of objects that it uses.
func librarySearchTexts(e *scenarioEntry, claims map[string]string) []string {
	s := e.Scenario
	passages := strings.Split(e.Lesson, "\n\n")
	for _, id := range s.ClaimIDs {
		passages = append(passages, id+": "+claims[id])
	}
	for _, question := range s.Questions {
		passages = append(passages, question.Ask, question.Because)
	}
	passages = append(passages, strings.Split(e.Task, "\n\n")...)
	for _, step := range s.Steps {
		passages = append(passages, strings.Split(step.Run, "\n")...)
	}
	for _, param := range s.Params {
		passages = append(passages, "--set "+param.Name+"="+param.Value)
	}
	for _, setting := range s.SuggestedOverrides {
		passages = append(passages, "--set "+setting)
	}
	for _, component := range slices.Sorted(maps.Keys(s.Cluster.Flags)) {
		for _, flag := range s.Cluster.Flags[component] {
			passages = append(passages, component+" --"+flag.Name+"="+flag.Value)
		}
	}
	for _, manifest := range s.LoadedManifests {
		passages = append(passages, manifestTermPattern.FindAllString(manifest.Text, -1)...)
	}
	return append(passages, e.Cluster)
}

var (
	// manifestTermPattern matches the kinds in a manifest, and its field names of several words, such as tolerationSeconds.
	manifestTermPattern = regexp.MustCompile(`\bkind: \w+|\b[a-z]+(?:[A-Z][a-z]*)+:`)
	// claimPattern matches the number and the text in a row of the table in docs/claims.md.
	claimPattern = regexp.MustCompile(`(?m)^\| (C\d+) \| (.*?) \|`)
)

// loadClaims returns the statements about Kubernetes that docs/claims.md lists, keyed by their numbers, such as C12.
func loadClaims() (map[string]string, error) {
	table, err := docs.Files.ReadFile("claims.md")
	if err != nil {
		return nil, err
	}
	claims := map[string]string{}
	for _, row := range claimPattern.FindAllStringSubmatch(string(table), -1) {
		claims[row[1]] = row[2]
	}
	return claims, nil
}
