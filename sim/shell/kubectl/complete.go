package kubectl

import (
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/kubectl/usage"
)

// Models shell completion (pkg/util/completion and each command's ValidArgs, v0.36): subcommands first, then types,
// names and flags. Leaves out: flag values other than namespaces.

// completionResourceTypes maps a command path prefix to the resource types that the command accepts. A leading "/" marks a
// command that takes names of that type directly.
var completionResourceTypes = [...][2]string{
	{"kubectl rollout pause", "deployment"},
	{"kubectl rollout resume", "deployment"},
	{"kubectl rollout", "deployment daemonset statefulset"},
	{"kubectl scale", "deployment replicaset replicationcontroller statefulset"},
	{"kubectl autoscale", "deployment replicaset replicationcontroller statefulset"},
	{"kubectl expose", "pod service replicationcontroller deployment replicaset"},
	{"kubectl set", "daemonsets deployments pods cronjobs replicasets replicationcontrollers statefulsets"},
	{"kubectl taint", "node"},
	{"kubectl cordon", "/nodes"}, {"kubectl uncordon", "/nodes"}, {"kubectl drain", "/nodes"},
	{"kubectl top node", "/nodes"}, {"kubectl top pod", "/pods"},
	{"kubectl logs", "/pods"}, {"kubectl exec", "/pods"},
	{"kubectl certificate", "/certificatesigningrequests"},
	{"kubectl get", ""}, {"kubectl describe", ""}, {"kubectl delete", ""}, {"kubectl edit", ""}, {"kubectl explain", ""},
	// "" means that all types are accepted
	{"kubectl label", ""}, {"kubectl annotate", ""}, {"kubectl patch", ""}, {"kubectl wait", ""},
}

// partialCommandLine is the parsed form of a command line that is still being typed.
type partialCommandLine struct {
	command   *usage.Command
	args      []string // the command's positional arguments
	namespace string
	flag      *usage.Flag // the flag whose value is being completed, if any
}

func parsePartialCommandLine(all usage.Commands, words []string) partialCommandLine {
	line := partialCommandLine{command: all.Root(), namespace: "default"}
	for _, word := range words {
		value := word
		if line.flag == nil && strings.HasPrefix(word, "-") {
			name, given, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
			line.flag = line.command.Flag(name)
			if line.flag == nil {
				line.flag = all.Root().Flag(name)
			}
			if line.flag != nil && line.flag.NoOptDefault != "" {
				line.flag = nil
			}
			if line.flag == nil || !hasValue {
				continue
			}
			value = given
		}
		next := all.Subcommand(line.command, word)
		switch {
		case line.flag != nil:
			if line.flag.Name == "namespace" {
				line.namespace = value
			}
			line.flag = nil
		case next != nil && len(line.args) == 0:
			line.command = next
		default:
			line.args = append(line.args, word)
		}
	}
	return line
}

// CompleteCommandLine returns completion candidates for a kubectl command line, given the preceding words and the partial word
// prefix.
func CompleteCommandLine(cluster admin.Cluster, before []string, prefix string) []string {
	all := usage.LoadCommands()
	line := parsePartialCommandLine(all, before)
	command := line.command
	args := line.args
	namespace := line.namespace
	switch subs := all.Subcommands(command); {
	case line.flag != nil && line.flag.Name == "namespace":
		return objectNames(cluster, api.Namespaces, "")
	case line.flag != nil:
		return nil
	case strings.HasPrefix(prefix, "-"):
		return flagNames(command, all.Root())
	case command == all.Root():
		return Verbs()
	case len(subs) > 0 && len(args) == 0:
		return subs
	}
	i := slices.IndexFunc(completionResourceTypes[:], func(t [2]string) bool { return strings.HasPrefix(command.Path+" ", t[0]+" ") })
	if i < 0 {
		return nil
	}
	kind, isNamed := strings.CutPrefix(completionResourceTypes[i][1], "/")
	if typed, _, slash := strings.Cut(prefix, "/"); slash {
		names := objectNames(cluster, resourceByName(typed), namespace)
		for i := range names {
			names[i] = typed + "/" + names[i]
		}
		return names
	}
	switch {
	case isNamed:
		return withoutAlreadyTypedWords(objectNames(cluster, resourceByName(kind), namespace), args)
	case len(args) > 0:
		return withoutAlreadyTypedWords(objectNames(cluster, resourceByName(args[0]), namespace), args[1:])
	case kind != "":
		return strings.Fields(kind)
	}
	var kinds []string
	for _, res := range api.Resources() {
		kinds = append(kinds, res.Plural)
	}
	slices.Sort(kinds)
	return kinds
}

func withoutAlreadyTypedWords(words, taken []string) []string {
	return slices.DeleteFunc(words, func(w string) bool { return slices.Contains(taken, w) })
}

func flagNames(commands ...*usage.Command) []string {
	var names []string
	for _, c := range commands {
		for _, f := range c.Flags() {
			names = append(names, "--"+f.Name)
		}
	}
	slices.Sort(names)
	return names
}

func resourceByName(name string) *api.Resource {
	for _, res := range api.Resources() {
		if name == res.Plural || name == res.Singular || slices.Contains(res.ShortNames, name) {
			return res
		}
	}
	return nil
}

// objectNames returns the names of a resource's objects in the cluster, or nil if res is nil.
func objectNames(cluster admin.Cluster, res *api.Resource, namespace string) []string {
	if res == nil {
		return nil
	}
	var names []string
	for _, obj := range cluster.World().Objects(res) {
		if !res.Namespaced || obj.GetNamespace() == namespace {
			names = append(names, obj.GetName())
		}
	}
	return names
}
