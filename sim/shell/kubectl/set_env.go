package kubectl

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Models kubectl set env (pkg/cmd/set/set_env.go, env/env_parse.go, v0.36). Leaves out: --resolve.

func (s *setCommand) env(args []string) error {
	resources, pairs := args, []string(nil)
	if i := slices.IndexFunc(args, isEnvArgument); i >= 0 {
		resources, pairs = args[:i], args[i:]
		if !slices.ContainsFunc(pairs, isEnvArgument) || slices.ContainsFunc(pairs, func(a string) bool { return !isEnvArgument(a) }) {
			return fmt.Errorf("all resources must be specified before environment changes: %s", strings.Join(args, " "))
		}
	}
	more := s.stringArrayFlag("env")
	vars, removed, err := s.parseEnv(s.expandStdinArgument(append(more, pairs...)))
	switch {
	case err != nil:
		return err
	case s.boolFlag("all") && s.hasFlag("selector"):
		return errors.New("cannot set --all and --selector at the same time")
	case len(resources) == 0 && !s.hasFlag("filename"):
		return errors.New("one or more resources must be specified as <resource> <name> or <resource>/<name>")
	case s.boolFlag("list") && s.hasFlag("output"):
		return errors.New("--list and --output may not be specified together")
	case s.hasFlag("keys") && !s.hasFlag("from"):
		return errors.New("when specifying --keys, a configmap or secret must be provided with --from")
	}
	if s.hasFlag("from") {
		found, err := s.fetchSelectedObjects([]string{s.stringFlag("from")}, s.boolFlag("all"))
		if err != nil {
			return err
		}
		for _, at := range found {
			imported, err := s.envFrom(at.object)
			if err != nil {
				return err
			}
			vars = append(vars, imported...)
		}
	}
	for i := range vars {
		vars[i].Name = s.stringFlag("prefix") + vars[i].Name
	}
	if err := s.loadTargets(resources); err != nil {
		return err
	}
	return s.updatePodSpecs("env updated", "env update to pod template:", func(obj api.Object, spec *corev1.PodSpec) error {
		return s.setEnv(obj, spec, vars, removed)
	})
}

func isEnvArgument(arg string) bool {
	return strings.Contains(arg, "=") || strings.HasSuffix(arg, "-") && arg != "-" || arg == "-"
}

// expandStdinArgument replaces the argument "-" with the NAME=VALUE lines of standard input, without comments.
func (s *setCommand) expandStdinArgument(pairs []string) []string {
	at := slices.Index(pairs, "-")
	if at < 0 {
		return pairs
	}
	var read []string
	for line := range strings.Lines(s.Stdin.ReadAll(s.proc)) {
		line, _, _ = strings.Cut(strings.TrimRight(line, "\r\n"), "#")
		if strings.Contains(line, "=") {
			read = append(read, line)
		}
	}
	return slices.Replace(pairs, at, at+1, read...)
}

// parseEnv parses NAME=VALUE and NAME- arguments.
func (s *setCommand) parseEnv(pairs []string) (vars []corev1.EnvVar, removed []string, err error) {
	for _, pair := range pairs {
		name, value, sets := strings.Cut(pair, "=")
		switch {
		case sets && !regexp.MustCompile(`^[-._a-zA-Z][-._a-zA-Z0-9]*$`).MatchString(name):
			return nil, nil, fmt.Errorf("invalid environment variable name %q", name)
		case sets:
			vars = append(vars, corev1.EnvVar{Name: name, Value: value})
		case strings.HasSuffix(pair, "-"):
			removed = append(removed, strings.TrimSuffix(pair, "-"))
		default:
			return nil, nil, fmt.Errorf("unknown environment variable: %v", pair)
		}
	}
	for _, v := range vars {
		if slices.Contains(removed, v.Name) {
			return nil, nil, errors.New("can not both modify and remove an environment variable in the same command")
		}
	}
	return vars, removed, nil
}

// envFrom returns one environment variable per key of a ConfigMap or Secret, each referring to its key. --keys restricts the keys.
func (s *setCommand) envFrom(obj api.Object) ([]corev1.EnvVar, error) {
	wanted, _ := s.flags.GetStringSlice("keys") // cannot fail: the command defines this flag
	ref := corev1.LocalObjectReference{Name: obj.GetName()}
	var keys []string
	source := func(key string) *corev1.EnvVarSource {
		return &corev1.EnvVarSource{ConfigMapKeyRef: &corev1.ConfigMapKeySelector{LocalObjectReference: ref, Key: key}}
	}
	switch obj := obj.(type) {
	case *corev1.ConfigMap:
		keys = slices.Sorted(maps.Keys(obj.Data))
	case *corev1.Secret:
		keys = slices.Sorted(maps.Keys(obj.Data))
		source = func(key string) *corev1.EnvVarSource {
			return &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{LocalObjectReference: ref, Key: key}}
		}
	default:
		return nil, errors.New("unsupported resource specified in --from")
	}
	var vars []corev1.EnvVar
	for _, key := range keys {
		if len(wanted) == 0 || slices.Contains(wanted, key) {
			name := strings.ToUpper(regexp.MustCompile("[^a-zA-Z0-9_]").ReplaceAllString(key, "_"))
			vars = append(vars, corev1.EnvVar{Name: name, ValueFrom: source(key)})
		}
	}
	return vars, nil
}

func (s *setCommand) setEnv(obj api.Object, spec *corev1.PodSpec, vars []corev1.EnvVar, removed []string) error {
	containers := containersOf(spec, s.stringFlag("containers"))
	if len(containers) == 0 {
		s.Failf(0, "Warning: %s/%s does not have any containers matching %q", api.ResourceOf(obj).GVK.Kind, obj.GetName(),
			s.stringFlag("containers"))
	}
	for _, c := range containers {
		for _, old := range c.Env {
			set := slices.ContainsFunc(vars, func(v corev1.EnvVar) bool { return v.Name == old.Name })
			if set && !s.boolFlag("overwrite") {
				return fmt.Errorf("'%s' already has a value (%s), and --overwrite is false", old.Name, old.Value)
			}
		}
		c.Env = updatedEnv(c.Env, vars, removed)
		isReference := func(v corev1.EnvVar) bool { return v.ValueFrom != nil }
		if s.boolFlag("list") && s.boolFlag("resolve") && slices.ContainsFunc(c.Env, isReference) {
			return sim.Refusalf("--resolve is not modelled by ksim: leave it out to list the references")
		}
		if s.boolFlag("list") {
			s.listEnv(obj, c)
		}
	}
	return nil
}

// updatedEnv replaces existing variables in place, drops the removed ones and appends the new ones.
func updatedEnv(old, vars []corev1.EnvVar, removed []string) []corev1.EnvVar {
	var next []corev1.EnvVar
	done := slices.Clone(removed)
	for _, v := range old {
		i := slices.IndexFunc(vars, func(other corev1.EnvVar) bool { return other.Name == v.Name })
		switch {
		case slices.Contains(done, v.Name):
			continue
		case i >= 0:
			v = vars[i]
			done = append(done, v.Name)
		}
		next = append(next, v)
	}
	for _, v := range vars {
		if !slices.Contains(done, v.Name) {
			done, next = append(done, v.Name), append(next, v)
		}
	}
	return next
}

func (s *setCommand) listEnv(obj api.Object, c *corev1.Container) {
	s.Printf("# %s %s, container %s\n", api.ResourceOf(obj).GVK.Kind, obj.GetName(), c.Name)
	for _, v := range c.Env {
		switch from := v.ValueFrom; {
		case from == nil:
			s.Printf("%s=%s\n", v.Name, v.Value)
		case from.ConfigMapKeyRef != nil:
			s.Printf("# %s from configmap %s, key %s\n", v.Name, from.ConfigMapKeyRef.Name, from.ConfigMapKeyRef.Key)
		case from.SecretKeyRef != nil:
			s.Printf("# %s from secret %s, key %s\n", v.Name, from.SecretKeyRef.Name, from.SecretKeyRef.Key)
		case from.FieldRef != nil:
			s.Printf("# %s from field path %s\n", v.Name, from.FieldRef.FieldPath)
		}
	}
}
