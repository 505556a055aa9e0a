package change

import (
	"fmt"
	"strings"

	"ksim/internal/report/printable"
)

// maxMarkdownItems is the maximum number of items shown in each list. A heuristic: it keeps the text below GitHub's limit of 65,536
// characters per comment.
const maxMarkdownItems = 30

// Markdown returns the result as GitHub Flavored Markdown, for a comment on a pull request or the summary of a job.
func (r *Result) Markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "### %s\n\n%s\n", escapeMarkdown(r.Verdict()), r.CoverageSentence())

	var notExamined []string
	for _, w := range r.NotExamined {
		notExamined = append(notExamined, markdownWithLocation(w.Sentence(), w.Location))
	}
	writeMarkdownList(&b, notExamined)
	writeMarkdownList(&b, escapeAllMarkdown(r.Automation))

	var findings []string
	for _, f := range r.Findings {
		command := printable.EscapeLine(f.Command)
		fence := backticksAround(command, 3)
		findings = append(findings, fmt.Sprintf("%s\n  %ssh\n  %s\n  %s", markdownWithLocation(f.Message, f.Location), fence, command, fence))
	}
	writeMarkdownSection(&b, "Findings", findings)
	writeMarkdownSection(&b, "Requirements", escapeAllMarkdown(r.unmetRequirementMessages()))
	writeMarkdownSection(&b, "Notes", escapeAllMarkdown(r.Notes))
	writeMarkdownDetails(&b, "Assumed", escapeAllMarkdown(r.Assumed))
	writeMarkdownDetails(&b, "Not modelled", escapeAllMarkdown(r.Unmodeled))
	return b.String()
}

func writeMarkdownSection(b *strings.Builder, title string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(b, "\n#### %s\n", title)
		writeMarkdownList(b, items)
	}
}

// writeMarkdownDetails writes a list that is collapsed until the reader opens it.
func writeMarkdownDetails(b *strings.Builder, title string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(b, "\n<details><summary>%s (%d)</summary>\n", title, len(items))
		writeMarkdownList(b, items)
		b.WriteString("\n</details>\n")
	}
}

// writeMarkdownList writes items that are Markdown already.
func writeMarkdownList(b *strings.Builder, items []string) {
	if len(items) == 0 {
		return
	}
	b.WriteString("\n")
	for _, item := range items[:min(len(items), maxMarkdownItems)] {
		fmt.Fprintf(b, "- %s\n", item)
	}
	if more := len(items) - maxMarkdownItems; more > 0 {
		fmt.Fprintf(b, "- and %d more; `-o json` has them all\n", more)
	}
}

// markdownWithLocation escapes a sentence, and appends the location as code.
func markdownWithLocation(sentence string, l Location) string {
	text := escapeMarkdown(sentence)
	if l.File == "" {
		return text
	}
	place := printable.EscapeLine(l.String())
	ticks := backticksAround(place, 1)
	if len(ticks) > 1 {
		place = " " + place + " "
	}
	return text + " " + ticks + place + ticks
}

// backticksAround returns a delimiter for a code span or block that holds text. The delimiter is a run of backticks that is longer than
// any in text, so that text cannot close it, and never shorter than least.
func backticksAround(text string, least int) string {
	ticks := strings.Repeat("`", least)
	for strings.Contains(text, ticks) {
		ticks += "`"
	}
	return ticks
}

// escapeMarkdown escapes Markdown syntax, so that text from a manifest or cluster dump cannot inject links, images, formulas or HTML into
// a pull request comment.
func escapeMarkdown(text string) string {
	var b strings.Builder
	for _, r := range printable.EscapeLine(text) {
		if strings.ContainsRune("\\`*_[]<>&|~#$", r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}

func escapeAllMarkdown(sentences []string) []string {
	var escaped []string
	for _, sentence := range sentences {
		escaped = append(escaped, escapeMarkdown(sentence))
	}
	return escaped
}
