package shell

import (
	"regexp"
	"slices"
	"strings"
)

// Suggestion is a command that can be typed as it is, and what it does.
type Suggestion struct{ Command, Help string }

// FaultsOn returns the faults that what is named can have, with the values and in the words of fault --help. Each
// target is written as fault takes it: a machine, zone/a, several with commas, etcd@cp-1 or pod/web-1. Between two of
// them there are faults of the network, too.
func FaultsOn(targets ...string) []Suggestion {
	all := strings.Join(targets, " ")
	pod := strings.Contains(all, "pod/")
	process := strings.Contains(all, "@")
	several := strings.Contains(all, ",")
	var found []Suggestion
	for _, v := range faultKinds {
		fits := !pod && !process
		switch v.targets {
		case eachProcessOrPod:
			fits = pod || process
		case eachProcess:
			fits = !pod
		case oneLink:
			fits = fits && len(targets) == 2 && !several
		case twoGroups:
			fits = fits && len(targets) == 2
		}
		if fits {
			found = append(found, Suggestion{strings.Join(append([]string{"fault", v.name, all}, v.example()...), " "), v.help})
		}
	}
	return found
}

var optional = regexp.MustCompile(` \[[^\]]*\]`)

// example returns what must follow the targets, as the usage has it: 500ms, or --for 60s.
func (v *faultKind) example() []string {
	return slices.DeleteFunc(strings.Fields(optional.ReplaceAllString(v.usage, "")), func(word string) bool {
		return !strings.HasPrefix(word, "--") && (word[0] < '0' || word[0] > '9')
	})
}

// Killable returns those processes that faults can be aimed at.
func Killable(processes []string) []string {
	return slices.DeleteFunc(slices.Clone(faultComponents[:]), func(c string) bool {
		return !slices.Contains(processes, c)
	})
}
