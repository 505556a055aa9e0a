package condition

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/cel"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// celErrorRewriter rewrites internal type names and terse phrases in CEL error messages into user-friendly ones.
var celErrorRewriter = strings.NewReplacer("(ksim.Observer, ", "(", "ksim.machineView", "machine",
	"ksim.containerView", "container", "ksim.upgradeView", "upgrade", "ksim.memberView", "member", "ksim.etcdView", "etcd", "ksim.apiView", "api",
	"ksim.TrafficView", "traffic", " (in container '')", "",
	"wrapper(string)", "string", "wrapper(int)", "int", "wrapper(bool)", "bool",
	"invalid duration argument", `not a duration, want one such as "90s", "1m30s", "500ms"`,
	"invalid timestamp argument", `not a time, want one such as "2026-01-31T12:00:00Z"`,
	"invalid matches argument", "not a valid RE2 regular expression")

// convertIssues converts CEL errors to CompileIssues. It stops at the first syntax error, because later errors are usually
// consequences of it.
func (l *Language) convertIssues(text string, issues *cel.Issues) []CompileIssue {
	var list []CompileIssue
	for _, e := range issues.Errors() {
		message, syntax := strings.CutPrefix(e.Message, "Syntax error: ")
		at := byteOffset(text, e.Location.Line(), e.Location.Column())
		if syntax {
			return append(list, CompileIssue{at, explainSyntaxError(message)})
		}
		message = celErrorRewriter.Replace(message)
		if better := explainTypeError(text[:at], text[at:], message); better != "" {
			message = better
		} else if !strings.Contains(message, "did you mean") {
			message += l.suggestion(text[:at], message)
		}
		list = append(list, CompileIssue{at, message})
	}
	return list
}

// syntaxHints maps tokens that are common mistakes in CEL, such as "=" or "and", to advice on the correct syntax.
var syntaxHints = []struct{ mistakenToken, advice string }{
	{"'='", "= is not a comparison; use == or !="},
	{"'= '", "= is not a comparison; use == or !="},
	{"'and'", "use && instead of and"},
	{"'or'", "use || instead of or"},
	{"'& '", "use && instead of and"},
	{"'| '", "use || instead of or"},
	{"'“'", `these are curly quotes; use "`},
	{"'”'", `these are curly quotes; use "`},
	{"'‘'", "these are curly quotes; use '"},
	{"'’'", "these are curly quotes; use '"},
}

// explainSyntaxError rewrites a CEL syntax error as a user-friendly message.
func explainSyntaxError(message string) string {
	for _, other := range syntaxHints {
		if strings.Contains(message, other.mistakenToken) {
			return other.advice
		}
	}
	if found, ok := cutBetween(message, "mismatched input ", " expecting <EOF>"); ok {
		return found + " does not belong here; conditions are joined with && and ||"
	}
	return message
}

var (
	noOverloadPattern    = regexp.MustCompile(`^found no matching overload for '([^']+)' applied to '(?:\((.*), (.*)\)|.*)'$`)
	trailingIdentPattern = regexp.MustCompile(`([a-z]+)$`)
	stringIndexPattern   = regexp.MustCompile(`^\["([^"]*)"\]|^\['([^']*)'\]`)
)

// explainTypeError returns advice for a CEL type error, or "" if CEL's own message is clear enough.
func explainTypeError(before, after, message string) string {
	if strings.HasSuffix(message, "does not support field selection") && strings.Contains(message, "'list(") {
		return "this is a list; .size() counts it, and .exists(x, ...) and .all(x, ...) test its elements"
	}
	m := noOverloadPattern.FindStringSubmatch(message)
	if m == nil || m[2] == "" {
		return ""
	}
	switch function, left, right := m[1], m[2], m[3]; {
	case function == operators.Index && strings.HasPrefix(left, "list(") && right == "string":
		list, name := "list", "web"
		if found := trailingIdentPattern.FindString(before); found != "" {
			list = found
		}
		if found := stringIndexPattern.FindStringSubmatch(after); found != nil {
			name = found[1] + found[2]
		}
		if list == "pods" {
			return fmt.Sprintf("pods is a list, not a map by name; podsOf(%q) returns the pods of a Deployment", name)
		}
		return fmt.Sprintf("%s is a list, not a map by name; write %[1]s.exists(x, x.metadata.name == %q && ...)",
			list, name)
	case strings.HasPrefix(function, "_") && strings.ContainsAny(function, "=<>"):
		hint := ""
		if strings.HasPrefix(left, "list(") {
			hint = "; .size() counts a list"
		} else if left == "string" && right == "bool" && strings.HasSuffix(strings.TrimSpace(before), ".ready") {
			hint = `; a node's ready is "True", "False" or "Unknown", with quotation marks`
		}
		return fmt.Sprintf("%s is compared with %s%s", describeCELType(left), describeCELType(right), hint)
	}
	return ""
}

// customFunctionNames lists the functions that ksim adds to standard CEL.
var customFunctionNames = []string{"podsOf", "leaders", "holder", "on", "ready", "running", "terminating", "pending", "serving"}

var standardFunctionNames = []string{"size", "all", "exists", "exists_one", "map", "filter", "has", "duration", "timestamp",
	"startsWith", "contains", "matches"}

// suggestion returns a hint to append to an error about an unknown name or field, naming the closest match.
func (l *Language) suggestion(before, message string) string {
	if name, ok := cutBetween(message, "undefined field '", "'"); ok {
		if of := l.registry.structByUnknownField[name]; of != nil {
			return source.SuggestClosestWord(name, of.fieldNames) + "; available: " + strings.Join(of.fieldNames, ", ")
		}
	}
	name, ok := cutBetween(message, "undeclared reference to '", "'")
	if !ok {
		return ""
	}
	if slices.Contains([]string{"len", "length", "count"}, name) {
		return "; .size() counts"
	}
	if hint := source.SuggestClosestWord(name, l.knownNames); hint != "" {
		return hint
	}
	if hint := source.SuggestClosestWord(name, libraryFunctionNames); hint != "" {
		return hint
	}
	if strings.HasSuffix(before, "."+name) || strings.HasSuffix(before, ".") {
		return "; lists have size(), exists(x, ...), all(x, ...), filter(x, ...); lists of pods also have on(node), " +
			"ready(), running(), pending(), terminating(), serving(image)"
	}
	return l.fallbackHint
}

func cutBetween(s, before, after string) (string, bool) {
	_, rest, ok := strings.Cut(s, before)
	if !ok {
		return "", false
	}
	inner, _, ok := strings.Cut(rest, after)
	return inner, ok
}

// enumFieldValues lists the possible values of enum-like fields. Comparing such a field with any other string is never
// true, and is an error. The lists go by a field's name alone; possibleValues also knows its struct, and is used for warnings.
var enumFieldValues = map[string][]string{
	"ready": {"True", "False", "Unknown"},
	"phase": {"Pending", "Running", "Succeeded", "Failed", "Unknown", "Active", "Terminating", "Available", "Bound",
		"Released", "Lost"},
	"role": {"leader", "follower", "candidate", "learner"},
}

// findInvalidEnumValue detects a comparison of an enum-like field with a value that it can never have. It returns the
// literal and an error message, or "" if there is none.
func (l *Language) findInvalidEnumValue(checked *celast.AST, call celast.CallExpr) (at celast.Expr, message string) {
	if name := call.FunctionName(); name != operators.Equals && name != operators.NotEquals {
		return nil, ""
	}
	for i, side := range call.Args() {
		word, ok := stringLiteral(call.Args()[1-i])
		if !ok || side.Kind() != celast.SelectKind {
			continue
		}
		field := side.AsSelect().FieldName()
		// Skip map entries, such as labels, which can have any value. Check "role" only for etcd members, and allow "", which is the
		// role of a member that is down.
		owner := checked.GetType(side.AsSelect().Operand().ID())
		isMember := l.registry.structs[owner.TypeName()] == l.registry.structOf(reflect.TypeFor[memberView]())
		if owner.Kind() == types.MapKind || field == "role" && (!isMember || word == "") {
			continue
		}
		if known := enumFieldValues[field]; known != nil && !slices.Contains(known, word) {
			return call.Args()[1-i], fmt.Sprintf("%s is never %q%s; it is one of: %s", field, word,
				source.SuggestClosestWord(word, known), strings.Join(known, ", "))
		}
	}
	return nil, ""
}

// DescribeState describes the parts of the cluster that a failed condition refers to. It returns "" if it has nothing to add to the
// condition's value. For a && b, it leaves out an operand that holds, which readers would mistake for the reason.
func (o *Observer) DescribeState(c *Condition) string {
	var parts []string
	for _, deciding := range o.decidingConjuncts(c) {
		for _, part := range o.describeReferences(deciding, c.imagesPassedToServing) {
			if !slices.Contains(parts, part) { // a condition may mention the same thing twice
				parts = append(parts, part)
			}
		}
	}
	return strings.Join(parts, "; ")
}

// decidingConjuncts returns the operands of a && b && ... that do not hold. If there are none, it returns the condition itself.
func (o *Observer) decidingConjuncts(c *Condition) []*Condition {
	if c.lastResult.TooExpensive {
		return []*Condition{c}
	}
	var failed []*Condition
	for _, conjunct := range c.compileConjuncts() {
		if result, _ := conjunct.Evaluate(o); !result.Holds {
			failed = append(failed, o.decidingConjuncts(conjunct)...)
		}
	}
	if len(failed) == 0 {
		return []*Condition{c}
	}
	return failed
}

// describeReferences describes the current state of everything that a condition refers to. images lists the images that the pods are
// expected to serve.
func (o *Observer) describeReferences(c *Condition, images []string) []string {
	var parts []string
	for _, m := range c.MentionedWorkloads {
		parts = append(parts, o.describePods(m.Name, images))
	}
	parts = append(parts, o.describeTraffic(c)...)
	if slices.Contains(c.Inputs, truth.CategoryNodes) && c.References.HasField("ready") {
		for _, node := range o.World.Objects(api.Nodes) {
			switch nodeReadyStatus(reflect.ValueOf(node).Elem()) {
			case string(corev1.ConditionFalse):
				parts = append(parts, "node "+node.GetName()+" is not Ready")
			case string(corev1.ConditionUnknown):
				parts = append(parts, "node "+node.GetName()+" is not Ready: its kubelet sends no heartbeats")
			}
		}
	}
	if slices.Contains(c.Inputs, truth.CategoryNodes) && c.References.HasField("unschedulable") {
		for _, node := range o.World.Objects(api.Nodes) {
			if node.(*corev1.Node).Spec.Unschedulable {
				parts = append(parts, "node "+node.GetName()+" is cordoned")
			}
		}
	}
	return slices.Concat(parts, o.describeAPIServers(c), o.describeEtcd(c), o.describeLeaders(c), o.describePDBs(c),
		o.describeReleases(c), o.describeUpgrades(c.Text))
}

// describeAPIServers names the API servers that are not ready, if the condition uses the variable "api".
func (o *Observer) describeAPIServers(c *Condition) []string {
	if !c.References.HasVariable("api") {
		return nil
	}
	var parts []string
	for _, server := range o.World.APIReady() {
		if !server.Ready {
			parts = append(parts, "the API server on "+server.Machine+" is not ready")
		}
	}
	return parts
}

// describeEtcd describes a lost quorum and the members of etcd, each only if the condition refers to it.
func (o *Observer) describeEtcd(c *Condition) []string {
	if !c.References.HasVariable("etcd") {
		return nil
	}
	var parts []string
	etcd := o.World.Etcd()
	if c.References.HasField("quorum") && !etcd.Quorum {
		parts = append(parts, "etcd has no quorum")
	}
	if !c.References.HasField("members") || len(etcd.Members) == 0 {
		return parts
	}
	var members []string
	for _, member := range etcd.Members {
		name := cmp.Or(member.Name, "one that has never started")
		switch {
		case member.Name != "" && !member.Up:
			name += " (down)"
		case member.Role == "learner":
			name += " (learner)"
		}
		members = append(members, name)
	}
	slices.Sort(members)
	return append(parts, "members of etcd: "+strings.Join(members, ", "))
}

// describeLeaders says where a component is active, if the condition asks about its leader election and there is not exactly one leader.
func (o *Observer) describeLeaders(c *Condition) []string {
	if !strings.Contains(c.Text, "leaders(") {
		return nil
	}
	var parts []string
	for _, component := range []string{"kube-controller-manager", "kube-scheduler"} {
		if !slices.Contains(c.References.literals, component) {
			continue
		}
		switch leaders := o.World.ActingLeaders(component); {
		case len(leaders) == 0:
			parts = append(parts, "no "+component+" is active")
		case len(leaders) > 1:
			parts = append(parts, component+" is active on several machines: "+strings.Join(leaders, ", "))
		}
	}
	return parts
}

// describePDBs describes the PodDisruptionBudgets, if the condition reads them.
func (o *Observer) describePDBs(c *Condition) []string {
	if !c.References.HasVariable("pdbs") {
		return nil
	}
	var parts []string
	for _, object := range o.World.Objects(api.PodDisruptionBudgets) {
		pdb := object.(*policyv1.PodDisruptionBudget)
		parts = append(parts, fmt.Sprintf("the PDB %s requires %d of %d pods, and finds %d ready",
			pdb.Name, pdb.Status.DesiredHealthy, pdb.Status.ExpectedPods, pdb.Status.CurrentHealthy))
	}
	if len(parts) == 0 {
		return []string{"there is no PodDisruptionBudget"}
	}
	return parts
}

// describeReleases lists the components that run none of the releases which the condition mentions. If the condition names machines, it
// looks only at those.
func (o *Observer) describeReleases(c *Condition) []string {
	mentioned := slices.DeleteFunc(slices.Clone(c.References.literals), func(text string) bool { return !strings.HasPrefix(text, "v1.") })
	if !c.References.HasField("releases") || len(mentioned) == 0 {
		return nil
	}
	var machines []string
	for _, machine := range o.World.Machines() {
		machines = append(machines, machine.Name)
	}
	if slices.ContainsFunc(machines, c.References.HasObjectName) {
		machines = slices.DeleteFunc(machines, func(name string) bool { return !c.References.HasObjectName(name) })
	}
	var parts []string
	for _, machine := range machines {
		var others []string
		for component, release := range o.World.InspectMachine(machine).Releases { // any order: sorted below
			if !slices.ContainsFunc(mentioned, func(text string) bool { return isReleasePrefix(text, release) }) {
				others = append(others, component+" "+release)
			}
		}
		if len(others) > 0 {
			slices.Sort(others)
			parts = append(parts, machine+" runs "+strings.Join(others, ", "))
		}
	}
	return parts
}

// isReleasePrefix reports whether text equals release or is a prefix of it that ends at a dot: v1.35 matches v1.35.10, but v1.35.1 does not.
func isReleasePrefix(text, release string) bool {
	return text == release || strings.HasPrefix(release, strings.TrimSuffix(text, ".")+".")
}

// describeUpgrades describes the machines whose kubelet was upgraded without a drain or without "kubeadm upgrade". It reports these
// only if the condition's text mentions .drained or .configuredBy, respectively.
func (o *Observer) describeUpgrades(text string) []string {
	asksForDrain := strings.Contains(text, ".drained")
	asksForKubeadm := strings.Contains(text, ".configuredBy")
	if !asksForDrain && !asksForKubeadm {
		return nil
	}
	var parts []string
	for _, machine := range o.World.Machines() {
		m := o.World.InspectMachine(machine.Name)
		if len(m.KubeletUpgrades) == 0 {
			continue
		}
		if asksForDrain && slices.ContainsFunc(m.KubeletUpgrades, func(u truth.KubeletUpgrade) bool { return !u.Drained }) {
			parts = append(parts, m.Name+" was not drained when its kubelet was upgraded")
		}
		if version := m.KubeletUpgrades[len(m.KubeletUpgrades)-1].To; asksForKubeadm && m.ConfiguredBy != version {
			parts = append(parts, fmt.Sprintf("kubeadm %s has not upgraded %s", version, m.Name))
		}
	}
	return parts
}

// describePods reports how many of a workload's pods are ready, and the phases of the others. If there are images, it
// also names a ready pod that serves none of them.
func (o *Observer) describePods(workload string, images []string) string {
	standIn := ""
	all, ready := 0, 0
	others := map[string]int{}
	owned := o.ownedByPredicate(workload)
	for _, object := range o.World.Objects(api.Pods) {
		if ok, _ := owned.matches(object); !ok {
			continue
		}
		pod := object.(*corev1.Pod)
		all++
		if podReady(pod) {
			ready++
			if len(images) > 0 && standIn == "" {
				standIn = o.notServingReason(pod, images)
			}
		} else {
			others[string(pod.Status.Phase)]++
		}
	}
	if all == 0 {
		return workload + " has no pods"
	}
	text := fmt.Sprintf("%d of %d pods of %s are ready", ready, all, workload)
	for _, phase := range slices.Sorted(maps.Keys(others)) {
		text += fmt.Sprintf(", %d %s", others[phase], phase)
	}
	if standIn != "" {
		text += ", but " + standIn
	}
	return text
}

// NoEndpointsSuffix ends the description of a failed request to a Service that has no endpoints.
const NoEndpointsSuffix = " (no endpoints)"

// describeTraffic explains the request failures of each probe that the condition mentions.
func (o *Observer) describeTraffic(c *Condition) []string {
	if !slices.Contains(c.Inputs, truth.CategoryUserTraffic) {
		return nil
	}
	var parts []string
	views := o.TrafficStats()
	for _, name := range slices.Sorted(maps.Keys(views)) {
		v := views[name]
		if v.LastError == "" || !c.References.HasProbe(name) {
			continue
		}
		why := strings.Replace(v.LastError, NoEndpointsSuffix, ": the Service has no endpoints", 1)
		longest := v.LongestOutage.Round(time.Second / 10)
		if v.Up {
			why = fmt.Sprintf("%d requests failed, for up to %s at a time: %s", v.Failed, longest, why)
		} else if longest > 0 && c.References.HasProbeField(name, "longestOutage") {
			why = fmt.Sprintf("requests failed for at least %s: %s", longest, why)
		}
		parts = append(parts, why)
	}
	return parts
}
