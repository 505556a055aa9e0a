package stage

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"ksim/internal/report/film"
)

// font is a size and weight of the theme's typeface. Its class is defined in picture.css.
type font struct {
	class      string
	size       float64
	lineHeight float64
	bold       bool
}

var (
	headingFont  = font{"heading", 15, 19, true}
	titleFont    = font{"title", 12, 15, true}
	smallFont    = font{"small", 11, 14, false}
	captionFont  = font{"note", 12, 17, false}
	sentenceFont = font{"sentence", 20, 26, true}
	reasonFont   = font{"reason", 14, 20, false}
)

// The widths of Inter's characters from space to tilde, in hundredths of the font size, as Chromium measures them at the
// weights 400 and 600.
var (
	regularWidths = [...]uint8{
		29, 29, 47, 64, 65, 99, 65, 30, 37, 37, 51, 67, 29, 46, 29, 37, 64, 41, 61, 62, 65, 60, 63, 57, 62, 63, 29, 31, 67, 67, 67, 52,
		97, 69, 66, 74, 73, 61, 60, 75, 75, 27, 58, 68, 57, 91, 76, 77, 64, 77, 65, 65, 65, 75, 69, 99, 69, 68, 63, 37, 37, 37, 48, 46,
		33, 57, 62, 58, 62, 59, 38, 62, 60, 25, 25, 55, 25, 88, 60, 60, 62, 62, 38, 53, 33, 60, 57, 82, 55, 57, 56, 43, 34, 43, 67,
	}
	boldWidths = [...]uint8{
		26, 33, 53, 65, 66, 101, 67, 33, 38, 38, 54, 68, 32, 47, 32, 38, 66, 43, 63, 64, 67, 62, 64, 58, 65, 64, 32, 33, 68, 68, 68, 55,
		100, 73, 66, 74, 73, 61, 59, 75, 75, 28, 58, 71, 57, 93, 76, 77, 65, 78, 66, 66, 67, 74, 73, 103, 72, 72, 66, 38, 38, 38, 49, 47,
		36, 58, 63, 59, 63, 60, 39, 63, 62, 27, 27, 57, 27, 91, 62, 61, 63, 63, 40, 55, 36, 62, 59, 84, 57, 59, 57, 46, 36, 46, 68,
	}
)

func (f font) width(text string) float64 {
	widths := &regularWidths
	if f.bold {
		widths = &boldWidths
	}
	sum := 0
	for _, r := range text {
		switch {
		case r >= ' ' && r <= '~':
			sum += int(widths[r-' '])
		case r == '·':
			sum += 32
		case r == '×':
			sum += 68
		default:
			sum += 100
		}
	}
	return float64(sum) * f.size / 100
}

// styled returns the font of a line that has a style. All styles are bold.
func (f font) styled(style string) font {
	f.bold = f.bold || style != ""
	return f
}

// abbreviations has the shorter forms of names that are too long for a phone, longest first.
var abbreviations = map[string][]string{
	film.ControllerManager: {"controller-manager", "controller mgr"},
	film.Scheduler:         {"scheduler"},
	film.APIServer:         {"apiserver"},
	"pre-candidate":        {"pre-vote"},
}

// generatedNamePattern matches the end of the name of a Deployment's pod: a hash of its template, and a suffix. Both consist
// of the characters that Kubernetes uses for generated names.
var generatedNamePattern = regexp.MustCompile(`-[b-df-hj-np-tv-xz2-9]{8,10}-([b-df-hj-np-tv-xz2-9]{5})\b`)

// withShortPodNames leaves the hashes out of the pods' names in a text.
func withShortPodNames(text string) string {
	return generatedNamePattern.ReplaceAllString(text, "-…$1")
}

// shorten returns the longest form of a name that fits into a width. As a last resort, it leaves out the middle.
func (f font) shorten(name string, width float64) string {
	forms := append([]string{name}, abbreviations[name]...)
	for _, form := range forms {
		if f.width(form) <= width {
			return form
		}
	}
	letters := []rune(name)
	for kept := len(letters) - 1; kept > 0; kept-- {
		tail := min(kept*2/3, 5)
		if form := string(letters[:kept-tail]) + "…" + string(letters[len(letters)-tail:]); f.width(form) <= width {
			return form
		}
	}
	return "…"
}

// nameSegmentPattern matches the parts of a setting's name, after each of which a line may end.
var nameSegmentPattern = regexp.MustCompile(`[A-Z0-9]*[^A-Z_-]*[_-]?`)

// wrap breaks a text into lines that fit into a width. For a status with a middle dot, such as "active · has the Lease", it first tries
// to drop the word "the", and otherwise breaks the text at the dot.
func (f font) wrap(text string, width float64) []string {
	if f.width(text) <= width {
		return []string{text}
	}
	if terse := strings.Replace(text, " the ", " ", 1); strings.Contains(text, " · ") && f.width(terse) <= width {
		return []string{terse}
	}
	if before, after, found := strings.Cut(text, " · "); found {
		return append(f.wrap(before, width), f.wrap(after, width)...)
	}
	var pieces []string
	for _, word := range strings.SplitAfter(text, " ") {
		if f.width(strings.TrimSpace(word)) <= width {
			pieces = append(pieces, word)
		} else {
			pieces = append(pieces, nameSegmentPattern.FindAllString(word, -1)...)
		}
	}
	lines := []string{""}
	for _, piece := range pieces {
		last := len(lines) - 1
		if lines[last] == "" || f.width(strings.TrimSpace(lines[last]+piece)) <= width {
			lines[last] += piece
		} else {
			lines = append(lines, piece)
		}
	}
	for i := range lines {
		lines[i] = f.shorten(strings.TrimSpace(lines[i]), width)
	}
	return lines
}

// wrapLines breaks lines so that they fit the width when drawn in this font. Each part keeps the style of its line.
func (f font) wrapLines(lines []line, width float64) []line {
	var wrapped []line
	for _, l := range lines {
		for _, text := range f.styled(l.style).wrap(l.text, width) {
			wrapped = append(wrapped, line{text, l.style})
		}
	}
	return wrapped
}

func plural(count int, noun string) string {
	if count == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", count, noun)
}

// listNames joins names, as in "a, b and c". Of more than four, it lists the first three and counts the rest.
func listNames(names []string) string {
	const most = 4
	last := len(names) - 1
	switch {
	case len(names) < 2:
		return strings.Join(names, "")
	case len(names) > most:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most-1], ", "), len(names)-most+1)
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// hasClass reports whether class is among the space-separated CSS classes.
func hasClass(classes, class string) bool { return slices.Contains(strings.Fields(classes), class) }
