package judge_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/thorough"
	"ksim/internal/ui/cockpit"
)

// These tests create many small clusters, and collecting garbage less often makes them about 20% faster.
func init() { debug.SetGCPercent(400) }

var (
	trials        = flag.Int("trials", 0, "so many random scenarios are judged, each at several moments; 0: one")
	firstSeed     = flag.Int("first", 3, "the number of the first of them: it is its seed")
	scenarioNames = flag.String("scenarios", "node-failure,dead-webhook,disk-tail,expired-certificates,volume-six-minutes",
		"those of the library that are judged; all: all of them")
)

// TestTheScreenIsTrue compares each sentence in the headline and the NEXT panel with the true current and future state
// of the cluster, taken from another run of the same scenario. A sentence that no check covers is also an error.
//
// For a long run: go test ./test/judge -trials 250 -timeout 2h
func TestTheScreenIsTrue(t *testing.T) {
	trials := *trials
	if trials == 0 {
		trials = 1
	}
	found := &findings{}
	for seed := *firstSeed; seed < *firstSeed+trials; seed++ {
		source, moments := randomScenario(rand.New(rand.NewPCG(uint64(seed), 0)))
		j, err := newFactChecker(source, uint64(seed))
		require.NoError(t, err, "trial %d: %s", seed, source)
		require.NoError(t, j.checkMoments(moments, found), "trial %d: %s", seed, source)
	}
	t.Logf("%d sentences at %d moments", found.sentences, found.moments)
	if text := found.String(); text != "" {
		t.Error(text)
	}
}

// TestTheScreenIsTrueInTheLibrary checks the screen at random moments of the built-in scenarios.
//
// To check all of them: KSIM_TESTS=all go test ./test/judge -run Library -scenarios all -timeout 2h
func TestTheScreenIsTrueInTheLibrary(t *testing.T) {
	thorough.Skip(t)
	names := strings.Split(*scenarioNames, ",")
	if *scenarioNames == "all" {
		names = scenario.Builtins()
	}
	found := &findings{}
	for i, name := range names {
		source, err := scenario.Builtin(name)
		require.NoError(t, err)
		j, err := newFactChecker(string(source.Data), 1)
		require.NoError(t, err)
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
		require.NoError(t, j.checkMoments(moments, found), name)
	}
	t.Logf("%d sentences at %d moments", found.sentences, found.moments)
	if text := found.String(); text != "" {
		t.Error(text)
	}
}

// findings collects the false statements, grouped by kind.
type findings struct {
	moments, sentences int
	kinds              map[string][]string // example messages for each kind
}

func (f *findings) add(kind, example string) {
	if f.kinds == nil {
		f.kinds = map[string][]string{}
	}
	f.kinds[kind] = append(f.kinds[kind], example)
}

func (f *findings) String() string {
	var kinds []string
	for kind := range f.kinds { // any order: the kinds are sorted below
		kinds = append(kinds, kind)
	}
	slices.SortFunc(kinds, func(a, b string) int {
		if n := len(f.kinds[b]) - len(f.kinds[a]); n != 0 {
			return n
		}
		return strings.Compare(a, b)
	})
	var b strings.Builder
	for _, kind := range kinds {
		fmt.Fprintf(&b, "%d times: %s\n", len(f.kinds[kind]), kind)
		for _, example := range f.kinds[kind][:min(len(f.kinds[kind]), 3)] {
			fmt.Fprintf(&b, "    %s\n", example)
		}
	}
	return b.String()
}

// factChecker compares what the cockpit says about a scenario with a reference run.
type factChecker struct {
	scenario *scenario.Scenario
	source   string
	seed     uint64
	*referenceRun
	variants map[int]*factChecker // checkers for subsets of the scenario's steps, keyed by a bit mask
}

func newFactChecker(source string, seed uint64) (*factChecker, error) {
	s, err := scenario.Parse(scenario.Source{Name: "judged.yaml", Data: []byte(source)})
	return &factChecker{scenario: s, source: source, seed: seed, variants: map[int]*factChecker{}}, err
}

// horizon is how far after a moment its statements are checked. It equals the cockpit's lookahead.
const horizon = 30 * time.Minute

// checkMoments checks the screen at each of the given times.
func (j *factChecker) checkMoments(moments []time.Duration, found *findings) error {
	s, err := session.New(j.scenario, session.Options{Seed: j.seed})
	if err != nil {
		return err
	}
	defer s.Close()
	if j.referenceRun, err = recordReferenceRun(j.scenario, j.seed, moments[len(moments)-1]+horizon+time.Minute, 0, ""); err != nil {
		return err
	}
	for _, at := range moments {
		s.Advance(at, neverStop)
		found.moments++
		j.check(cockpit.Summarize(s), at, found)
	}
	return nil
}

// check checks all sentences on one screen.
func (j *factChecker) check(s *cockpit.Summary, at time.Duration, found *findings) {
	said := func(sentence string, m *statement, claims []claim) {
		found.sentences++
		m.factChecker = j
		for _, wrong := range append(m.verify(sentence, claims), m.checkCauses()...) {
			found.add(kindOf(wrong), fmt.Sprintf("%s, seed %d at %s: %s\n      %s %s\n      %s", j.scenario.Name, j.seed,
				scenario.FormatClock(at), wrong, sentence, scenario.FormatClock(max(m.eventTime, m.at)), stepsOf(j.scenario)))
		}
	}
	top := &statement{at: at}
	if s.Advice != nil {
		top.advice = s.Advice.Command
	}
	said(s.Headline, top, headlineClaims)
	for _, line := range s.Next {
		if line.In != nil {
			said(line.What, &statement{at: at, eventTime: at + time.Duration(*line.In)}, nextClaims)
			continue
		}
		_, what, _ := strings.Cut(line.What, ": ") // strip the prefix from a line such as "still: worker-1 is NotReady"
		said(what+".", &statement{at: at + time.Duration(s.ForecastLength)}, headlineClaims)
	}
}

func stepsOf(s *scenario.Scenario) string {
	var all []string
	for _, step := range s.Steps {
		if step.At != nil {
			all = append(all, scenario.FormatClock(*step.At)+" $ "+step.Run)
		}
	}
	return strings.Join(all, "   ")
}

// kindOf groups findings by replacing names and numbers with placeholders.
func kindOf(wrong string) string {
	wrong = regexp.MustCompile(`\b(cp|worker|lb|etcd)-\d+\b`).ReplaceAllString(wrong, "M")
	wrong = regexp.MustCompile(`\b\w+-\.\.\w+|\b(web|db|agent|bare)\b[-\w]*`).ReplaceAllString(wrong, "P")
	wrong = regexp.MustCompile(`\d+(:\d\d)*(\.\d+)?`).ReplaceAllString(wrong, "N")
	return regexp.MustCompile(`M(, M| and M)+`).ReplaceAllString(wrong, "M")
}

// claim pairs a pattern for part of a sentence with a function that checks whether it is true.
type claim struct {
	pattern string // a regular expression that matches the sentence part
	check   func(m *statement, words []string) (wrong string)
}

// statement is a sentence being checked: when it was shown, and what it has asserted so far.
type statement struct {
	*factChecker
	at        time.Duration
	eventTime time.Duration // the time of the predicted event; 0 if the sentence describes the present
	condition func(*clusterState) bool
	endTime   func() (at time.Duration, ends bool)
	advice    string   // the advised command that the sentence refers to
	parts     []string // the sentence parts parsed so far
}

// verify parses a sentence into claims, checks each one, and returns the errors.
func (m *statement) verify(sentence string, claims []claim) (wrong []string) {
	for rest := strings.ReplaceAll(sentence, "\u00a0", " "); rest != ""; {
		var form *regexp.Regexp
		i := slices.IndexFunc(claims, func(c claim) bool {
			form = compiled("^(?:" + c.pattern + ")")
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
		if text := claims[i].check(m, words[1:]); text != "" {
			wrong = append(wrong, fmt.Sprintf("%q: %s", strings.TrimSpace(part), text))
		}
		m.parts, rest = append(m.parts, part), left
	}
	return wrong
}
