package kubectl

import (
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/kubectl/usage"
)

// Models shell completion (pkg/util/completion and each command's ValidArgs, v0.36): subcommands first, then types,
// names and flags. Leaves out: values of flags, but for namespaces.

// typesOf are the types that commands take, by the beginning of their path; those of a name without one are behind "/".
var typesOf = [...][2]string{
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
	{"kubectl label", ""}, {"kubectl annotate", ""}, {"kubectl patch", ""}, {"kubectl wait", ""}, // "": all types
}

// begunLine is a command line as far as it is typed.
type begunLine struct {
	command   *usage.Command
	args      []string // of the command, without flags
	namespace string
	flag      *usage.Flag // the one whose value comes next
}

func readBegun(all usage.Commands, words []string) begunLine {
	line := begunLine{command: all.Root(), namespace: "default"}
	for _, word := range words {
		value := word
		if line.flag == nil && strings.HasPrefix(word, "-") {
			name, given, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
			line.flag = line.command.Flag(name)
			if line.flag == nil {
				line.flag = all.Root().Flag(name)
			}
			if line.flag != nil && line.flag.Bare != "" {
				line.flag = nil
			}
			if line.flag == nil || !hasValue {
				continue
			}
			value = given
		}
		next := all.Below(line.command, word)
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

// Complete returns words that may follow others of a kubectl command line, in place of one that is begun.
func Complete(cluster admin.Cluster, before []string, begun string) []string {
	all := usage.Read()
	line := readBegun(all, before)
	command := line.command
	args := line.args
	namespace := line.namespace
	switch subs := all.Subcommands(command); {
	case line.flag != nil && line.flag.Name == "namespace":
		return named(cluster, api.Namespaces, "")
	case line.flag != nil:
		return nil
	case strings.HasPrefix(begun, "-"):
		return flagNames(command, all.Root())
	case command == all.Root():
		return Verbs()
	case len(subs) > 0 && len(args) == 0:
		return subs
	}
	i := slices.IndexFunc(typesOf[:], func(t [2]string) bool { return strings.HasPrefix(command.Path+" ", t[0]+" ") })
	if i < 0 {
		return nil
	}
	kind, isNamed := strings.CutPrefix(typesOf[i][1], "/")
	if typed, _, slash := strings.Cut(begun, "/"); slash {
		names := named(cluster, resourceCalled(typed), namespace)
		for i := range names {
			names[i] = typed + "/" + names[i]
		}
		return names
	}
	switch {
	case isNamed:
		return without(named(cluster, resourceCalled(kind), namespace), args)
	case len(args) > 0:
		return without(named(cluster, resourceCalled(args[0]), namespace), args[1:])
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

func without(words, taken []string) []string {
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

func resourceCalled(name string) *api.Resource {
	for _, res := range api.Resources() {
		if name == res.Plural || name == res.Singular || slices.Contains(res.ShortNames, name) {
			return res
		}
	}
	return nil
}

// named are the names of a type's objects, as the cluster has them; none for a type that is not known.
func named(cluster admin.Cluster, res *api.Resource, namespace string) []string {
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
