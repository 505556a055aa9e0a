package scenarios

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Moment is the time that a question is about, counted from the beginning of its step.
type Moment struct {
	After time.Duration
	// By is set if the question asks what happens until then ("within ten minutes"), not what is the case then.
	By bool
	// Words are those of the question that name it, "" if there are none.
	Words string
	// since is set if they may count from something else than the step: "ten minutes after the restore".
	since bool
}

// numbers are the words for numbers that times are written with.
var numbers = map[string]float64{"a": 1, "an": 1, "one": 1, "two": 2, "three": 3, "four": 4, "five": 5, "six": 6,
	"seven": 7, "eight": 8, "nine": 9, "ten": 10, "eleven": 11, "twelve": 12, "fifteen": 15, "twenty": 20,
	"thirty": 30, "forty": 40, "forty-five": 45, "fifty": 50, "sixty": 60, "ninety": 90, "half a": 0.5,
	"half an": 0.5, "a quarter of an": 0.25, "one and a half": 1.5, "two and a half": 2.5}

// spanForm is a length of time in words or figures: ten minutes, 1 minute and 30 seconds, 90s, 1m30s.
var spanForm = func() string {
	var words []string
	for word := range numbers { // any order: sorted below
		words = append(words, word)
	}
	slices.SortFunc(words, func(a, b string) int { return len(b) - len(a) })
	number := `(?:[0-9]+(?:\.[0-9]+)?(?: more)?[ -]?|(?:` + strings.Join(words, "|") + `)(?: more)?[ -])`
	one := number + `(?:hours?|h|minutes?|min|m|seconds?|secs?|s)`
	return `(` + one + `(?:(?:,? and |, | ?)` + one + `)?)`
}()

var (
	spanPart = regexp.MustCompile(`^(.*?)(?:\s+more)?[ -]?(hours?|h|minutes?|min|m|seconds?|secs?|s)$`)
	spanCut  = regexp.MustCompile(`,? and |, `)
	spanUnit = regexp.MustCompile(`([0-9.]+(?:h|m|s))([0-9])`)

	anySpan = regexp.MustCompile(`(?i)\b` + spanForm + `\b`)
	atOnce  = regexp.MustCompile(`(?i)\b(?:at once|immediately)\b`)
	never   = regexp.MustCompile(`(?i)\bnever\b`)
	soon    = regexp.MustCompile(`(?i)\b(?:(?:a few|within|some) seconds)\b`)
)

// around is what stands before and behind a length of time that makes it the moment of a question.
type around struct{ before, behind *regexp.Regexp }

func between(before, behind string) *around {
	return &around{regexp.MustCompile(`(?i)` + before + `$`), regexp.MustCompile(`(?i)^` + behind)}
}

var (
	// Anywhere in the text: "Two minutes later you ask ..."
	later = between(``, ` (?:later|afterwards|after that|after this|from now)\b`)
	// Only in the sentence that asks. In others, such words say how the cluster has come to this.
	after  = between(`\bafter (?:about |almost |another )?(?:the first )?`, ``)
	passed = between(``, ` (?:have|has) passed\b`)
	since  = between(``, ` after (?:the|that|this|it|worker|cp|etcd|lb|zone)`)
	within = between(`\b(?:within|during|in|over)(?: the)?(?: next| first| following)? `, ``)
)

// find returns the first length of time in a text that stands so, and the words with it.
func (a *around) find(text string) (span, words string) {
	for _, at := range anySpan.FindAllStringIndex(text, -1) {
		before, behind := a.before.FindStringIndex(text[:at[0]]), a.behind.FindStringIndex(text[at[1]:])
		if before != nil && behind != nil {
			return text[at[0]:at[1]], text[before[0] : at[1]+behind[1]]
		}
	}
	return "", ""
}

// Moment returns the time that a question is about: what its at: says, or else what its text names. known is false if
// neither does.
func (q *Question) Moment() (m Moment, known bool) {
	named, known := momentIn(q.Ask)
	if q.At != nil {
		named.After, known = *q.At, true
	}
	return named, known
}

// Contradicts reports whether at: says another time than the text, which the learner reads.
func (q *Question) Contradicts() bool {
	named, known := momentIn(q.Ask)
	return known && q.At != nil && !named.since && named.After != *q.At
}

// momentIn looks for a time in the text of a question.
func momentIn(text string) (Moment, bool) {
	text = strings.Join(strings.Fields(text), " ")
	asking := ""
	for _, sentence := range strings.SplitAfter(strings.ReplaceAll(text, ". ", ".\n"), "\n") {
		if strings.Contains(sentence, "?") {
			asking = sentence
		}
	}
	for _, form := range []struct {
		*around
		in string
	}{{since, asking}, {later, text}, {after, asking}, {passed, asking}, {within, asking}} {
		span, words := form.find(form.in)
		if length, ok := readSpan(span); ok {
			return Moment{length, form.around == within, words, form.around == since}, true
		}
	}
	return Moment{}, false
}

// TimeIn returns the first length of time that a text names: "after about 6 minutes", "at once" (0), "never" (longer
// than any run). known is false if it names none, as "when the node is back".
func TimeIn(text string) (length time.Duration, known bool) {
	if found := anySpan.FindString(text); found != "" {
		return readSpan(found)
	}
	if never.MatchString(text) {
		return 2 * MaxLength, true
	}
	if soon.MatchString(text) {
		return 5 * time.Second, true // chosen: what people mean by a few
	}
	return 0, atOnce.MatchString(text)
}

// readSpan reads a length of time in words or figures.
func readSpan(text string) (time.Duration, bool) {
	total := 0.0
	text = spanUnit.ReplaceAllString(strings.ToLower(text), "$1, $2")
	for _, part := range spanCut.Split(text, -1) {
		found := spanPart.FindStringSubmatch(strings.TrimSpace(part))
		if found == nil {
			return 0, false
		}
		number, known := numbers[found[1]]
		if !known {
			var err error
			if number, err = strconv.ParseFloat(found[1], 64); err != nil {
				return 0, false
			}
		}
		total += number * float64(map[byte]time.Duration{'h': time.Hour, 'm': time.Minute, 's': time.Second}[found[2][0]])
	}
	return time.Duration(total), true
}
