package velero

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/api"
)

// filter selects the items of a backup or restore.
type filter struct {
	namespaces, resources includesExcludes
	clusterResources      optionalBool
	selector              selectorFlag
}

func (f *filter) addFlags(flags *pflag.FlagSet) {
	flags.StringSliceVar(&f.namespaces.includes, "include-namespaces", []string{"*"}, "namespaces to include")
	flags.StringSliceVar(&f.namespaces.excludes, "exclude-namespaces", nil, "namespaces to leave out")
	flags.StringSliceVar(&f.resources.includes, "include-resources", nil, "resources to include, such as deployments.apps")
	flags.StringSliceVar(&f.resources.excludes, "exclude-resources", nil, "resources to leave out")
	f.clusterResources.addFlag(flags, "include-cluster-resources", "include cluster-scoped resources")
	flags.VarP(&f.selector, "selector", "l", "include only the objects with these labels")
}

// listsClusterResources reports whether cluster-scoped items are included in their own right, rather than only when
// another item needs them.
func (f *filter) listsClusterResources() bool {
	if f.clusterResources.set {
		return f.clusterResources.value
	}
	return f.namespaces.includesEverything()
}

// validate returns the validation errors that Velero's server reports for the lists.
func (f *filter) validate() []string {
	var problems []string
	for _, err := range f.resources.validate() {
		problems = append(problems, "Invalid included/excluded resource lists: "+err.Error())
	}
	for _, err := range f.namespaces.validate() {
		problems = append(problems, "Invalid included/excluded namespace lists: "+err.Error())
	}
	return problems
}

// validateNamespaces checks the lists of namespaces as velero backup create does before it submits a backup.
func (f *filter) validateNamespaces() error {
	problems := f.namespaces.validate()
	for _, name := range slices.Concat(f.namespaces.includes, f.namespaces.excludes) {
		for _, message := range validation.ValidateNamespaceName(strings.ReplaceAll(name, "*", "x"), false) {
			problems = append(problems, fmt.Errorf("invalid namespace %q: %s", name, message))
		}
	}
	return utilerrors.NewAggregate(problems)
}

// includesExcludes is a pair of lists of names or glob patterns. An empty list of includes stands for everything.
type includesExcludes struct{ includes, excludes []string }

func (e includesExcludes) matches(name string) bool {
	matches := func(pattern string) bool {
		matched, _ := path.Match(pattern, name) // a malformed pattern matches nothing
		return matched
	}
	return !slices.ContainsFunc(e.excludes, matches) && (len(e.includes) == 0 || slices.ContainsFunc(e.includes, matches))
}

func (e includesExcludes) includesEverything() bool {
	return len(e.excludes) == 0 && (len(e.includes) == 0 || slices.Equal(e.includes, []string{"*"}))
}

func (e includesExcludes) validate() []error {
	var problems []error
	if len(e.includes) > 1 && slices.Contains(e.includes, "*") {
		problems = append(problems, fmt.Errorf("includes list must either contain '*' only, or a non-empty list of items"))
	}
	for _, name := range e.excludes {
		if name == "*" {
			problems = append(problems, fmt.Errorf("excludes list cannot contain '*'"))
		}
		if slices.Contains(e.includes, name) {
			problems = append(problems, fmt.Errorf("excludes list cannot contain an item in the includes list: %v", name))
		}
	}
	return problems
}

// resolved replaces the names of resources, such as deploy, with their full names. Unknown names, including categories
// such as all, stay as they are and match nothing.
func (e includesExcludes) resolved(known []*api.Resource) includesExcludes {
	resolve := func(names []string) []string {
		full := slices.Clone(names)
		for i, name := range names {
			plain, group, _ := strings.Cut(strings.ToLower(name), ".")
			at := slices.IndexFunc(known, func(r *api.Resource) bool {
				return (r.Plural == plain || r.Singular == plain || slices.Contains(r.ShortNames, plain)) &&
					strings.HasPrefix(r.GVK.Group, group)
			})
			if at >= 0 {
				full[i] = known[at].String()
			}
		}
		return full
	}
	return includesExcludes{resolve(e.includes), resolve(e.excludes)}
}

// optionalBool is a flag that is true, false or left to Velero. It implements pflag.Value.
type optionalBool struct{ set, value bool }

func (b *optionalBool) addFlag(flags *pflag.FlagSet, name, help string) {
	flags.VarPF(b, name, "", help).NoOptDefVal = "true"
}

func (b *optionalBool) Type() string   { return "optionalBool" }
func (b *optionalBool) String() string { return b.describe("false", "true", "") }
func (b *optionalBool) isFalse() bool  { return b.set && !b.value }

func (b *optionalBool) Set(text string) (err error) {
	b.set = true
	b.value, err = strconv.ParseBool(text)
	return err
}

func (b *optionalBool) describe(ifFalse, ifTrue, ifUnset string) string {
	switch {
	case !b.set:
		return ifUnset
	case b.value:
		return ifTrue
	}
	return ifFalse
}

// selectorFlag is a label selector. It implements pflag.Value, and its zero value matches everything.
type selectorFlag struct{ parsed labels.Selector }

func (s *selectorFlag) Type() string { return "labelSelector" }

func (s *selectorFlag) String() string {
	if s.parsed == nil || s.parsed.Empty() {
		return none
	}
	return s.parsed.String()
}

func (s *selectorFlag) Set(text string) error {
	selector, err := metav1.ParseToLabelSelector(text)
	if err == nil {
		s.parsed, err = metav1.LabelSelectorAsSelector(selector)
	}
	return err
}

func (s *selectorFlag) matches(set map[string]string) bool {
	return s.parsed == nil || s.parsed.Matches(labels.Set(set))
}
