package dump

import (
	"errors"
	"slices"

	kjson "sigs.k8s.io/json"
)

// listPage describes one List in a dump. An API server splits a list into pages if the request has a limit. kubectl joins them, except
// with --raw.
type listPage struct {
	listID
	hasNext bool // metadata.continue is set
}

// listID holds what all pages of one list have in common.
type listID struct{ kind, resourceVersion string }

// parseListPage reads the metadata of a List in JSON. It returns an error if the List has "items" twice, because only the second would be read.
func parseListPage(kind string, text []byte) (listPage, error) {
	var list struct {
		Metadata map[string]any `json:"metadata"`
		Items    []struct{}     `json:"items"`
	}
	// Invalid items are reported when they are read.
	repeatedKeys, _ := kjson.UnmarshalStrict(text, &list, kjson.DisallowDuplicateFields)
	isItems := func(err error) bool {
		var repeated kjson.FieldError
		return errors.As(err, &repeated) && repeated.FieldPath() == "items"
	}
	if slices.ContainsFunc(repeatedKeys, isItems) {
		return listPage{}, errors.New("items is given twice; want one list of items")
	}
	resourceVersion, _ := list.Metadata["resourceVersion"].(string)
	token, _ := list.Metadata["continue"].(string)
	return listPage{listID: listID{kind: kind, resourceVersion: resourceVersion}, hasNext: token != ""}, nil
}

// readMetadataLine reads an indented line of a List in YAML that is not part of an item.
func (p *listPage) readMetadataLine(line []byte) {
	key, value := splitKeyAndValue(line)
	switch key {
	case "resourceVersion":
		p.resourceVersion = value
	case "continue":
		p.hasNext = !slices.Contains([]string{"", "null", "~"}, value)
	}
}

// addUnfinishedLists looks for lists whose last page is missing, and adds their files to skipped as partly read.
func addUnfinishedLists(skipped []SkippedFile, chunks []*fileChunk) []SkippedFile {
	hasLastPage := map[listID]bool{}
	for _, chunk := range chunks {
		for _, page := range chunk.pages {
			if !page.hasNext {
				hasLastPage[page.listID] = true
			}
		}
	}
	for _, chunk := range chunks {
		for _, page := range chunk.pages {
			if !hasLastPage[page.listID] && !isSkipped(skipped, chunk.file) {
				why := "the " + page.kind + " continues on a page that is missing (metadata.continue)"
				skipped = addSkippedFile(skipped, "part of "+chunk.file, why)
			}
		}
	}
	return skipped
}
