package scenario

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario/source"
	"ksim/sim/cluster/spec"
)

var paramNamePattern = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]*$`)

// DecodeNode decodes parameters from a {name: value} map. A value may be a string, number, boolean, list or map.
func (p *Params) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind == source.KindNull || !d.ExpectKind(n, source.KindMap, "params", "a map of names and values") {
		return
	}
	for _, pair := range n.MapEntries {
		checkParamName(d, pair.Key, "params")
		*p = append(*p, Param{pair.Key.Text, source.ParamValueFromYAML(pair.Value).Text})
	}
}

// Schema returns the JSON Schema of the "params" section.
func (p *Params) Schema() map[string]any { return map[string]any{"type": []string{"object", "null"}} }

func checkParamName(d *source.Decoder, key *source.Node, section string) {
	if !paramNamePattern.MatchString(key.Text) {
		d.Problems.AddAt(key, "%s: %q is not a name; use letters, digits, - and _, starting with a letter", section, key.Text)
	}
}

// DecodeNode decodes the "vary" section from a {name: [value, value]} map.
func (v *VariedParams) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind == source.KindNull || !d.ExpectKind(n, source.KindMap, "vary", "a map of names, each with a list of values") {
		return
	}
	for _, pair := range n.MapEntries {
		checkParamName(d, pair.Key, "vary")
		if !d.ExpectKind(pair.Value, source.KindList, pair.Key.Text, "a list of values, from which the seed picks one") {
			continue
		}
		if len(pair.Value.Items) == 0 || len(pair.Value.Items) > maxVariedParamValues {
			d.Problems.AddAt(pair.Value, "%s: %d values, want 1 to %d", pair.Key.Text, len(pair.Value.Items), maxVariedParamValues)
		}
		of := VariedParam{Name: pair.Key.Text}
		for _, item := range pair.Value.Items {
			of.Values = append(of.Values, source.ParamValueFromYAML(item).Text)
		}
		*v = append(*v, of)
	}
}

// Schema returns the JSON Schema of the "vary" section.
func (v *VariedParams) Schema() map[string]any {
	return map[string]any{"type": []string{"object", "null"}, "additionalProperties": map[string]any{"type": "array", "minItems": 1,
		"maxItems": maxVariedParamValues}}
}

// VariedParams lists, in file order, the parameters whose values are selected by the seed.
type VariedParams []VariedParam

// VariedParam is a parameter together with the values from which the seed selects one.
type VariedParam struct {
	Name   string
	Values []string
}

// maxVariedParamValues limits the number of values of a "vary" parameter. A heuristic: the scenario is validated once for
// each value.
const maxVariedParamValues = 20

// substituteParams replaces ${name} throughout the file with the values from "params" and "vary", and applies the
// remaining --set overrides to the cluster section.
func (c *validator) substituteParams(root *source.Node, seed *uint64) error {
	values := map[string]source.ParamValue{}
	names := []string(nil)
	used := map[string]bool{}
	value := func(name string) (source.ParamValue, bool) {
		v, ok := values[name]
		used[name] = used[name] || ok
		return v, ok
	}
	tooLarge := func(n *source.Node, limit int) {
		c.Problems.AddAt(n, "parameters make the file too large: they add more than %d bytes", limit)
	}
	strict := &source.ParamResolver{Lookup: value, OnSizeLimitExceeded: tooLarge, OnUnknownName: func(n *source.Node, at int, name string) {
		c.Problems.AddAtOffset(n, at, "no parameter %q%s; params has: %s", name, source.SuggestClosestWord(name, names), joinOrNone(names))
	}}
	// The lax resolver leaves unknown names in place, for sections where ${x} may have another meaning.
	var unresolved []paramReference
	lax := &source.ParamResolver{Lookup: value, OnSizeLimitExceeded: tooLarge, OnUnknownName: func(n *source.Node, at int, name string) {
		line, column := n.Position(at)
		unresolved = append(unresolved, paramReference{name: name, text: n.Text, line: line, column: column})
	}}
	if root.Get("savedBy") != nil && root.Get("params") == nil && root.Get("vary") == nil {
		strict = lax // A saved session has no parameters, and its notes and the names of its steps are what somebody typed.
	}
	given := func(key, node *source.Node) {
		unresolvedBefore := len(unresolved)
		node.Substitute(lax) // a parameter may refer to parameters defined above it
		v := source.ParamValueFromYAML(node)
		if i := slices.IndexFunc(c.overrides, func(p Param) bool { return p.Name == key.Text }); i >= 0 {
			v = source.ParseParamValue(c.overrides[i].Value, node)
			unresolved = unresolved[:unresolvedBefore] // The file's value is not used.
		}
		if !slices.Contains(names, key.Text) {
			names = append(names, key.Text)
		}
		values[key.Text] = v
	}
	if node := root.Get("params"); node != nil {
		for _, p := range node.MapEntries {
			given(p.Key, p.Value)
		}
	}
	if node := root.Get("vary"); node != nil {
		turn := effectiveSeed(root, seed) - 1 // consecutive seeds enumerate all combinations, starting with the first values
		for _, p := range node.MapEntries {
			if slices.Contains(names, p.Key.Text) {
				c.Problems.AddAt(p.Key, "vary: %s is also in params, whose value would never be used; keep only one", p.Key.Text)
			}
			if n := uint64(len(p.Value.Items)); n > 0 {
				given(p.Key, p.Value.Items[turn%n])
				turn /= n
			}
		}
	}
	for _, name := range names {
		c.paramValues = append(c.paramValues, Param{name, values[name].Text})
	}
	for _, p := range root.MapEntries {
		switch p.Key.Text {
		case "params", "vary", "try":
		case "manifests", "files", "lesson", "task", "questions", "hints", "causes":
			p.Value.Substitute(lax)
		case "steps", "then", "solutions", "wrong":
			substituteParamsInSteps(p.Value, strict, lax)
		default:
			p.Value.Substitute(strict)
		}
	}
	c.warnUnusedParams(root, used)
	c.warnMistypedParams(unresolved, names)
	if len(c.overrides) == 0 {
		return nil
	}
	settings := slices.DeleteFunc(slices.Clone(c.overrides), func(p Param) bool { return slices.Contains(names, p.Name) })
	editor := &clusterEditor{root: root, sourceFile: c.sourceFile, overrides: settings}
	editor.readCopy = func() *copiedCluster { return c.readCopiedCluster(editor, names, seed) }
	usedBefore := editor.paramsInUse()
	if err := editor.apply(names); err != nil {
		return err
	}
	usedAfter := editor.paramsInUse()
	for _, p := range c.overrides {
		if slices.Contains(usedBefore, p.Name) && !slices.Contains(usedAfter, p.Name) {
			editor.noteAdjustment("%s=%s has no effect on the cluster, because another setting replaces the field that uses it.", p.Name, p.Value)
		}
	}
	c.Remarks = editor.adjustmentNotes
	c.linksPredateTopology = editor.linksPredateTopology
	return nil
}

// paramsInUse returns the names of the parameters that the cluster section refers to, directly or through other parameters.
func (e *clusterEditor) paramsInUse() []string {
	var names []string
	if cluster := e.get(); cluster != nil {
		for _, field := range cluster.MapEntries {
			if field.Key.Text != "topology" || e.isOverridden("topology") {
				names = append(names, field.Value.SubstitutedParams()...)
				continue
			}
			// The topology disappears when it is expanded. That does not mean that its parameters had no effect, so only those count that
			// a setting displaces.
			for _, inherited := range field.Value.ResolveParam().MapEntries {
				if e.isOverridden(inherited.Key.Text) {
					names = append(names, inherited.Value.SubstitutedParams()...)
				}
			}
		}
	}
	if params := e.root.Get("params"); params != nil {
		for _, param := range slices.Backward(params.MapEntries) { // A parameter can refer only to those above it.
			if slices.Contains(names, param.Key.Text) {
				names = append(names, param.Value.SubstitutedParams()...)
			}
		}
	}
	return names
}

// readCopiedCluster returns the cluster that the scenario copies, before any setting changes it. It returns nil if the machines do not
// come from a copy. params names the scenario's parameters.
func (c *validator) readCopiedCluster(editor *clusterEditor, params []string, seed *uint64) *copiedCluster {
	fieldsOfCopy := []string{"dump", "nodes", "from"}
	if c.sourceFile.Copy == nil && !slices.ContainsFunc(fieldsOfCopy, func(field string) bool { return editor.get(field) != nil }) {
		return nil
	}
	selectingCopy := slices.DeleteFunc(slices.Clone(c.overrides), func(p Param) bool {
		return !slices.Contains(params, p.Name) && !slices.Contains(fieldsOfCopy, p.Name)
	})
	unchanged, err := decodeSource(c.sourceFile, selectingCopy, seed)
	if err != nil {
		return &copiedCluster{isUnreadable: true}
	}
	copied := &copiedCluster{}
	if !unchanged.checkDump(&unchanged.Cluster, &copied.spec) {
		return nil
	}
	if unchanged.Dump == nil {
		return &copiedCluster{isUnreadable: true}
	}
	copied.balancer = unchanged.Dump.Balancer()
	return copied
}

// warnUnusedParams warns about each entry of "params" and "vary" that the file never refers to. Such a parameter accepts any
// value from --set, and hides a setting of the same name. In a topology file, which has no warnings, it is an error.
func (c *validator) warnUnusedParams(root *source.Node, used map[string]bool) {
	// Skip files that the user did not write. A learner's copy lacks the grading section, which may hold a parameter's only use, and a source
	// with a ClusterCopy was generated or edited by ksim.
	if c.IsHiddenFromLearner() || c.sourceFile.Copy != nil {
		return
	}
	report := c.warnAt
	if c.isTopologyFile {
		report = c.Problems.AddAt
	}
	for _, section := range []string{"params", "vary"} {
		node := root.Get(section)
		if node == nil {
			continue
		}
		for _, entry := range node.MapEntries {
			if name := entry.Key.Text; !used[name] {
				report(entry.Key, "%s: %s has no effect, because this file never uses ${%s}", section, name, name)
			}
		}
	}
}

// paramReference is a ${name} and its position in the file.
type paramReference struct {
	name         string
	text         string // the script or other text that contains the reference
	line, column int
}

// warnMistypedParams warns about those of the unresolved references that were probably meant to be parameters. A script would expand them
// to nothing, which can change a command's meaning: "fault heal" without a machine heals all of them.
func (c *validator) warnMistypedParams(unresolved []paramReference, params []string) {
	if c.IsHiddenFromLearner() || c.sourceFile.Copy != nil { // The user did not write this file.
		return
	}
	reported := map[string]bool{}
	for _, reference := range unresolved {
		name := reference.name
		similar := slices.IndexFunc(params, func(param string) bool { return source.IsLikelyTypo(name, param) })
		var message string
		switch {
		case reported[name]:
			continue
		case slices.Contains(params, name):
			message = fmt.Sprintf("${%s} is not replaced: a parameter can refer only to earlier ones, and vary counts as later than params", name)
		case similar < 0 || reference.mayBeShellVariable(c.sourceFile.Data, params[similar]):
			continue
		default:
			message = fmt.Sprintf("${%s} is not replaced: there is no such parameter (did you mean %q?)", name, params[similar])
		}
		reported[name] = true
		c.Warnings = append(c.Warnings, c.Problems.New(reference.line, reference.column, message))
	}
}

// predefinedVariables are the common variables that a shell or a container has without anyone setting them.
var predefinedVariables = []string{"EDITOR", "HOME", "HOSTNAME", "KUBECONFIG", "LANG", "PATH", "PWD", "RANDOM", "REPLY", "SECONDS",
	"SHELL", "TERM", "UID", "USER"}

// mayBeShellVariable reports whether the reference seems to be meant for a shell rather than for the similar parameter. It does if it is an
// expansion such as ${1} or ${x:-0}, if the file assigns to it, or if its own text sets it, with a command such as read or as a container's
// variable. A name in capitals is taken for an environment variable, unless it is the parameter's name in capitals and nothing seems to
// define it.
func (r paramReference) mayBeShellVariable(file []byte, similarParam string) bool {
	if !paramNamePattern.MatchString(r.name) {
		return true
	}
	if r.name == strings.ToUpper(r.name) {
		outsideExpansion := regexp.MustCompile(`[^\w${]` + r.name + `\b|[^$]\{` + r.name + `\b`)
		return !strings.EqualFold(r.name, similarParam) || slices.Contains(predefinedVariables, r.name) || outsideExpansion.Match(file)
	}
	assignment := regexp.MustCompile(`\b` + r.name + `[+:]?=`)
	const startOfCommand = `(?m)(^|[;|&({'"]|\b(while|until|if|then|do) |\bIFS=\S* )\s*`
	command := regexp.MustCompile(startOfCommand + `(for|printf -v|(read|mapfile|readarray|getopts)\b[^;\n]*) ` + r.name + `\b`)
	containerVariable := regexp.MustCompile(`\bname: *"?` + r.name + `\b`)
	return assignment.Match(file) || command.MatchString(r.text) || containerVariable.MatchString(r.text)
}

// warnParamsInOtherFile warns if the text of a file that the scenario refers to mentions a parameter, because parameters are
// substituted only in the scenario's own file. path is the node that names the file.
func (c *validator) warnParamsInOtherFile(path *source.Node, text string) {
	for _, param := range c.Params {
		if reference := "${" + param.Name + "}"; strings.Contains(text, reference) {
			c.warnAt(path, "%s in %s is not replaced: parameters apply only to the scenario's own file", reference, path.Text)
		}
	}
}

// substituteParamsInSteps substitutes parameters in a list of steps. Unknown names are allowed in "run" scripts, where they may
// be shell variables, and rejected in all other fields.
func substituteParamsInSteps(steps *source.Node, strict, lax *source.ParamResolver) {
	if steps.Kind != source.KindList {
		steps.Substitute(strict)
	}
	for _, step := range steps.Items {
		if step.Kind != source.KindMap {
			step.Substitute(strict)
		}
		for _, field := range step.MapEntries {
			if field.Key.Text == "run" {
				field.Value.Substitute(lax)
			} else {
				field.Value.Substitute(strict)
			}
		}
	}
}

// effectiveSeed returns the given seed if it is non-nil, otherwise the file's seed, and otherwise 1.
func effectiveSeed(root *source.Node, seed *uint64) uint64 {
	if seed != nil {
		return *seed
	}
	if node := root.Get("seed"); node != nil {
		if own, err := strconv.ParseUint(node.Text, 10, 64); err == nil {
			return own
		}
	}
	return 1
}

// ForSeed returns the scenario with the "vary" parameter values that the given seed selects.
func (s *Scenario) ForSeed(seed uint64) (*Scenario, error) {
	if len(s.Vary) == 0 {
		return s, nil
	}
	return parse(s.sourceFile, s.overrides, &seed)
}

// SeedsForOtherVariants returns the fewest additional seeds needed to cover every value of every "vary" parameter, given the seeds already
// in use.
func (s *Scenario) SeedsForOtherVariants(seeds []uint64) []uint64 {
	var more []uint64
	stride := uint64(1) // the number of consecutive seeds that select the same value; see substituteParams
	for _, param := range s.Vary {
		count := uint64(len(param.Values))
		isSet := slices.ContainsFunc(s.overrides, func(p Param) bool { return p.Name == param.Name })
		next := 0
		for value := range count {
			if isSet || slices.ContainsFunc(seeds, func(seed uint64) bool { return (seed-1)/stride%count == value }) {
				continue
			}
			if next == len(more) {
				more = append(more, 1)
			}
			more[next] += value * stride
			next++
		}
		if stride > math.MaxUint64/count/maxVariedParamValues {
			break // a 64-bit seed is too small to cover the remaining parameters
		}
		stride *= count
	}
	return more
}

// SubstitutedYAML returns the scenario's YAML tree with all parameters substituted and the "params" and "vary" sections
// removed.
func (s *Scenario) SubstitutedYAML() *source.Node {
	c := newValidator(s.sourceFile, s.overrides)
	root := s.sourceFile.parseYAML(c.Problems)
	if err := c.substituteParams(root, s.variedParamsSeed); err != nil {
		panic(err) // cannot fail: the same input was parsed before
	}
	expandTopology(root)
	if links := root.Get("cluster").Get("network").ResolveParam().Get("links").ResolveParam(); links != nil {
		links.Items = slices.DeleteFunc(links.Items, func(link *source.Node) bool { // checkLinks has left these out
			ends := listedTexts(link.ResolveParam().Get("between"))
			return !slices.ContainsFunc(s.Spec.Network.Links, func(l spec.Link) bool { return l.Connects(ends[0], ends[1]) })
		})
	}
	root.MapEntries = slices.DeleteFunc(root.MapEntries, func(p source.MapEntry) bool {
		return p.Key.Text == "params" || p.Key.Text == "vary"
	})
	return root.ResolveAllParams()
}

// checkVariedParams validates the scenario with each value of each "vary" parameter, changing one parameter at a time. It
// adds the warnings that only other values cause to s.Warnings.
func (s *Scenario) checkVariedParams() error {
	problems := &source.Problems{File: s.sourceFile.Name}
	known := slices.Clone(s.Warnings)
	for _, v := range s.Vary {
		if slices.ContainsFunc(s.overrides, func(p Param) bool { return p.Name == v.Name }) {
			continue
		}
		for _, value := range v.Values {
			if slices.Contains(s.Params, Param{v.Name, value}) {
				continue
			}
			variant, err := parse(s.sourceFile, append(slices.Clone(s.overrides), Param{v.Name, value}), nil)
			if wrong, ok := errors.AsType[*source.Problems](err); ok {
				problems.Merge(wrong)
				continue
			}
			if err != nil {
				return err
			}
			for _, warning := range variant.Warnings {
				// A warning without a line is about the override itself, which the user has not made.
				if warning.Line > 0 && !slices.Contains(known, warning) {
					known = append(known, warning)
					warning.Message = fmt.Sprintf("with %s=%s: %s", v.Name, value, warning.Message)
					s.Warnings = append(s.Warnings, warning)
				}
			}
		}
	}
	return problems.Err()
}

// DefaultSeed returns the seed that the scenario uses unless the caller specifies another.
func (s *Scenario) DefaultSeed() uint64 { return ptr.Deref(s.Seed, 1) }
