package scenario

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane/flagtable"
)

// This file applies --set NAME=VALUE overrides to a scenario's cluster section. NAME is a field of that section, a
// component flag, or one of the setting names used in reports (see namedSettings). Scenario parameters are handled in
// parameters.go.

// clusterEditor applies --set overrides to the cluster section of a YAML tree before it is decoded and validated.
type clusterEditor struct {
	root            *source.Node
	sourceFile      Source
	overrides       []Param  // the user's --set values, excluding scenario parameters
	adjustmentNotes []string // messages about other settings that were adjusted as a consequence
	// linksPredateTopology is true if network.links was written for other machines than those of the topology that --set has chosen.
	linksPredateTopology bool

	currentSetting Param // the named setting that is being applied
	// for each path in the cluster section, the assigned value and the override that assigned it
	userOverridesByPath map[string]Param
	overrideConflictErr error // error for the first path that was assigned two different values

	// readCopy reads the cluster that the scenario copies. That is slow for a large dump, so it is called only if a setting needs it, and is
	// nil afterward.
	readCopy func() *copiedCluster
	copied   *copiedCluster // the result of readCopy
}

// copiedCluster is what a dump says about the settings of its cluster.
type copiedCluster struct {
	spec     spec.ClusterSpec // the machines and the flags
	balancer *dump.Balancer   // nil if the dump does not show the load balancer
	// isUnreadable is true if the scenario or the dump has a mistake, which is reported when the scenario is validated.
	isUnreadable bool
}

// durationSetting is the --set name for the length of the run, the only setting outside the cluster section.
const durationSetting = "duration"

// apply applies all overrides. params lists the scenario's parameter names, for use in error messages. It returns an
// error for an unknown or ambiguous name. Most values are validated later, with the rest of the file.
func (e *clusterEditor) apply(params []string) error {
	var fields, wholeFields, partsOfFields, named []Param
	e.userOverridesByPath = map[string]Param{}
	for _, s := range e.overrides {
		if err := e.checkDottedName(s); err != nil {
			return err
		}
		switch {
		case s.Name == durationSetting:
			e.root.SetAtPath([]string{durationSetting}, s.Value)
		case isClusterField(s.Name):
			if s.Name == "zones" && !strings.HasPrefix(s.Value, "[") {
				s.Value = "[" + s.Value + "]"
			}
			if i := slices.IndexFunc(fields, func(f Param) bool { return strings.HasPrefix(f.Name, s.Name+".") }); i >= 0 {
				return fmt.Errorf("--set: %s would replace %s, which comes before it; give %[1]s first", s.Name, fields[i].Name)
			}
			e.userOverridesByPath[s.Name] = s
			fields = append(fields, s)
			if strings.Contains(s.Name, ".") {
				partsOfFields = append(partsOfFields, s)
			} else {
				wholeFields = append(wholeFields, s)
			}
		default:
			named = append(named, Param{strings.TrimPrefix(s.Name, "--"), s.Value})
		}
	}
	e.replaceFields(wholeFields)
	if err := e.checkMachineOverrides(); err != nil {
		return err
	}
	e.adaptTopology()
	e.adaptAddons()
	if err := e.changePartsOfFields(partsOfFields); err != nil {
		return err
	}
	if e.sourceFile.Builtin {
		e.dropUnsupportedFlags()
	}
	for _, s := range named {
		e.currentSetting = s
		if err := e.setByName(s, params); err != nil {
			return err
		}
	}
	if err := e.adjustConflictingTimeouts(named); err != nil {
		return err
	}
	return e.overrideConflictErr
}

// checkDottedName returns an error, with the right spelling, if the name of an override has the form A.B and A has no parts that can be set.
func (e *clusterEditor) checkDottedName(s Param) error {
	first, rest, isDotted := strings.Cut(s.Name, ".")
	switch {
	case !isDotted:
	case first == "topology":
		return fmt.Errorf("--set: %s: a topology has no settings of its own; give %s instead", s.Name, rest)
	case first == "cluster" && isClusterField(rest):
		return fmt.Errorf("--set %s: leave out \"cluster.\", as in --set %s=%s", s.Name, rest, s.Value)
	case slices.Contains(ComponentsWithSettableFlags(), first):
		return e.flagOfComponentError(s)
	case isClusterField(first) && !clusterFieldHasParts(first):
		return fmt.Errorf("--set %s: %s can only be set as a whole, as in --set %[2]s=VALUE; see ksim help scenario", s.Name, first)
	}
	return nil
}

// flagOfComponentError returns the error for an override of the form COMPONENT.FLAG, such as kubelet.max-pods. It recommends the flag's
// name alone where that is unambiguous, because only then are related timeouts adjusted.
func (e *clusterEditor) flagOfComponentError(s Param) error {
	component, flag, _ := strings.Cut(s.Name, ".")
	flag = strings.TrimPrefix(flag, "--")
	flags := slices.Concat(componentFlagNames(component, e.release()))
	switch {
	case !slices.Contains(flags, flag) && isClusterField(component):
		return fmt.Errorf("--set %s: %s has no flag %q%s; for the number of its machines, use --set %[2]s=NUMBER", s.Name, component, flag,
			source.SuggestClosestWord(flag, flags))
	case !slices.Contains(flags, flag):
		return fmt.Errorf("--set %s: %s has no flag %q%s; see ksim help settings", s.Name, component, flag, source.SuggestClosestWord(flag, flags))
	case slices.Equal(componentsWithFlag(flag, e.release()), []string{component}):
		return fmt.Errorf("--set %s: leave out the component, as in --set %s=%s", s.Name, flag, s.Value)
	}
	return fmt.Errorf("--set %s: the flags of a component are under flags, as in --set flags.%s.%s=%s", s.Name, component, flag, s.Value)
}

// get returns the YAML node at a path in the cluster section, or nil.
func (e *clusterEditor) get(path ...string) *source.Node {
	node := e.root.Get("cluster").ResolveParam()
	for _, key := range path {
		node = node.Get(key).ResolveParam()
	}
	return node
}

// scalarAtPath returns the scalar value at a path in the cluster section, or "".
func (e *clusterEditor) scalarAtPath(path ...string) string {
	if node := e.get(path...); node != nil {
		return node.Text
	}
	return ""
}

// copiedCluster returns the cluster that the scenario copies, or nil if it copies none.
func (e *clusterEditor) copiedCluster() *copiedCluster {
	if e.readCopy != nil {
		e.copied = e.readCopy()
		e.readCopy = nil
	}
	return e.copied
}

// adoptFlagsOfCopy writes the values that some flags of a component have in the copied cluster into the cluster section, unless that sets
// them already. Flags that must agree with each other can then be adjusted and validated together.
func (e *clusterEditor) adoptFlagsOfCopy(component string, flags ...string) {
	copied := e.copiedCluster()
	if copied == nil {
		return
	}
	for _, flag := range flags {
		if value := copied.spec.FlagValue(component, flag); value != "" && e.get("flags", component, flag) == nil {
			e.setAtPath(value, "flags", component, flag)
		}
	}
}

// balancerKind returns the kind of the cluster's load balancer, or "" if it has none.
func (e *clusterEditor) balancerKind() spec.BalancerKind {
	section := e.get("loadBalancer")
	if section != nil && section.Text == "false" {
		return ""
	}
	own := choiceOfBalancer(section)
	copied := e.copiedCluster()
	switch {
	case copied != nil && copied.balancer != nil && copied.balancer.Kind != "" && !own.replaces(copied.balancer.Kind):
		return copied.balancer.Kind
	case section != nil:
		return own.impliedKind()
	case copied != nil && (copied.balancer != nil || len(copied.spec.ControlPlanes()) <= 1):
		return ""
	case copied == nil && e.controlPlaneCount() == 1 && e.scalarAtPath("managed") != "true" &&
		countMachinesWithRole(e.get("machines"), "load-balancer") == 0:
		return ""
	}
	return spec.BalancerHAProxy
}

// requireBalancer returns an error, which says how to add a load balancer, if the cluster has none.
func (e *clusterEditor) requireBalancer() error {
	if copied := e.copiedCluster(); e.balancerKind() != "" || copied != nil && copied.isUnreadable {
		return nil
	}
	remedy := "loadBalancer=true"
	if e.get("loadBalancer") == nil && e.copiedCluster() == nil {
		remedy = "controlPlanes=3"
	}
	return fmt.Errorf("this is a setting of the load balancer, and the cluster has none; --set %s adds one", remedy)
}

// setAtPath sets the value at a path in the cluster section.
func (e *clusterEditor) setAtPath(value string, path ...string) {
	e.root.SetAtPath(append([]string{"cluster"}, path...), value)
}

// applyUserOverride is like setAtPath, but for a value that the user requested. It records a conflict if another override has set
// the same path to a different value.
func (e *clusterEditor) applyUserOverride(value string, path ...string) {
	key := strings.Join(path, ".")
	if earlier, found := e.userOverridesByPath[key]; found && earlier.Value != value && e.overrideConflictErr == nil {
		e.overrideConflictErr = fmt.Errorf("--set: %s and %s both change %s; give only one of them", earlier.Name, e.currentSetting.Name,
			path[len(path)-1])
	}
	e.userOverridesByPath[key] = Param{Name: e.currentSetting.Name, Value: value}
	e.setAtPath(value, path...)
}

// isOverridden reports whether the user passed --set for the given name.
func (e *clusterEditor) isOverridden(name string) bool {
	return slices.ContainsFunc(e.overrides, func(p Param) bool { return p.Name == name })
}

func (e *clusterEditor) noteAdjustment(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(e.adjustmentNotes, text) {
		e.adjustmentNotes = append(e.adjustmentNotes, text)
	}
}

// release returns the cluster's Kubernetes release, or the default release if it is unset or invalid.
func (e *clusterEditor) release() *api.Release {
	for _, name := range []string{e.scalarAtPath("kubernetes"), e.sourceFile.DefaultKubernetesRelease} {
		if release, err := api.ParseRelease(name); err == nil {
			return release
		}
	}
	return api.ReleaseOf(api.DefaultMinor)
}

// controlPlaneCount returns the number of control plane nodes that the cluster section specifies.
func (e *clusterEditor) controlPlaneCount() int {
	node := e.get("controlPlanes")
	switch topology := spec.EtcdTopology(e.scalarAtPath("topology")); {
	case e.get("machines") != nil:
		return countMachinesWithRole(e.get("machines"), "control-plane")
	case node != nil && node.Kind == source.KindList:
		return len(node.Items)
	case node != nil:
		count, _ := strconv.Atoi(node.Text) // an invalid number is reported when the section is decoded
		return count
	case topology == spec.TopologyStacked, topology == spec.TopologyExternal, e.get("etcd") != nil:
		return defaultHAReplicas
	}
	return 1
}

// countMachinesWithRole returns how many items of a "machines" list have a role. The list may be nil.
func countMachinesWithRole(machines *source.Node, role string) int {
	if machines == nil {
		return 0
	}
	count := 0
	isRole := func(item *source.Node) bool { return item.Text == role }
	for _, machine := range machines.Items {
		for _, entry := range machine.MapEntries {
			if entry.Key.Text == "roles" && slices.ContainsFunc(entry.Value.Items, isRole) {
				count++
			}
		}
	}
	return count
}

// checkMachineOverrides rejects an override such as workers=5 if the cluster lists its machines individually, and an override of
// controlPlanes or etcd if the control plane is managed. If "machines" itself is overridden, it removes the file's machine counts.
func (e *clusterEditor) checkMachineOverrides() error {
	refuse := func(key, why string) error {
		return fmt.Errorf("--set %s=%s: this cannot be set: %s, or choose other machines with --set topology=NAME (see ksim topology list)",
			key, e.userOverridesByPath[key].Value, why)
	}
	for _, key := range machineShorthandKeys() {
		switch {
		case e.get(key) == nil:
		case e.isOverridden(key) && e.get("machines") != nil:
			return refuse(key, "the cluster lists its machines one by one; change that list in a copy of the file")
		case e.isOverridden(key) && e.scalarAtPath("managed") == "true" && (key == "controlPlanes" || key == "etcd"):
			return refuse(key, "a provider runs the control plane; add --set managed=false")
		case e.isOverridden("machines"):
			e.get().Delete(key)
		}
	}
	return nil
}

// adaptTopology keeps the topology, controlPlanes and etcd fields consistent when the user overrides only some of them.
func (e *clusterEditor) adaptTopology() {
	topology := spec.EtcdTopology(e.scalarAtPath("topology"))
	switch {
	case e.isOverridden("topology"):
		if topology != spec.TopologyStacked {
			return
		}
		if !e.isOverridden("etcd") {
			e.get().Delete("etcd")
		}
		if !e.isOverridden("controlPlanes") && e.controlPlaneCount() == 1 && !e.setsWholeTopology() {
			e.setAtPath(strconv.Itoa(defaultHAReplicas), "controlPlanes")
		}
	case e.isOverridden("etcd") && topology != spec.TopologyExternal:
		if e.get("controlPlanes") == nil && topology != spec.TopologyStacked {
			e.setAtPath("1", "controlPlanes")
		}
		e.setAtPath(string(spec.TopologyExternal), "topology")
		e.noteAdjustment("etcd gets dedicated machines: the topology is now external.")
	case e.isOverridden("controlPlanes") && e.controlPlaneCount() > 1 && topology == spec.TopologySingle:
		e.setAtPath(string(spec.TopologyStacked), "topology")
		if e.get("loadBalancer") == nil {
			e.noteAdjustment("Each control plane node gets an etcd member (the stacked topology), and clients reach the API " +
				"servers through a load balancer.")
		} else {
			e.noteAdjustment("Each control plane node gets an etcd member (the stacked topology).")
		}
	}
}

// setsWholeTopology reports whether the topology override is a named topology or a file, rather than just single,
// stacked or external.
func (e *clusterEditor) setsWholeTopology() bool {
	return slices.ContainsFunc(e.overrides, func(p Param) bool {
		return p.Name == "topology" && !slices.Contains(topologyKinds(), p.Value)
	})
}

// adaptAddons disables kubeadm's add-ons if the user selects an installation without kubeadm.
func (e *clusterEditor) adaptAddons() {
	if e.isOverridden("install") && e.scalarAtPath("install") == string(spec.InstallSystemd) && e.scalarAtPath("addons") == "true" &&
		!e.isOverridden("addons") {
		e.setAtPath("false", "addons")
		e.noteAdjustment("The add-ons are left out, because only kubeadm installs them.")
	}
}

// dropUnsupportedFlags removes the file's flags that the release does not have, so that a scenario about an old flag can
// be tried on a new release.
func (e *clusterEditor) dropUnsupportedFlags() {
	release := e.release()
	for _, component := range ComponentsWithSettableFlags() {
		node := e.get("flags", component)
		if node == nil {
			continue
		}
		for _, entry := range slices.Clone(node.MapEntries) {
			flag, known := flagtable.Lookup(component, entry.Key.Text)
			if !known || flag.ExistsIn(release.Minor) || e.isOverridden("flags."+component+"."+flag.Name) {
				continue
			}
			node.Delete(flag.Name)
			e.noteAdjustment("The scenario's flag --%s is left out: %s.", flag.Name, describeMissingFlag(component, flag, release))
		}
	}
}

// setByName applies an override that is neither a scenario parameter nor a cluster field: a named setting or a
// component flag.
func (e *clusterEditor) setByName(s Param, params []string) error {
	if named := findNamedSetting(s.Name); named != nil {
		if err := named.apply(e, s.Value); err != nil {
			return fmt.Errorf("--set %s=%s: %w", s.Name, s.Value, err)
		}
		return nil
	}
	components := componentsWithFlag(s.Name, e.release())
	switch {
	case len(components) == 0 || fieldSynonyms[strings.ToLower(s.Name)] != "":
		return e.unknownSettingError(s.Name, params)
	case len(components) > 1 && !isValueSharedByComponents(s.Name):
		return fmt.Errorf("--set %s: several components have this flag (%s); specify one, as in --set flags.%s.%s=%s",
			s.Name, strings.Join(components, ", "), components[0], s.Name, s.Value)
	}
	if d, err := time.ParseDuration(s.Value); err == nil && d < 0 {
		return fmt.Errorf("--set %s=%s: want a non-negative duration", s.Name, s.Value)
	}
	value := s.Value
	if s.Name == "election-timeout" || s.Name == "heartbeat-interval" {
		value = durationToMilliseconds(value)
	}
	for _, component := range components {
		e.applyUserOverride(value, "flags", component, s.Name)
	}
	if len(components) > 1 {
		e.noteAdjustment("--%s is set on %s.", s.Name, strings.Join(components, " and "))
	}
	return nil
}

// fieldSynonyms maps commonly used synonyms to cluster field names. Some synonyms are also component flags, but a user
// who types --set version=v1.30 does not mean the flag.
var fieldSynonyms = map[string]string{
	"master": "controlPlanes", "masters": "controlPlanes", "members": "controlPlanes", "nodes": "workers",
	"release": "kubernetes", "version": "kubernetes",
}

// unknownSettingError returns the error for a name that --set does not accept.
func (e *clusterEditor) unknownSettingError(name string, params []string) error {
	word := e.sourceFile.Name
	if e.sourceFile.Builtin {
		word = strings.TrimSuffix(word, ".yaml")
	}
	if name == "seed" {
		return errors.New("--set seed: use the --seed flag instead (in Go, Options.Seed)")
	}
	if e.manifestsContainKey(name) {
		advice := "edit the file"
		if e.sourceFile.Builtin {
			advice = fmt.Sprintf("edit a copy:  ksim show %s > mine.yaml", word)
		}
		return fmt.Errorf("--set %s: that is a field in the scenario's manifests, which --set does not change; %s", name,
			advice)
	}
	own := ""
	if len(params) > 0 {
		own = "; it has: " + joinOrNone(params)
	}
	return fmt.Errorf("scenario %s has no parameter %q%s%s\n--set also takes the fields of cluster: and the flags of "+
		"components; see ksim show %s --settings", word, name, e.suggestName(name, params), own, word)
}

// suggestName returns ` (did you mean "x"?)` with a valid setting that resembles the unknown name, or "" if there is
// none.
func (e *clusterEditor) suggestName(unknown string, params []string) string {
	const didYouMean = " (did you mean %q?)"
	if field := fieldSynonyms[strings.ToLower(unknown)]; field != "" {
		return fmt.Sprintf(didYouMean, field)
	}
	// any order: the map keys are sorted
	common := slices.Concat(params, clusterFields(), slices.Sorted(maps.Keys(flagDescriptions)))
	for _, named := range namedSettings() {
		common = append(common, named.name)
	}
	const shortestPart = 5 // minimum length for a substring match; shorter strings match too many names
	contains := func(name string) bool {
		return len(unknown) >= shortestPart && strings.Contains(strings.ToLower(name), strings.ToLower(unknown))
	}
	if i := slices.IndexFunc(common, contains); i >= 0 {
		return fmt.Sprintf(didYouMean, common[i])
	}
	return source.SuggestClosestWord(unknown, slices.Concat(common, flagNames(e.release())))
}

// manifestsContainKey reports whether any inline manifest in the file contains a key with the given name.
func (e *clusterEditor) manifestsContainKey(name string) bool {
	manifests := e.root.Get("manifests")
	return manifests != nil && slices.ContainsFunc(manifests.Items, func(manifest *source.Node) bool {
		return strings.Contains(manifest.Text, " "+name+":") || strings.Contains(manifest.Text, "{"+name+":")
	})
}

// durationToMilliseconds converts a duration such as 2s to the number that etcd's flags take. Other text is returned as it is.
func durationToMilliseconds(value string) string {
	if d, err := time.ParseDuration(value); err == nil && d%time.Millisecond == 0 {
		return strconv.FormatInt(d.Milliseconds(), 10)
	}
	return value
}

// replaceFields writes overrides of whole cluster fields into the YAML tree, and then expands its topology.
func (e *clusterEditor) replaceFields(fields []Param) {
	var linksOfFile *source.Node
	hasDefaultWorkers := e.get("workers") == nil && e.get("machines") == nil &&
		(e.get("topology") == nil || resolveTopology(e.get("topology")) == nil)
	if i := slices.IndexFunc(fields, func(f Param) bool { return f.Name == "topology" }); i >= 0 {
		replaceTopology(e.root, fields[i].Value)
		linksOfFile = e.get("network", "links")
	}
	for _, f := range fields {
		listed := e.listedMachines(f.Name)
		count, err := strconv.Atoi(f.Value)
		switch {
		case err != nil || listed == nil:
		case count == len(listed):
			continue
		default:
			e.noteAdjustment("%s=%d replaces the list of machines (%s), so their own names, zones and other settings no longer apply.",
				f.Name, count, strings.Join(listed, ", "))
		}
		setClusterField(e.root, f)
	}
	expandTopology(e.root)
	count, err := strconv.Atoi(e.scalarAtPath("workers"))
	if err == nil && count != defaultWorkers && hasDefaultWorkers && !e.isOverridden("workers") && !e.sourceFile.Builtin {
		e.noteAdjustment("The file does not set workers, so the cluster has the topology's %d instead of %d.", count, defaultWorkers)
	}
	e.linksPredateTopology = linksOfFile != nil && linksOfFile == e.get("network", "links") && !e.isOverridden("network.links")
}

// listedMachines returns the names of the machines that a field such as "workers" lists, in the cluster section or in its topology. It
// returns nil if the field is a count or no field for machines.
func (e *clusterEditor) listedMachines(field string) []string {
	list := e.get(field)
	for topology := e.get("topology"); list == nil && topology != nil; {
		section := resolveTopology(topology)
		if section == nil || slices.Contains(topologyKinds(), topology.Text) {
			break
		}
		list, topology = section.Get(field).ResolveParam(), section.Get("topology").ResolveParam()
	}
	if list == nil || !slices.Contains(machineShorthandKeys(), field) {
		return nil
	}
	var names []string
	for _, item := range list.Items {
		if name := item.Get("name"); name != nil {
			names = append(names, name.Text)
		}
	}
	return names
}

// changePartsOfFields applies overrides such as loadBalancer.fall=5. They keep the other parts of their field, also if those come from the
// topology.
func (e *clusterEditor) changePartsOfFields(parts []Param) error {
	var ofBalancer []Param
	for _, p := range parts {
		if strings.HasPrefix(p.Name, "loadBalancer.") {
			ofBalancer = append(ofBalancer, p)
		} else {
			setClusterField(e.root, p)
		}
	}
	if len(ofBalancer) == 0 {
		return nil
	}
	return e.changeBalancer(ofBalancer)
}

// changeBalancer applies overrides of parts of the loadBalancer section. If they choose another kind, place or count, it removes the other
// settings that no longer apply. It returns an error if they only tune a load balancer, and the cluster has none.
func (e *clusterEditor) changeBalancer(parts []Param) error {
	var choice balancerChoice
	var givenKeys []string
	for _, p := range parts {
		key := strings.Split(p.Name, ".")[1]
		choice.set(key, p.Value)
		givenKeys = append(givenKeys, key)
	}
	if choice == (balancerChoice{}) {
		if err := e.requireBalancer(); err != nil {
			return fmt.Errorf("--set %s: %w", parts[0].Name, err)
		}
	}
	oldKind := e.balancerKind()
	change := choice.changeFrom(choiceOfBalancer(e.get("loadBalancer")))
	for _, p := range parts {
		setClusterField(e.root, p)
	}
	if oldKind == "" {
		return nil
	}
	kind := oldKind
	if change.replaces(oldKind) {
		kind = change.impliedKind()
		if change.kind == "" {
			e.noteAdjustment("The load balancer is now %s instead of %s.", kind, oldKind)
		}
	}
	if kind != e.balancerKind() {
		e.setAtPath(string(kind), "loadBalancer", "kind")
	}
	section := e.get("loadBalancer")
	if kind == oldKind && change.placement == "" && !slices.Contains(givenKeys, "proxy") {
		return nil
	}
	if dropped := dropInapplicableSettings(section, kind, choiceOfBalancer(section).placement, givenKeys); dropped != nil {
		e.noteAdjustment("These settings of the load balancer no longer apply, and are left out: %s.", strings.Join(dropped, ", "))
	}
	return nil
}

func setClusterField(root *source.Node, f Param) {
	path := append([]string{"cluster"}, strings.Split(f.Name, ".")...)
	if parent, isP99 := strings.CutSuffix(f.Name, ".p99"); isP99 && strings.Contains(parent, ".") {
		rewriteDurationAsP50(root, path[:len(path)-1])
	}
	root.SetAtPath(path, f.Value)
}

// rewriteDurationAsP50 rewrites the duration at a path as {p50: duration}, so that a p99 can be added next to it.
func rewriteDurationAsP50(root *source.Node, path []string) {
	at := root
	for _, key := range path {
		at = at.Get(key).ResolveParam()
	}
	if at != nil && at.Kind == source.KindScalar {
		at.WrapInMap("p50")
	}
}

func clusterFields() []string { return source.StructYAMLKeys(reflect.TypeFor[ClusterSection]()) }

// clusterFieldHasParts reports whether a field of the cluster section is a map in YAML, rather than a single value or a list.
func clusterFieldHasParts(name string) bool {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[ClusterSection]()) {
		if field.Tag.Get("yaml") != name {
			continue
		}
		t := field.Type
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		return t.Kind() == reflect.Map || t.Kind() == reflect.Struct && len(source.StructYAMLKeys(t)) > 0
	}
	return false
}

// isClusterField reports whether name is a field of the cluster section or a path below one, such as kubernetes or
// flags.kubelet.node-status-update-frequency.
func isClusterField(name string) bool {
	first, _, _ := strings.Cut(name, ".")
	return slices.Contains(clusterFields(), first)
}
