package kubectl

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/discovery"
	"ksim/sim/shell/kubectl/output"
)

// Models kubectl api-resources and api-versions (pkg/cmd/apiresources, v0.36). Leaves out: JSON and YAML output.

// servedResource is a resource as reported by API discovery.
type servedResource struct {
	metav1.APIResource
	groupVersion schema.GroupVersion
}

// discoveryCatalog returns the API versions and resources that the server serves.
func (k *kubectl) discoveryCatalog() (*discovery.Catalog, error) {
	if _, err := k.sendRequest(&api.Request{Verb: api.Get, Path: "/version"}); err != nil {
		return nil, err
	}
	preferred, err := k.customResources()
	if err != nil {
		return nil, err
	}
	var custom []*api.Resource
	for _, res := range preferred {
		for i, v := range res.Definition.Spec.Versions {
			if v.Served {
				custom = append(custom, api.CustomResource(res.Definition, &res.Definition.Spec.Versions[i]))
			}
		}
	}
	builtin := discovery.BuiltinCatalog(k.serverRelease())
	services, err := discovery.FetchAPIServices(builtin.WithAPIExtensions(custom, nil), k.sendRequest)
	return builtin.WithAPIExtensions(custom, services), err
}

// preferredResources returns each resource in its preferred version, sorted by group and name.
func preferredResources(c *discovery.Catalog) []servedResource {
	var all []servedResource
	for _, v := range c.Versions {
		for _, r := range v.Resources {
			all = append(all, servedResource{r.APIResource, v.GroupVersion})
		}
	}
	order := func(a, b servedResource) int {
		return cmp.Or(cmp.Compare(a.groupVersion.Group, b.groupVersion.Group), cmp.Compare(a.Name, b.Name))
	}
	slices.SortStableFunc(all, order)
	return slices.CompactFunc(all, func(a, b servedResource) bool { return order(a, b) == 0 })
}

func runAPIResources(k *kubectl, args []string) error {
	format, sortBy := k.stringFlag("output"), k.stringFlag("sort-by")
	switch {
	case len(args) > 0:
		return usageErrorWithHelpf("api-resources", "unexpected arguments: %v", args)
	case sortBy != "" && sortBy != "name" && sortBy != "kind":
		return usageErrorf("--sort-by accepts only name or kind")
	case (format == "json" || format == "yaml") && k.clientRelease().Kubectl.APIResourcesAsJSON:
		return sim.Refusalf("--output %s of kubectl api-resources is not modelled by ksim", format)
	case format != "" && format != "wide" && format != "name":
		return usageErrorf("--output %v is not available", format)
	}
	c, err := k.discoveryCatalog()
	if err != nil {
		return err
	}
	all := slices.DeleteFunc(preferredResources(c), func(s servedResource) bool { return !k.matchesAPIResourceFlags(&s) })
	switch sortBy {
	case "name":
		slices.SortStableFunc(all, func(a, b servedResource) int { return strings.Compare(a.Name, b.Name) })
	case "kind":
		slices.SortStableFunc(all, func(a, b servedResource) int { return strings.Compare(a.Kind, b.Kind) })
	}
	w := output.NewTabWriter(k.Stdout)
	defer w.Flush()
	if format != "name" && !k.boolFlag("no-headers") {
		wideColumns := ""
		if format == "wide" {
			wideColumns = "\tVERBS\tCATEGORIES"
		}
		fmt.Fprintf(w, "NAME\tSHORTNAMES\tAPIVERSION\tNAMESPACED\tKIND%s\n", wideColumns)
	}
	for i := range all {
		printResource(w, &all[i], format)
	}
	if err := c.CheckComplete(); err != nil {
		return usageErrorf("%v", err)
	}
	return nil
}

func (k *kubectl) matchesAPIResourceFlags(s *servedResource) bool {
	verbs, _ := k.flags.GetStringSlice("verbs")           // cannot fail: the command defines this flag
	categories, _ := k.flags.GetStringSlice("categories") // cannot fail: the command defines this flag
	lacks := func(wanted, have []string) bool {
		return slices.ContainsFunc(wanted, func(w string) bool { return !slices.Contains(have, w) })
	}
	return (!k.flags.Changed("api-group") || s.groupVersion.Group == k.stringFlag("api-group")) &&
		(!k.flags.Changed("namespaced") || s.Namespaced == k.boolFlag("namespaced")) &&
		!lacks(verbs, s.Verbs) && !lacks(categories, s.Categories)
}

func printResource(w io.Writer, s *servedResource, format string) {
	if format == "name" {
		fmt.Fprintln(w, strings.TrimSuffix(s.Name+"."+s.groupVersion.Group, "."))
		return
	}
	fmt.Fprintf(w, "%s\t%s\t%s\t%v\t%s", s.Name, strings.Join(s.ShortNames, ","), s.groupVersion, s.Namespaced, s.Kind)
	if format == "wide" {
		fmt.Fprintf(w, "\t%s\t%s", strings.Join(s.Verbs, ","), strings.Join(s.Categories, ","))
	}
	fmt.Fprintln(w)
}

func runAPIVersions(k *kubectl, args []string) error {
	if len(args) > 0 {
		return usageErrorWithHelpf("api-versions", "unexpected arguments: %v", args)
	}
	c, err := k.discoveryCatalog()
	if err != nil {
		return err
	}
	var names []string
	for _, v := range c.Versions {
		if !v.Stale || !c.Release.AggregatedDiscovery { // only aggregated discovery marks versions as stale
			names = append(names, v.String())
		}
	}
	slices.Sort(names)
	k.Printf("%s\n", strings.Join(names, "\n"))
	return nil
}
