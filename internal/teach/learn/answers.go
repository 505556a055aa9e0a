// Package learn handles a scenario's questions: it parses a learner's answers and checks them against a run.
//
// It does not prompt or print. The caller runs the scenario, asks in the order of QuestionsInOrder, and shows the outcome.
//
// The correct answer is always the one that the run shows.
package learn

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
)

// Result holds a learner's answers. Its JSON form is the output format of ksim learn -o json.
type Result struct {
	Scenario  string         `json:"scenario"`
	Seed      uint64         `json:"seed"`
	Score     int            `json:"score"` // number of correct answers
	Max       int            `json:"max"`
	Questions []GradedAnswer `json:"questions"`
}

// GradedAnswer holds a question, the learner's answer ("" for none) and the correct answer.
type GradedAnswer struct {
	Ask       string `json:"ask"`
	Given     string `json:"given"`
	IsCorrect bool   `json:"right"`
	Answer    string `json:"answer"`
	Because   string `json:"because"`
}

// QuestionsInOrder returns a scenario's questions in the order in which they are asked, which is the order of their steps.
func QuestionsInOrder(s *scenario.Scenario) []scenario.Question {
	step := func(q scenario.Question) int {
		return slices.IndexFunc(s.Steps, func(s scenario.Step) bool { return s.Name == q.BeforeStep })
	}
	questions := slices.Clone(s.Questions)
	slices.SortStableFunc(questions, func(a, b scenario.Question) int { return step(a) - step(b) })
	return questions
}

// ParsedAnswer is a learner's parsed answer.
type ParsedAnswer struct {
	Choice     int // 1-based index of the choice
	Time       time.Duration
	IsAnswered bool
}

// parseExactAnswer parses an unambiguous answer: a choice's number or full text, or a duration. It returns false for anything
// else.
func parseExactAnswer(q *scenario.Question, text string) (ParsedAnswer, bool) {
	text = strings.Join(strings.Fields(text), " ")
	if q.MeasuredExpectation != "" {
		length, err := parseDuration(text)
		return ParsedAnswer{Time: length, IsAnswered: true}, err == nil
	}
	if n, err := strconv.Atoi(strings.TrimRight(text, ".)")); err == nil {
		return ParsedAnswer{Choice: n, IsAnswered: true}, n >= 1 && n <= len(q.Choices)
	}
	i := slices.IndexFunc(q.Choices, func(c scenario.Scalar) bool { return strings.EqualFold(string(c), text) })
	return ParsedAnswer{Choice: i + 1, IsAnswered: true}, i >= 0
}

// ParseReply parses an answer, which may also be a unique part of a choice's text. The error lists the valid answers.
func ParseReply(q *scenario.Question, text string) (ParsedAnswer, error) {
	if reply, ok := parseExactAnswer(q, text); ok {
		return reply, nil
	}
	if q.MeasuredExpectation != "" {
		_, err := parseDuration(text)
		return ParsedAnswer{}, err
	}
	part := strings.ToLower(strings.Join(strings.Fields(text), " "))
	var fit []int
	for i, c := range q.Choices {
		choice := strings.ToLower(string(c))
		if len(findAbbreviation(part, choice)) > 0 {
			fit = append(fit, i+1)
		}
	}
	_, err := strconv.Atoi(part)
	if len(fit) == 1 && err != nil && !omitsNegation(part, strings.ToLower(string(q.Choices[fit[0]-1]))) {
		return ParsedAnswer{Choice: fit[0], IsAnswered: true}, nil
	}
	return ParsedAnswer{}, fmt.Errorf("%q is not one of the choices; answer with a number from 1 to %d", text, len(q.Choices))
}

// findAbbreviation returns the offsets in a choice at which part can stand for it. part must be a prefix of the choice, or be at least three
// bytes long and start at a word boundary. It must not end inside a number. So "ready" does not match "notready", and "after 5" does not
// match "after 50 seconds".
func findAbbreviation(part, choice string) (offsets []int) {
	begin, end := `^`, ``
	if len(part) > 2 {
		begin = `(?:^|[^\pL\pN.])`
	}
	if strings.TrimRight(part, "0123456789") != part {
		end = `(?:$|[^0-9.]|\.(?:$|[^0-9]))`
	}
	pattern, err := regexp.Compile(begin + `(` + regexp.QuoteMeta(part) + `)` + end)
	if err != nil { // invalid UTF-8
		return nil
	}
	for _, match := range pattern.FindAllStringSubmatchIndex(choice, -1) {
		offsets = append(offsets, match[2])
	}
	return offsets
}

// omitsNegation reports whether part leaves out a negation wherever it occurs in a choice, and so probably means the opposite. An example is
// "the administrator" for "the workers, but not the administrator".
func omitsNegation(part, choice string) bool {
	for _, offset := range findAbbreviation(part, choice) {
		before, after := choice[:offset], choice[offset+len(part):]
		isNotUntil := strings.HasPrefix(choice[offset:], "until ") && strings.HasSuffix(before, "not ")
		if isNotUntil || !negationBeforePattern.MatchString(before) && !negationAfterPattern.MatchString(after) {
			return false
		}
	}
	return true
}

var (
	// negationBeforePattern matches a text whose last clause has a negation, and negationAfterPattern one that begins with a negation.
	negationBeforePattern = regexp.MustCompile(`(\b(not|no|none|never|neither|nor|without|cannot|nobody|nothing)|n't)\b[^,;:]*$`)
	negationAfterPattern  = regexp.MustCompile(`^( not|not|n't| never)\b`)

	durationPartPattern   = regexp.MustCompile(`([0-9]+(?:\.[0-9]+)?) ?([a-zµ]*)`)
	fillerWordPattern     = regexp.MustCompile(`\b(about|after|around|and)\b|[~,]`)
	minutesSecondsPattern = regexp.MustCompile(`^([0-9]+):([0-5][0-9])$`)
)

// timeUnits maps the singular names of time units to their durations.
var timeUnits = map[string]time.Duration{"": time.Second, "s": time.Second, "sec": time.Second, "second": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute, "h": time.Hour, "hour": time.Hour,
	"ms": time.Millisecond, "millisecond": time.Millisecond}

// parseDuration parses an informal duration such as 50, 50s, 1m10s, 6 minutes or 1:10.
func parseDuration(text string) (time.Duration, error) {
	errInvalid := fmt.Errorf("%q is not a time; answer in seconds, or like 50s, 1m10s, 6 minutes", text)
	plain := strings.TrimSpace(fillerWordPattern.ReplaceAllString(strings.ToLower(text), " "))
	if m := minutesSecondsPattern.FindStringSubmatch(plain); m != nil {
		plain = m[1] + "m" + m[2] + "s"
	}
	found := durationPartPattern.FindAllStringSubmatch(plain, -1)
	if found == nil || strings.TrimSpace(durationPartPattern.ReplaceAllString(plain, "")) != "" {
		return 0, errInvalid
	}
	total := 0.0
	for _, part := range found {
		unit, known := timeUnits[part[2]]
		if !known {
			unit, known = timeUnits[strings.TrimSuffix(part[2], "s")]
		}
		number, err := strconv.ParseFloat(part[1], 64)
		if !known || err != nil || part[2] == "" && len(found) > 1 {
			return 0, errInvalid
		}
		total += number * float64(unit)
	}
	if total > float64(scenario.MaxDuration) {
		return 0, errors.New("that is longer than any run")
	}
	return time.Duration(total), nil
}

// CheckAnswer compares a reply with the answer that a run shows. A measured answer may be off by the question's Within
// tolerance.
func CheckAnswer(q *scenario.Question, reply ParsedAnswer, shown runner.QuizAnswer) GradedAnswer {
	answer := GradedAnswer{Ask: q.Ask, Given: formatAnswer(q, reply.Choice, reply.Time), Because: strings.TrimSpace(q.Because),
		Answer: formatAnswer(q, shown.Choice, shown.Time)}
	switch {
	case !reply.IsAnswered:
		answer.Given = ""
	case q.MeasuredExpectation == "":
		answer.IsCorrect = reply.Choice == shown.Choice
	default:
		answer.IsCorrect = (reply.Time - shown.Time).Abs() <= *q.Within
	}
	return answer
}

// formatAnswer returns the text of a choice, or a duration rounded to a tenth of a second.
func formatAnswer(q *scenario.Question, choice int, length time.Duration) string {
	if q.MeasuredExpectation != "" {
		text := length.Round(100 * time.Millisecond).String()
		if strings.HasSuffix(text, "m0s") {
			text = strings.TrimSuffix(text, "0s")
		}
		return text
	}
	if choice < 1 || choice > len(q.Choices) {
		return ""
	}
	return string(q.Choices[choice-1])
}

func questionCountPhrase(questions int) string {
	if questions == 1 {
		return "is 1 question"
	}
	return fmt.Sprintf("are %d questions", questions)
}

// ParseReplies parses a file with one answer per line in the order of QuestionsInOrder; an empty line skips a question. The
// error lists every problem with its position.
func ParseReplies(questions []scenario.Question, file string, text string) ([]ParsedAnswer, error) {
	lines := strings.Split(strings.TrimSuffix(source.NormalizeText([]byte(text)), "\n"), "\n")
	var problems []string
	addProblem := func(line int, format string, args ...any) {
		problems = append(problems, fmt.Sprintf("%s:%d:1: ", file, line)+fmt.Sprintf(format, args...))
	}
	replies := make([]ParsedAnswer, len(questions))
	for i, line := range lines {
		if strings.TrimSpace(line) == "" {
			continue
		}
		if i >= len(questions) {
			addProblem(i+1, "too many answers: there %s", questionCountPhrase(len(questions)))
			break
		}
		reply, err := ParseReply(&questions[i], line)
		if err != nil {
			addProblem(i+1, "%v (%s)", err, questions[i].Ask)
		}
		replies[i] = reply
	}
	if len(lines) < len(questions) {
		addProblem(len(lines), "the answers end here, and there %s; an empty line skips a question",
			questionCountPhrase(len(questions)))
	}
	if problems != nil {
		return nil, errors.New(strings.Join(problems, "\n"))
	}
	return replies, nil
}
