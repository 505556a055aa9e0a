package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/source"
	"ksim/scenarios"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// Topology is a cluster definition that is either built in under a name or loaded from its own file.
type Topology struct {
	Name  string
	Title string
	Spec  *spec.ClusterSpec
	// Value is the argument for --set topology=: either the topology's name or its entire cluster section.
	Value string
	// Of is the name or file of the base topology from which this one is derived, and Overrides lists the cluster fields
	// that differ. Of is empty if the topology is not derived from another.
	Of        string
	Overrides []Param
	// AvailabilityPolicy holds the availability limits that the topology must meet, or nil if there are none.
	AvailabilityPolicy *availability.DowntimePolicy
	// HasWorkloads is true if the topology is the cluster of a scenario that has manifests, which are not a part of it.
	HasWorkloads bool
	// Warnings holds the likely mistakes in the topology's file, such as settings that have no effect.
	Warnings []source.Problem
}

// Release returns the Kubernetes release of the topology.
func (t *Topology) Release() *api.Release {
	release, err := api.ParseRelease(t.Spec.KubernetesVersion)
	if err != nil {
		panic(err) // cannot fail: the topology has been validated
	}
	return release
}

// WithoutSpreadConstraints returns the parameter that removes the topologySpreadConstraints from the sample application in the
// built-in scenarios "lose", "worst-case" and "planned-work".
func WithoutSpreadConstraints() Param { return Param{Name: "constraints", Value: "[]"} }

// ApplicationParams returns the parameters that the built-in scenarios "lose", "worst-case" and "planned-work" need to run on this
// topology. Releases before v1.18 reject or drop the topologySpreadConstraints of their sample application.
func (t *Topology) ApplicationParams() []Param {
	if !t.Release().TopologySpreadConstraints {
		return []Param{WithoutSpreadConstraints()}
	}
	return nil
}

// builtinTopology defines a named topology as a file in the topologies directory plus parameter values.
type builtinTopology struct {
	name, file string
	params     []Param
	balancer   *balancerVariant // replaces the file's load balancer; nil keeps it
}

// balancerVariant is an alternative load balancer that any topology with several control plane nodes can use.
type balancerVariant struct{ suffix, settings, title string }

func balancerVariants() []balancerVariant {
	return []balancerVariant{
		{"-kube-vip", "{kind: kube-vip}", "kube-vip"},
		{"-keepalived", "{kind: keepalived}", "keepalived and haproxy on each control plane node"},
		{"-per-node", "{kind: per-node}", "nginx on each worker"},
		{"-per-node-haproxy", "{kind: per-node, proxy: haproxy}", "haproxy on each worker"},
		{"-per-node-k3s", "{kind: per-node, proxy: k3s}", "the proxy of k3s on each worker"},
		{"-dns", "{kind: dns}", "DNS round robin"},
		{"-aws", "{kind: aws}", "AWS Network Load Balancer"},
		{"-azure", "{kind: azure}", "Azure, internal"},
		{"-gcp", "{kind: gcp}", "Google Cloud, internal"},
	}
}

// ExampleTopology is the one topology that listings show with every kind of load balancer.
const ExampleTopology = "stacked-3"

// twoBalancersVariant returns the variant with a pair of load balancers, which listings show for every topology.
func twoBalancersVariant() balancerVariant {
	return balancerVariant{"-two-balancers", "{count: 2, zones: [a, b]}", "two load balancers that share an address"}
}

// builtinTopologies returns all built-in topologies. Listings show only all[:listed].
func builtinTopologies() (all []builtinTopology, listed int) {
	all = []builtinTopology{{name: "single", file: "single"}}
	for members := 2; members <= 7; members++ {
		all = append(all, builtinTopology{name: fmt.Sprintf("stacked-%d", members), file: "stacked",
			params: []Param{{"members", fmt.Sprint(members)}}})
	}
	all = append(all, builtinTopology{name: "external-2+3", file: "external", params: []Param{{"controlPlanes", "2"}}},
		builtinTopology{name: "external-3+3", file: "external"},
		builtinTopology{name: "two-locations", file: "two-locations"},
		builtinTopology{name: "two-locations-and-a-witness", file: "two-locations-and-a-witness"},
		builtinTopology{name: "all-in-one-3", file: "all-in-one-3"},
		builtinTopology{name: "two-sites-and-a-witness", file: "two-sites-and-a-witness"})
	withBalancer := all[1:]
	all = append(all, builtinTopology{name: "managed", file: "managed"})
	pair := twoBalancersVariant()
	var examples, others []builtinTopology
	for _, p := range withBalancer {
		all = append(all, builtinTopology{p.name + pair.suffix, p.file, p.params, &pair})
		to := &others
		if p.name == ExampleTopology {
			to = &examples
		}
		for _, v := range balancerVariants() {
			*to = append(*to, builtinTopology{p.name + v.suffix, p.file, p.params, &v})
		}
	}
	return slices.Concat(all, examples, others), len(all) + len(examples)
}

// findBuiltinTopology returns the built-in topology with the given name, or nil if there is none.
func findBuiltinTopology(name string) *builtinTopology {
	all, _ := builtinTopologies()
	if i := slices.IndexFunc(all, func(p builtinTopology) bool { return p.name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// IsTopology reports whether name is a built-in topology, including those that listings omit.
func IsTopology(name string) bool { return findBuiltinTopology(name) != nil }

// TopologyNames returns the names of the built-in topologies shown in listings: each one as it is and with two load
// balancers, and ExampleTopology with every other kind of load balancer. The other topologies accept the same name
// suffixes, except for single and managed.
func TopologyNames() []string {
	all, listed := builtinTopologies()
	return namesOf(all[:listed], (*builtinTopology).topologyName)
}

func (t *builtinTopology) topologyName() string { return t.name }

// BalancerSuffixes returns the topology name suffixes that select a different load balancer, each paired with a
// description.
func BalancerSuffixes() [][2]string {
	all := [][2]string{{twoBalancersVariant().suffix, twoBalancersVariant().title}}
	for _, v := range balancerVariants() {
		all = append(all, [2]string{v.suffix, v.title})
	}
	return all
}

// load parses the topology's file and returns its YAML tree with parameters substituted.
func (t *builtinTopology) load() *source.Node {
	data, err := scenarios.Files.ReadFile("topologies/" + t.file + ".yaml")
	if err != nil {
		panic(err) // cannot fail: the file is embedded in the binary
	}
	c := newValidator(Source{Name: t.file + ".yaml"}, t.params)
	root := source.Parse(data, c.Problems)
	if err := errors.Join(c.substituteParams(root, nil), c.Problems.Err()); err != nil {
		panic(err) // cannot fail: the embedded file is known to be valid
	}
	if t.balancer != nil {
		*root.Get("cluster").Get("loadBalancer") = *source.Parse([]byte(t.balancer.settings), c.Problems)
		if *t.balancer == twoBalancersVariant() {
			root.Get("title").Text += ", and two load balancers"
		} else {
			root.Get("title").Text += "; load balancer: " + t.balancer.title
		}
	}
	return root
}

// resolveTopology returns the cluster section that a "topology" field refers to, either by name or inline. It returns
// nil if the value is unknown, or only says where etcd runs, as "stacked" does.
func resolveTopology(value *source.Node) *source.Node {
	if value.Kind == source.KindMap {
		return value
	}
	if p := findBuiltinTopology(value.Text); p != nil {
		return p.load().Get("cluster")
	}
	return nil
}

// NamedTopology returns the built-in topology with the given name. The error for an unknown name suggests similar
// names.
func NamedTopology(name string) (*Topology, error) {
	p := findBuiltinTopology(name)
	if p == nil {
		return nil, fmt.Errorf("no topology %q%s; ksim topology list shows all", name, SuggestTopologies(name))
	}
	c := newValidator(Source{Name: p.file + ".yaml"}, nil)
	t, err := c.checkTopologyFile(p.load())
	if err == nil {
		t.Name, t.Value = name, name
	}
	return t, err
}

// ParseTopology parses the cluster section of a topology file or of a scenario file, whose other sections are ignored.
// The error is a *source.Problems.
func ParseTopology(from Source) (*Topology, error) {
	c := newValidator(from, nil)
	c.Problems.ExpectedContent = "a cluster: section"
	root := source.Parse(from.Data, c.Problems)
	if root == nil {
		return nil, c.Problems.Err()
	}
	if root.Get("cluster") == nil {
		c.Problems.AddAt(root, "missing the cluster: section, which defines the topology")
		return nil, c.Problems.Err()
	}
	ownKeys := []string{"title", "params", "cluster", "policy"}
	allowed := ownKeys
	c.isTopologyFile = root.Get("ksim") == nil
	if !c.isTopologyFile {
		allowed = append(source.StructYAMLKeys(reflect.TypeFor[Scenario]()), "policy")
	}
	for _, p := range root.MapEntries {
		if !slices.Contains(allowed, p.Key.Text) {
			c.Problems.AddAt(p.Key, "unknown key %q%s; a topology has: %s", p.Key.Text, source.SuggestClosestWord(p.Key.Text, allowed),
				strings.Join(ownKeys, ", "))
		}
	}
	if err := c.substituteParams(root, nil); err != nil {
		return nil, err
	}
	return c.checkTopologyFile(root)
}

// checkTopologyFile decodes and validates the title, policy and cluster sections of a topology file.
func (c *validator) checkTopologyFile(root *source.Node) (*Topology, error) {
	expandTopology(root)
	if title := root.Get("title"); title != nil {
		c.Decode(title, &c.Title)
	}
	t := &Topology{HasWorkloads: root.Get("manifests") != nil}
	if policy := root.Get("policy"); policy != nil {
		c.Decode(policy, &t.AvailabilityPolicy)
		c.rejectEmptyDowntimeLimits(policy)
	}
	c.Decode(root.Get("cluster"), &c.Cluster)
	if key := root.Get("cluster").Key("dump"); key != nil {
		c.Problems.AddAt(key, "dump: a topology cannot be a copy of a cluster; describe its machines, or examine the dump with ksim whatif -f")
		return nil, c.Problems.Err()
	}
	c.Problems.SuppressCascadingErrors()
	c.checkCluster()
	if err := c.Problems.Err(); err != nil {
		return nil, err
	}
	t.Title = c.Title
	t.Spec = c.Spec
	t.Warnings = c.Warnings
	t.Value = source.ParamValueFromYAML(root.Get("cluster").ResolveAllParams()).Text
	return t, nil
}

// rejectEmptyDowntimeLimits rejects empty entries in an availability policy, because a forgotten limit would always be met.
func (c *validator) rejectEmptyDowntimeLimits(n *source.Node) {
	if len(n.MapEntries) == 0 && (n.Kind == source.KindNull || n.Kind == source.KindMap) {
		c.Problems.AddAt(n, "no limit is set; want one such as policy: {write: {minutesPerYear: 60, recovery: 5m}}")
	}
	for _, p := range n.MapEntries {
		c.rejectEmptyDowntimeLimits(p.Value)
	}
}

// expandTopology merges the fields of the topology that a cluster section refers to into that section. Fields set in
// the section take precedence.
func expandTopology(root *source.Node) {
	for i, entry := range root.MapEntries {
		if entry.Key.Text == "cluster" {
			root.MapEntries[i].Value = mergedWithTopology(entry.Value.ResolveParam())
		}
	}
}

// mergedWithTopology returns a cluster section that is completed with the fields of its topology.
func mergedWithTopology(cluster *source.Node) *source.Node {
	value := cluster.Get("topology").ResolveParam()
	if value == nil {
		return cluster
	}
	from := resolveTopology(value)
	if from == nil {
		return cluster
	}
	hasChosenZones := placesBalancersItself(value)
	// A topology can be derived from another one. "single" is both a name and a kind, so it refers to itself.
	if !slices.Contains(topologyKinds(), value.Text) {
		from = mergedWithTopology(from)
	}
	zones := cluster.Get("zones").ResolveParam()
	balancerZones := from.Get("loadBalancer").ResolveParam().Get("zones")
	// If the scenario replaces the topology's zones, the load balancers move too. Those that the user has placed move only if their zones
	// are gone.
	if zones != nil && balancerZones != nil && (!hasChosenZones || losesZone(balancerZones, from.Get("zones"), zones)) {
		*balancerZones = *zones
	}
	replaced := []string{"topology"}
	if balancer := cluster.Get("loadBalancer"); balancer != nil && balancer.Kind == source.KindNull {
		replaced = append(replaced, "loadBalancer") // an empty key counts as missing
	}
	cluster = cluster.WithDefaults(replaced, from, value)
	inheritMissingKeys(cluster, from, value, "network")
	inheritMissingKeys(cluster, from, value, "flags")
	for _, component := range ComponentsWithSettableFlags() {
		inheritMissingKeys(cluster.Get("flags"), from.Get("flags"), value, component)
	}
	inheritBalancer(cluster, from, value)
	return cluster
}

// placesBalancersItself reports whether a custom topology, or a custom one from which it is derived, gives the zones of its load balancers.
func placesBalancersItself(topology *source.Node) bool {
	return topology != nil && (topology.Get("loadBalancer").ResolveParam().Get("zones") != nil ||
		placesBalancersItself(topology.Get("topology").ResolveParam()))
}

// losesZone reports whether one of the used zones is in the list before, but not in the list after. before may be nil.
func losesZone(used, before, after *source.Node) bool {
	return slices.ContainsFunc(listedTexts(used), func(zone string) bool {
		return slices.Contains(listedTexts(before), zone) && !slices.Contains(listedTexts(after), zone)
	})
}

// listedTexts returns the scalars in a list, which may be nil.
func listedTexts(list *source.Node) []string {
	if list == nil {
		return nil
	}
	var texts []string
	for _, item := range list.ResolveParam().Items {
		texts = append(texts, item.Text)
	}
	return texts
}

// inheritMissingKeys completes the map under a key of section with the entries of the map under the same key of defaults. It does nothing
// unless both have such a map; an empty key of section counts as one. at is the place that refers to the defaults.
func inheritMissingKeys(section, defaults, at *source.Node, key string) {
	own, inherited := section.ResolveParam().Get(key).ResolveParam(), defaults.ResolveParam().Get(key).ResolveParam()
	if own == nil || inherited == nil || inherited.Kind != source.KindMap {
		return
	}
	if own.Kind == source.KindNull {
		own.Kind = source.KindMap
	}
	if own.Kind == source.KindMap {
		*own = *own.WithDefaults(nil, inherited, at)
	}
}

// inheritBalancer completes a cluster section's load balancer settings with those of a topology that has a particular load balancer. It
// does nothing if the section asks for another one. at is the place that refers to the topology.
func inheritBalancer(cluster, topology, at *source.Node) {
	defaults := topology.Get("loadBalancer").ResolveParam()
	section := cluster.Get("loadBalancer").ResolveParam()
	inherited := choiceOfBalancer(defaults)
	change := choiceOfBalancer(section).changeFrom(inherited)
	if !isParticularBalancer(defaults) || change.replaces(inherited.impliedKind()) {
		return
	}
	if section.Text == "true" {
		section.Kind, section.Text = source.KindMap, "" // true asks for nothing in particular, like an empty map
	}
	if change.placement != "" {
		dropInapplicableSettings(defaults, inherited.impliedKind(), change.placement, nil)
	}
	inheritMissingKeys(cluster, topology, at, "loadBalancer")
	if section.Kind == source.KindMap && choiceOfBalancer(section).impliedKind() != inherited.impliedKind() {
		section.SetAtPath([]string{"kind"}, string(inherited.impliedKind())) // the placement no longer implies it
	}
}

// isParticularBalancer reports whether a "loadBalancer" section, which may be nil, says more than where the default load balancer stands.
func isParticularBalancer(section *source.Node) bool {
	return section != nil && slices.ContainsFunc(section.MapEntries, func(entry source.MapEntry) bool {
		isSingle := entry.Key.Text == "count" && entry.Value.Text == "1"
		return !isSingle && entry.Key.Text != "zones"
	})
}

// replaceTopology removes the cluster fields that a topology given with --set will define. The workers are kept,
// because steps refer to them by name, unless the topology lists all machines.
func replaceTopology(root *source.Node, text string) {
	cluster := root.Get("cluster").ResolveParam()
	if cluster == nil || cluster.Kind != source.KindMap {
		return
	}
	value := source.ParseParamValue(text, cluster).Structured
	if value == nil {
		value = &source.Node{Kind: source.KindScalar, Text: text}
	}
	from := resolveTopology(value)
	if from == nil {
		return
	}
	from = mergedWithTopology(from)
	// The network settings and the flags are independent of each other, so the topology replaces only those that it has.
	deleteKeysOf(cluster.Get("network"), from.Get("network"))
	for _, component := range ComponentsWithSettableFlags() {
		deleteKeysOf(cluster.Get("flags").ResolveParam().Get(component), from.Get("flags").Get(component))
	}
	without := []string{"machines", "managed", "controlPlanes", "etcd", "loadBalancer"}
	if from.Get("machines") != nil {
		without = append(without, "workers", "zones")
	}
	if from.Get("managed") != nil {
		without = append(without, "install")
	}
	for _, p := range from.MapEntries {
		if !slices.Contains([]string{"workers", "network", "flags"}, p.Key.Text) {
			without = append(without, p.Key.Text)
		}
	}
	*cluster = *cluster.WithDefaults(without, &source.Node{}, nil)
}

// deleteKeysOf removes the keys of one map from another. Either may be nil.
func deleteKeysOf(from, keys *source.Node) {
	if from == nil || keys == nil {
		return
	}
	for _, entry := range keys.MapEntries {
		from.ResolveParam().Delete(entry.Key.Text)
	}
}

// TopologyKind specifies where etcd runs: single, stacked or external.
type TopologyKind string

func topologyKinds() []string {
	return []string{string(spec.TopologySingle), string(spec.TopologyStacked), string(spec.TopologyExternal)}
}

// DecodeNode decodes a TopologyKind. Named topologies have already been expanded at this point.
func (k *TopologyKind) DecodeNode(d *source.Decoder, n *source.Node) {
	names := append(topologyKinds(), TopologyNames()[1:]...)
	if !slices.Contains(topologyKinds(), n.Text) {
		d.Problems.AddAt(n, "topology: %s%s; allowed: %s, and the names from ksim topology list", n.Describe(),
			cmp.Or(source.SuggestClosestWord(n.Text, names), SuggestTopologies(n.Text)), strings.Join(topologyKinds(), ", "))
		return
	}
	*k = TopologyKind(n.Text)
}

// Schema returns the JSON Schema of the "topology" field.
func (k *TopologyKind) Schema() map[string]any {
	all, _ := builtinTopologies()
	return source.SchemaOrParamReference(map[string]any{"enum": append(topologyKinds(), namesOf(all[1:], (*builtinTopology).topologyName)...)},
		map[string]any{"type": "object"})
}
