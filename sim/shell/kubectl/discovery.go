package kubectl

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
	"ksim/sim/api/discovery"
	"ksim/sim/shell/kubectl/output"
)

// Models kubectl api-resources and api-versions (pkg/cmd/apiresources, v0.36). Leaves out: the groups of APIServices.

// served is a resource as the server tells of it.
type served struct {
	metav1.APIResource
	gv schema.GroupVersion
}

// catalog finds out what the server serves.
func (k *kubectl) catalog() (*discovery.Catalog, error) {
	if _, err := k.do(&api.Request{Verb: api.Get, Path: "/version"}); err != nil {
		return nil, err
	}
	preferred, err := k.custom()
	var custom []*api.Resource
	for _, res := range preferred {
		for i, v := range res.Definition.Spec.Versions {
			if v.Served {
				custom = append(custom, api.CustomResource(res.Definition, &res.Definition.Spec.Versions[i]))
			}
		}
	}
	return discovery.Builtin(k.release()).With(custom, nil), err
}

// preferredResources lists each resource in its preferred version, by group and name.
func preferredResources(c *discovery.Catalog) []served {
	var all []served
	for _, v := range c.Versions {
		for _, r := range v.Resources {
			all = append(all, served{r.APIResource, v.GroupVersion})
		}
	}
	order := func(a, b served) int { return cmp.Or(cmp.Compare(a.gv.Group, b.gv.Group), cmp.Compare(a.Name, b.Name)) }
	slices.SortStableFunc(all, order)
	return slices.CompactFunc(all, func(a, b served) bool { return order(a, b) == 0 })
}

func runAPIResources(k *kubectl, args []string) error {
	format, sortBy := k.text("output"), k.text("sort-by")
	switch {
	case len(args) > 0:
		return helpf("api-resources", "unexpected arguments: %v", args)
	case sortBy != "" && sortBy != "name" && sortBy != "kind":
		return usagef("--sort-by accepts only name or kind")
	case format != "" && format != "wide" && format != "name":
		return usagef("--output %v is not available", format)
	}
	c, err := k.catalog()
	if err != nil {
		return err
	}
	all := slices.DeleteFunc(preferredResources(c), func(s served) bool { return !k.wantsResource(&s) })
	switch sortBy {
	case "name":
		slices.SortStableFunc(all, func(a, b served) int { return strings.Compare(a.Name, b.Name) })
	case "kind":
		slices.SortStableFunc(all, func(a, b served) int { return strings.Compare(a.Kind, b.Kind) })
	}
	w := output.Tabs(k.Stdout)
	defer w.Flush()
	if format != "name" && !k.is("no-headers") {
		fmt.Fprintf(w, "NAME\tSHORTNAMES\tAPIVERSION\tNAMESPACED\tKIND%s\n",
			map[bool]string{true: "\tVERBS\tCATEGORIES"}[format == "wide"])
	}
	for i := range all {
		printResource(w, &all[i], format)
	}
	return nil
}

func (k *kubectl) wantsResource(s *served) bool {
	verbs, _ := k.flags.GetStringSlice("verbs")           // cannot fail: the verb has the flag
	categories, _ := k.flags.GetStringSlice("categories") // cannot fail
	lacks := func(wanted, have []string) bool {
		return slices.ContainsFunc(wanted, func(w string) bool { return !slices.Contains(have, w) })
	}
	return (!k.flags.Changed("api-group") || s.gv.Group == k.text("api-group")) &&
		(!k.flags.Changed("namespaced") || s.Namespaced == k.is("namespaced")) &&
		!lacks(verbs, s.Verbs) && !lacks(categories, s.Categories)
}

func printResource(w io.Writer, s *served, format string) {
	if format == "name" {
		fmt.Fprintln(w, strings.TrimSuffix(s.Name+"."+s.gv.Group, "."))
		return
	}
	fmt.Fprintf(w, "%s\t%s\t%s\t%v\t%s", s.Name, strings.Join(s.ShortNames, ","), s.gv, s.Namespaced, s.Kind)
	if format == "wide" {
		fmt.Fprintf(w, "\t%s\t%s", strings.Join(s.Verbs, ","), strings.Join(s.Categories, ","))
	}
	fmt.Fprintln(w)
}

func runAPIVersions(k *kubectl, args []string) error {
	if len(args) > 0 {
		return helpf("api-versions", "unexpected arguments: %v", args)
	}
	c, err := k.catalog()
	if err != nil {
		return err
	}
	var names []string
	for _, v := range c.Versions {
		names = append(names, v.String())
	}
	slices.Sort(names)
	k.Printf("%s\n", strings.Join(names, "\n"))
	return nil
}
