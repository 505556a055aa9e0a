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

// ParsedLink is a parsed link to a session. For example, quorum-loss@7:12?seed=3&outage=2m means the scenario quorum-loss
// at 7:12, with seed 3 and the parameter outage set to 2m. Only the name is required. Session.ShareLink writes such links.
type ParsedLink struct {
	Options              // only ScenarioName, At, Set and Actions are filled in
	HasTime      bool    // the link specifies a time
	ExplicitSeed *uint64 // the seed given in the shareable URL; nil if it has none
}

// ScenarioNameInLink returns the scenario name or path in a link. If the whole link is the name of an existing file, it is
// returned unchanged.
func ScenarioNameInLink(link string) string {
	if _, err := os.Stat(link); err == nil {
		return link
	}
	name, _, _ := strings.Cut(link, "?")
	if i := strings.LastIndexByte(name, '@'); i > 0 {
		return name[:i]
	}
	return name
}

// ParseLink parses a link. It does not check that the scenario or its parameters exist.
func ParseLink(link string) (ParsedLink, error) {
	var m ParsedLink
	m.ScenarioName = ScenarioNameInLink(link)
	at, query, _ := strings.Cut(link[len(m.ScenarioName):], "?")
	if at != "" {
		clock, ok := scenario.ParseScenarioTime(at[1:])
		if !ok || clock > scenario.MaxDuration {
			return ParsedLink{}, fmt.Errorf("%s: %q is not a time up to %s; expected a time such as 7:12 or 90s after the @",
				link, at[1:], scenario.FormatDuration(scenario.MaxDuration))
		}
		m.StartAt = clock
		m.HasTime = true
	}
	for setting := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' }) {
		if err := m.addSetting(decodePercentEscapes(setting)); err != nil {
			return ParsedLink{}, fmt.Errorf("%s: %w", link, err)
		}
	}
	return m, nil
}

// addSetting records one NAME=VALUE pair of a link's query.
func (m *ParsedLink) addSetting(setting string) error {
	name, value, ok := strings.Cut(setting, "=")
	if !ok || name == "" {
		return fmt.Errorf("%q: expected param=value after the ?, separated by &", setting)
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
			return fmt.Errorf("seed: %q is not a whole number from 0 to %d", value, uint64(math.MaxUint64))
		}
		m.ExplicitSeed = &seed
	default:
		m.ParamOverrides = append(m.ParamOverrides, setting)
	}
	return nil
}

var percentEscapePattern = regexp.MustCompile(`%[0-9A-Fa-f]{2}`)

// decodePercentEscapes decodes URL percent escapes. Any other percent sign is left as is, as in loss=5%.
func decodePercentEscapes(text string) string {
	return percentEscapePattern.ReplaceAllStringFunc(text, func(escape string) string {
		plain, _ := url.PathUnescape(escape) // cannot fail: the pattern matches only valid escapes
		return plain
	})
}
