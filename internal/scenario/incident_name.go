package scenario

import (
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// IncidentName is the part of a generated incident's name before the question mark, as in incident?seed=4711&level=beginner.
const IncidentName = "incident"

var incidentNamePattern = regexp.MustCompile(`^` + IncidentName + `\?seed=([0-9]+)(&[a-z]+=[-\w.,%~+/]+)*$`)

// IncidentSeed returns the seed in the name of a generated incident. ok is false for any other name.
func IncidentSeed(name string) (seed uint64, ok bool) {
	match := incidentNamePattern.FindStringSubmatch(name)
	if match == nil {
		return 0, false
	}
	seed, err := strconv.ParseUint(match[1], 10, 64)
	return seed, err == nil
}

var causeFolderPattern = regexp.MustCompile(`&causes=[^&]*`)

// IsSameName reports whether two names of scenarios are equal, apart from the path of an incident's folder of causes. That path depends on
// the working directory.
func IsSameName(a, b string) bool {
	return causeFolderPattern.ReplaceAllString(a, "&causes") == causeFolderPattern.ReplaceAllString(b, "&causes")
}

// FileStem returns a scenario's name in a form that is safe in file names and URL paths. Only the names of generated
// incidents change: incident?seed=4711&level=beginner becomes incident-4711-beginner.
func FileStem(name string) string {
	if _, ok := IncidentSeed(name); !ok {
		return name
	}
	stem, query, _ := strings.Cut(name, "?")
	for setting := range strings.SplitSeq(query, "&") {
		_, value, _ := strings.Cut(setting, "=")
		if plain, err := url.QueryUnescape(value); err == nil {
			value = plain
		}
		stem += "-" + value
	}
	return strings.Trim(invalidNameChars.ReplaceAllString(strings.ToLower(stem), "-"), "-")
}
