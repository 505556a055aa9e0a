// Package flagtable knows the command-line flags and feature gates of the real kube-apiserver, kube-controller-manager,
// kube-scheduler, kubelet and kube-proxy: which ones a release has, their types and their defaults.
//
// tools/realflags generates flags.txt and gates.txt. differences.txt and effects.txt are kept by hand. It leaves out
// help texts, the flags of Windows, and defaults that differ from those of v1.34.
//
// controlplane.Flags combines these tables with the flags that a simulated program reads. Start reading at Lookup.
package flagtable

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"

	"ksim/sim"
)

var (
	//go:embed flags.txt
	flagsText string
	//go:embed differences.txt
	releaseDifferencesText string
	//go:embed effects.txt
	effectsText string
)

// Flag is a flag of a real program.
type Flag struct {
	Name string
	Type string // as --help prints it, such as "duration" or "strings"
	// Default is the value of a flag that is not given, in the form that Parse returns.
	Default               string
	FirstMinor, LastMinor int // the first and last minor release that has the flag; 0 means unbounded
}

// ExistsIn reports whether a minor release has the flag.
func (f Flag) ExistsIn(minor int) bool {
	return minor >= f.FirstMinor && (f.LastMinor == 0 || minor <= f.LastMinor)
}

type flagKey struct{ program, name string }

var flags = parseFlags()

// splitRows returns the words of each line that is neither empty nor a comment.
func splitRows(text string) [][]string {
	var all [][]string
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			all = append(all, words)
		}
	}
	return all
}

func parseFlags() map[flagKey]Flag {
	all := map[flagKey]Flag{}
	for _, row := range splitRows(flagsText) {
		all[flagKey{row[0], row[1]}] = newFlag(row[1], row[2], strings.Join(row[3:], " "))
	}
	var programs []string
	for _, row := range splitRows(releaseDifferencesText) {
		if row[0] == "programs" {
			programs = row[1:]
			continue
		}
		first, last, _ := strings.Cut(row[0], "-")
		for _, program := range programs {
			for _, word := range row[1:] {
				declaration, value, _ := strings.Cut(word, "=")
				name, typ, isNew := strings.Cut(declaration, ":")
				f, known := all[flagKey{program, name}]
				sim.Assert(known || isNew, "differences.txt gives the type of %s --%s", program, name)
				if isNew {
					f = newFlag(name, typ, value)
				}
				f.FirstMinor, _ = strconv.Atoi(first) // an empty bound is 0
				f.LastMinor, _ = strconv.Atoi(last)
				all[flagKey{program, name}] = f
			}
		}
	}
	return all
}

func newFlag(name, typ, value string) Flag {
	if value == "" { // --help omits zero values
		switch typ {
		case "bool", "version":
			value = "false"
		case "int", "int32", "float", "float32", "Level", "quantity":
			value = "0"
		case "duration":
			value = "0s"
		}
	}
	return Flag{Name: name, Type: typ, Default: value}
}

// Lookup returns a flag that some release of a program has. See Flag.ExistsIn.
func Lookup(program, name string) (f Flag, ok bool) {
	f, ok = flags[flagKey{program, name}]
	return f, ok
}

// Names returns the sorted names of a program's flags in a minor release.
func Names(program string, minor int) []string {
	var names []string
	for key, f := range flags { // any order: the names are sorted below
		if key.program == program && f.ExistsIn(minor) {
			names = append(names, key.name)
		}
	}
	slices.Sort(names)
	return names
}

// DescribeEffectOnRealCluster says what a flag or configuration field does on a real cluster, for a sim.Notice.
func DescribeEffectOnRealCluster(program, name string) string {
	effect, longest := "a real "+program+" acts on it", 0
	for line := range strings.Lines(effectsText) {
		prefixes, text, isRow := strings.Cut(line, " | ")
		for prefix := range strings.FieldsSeq(prefixes) {
			if isRow && len(prefix) > longest && (strings.HasPrefix(name+"$", prefix) || prefix == program+":"+name) {
				effect, longest = "on a real cluster it "+strings.TrimSpace(text), len(prefix)
			}
		}
	}
	return effect
}
