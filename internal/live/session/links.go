package session

import (
	"fmt"
	"math"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/internal/load"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/teach/incident"
)

// ParsedLink is a parsed link to a session. For example, quorum-loss@7:12?seed=3&outage=2m means the scenario quorum-loss
// at 7:12, with seed 3 and the parameter outage set to 2m. Only the name is required. Session.ShareLink writes such links.
type ParsedLink struct {
	Options              // only ScenarioName, StartAt, ParamOverrides and Actions are filled in
	HasTime      bool    // the link specifies a time
	ExplicitSeed *uint64 // the seed given in the link; nil if it has none
}

// ScenarioNameInLink returns the scenario name or path in a link. If the whole link is the name of an existing file, it is
// returned unchanged. The name of a generated incident includes the parameters that select it.
func ScenarioNameInLink(link string) string {
	name, _, _ := splitSessionLink(link)
	return name
}

// PathAsShellArg returns a path as a shell argument that ksim cannot mistake for a flag or a built-in scenario.
func PathAsShellArg(path string) string {
	if strings.HasPrefix(path, "-") || slices.Contains(scenario.Builtins(), path) {
		path = "./" + path
	}
	return printable.ShellQuote(path)
}

// splitSessionLink returns the scenario name of a link, its time with the leading @, and its settings, which are still escaped.
func splitSessionLink(link string) (name, at string, settings []string) {
	if _, err := os.Stat(link); err == nil {
		return link, "", nil
	}
	name, query, _ := strings.Cut(link, "?")
	if i := strings.LastIndexByte(name, '@'); i > 0 && !strings.ContainsAny(name[i:], `/\`) { // An @ may also be in a directory's name.
		name, at = name[:i], name[i:]
	}
	settings = strings.FieldsFunc(query, func(r rune) bool { return r == '&' })
	if !load.IsIncident(name) {
		return name, at, settings
	}
	separator := "?"
	var others []string
	for _, setting := range settings {
		key, _, _ := strings.Cut(setting, "=")
		if slices.Contains(incident.NameQueryKeys(), key) {
			name += separator + setting
			separator = "&"
		} else {
			others = append(others, setting)
		}
	}
	if request, err := incident.ParseName(name); err == nil { // an invalid name is reported later, when the incident is loaded
		name = request.Name()
	}
	return name, at, others
}

// LinkWithoutTime removes the time after the @ from a link, if it has one.
func LinkWithoutTime(link string) string {
	_, at, _ := splitSessionLink(link)
	if at == "" {
		return link
	}
	name, query, hasQuery := strings.Cut(link, "?")
	name = strings.TrimSuffix(name, at)
	if hasQuery {
		return name + "?" + query
	}
	return name
}

// LinkWithTime inserts a time, such as 7:12, into a link that has none.
func LinkWithTime(link, at string) string {
	query := strings.Index(link+"?", "?")
	return link[:query] + "@" + at + link[query:]
}

// ParseLink parses a link. It does not check that the scenario or its parameters exist.
func ParseLink(link string) (ParsedLink, error) {
	var m ParsedLink
	name, at, settings := splitSessionLink(link)
	m.ScenarioName = name
	if at != "" {
		clock, ok := scenario.ParseScenarioTime(at[1:])
		if !ok || clock > scenario.MaxDuration {
			return ParsedLink{}, fmt.Errorf("%s: %q is not a time up to %s; expected a time such as 7:12 or 90s after the @",
				link, at[1:], scenario.FormatDuration(scenario.MaxDuration))
		}
		m.StartAt = clock
		m.HasTime = true
	}
	if n := len(settings); n > 0 && !m.HasTime && !strings.HasPrefix(settings[n-1], "do=") {
		if misplaced := trailingTimePattern.FindString(settings[n-1]); misplaced != "" {
			return ParsedLink{}, fmt.Errorf("%s: the time belongs before the ?, as in %s; to keep it in the value, write %%40 for the @",
				link, LinkWithTime(strings.TrimSuffix(link, misplaced), misplaced[1:]))
		}
	}
	for _, setting := range settings {
		if err := m.addSetting(decodePercentEscapes(setting)); err != nil {
			return ParsedLink{}, fmt.Errorf("%s: %w", link, err)
		}
	}
	return m, nil
}

// trailingTimePattern matches a time such as @7:12 or @90s at the end of a setting.
var trailingTimePattern = regexp.MustCompile(`@(\d+(:\d\d)+|(\d+[hms])+)$`)

// addSetting records one NAME=VALUE pair of a link's query.
func (l *ParsedLink) addSetting(setting string) error {
	name, value, ok := strings.Cut(setting, "=")
	if !ok || name == "" {
		return fmt.Errorf("%q: expected param=value after the ?, separated by &", setting)
	}
	switch name {
	case "do":
		if err := l.addAction(value); err != nil {
			return fmt.Errorf("do: %w", err)
		}
	case "seed":
		seed, err := strconv.ParseUint(value, 10, 64)
		if err != nil {
			return fmt.Errorf("seed: %q is not a whole number from 0 to %d", value, uint64(math.MaxUint64))
		}
		if l.ExplicitSeed != nil && *l.ExplicitSeed != seed {
			return fmt.Errorf("seed: given as both %d and %d; want one", *l.ExplicitSeed, seed)
		}
		l.ExplicitSeed = &seed
	default:
		l.ParamOverrides = append(l.ParamOverrides, setting)
	}
	return nil
}

// addAction records the value of a do= setting: an action, or the keyboard input or Ctrl-C of the action before it.
func (l *ParsedLink) addAction(text string) error {
	word, value, _ := strings.Cut(text, " ")
	if word != "input" && word != "interrupt" {
		action, err := ParseAction(text)
		if err != nil {
			return err
		}
		if n := len(l.Actions); n > 0 && !action.Blocking && action.At+time.Millisecond < l.Actions[n-1].At {
			return fmt.Errorf("%q comes after a command with a later time; want the commands in the order of their times", text)
		}
		l.Actions = append(l.Actions, action)
		return nil
	}
	if len(l.Actions) == 0 || !l.Actions[len(l.Actions)-1].Blocking {
		return fmt.Errorf("%q: %s must follow a command typed at a prompt, such as 1:05 $ cat > note", text, word)
	}
	last := &l.Actions[len(l.Actions)-1]
	if word == "input" {
		last.Input = value
		return nil
	}
	after, err := time.ParseDuration(value)
	if err != nil || after < 0 || after > scenario.MaxDuration {
		return fmt.Errorf("%q: expected how long the command ran until Ctrl-C, such as interrupt 12s", text)
	}
	last.InterruptAfter = &after
	return nil
}

// linkSettingsOf returns the do= settings that repeat an action. A blocking action starts when the one before it ends, so
// it needs no exact time.
func linkSettingsOf(a Action) []string {
	seconds := float64((a.At % time.Minute).Milliseconds()) / 1000
	when := fmt.Sprintf("%d:%s", a.At/time.Minute, strconv.FormatFloat(seconds, 'f', -1, 64))
	if !a.Blocking {
		return []string{"do=" + when + " " + a.Run}
	}
	settings := []string{"do=" + when + " " + blockingCommandPrefix + a.Run}
	if a.Input != "" {
		settings = append(settings, "do=input "+a.Input)
	}
	if a.InterruptAfter != nil {
		settings = append(settings, "do=interrupt "+a.InterruptAfter.String())
	}
	return settings
}

var percentEscapePattern = regexp.MustCompile(`%[0-9A-Fa-f]{2}`)

// decodePercentEscapes decodes URL percent escapes. Any other percent sign is left as is, as in loss=5%.
func decodePercentEscapes(text string) string {
	return percentEscapePattern.ReplaceAllStringFunc(text, func(escape string) string {
		plain, _ := url.PathUnescape(escape) // cannot fail: the pattern matches only valid escapes
		return plain
	})
}
