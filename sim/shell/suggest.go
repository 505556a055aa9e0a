package shell

import (
	"regexp"
	"slices"
	"strings"
)

// Suggestion is a ready-to-run fault command with a description of what it does.
type Suggestion struct {
	Verb    string // such as slow-disk
	Command string // such as "fault slow-disk cp-1 500ms"
	Help    string
}

// SuggestFaults returns the fault commands that apply to the targets, using the example values and help texts of fault
// --help. Targets use the syntax of fault: a machine, zone/a, a comma-separated list, etcd@cp-1 or pod/web-1. With two
// targets, the result includes network faults between them.
func SuggestFaults(targets ...string) []Suggestion {
	return suggest(faultKinds, targets...)
}

// SuggestLinkFaults returns the faults of the network between two targets. If one of them is a comma-separated list, faults
// that need exactly two machines are left out.
func SuggestLinkFaults(a, b string) []Suggestion {
	return suggest(faultKindsWhere(func(k faultKind) bool {
		return k.targetSyntax == targetMachinePair || k.targetSyntax == targetTwoMachineGroups
	}), a, b)
}

// SuggestGroupFaults returns the faults of the network between two groups of any size, such as zones.
func SuggestGroupFaults(a, b string) []Suggestion {
	return suggest(faultKindsWhere(func(k faultKind) bool { return k.targetSyntax == targetTwoMachineGroups }), a, b)
}

// TargetState summarizes the state of the machines that a target names.
type TargetState struct {
	AnyOn       bool // at least one machine is powered on
	AnyOff      bool // at least one machine is powered off
	AnyImpaired bool // at least one machine has a fault, such as a slow disk
}

// SuggestEffectiveFaults is like SuggestFaults for one target, but leaves out the faults that would do nothing in its state,
// such as starting a machine that is already on.
func SuggestEffectiveFaults(target string, state TargetState) []Suggestion {
	return suggest(faultKindsWhere(func(k faultKind) bool { return state.meets(k.precondition) }), target)
}

// meets reports whether at least one of the machines meets the precondition.
func (s TargetState) meets(p faultPrecondition) bool {
	switch p {
	case preconditionRunning:
		return s.AnyOn
	case preconditionPoweredOff:
		return s.AnyOff
	case preconditionImpaired:
		return s.AnyImpaired
	}
	return true
}

// faultKindsWhere returns the entries of faultKinds for which keep returns true.
func faultKindsWhere(keep func(faultKind) bool) []faultKind {
	return slices.DeleteFunc(slices.Clone(faultKinds), func(k faultKind) bool { return !keep(k) })
}

// suggest returns a command for each of the given kinds of faults that accepts the targets.
func suggest(kinds []faultKind, targets ...string) []Suggestion {
	all := strings.Join(targets, " ")
	pod := strings.Contains(all, "pod/")
	process := strings.Contains(all, "@")
	several := strings.Contains(all, ",")
	var found []Suggestion
	for _, v := range kinds {
		fits := !pod && !process
		switch v.targetSyntax {
		case targetProcessesOrPods:
			fits = pod || process
		case targetProcesses:
			fits = !pod
		case targetEtcdMembers:
			fits = !slices.ContainsFunc(targets, func(t string) bool { return !strings.HasPrefix(t, "etcd@") }) && process
		case targetMachinePair:
			fits = fits && len(targets) == 2 && !several
		case targetTwoMachineGroups:
			fits = fits && len(targets) == 2
		}
		if fits {
			words := append([]string{"fault", v.name, all}, v.exampleArgs()...)
			found = append(found, Suggestion{Verb: v.name, Command: strings.Join(words, " "), Help: v.help})
		}
	}
	return found
}

var optionalArgPattern = regexp.MustCompile(` \[[^\]]*\]`)

// exampleArgs returns the required arguments after the targets, taken from the usage line, such as 500ms or --for 60s.
func (k *faultKind) exampleArgs() []string {
	return slices.DeleteFunc(strings.Fields(optionalArgPattern.ReplaceAllString(k.usage, "")), func(word string) bool {
		return !strings.HasPrefix(word, "--") && (word[0] < '0' || word[0] > '9')
	})
}

// KillableProcesses returns the subset of processes that the fault command can kill or pause.
func KillableProcesses(processes []string) []string {
	return slices.DeleteFunc(slices.Clone(killableComponents[:]), func(c string) bool {
		return !slices.Contains(processes, c)
	})
}
