package dump

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// listPage describes one List in a dump. An API server splits a list into pages if the request has a limit. kubectl joins them, except
// with --raw.
type listPage struct {
	listID
	hasNext bool // metadata.continue is set
}

// listID holds what all pages of one list have in common.
type listID struct{ kind, resourceVersion string }

// parseListPage reads the metadata of a List in JSON.
func parseListPage(kind string, text []byte) listPage {
	var list struct {
		Metadata map[string]any `json:"metadata"`
	}
	_ = json.Unmarshal(text, &list) // The caller has already decoded the List's header.
	resourceVersion, _ := list.Metadata["resourceVersion"].(string)
	token, _ := list.Metadata["continue"].(string)
	return listPage{kind: kind, resourceVersion: resourceVersion, hasNext: token != ""}
}

// readMetadataLine reads an indented line of a List in YAML that is not part of an item.
func (p *listPage) readMetadataLine(line []byte) {
	key, value := splitKeyAndValue(line)
	switch strings.Trim(key, `"'`) {
	case "resourceVersion":
		p.resourceVersion = value
	case "continue":
		p.hasNext = !slices.Contains([]string{"", "null", "~"}, value)
	}
}

// readInlineMetadata reads an unindented line of a List in YAML, if it has the form "metadata: {KEY: VALUE, ...}".
func (p *listPage) readInlineMetadata(line []byte) {
	key, value := splitKeyAndValue(line)
	if key != "metadata" {
		return
	}
	for field := range bytes.SplitSeq(bytes.Trim([]byte(value), "{}"), []byte(",")) {
		p.readMetadataLine(field)
	}
}

// addUnfinishedLists looks for lists whose last page is missing, and adds their files to skipped as partly read.
func addUnfinishedLists(skipped []SkippedFile, chunks []*fileChunk) []SkippedFile {
	hasLastPage := map[listID]bool{}
	for _, chunk := range chunks {
		for _, page := range chunk.pages {
			// Every List that kubectl prints has the kind List and no resourceVersion, so it cannot be the last page of another one.
			if !page.hasNext && page.listID != (listID{kind: "List"}) {
				hasLastPage[page.listID] = true
			}
		}
	}
	for _, chunk := range chunks {
		for _, page := range chunk.pages {
			if page.hasNext && !hasLastPage[page.listID] && !isSkipped(skipped, chunk.file) {
				why := "the " + page.kind + " continues on a page that is missing (metadata.continue)"
				skipped = addSkippedFile(skipped, "part of "+chunk.file, why)
			}
		}
	}
	return skipped
}
