package judge_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
	"ksim/internal/ui/cockpit"
)

var (
	randomScenarioCount = flag.Int("trials", 0, "so many random scenarios are judged, each at several moments; 0: one")
	firstSeed           = flag.Int("first", 3, "the number of the first of them: it is its seed")
	scenarioNames       = flag.String("scenarios", "node-failure,dead-webhook,disk-tail,expired-certificates,volume-six-minutes",
		"those of the library that are judged; all: all of them")
)

// TestUIStatementsInRandomScenarios compares each sentence in the headline and the NEXT panel with the true current and future state
// of the cluster, taken from another run of the same scenario. A sentence that no check covers is also an error.
//
// For a long run: go test ./test/judge -trials 250 -timeout 2h
func TestUIStatementsInRandomScenarios(t *testing.T) {
	trials := *randomScenarioCount
	if trials == 0 {
		trials = 1
	}
	found := &falseStatementReport{}
	for seed := *firstSeed; seed < *firstSeed+trials; seed++ {
		source, moments := randomScenario(rand.New(rand.NewPCG(uint64(seed), 0)))
		j, err := newFactChecker(source, uint64(seed))
		require.NoError(t, err, "trial %d: %s", seed, source)
		require.NoError(t, j.checkScreenAtTimes(moments, found), "trial %d: %s", seed, source)
	}
	t.Logf("%d sentences at %d moments", found.sentencesChecked, found.screensChecked)
	if text := found.String(); text != "" {
		t.Error(text)
	}
}

// TestUIStatementsInLibraryScenarios checks the screen at random moments of the built-in scenarios.
//
// To check all of them: KSIM_TESTS=all go test ./test/judge -run Library -scenarios all -timeout 2h
func TestUIStatementsInLibraryScenarios(t *testing.T) {
	thorough.SkipUnlessAll(t)
	names := strings.Split(*scenarioNames, ",")
	if *scenarioNames == "all" {
		names = scenario.Builtins()
	}
	found := &falseStatementReport{}
	for _, name := range names {
		source, err := scenario.Builtin(name)
		require.NoError(t, err)
		j, err := newFactChecker(string(source.Data), 1)
		require.NoError(t, err)
		i := slices.Index(scenario.Builtins(), name) // A scenario has the same moments whichever others are judged.
		r, length := rand.New(rand.NewPCG(uint64(i), uint64(*firstSeed))), 10*time.Minute
		if j.scenario.Duration != nil {
			length = *j.scenario.Duration
		}
		var moments []time.Duration
		for range 5 {
			at := time.Duration(r.Int64N(int64(length)))
			moments = append(moments, at.Round(time.Millisecond))
		}
		slices.Sort(moments)
		require.NoError(t, j.checkScreenAtTimes(moments, found), name)
	}
	t.Logf("%d sentences at %d moments", found.sentencesChecked, found.screensChecked)
	if text := found.String(); text != "" {
		t.Error(text)
	}
}

// falseStatementReport collects the false statements, grouped by kind.
type falseStatementReport struct {
	screensChecked, sentencesChecked int
	examplesByKind                   map[string][]string // example messages for each kind
}

func (f *falseStatementReport) add(kind, example string) {
	if f.examplesByKind == nil {
		f.examplesByKind = map[string][]string{}
	}
	f.examplesByKind[kind] = append(f.examplesByKind[kind], example)
}

func (f *falseStatementReport) String() string {
	var kinds []string
	for kind := range f.examplesByKind { // any order: the kinds are sorted below
		kinds = append(kinds, kind)
	}
	slices.SortFunc(kinds, func(a, b string) int {
		if n := len(f.examplesByKind[b]) - len(f.examplesByKind[a]); n != 0 {
			return n
		}
		return strings.Compare(a, b)
	})
	var b strings.Builder
	for _, kind := range kinds {
		fmt.Fprintf(&b, "%d times: %s\n", len(f.examplesByKind[kind]), kind)
		for _, example := range f.examplesByKind[kind][:min(len(f.examplesByKind[kind]), 3)] {
			fmt.Fprintf(&b, "    %s\n", example)
		}
	}
	return b.String()
}

// factChecker compares what the cockpit says about a scenario with a reference run.
type factChecker struct {
	scenario     *scenario.Scenario
	scenarioYAML string
	seed         uint64
	*referenceRun
	stepSubsetCheckers map[int]*factChecker // checkers for subsets of the scenario's steps, keyed by a bit mask
}

func newFactChecker(source string, seed uint64) (*factChecker, error) {
	s, err := scenario.Parse(scenario.Source{Name: "judged.yaml", Data: []byte(source)})
	return &factChecker{scenario: s, scenarioYAML: source, seed: seed, stepSubsetCheckers: map[int]*factChecker{}}, err
}

// predictionHorizon is how far after a moment its statements are checked. It equals the cockpit's lookahead.
const predictionHorizon = 30 * time.Minute

// checkScreenAtTimes checks the screen at each of the given times.
func (f *factChecker) checkScreenAtTimes(moments []time.Duration, found *falseStatementReport) error {
	s, err := session.New(f.scenario, session.Options{Seed: f.seed})
	if err != nil {
		return err
	}
	defer s.Close()
	if f.referenceRun, err = recordReferenceRun(f.scenario, f.seed, moments[len(moments)-1]+predictionHorizon+time.Minute, 0, ""); err != nil {
		return err
	}
	for _, at := range moments {
		s.Advance(at, neverStop)
		found.screensChecked++
		f.check(cockpit.Summarize(s), at, found)
	}
	return nil
}

// check checks all sentences on one screen.
func (f *factChecker) check(s *cockpit.ScreenSummary, at time.Duration, found *falseStatementReport) {
	checkSentence := func(sentence string, m *sentenceCheck, claims []statementRule) {
		found.sentencesChecked++
		m.factChecker = f
		for _, wrong := range append(m.verify(sentence, claims), m.checkCauses()...) {
			found.add(falseStatementCategory(wrong), fmt.Sprintf("%s, seed %d at %s: %s\n      %s %s\n      %s", f.scenario.Name, f.seed,
				scenario.FormatScenarioTime(at), wrong, sentence, scenario.FormatScenarioTime(max(m.predictedTime, m.shownAt)), formatScenarioSteps(f.scenario)))
		}
	}
	top := &sentenceCheck{shownAt: at}
	if s.Advice != nil {
		top.advisedCommand = s.Advice.Command
	}
	checkSentence(s.Headline, top, headlineStatementRules)
	for _, line := range s.UpcomingEvents {
		if line.TimeUntil != nil {
			checkSentence(line.Description, &sentenceCheck{shownAt: at, predictedTime: at + time.Duration(*line.TimeUntil)}, predictionStatementRules)
			continue
		}
		_, what, _ := strings.Cut(line.Description, ": ") // strip the prefix from a line such as "still: worker-1 is NotReady"
		checkSentence(what+".", &sentenceCheck{shownAt: at + time.Duration(s.LookaheadDuration)}, headlineStatementRules)
	}
}

func formatScenarioSteps(s *scenario.Scenario) string {
	var all []string
	for _, step := range s.Steps {
		if step.At != nil {
			all = append(all, scenario.FormatScenarioTime(*step.At)+" $ "+step.Run)
		}
	}
	return strings.Join(all, "   ")
}

// falseStatementCategory groups findings by replacing names and numbers with placeholders.
func falseStatementCategory(wrong string) string {
	wrong = regexp.MustCompile(`\b(cp|worker|lb|etcd)-\d+\b`).ReplaceAllString(wrong, "M")
	wrong = regexp.MustCompile(`\b\w+-\.\.\w+|\b(web|db|agent|bare)\b[-\w]*`).ReplaceAllString(wrong, "P")
	wrong = regexp.MustCompile(`\d+(:\d\d)*(\.\d+)?`).ReplaceAllString(wrong, "N")
	return regexp.MustCompile(`M(, M| and M)+`).ReplaceAllString(wrong, "M")
}

// statementRule pairs a pattern for part of a sentence with a function that checks whether it is true.
type statementRule struct {
	pattern string // a regular expression that matches the sentence part
	check   func(m *sentenceCheck, words []string) (wrong string)
}

// sentenceCheck is a sentence being checked: when it was shown, and what it has asserted so far.
type sentenceCheck struct {
	*factChecker
	shownAt        time.Duration
	predictedTime  time.Duration // the time of the predicted event; 0 if the sentence describes the present
	condition      func(*clusterState) bool
	endTime        func() (at time.Duration, ends bool)
	advisedCommand string   // the advised command that the sentence refers to
	parsedClauses  []string // the sentence parts parsed so far
}

// verify parses a sentence into claims, checks each one, and returns the errors.
func (sc *sentenceCheck) verify(sentence string, claims []statementRule) (wrong []string) {
	for rest := strings.ReplaceAll(sentence, "\u00a0", " "); rest != ""; {
		var form *regexp.Regexp
		i := slices.IndexFunc(claims, func(c statementRule) bool {
			form = cachedRegexp("^(?:" + c.pattern + ")")
			return form.MatchString(rest)
		})
		if i < 0 {
			return append(wrong, "no check for: "+rest)
		}
		words := form.FindStringSubmatch(rest)
		part, left := words[0], rest[len(words[0]):]
		if n := form.SubexpIndex("rest"); n > 0 { // the "rest" group marks where this part ends
			part, left = strings.TrimSuffix(part, words[n]), words[n]
		}
		if text := claims[i].check(sc, words[1:]); text != "" {
			wrong = append(wrong, fmt.Sprintf("%q: %s", strings.TrimSpace(part), text))
		}
		sc.parsedClauses, rest = append(sc.parsedClauses, part), left
	}
	return wrong
}
