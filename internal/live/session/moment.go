package session

import (
	"fmt"
	"math"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"

	"ksim/internal/scenario"
)

// Moment is a parsed link to a session. For example, quorum-loss@7:12?seed=3&outage=2m means the scenario quorum-loss
// at 7:12, with seed 3 and the parameter outage set to 2m. Only the name is required. Session.Link writes such links.
type Moment struct {
	Options              // only ScenarioName, At, Set and Actions are filled in
	HasTime      bool    // the link specifies a time
	ExplicitSeed *uint64 // the link's seed; nil if it has none
}

// ScenarioIn returns the scenario name or path in a link. If the whole link is the name of an existing file, it is
// returned unchanged.
func ScenarioIn(link string) string {
	if _, err := os.Stat(link); err == nil {
		return link
	}
	name, _, _ := strings.Cut(link, "?")
	if i := strings.LastIndexByte(name, '@'); i > 0 {
		return name[:i]
	}
	return name
}

// ParseMoment parses a link. It does not check that the scenario or its parameters exist.
func ParseMoment(link string) (Moment, error) {
	var m Moment
	m.ScenarioName = ScenarioIn(link)
	at, query, _ := strings.Cut(link[len(m.ScenarioName):], "?")
	if at != "" {
		clock, ok := scenario.ParseClock(at[1:])
		if !ok || clock > scenario.MaxDuration {
			return Moment{}, fmt.Errorf("%s: %q is not a time up to %s; want a time such as 7:12 or 90s after the @",
				link, at[1:], scenario.FormatDuration(scenario.MaxDuration))
		}
		m.At = clock
		m.HasTime = true
	}
	for setting := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' }) {
		if err := m.addSetting(unescape(setting)); err != nil {
			return Moment{}, fmt.Errorf("%s: %w", link, err)
		}
	}
	return m, nil
}

// addSetting records one NAME=VALUE pair of a link's query.
func (m *Moment) addSetting(setting string) error {
	name, value, ok := strings.Cut(setting, "=")
	if !ok || name == "" {
		return fmt.Errorf("%q, want param=value after the ?, and & between several", setting)
	}
	switch name {
	case "do":
		act, err := ParseAction(value)
		if err != nil {
			return fmt.Errorf("do: %w", err)
		}
		m.Actions = append(m.Actions, act)
	case "seed":
		seed, err := strconv.ParseUint(value, 10, 64)
		if err != nil {
			return fmt.Errorf("seed: %q, want a whole number from 0 to %d", value, uint64(math.MaxUint64))
		}
		m.ExplicitSeed = &seed
	default:
		m.Set = append(m.Set, setting)
	}
	return nil
}

var percentEscape = regexp.MustCompile(`%[0-9A-Fa-f]{2}`)

// unescape decodes URL percent escapes. Any other percent sign is left as is, as in loss=5%.
func unescape(text string) string {
	return percentEscape.ReplaceAllStringFunc(text, func(escape string) string {
		plain, _ := url.PathUnescape(escape) // cannot fail: the pattern matches only valid escapes
		return plain
	})
}
