package site

import (
	"bytes"
	"regexp"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"
	"github.com/yuin/goldmark/v2/util"
)

// renderScenarioText converts the Markdown of a scenario file to HTML. The file may come from a stranger, so HTML tags,
// links and images stay plain text.
func renderScenarioText(markdown string) (template.HTML, error) {
	restricted := parser.New(
		parser.WithDefaultParsers(false),
		parser.WithBlockParsers(
			util.Prioritized(parser.NewListParser(), 1),
			util.Prioritized(parser.NewListItemParser(), 2),
			util.Prioritized(parser.NewCodeBlockParser(), 3),
			util.Prioritized(parser.NewATXHeadingParser(), 4),
			util.Prioritized(parser.NewFencedCodeBlockParser(), 5),
			util.Prioritized(parser.NewParagraphParser(), 6)),
		parser.WithInlineParsers(
			util.Prioritized(parser.NewCodeSpanParser(), 1),
			util.Prioritized(parser.NewEmphasisParser(), 2)))
	var out bytes.Buffer
	source := []byte(markdown)
	if err := html.New().Render(&out, source, restricted.Parse(source)); err != nil {
		return "", err
	}
	return preventBreaksInNames(htmlAccessibilityReplacer.Replace(headingReplacer.Replace(out.String()))), nil
}

// headingReplacer demotes a scenario's headings to <h4>, so that they rank below the headings of the enclosing lesson.
var headingReplacer = strings.NewReplacer("<h1>", "<h4>", "</h1>", "</h4>", "<h2>", "<h4>", "</h2>", "</h4>", "<h3>", "<h4>", "</h3>", "</h4>")

// renderInlineText converts one sentence to HTML. Its only markup is code between backticks.
func renderInlineText(sentence string) template.HTML {
	parts := strings.Split(template.HTMLEscapeString(sentence), "`")
	if len(parts)%2 == 0 { // unmatched backtick
		return preventBreaksInNames(template.HTMLEscapeString(sentence))
	}
	for i := 1; i < len(parts); i += 2 {
		parts[i] = "<code>" + parts[i] + "</code>"
	}
	return preventBreaksInNames(strings.Join(parts, ""))
}

// tagOrNamePattern matches an HTML tag, or a name such as worker-1.
var tagOrNamePattern = regexp.MustCompile(`<[^>]*>|\b[a-z]+-\d\w*`)

// preventBreaksInNames wraps names such as worker-1 in a span, so that browsers do not break lines at their hyphens.
// safeHTML must already be escaped.
func preventBreaksInNames(safeHTML string) template.HTML {
	return template.HTML(tagOrNamePattern.ReplaceAllStringFunc(safeHTML, func(match string) string {
		if strings.HasPrefix(match, "<") {
			return match
		}
		return `<span class="unbroken">` + match + "</span>"
	}))
}

// plainText returns Markdown as one line without the marks for code and strong text.
func plainText(markdown string) string {
	return strings.Join(strings.Fields(strings.NewReplacer("`", "", "**", "").Replace(markdown)), " ")
}

// firstSentences returns the beginning of the first paragraph of Markdown as plain text: as many sentences as a link
// preview shows, and at least one.
func firstSentences(markdown string) string {
	const maxLength = 200
	paragraph, _, _ := strings.Cut(strings.TrimSpace(markdown), "\n\n")
	var text string
	for sentence := range strings.SplitAfterSeq(plainText(paragraph), ". ") {
		if text != "" && len(text)+len(sentence) > maxLength {
			break
		}
		text += sentence
	}
	return strings.TrimSpace(text)
}
