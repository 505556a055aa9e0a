package dump

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"unicode"

	yamlv3 "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"
)

var leadingCommentsPattern = regexp.MustCompile(`\A(\s*#.*\n)+`)

// WithoutLeadingComments blanks out the comment lines at the start of a text, which people also put before JSON. Line numbers
// are preserved.
func WithoutLeadingComments(text []byte) []byte {
	comments := leadingCommentsPattern.Find(text)
	if comments == nil {
		return text
	}
	return append(bytes.Repeat([]byte("\n"), bytes.Count(comments, []byte("\n"))), text[len(comments):]...)
}

// YAMLToJSON converts one YAML document. Unlike the library, it returns an error if another document or object follows, or if
// one item of a list overwrites another.
func YAMLToJSON(text []byte) ([]byte, error) {
	encoded, strictErr := yaml.YAMLToJSONStrict(text)
	if strictErr != nil { // Other keys may be given twice, as Helm charts often do.
		var err error
		if encoded, err = yaml.YAMLToJSON(text); err != nil {
			return nil, cmp.Or(findMessageBeforeJSON(text), err)
		}
	}
	inBraces := bytes.HasPrefix(bytes.TrimSpace(WithoutLeadingComments(text)), []byte("{"))
	if err := checkSingleDocument(text, inBraces); err != nil {
		return nil, err
	}
	if err := findMergedItems(text, strictErr); err != nil {
		return nil, err
	}
	if !inBraces {
		return encoded, nil
	}
	decoder := yamlv3.NewDecoder(bytes.NewReader(text))
	for {
		err := decoder.Decode(new(yamlv3.Node))
		if errors.Is(err, io.EOF) {
			return encoded, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// messageBeforeJSONPattern matches messages of kubectl that are followed by a JSON object. Its group is the first message.
var messageBeforeJSONPattern = regexp.MustCompile(`\A((?:Warning: |[Ee]rror[: ]|[IWE]\d{4} ).*)\n(?:\w.*\n)*\{\s*"`)

// findMessageBeforeJSON returns an error if a text is JSON after a message, which makes it look like broken YAML. The error has the YAML
// library's format.
func findMessageBeforeJSON(text []byte) error {
	found := messageBeforeJSONPattern.FindSubmatch(text)
	if found == nil {
		return nil
	}
	return fmt.Errorf("yaml: line 1: the JSON begins with the message %q; want only kubectl's standard output, without 2>&1",
		bytes.TrimSpace(found[1]))
}

// repeatedTypeKeyPattern matches the YAML library's complaint about a second apiVersion or kind in a mapping.
var repeatedTypeKeyPattern = regexp.MustCompile(`line (\d+): key "(apiVersion|kind)" already set`)

// findMergedItems returns an error if two objects in a list have become one mapping, because the second has lost its dash. strictErr is the
// result of parsing the text strictly. The error has the library's format.
func findMergedItems(text []byte, strictErr error) error {
	if strictErr == nil || bytes.Contains(text, []byte("<<:")) { // The library also complains about keys that override merged ones.
		return nil
	}
	repeated := repeatedTypeKeyPattern.FindAllStringSubmatch(strictErr.Error(), -1)
	for _, other := range repeated {
		if first := repeated[0]; other[2] != first[2] {
			return fmt.Errorf("yaml: line %s: apiVersion and kind are given twice; want a dash before each item of a list", first[1])
		}
	}
	return nil
}

// checkSingleDocument returns an error if the YAML library would drop a part of a text: a document that does not follow a plain
// "---" line, or the first of two objects that nothing separates. The error has the library's format.
func checkSingleDocument(text []byte, inBraces bool) error {
	var number, apiVersions, kinds, secondObjectLine int
	var hasContent, hasEnded bool
	for line := range bytes.Lines(text) {
		number++
		content := bytes.TrimSpace(line)
		switch {
		case len(content) == 0 || content[0] == '#' || line[0] == '%':
			continue
		case startsWithMarker(line, "..."):
			hasEnded = true
		case hasContent && startsWithMarker(line, "---"):
			return fmt.Errorf("yaml: line %d: invalid document separator; want only a comment after ---, and the document on the next line",
				number)
		case hasEnded:
			return fmt.Errorf("yaml: line %d: text follows the end of the document; want a line with --- before it", number)
		case bytes.HasPrefix(line, []byte("apiVersion:")):
			apiVersions++
		case bytes.HasPrefix(line, []byte("kind:")):
			kinds++
		}
		hasContent = true
		if secondObjectLine == 0 && max(apiVersions, kinds) > 1 {
			secondObjectLine = number
		}
	}
	if !inBraces && min(apiVersions, kinds) > 1 {
		return fmt.Errorf("yaml: line %d: apiVersion and kind are given twice; want a line with --- between two objects", secondObjectLine)
	}
	return nil
}

// startsWithMarker reports whether a line starts with one of YAML's document markers, "---" or "...".
func startsWithMarker(line []byte, marker string) bool {
	rest, found := bytes.CutPrefix(line, []byte(marker))
	return found && (len(rest) == 0 || unicode.IsSpace(rune(rest[0])))
}
