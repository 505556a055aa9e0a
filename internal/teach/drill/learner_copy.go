package drill

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// The keys of a drill that a learner's copy keeps. Everything else stays with the instructor.
var (
	// clusterSetupKeys determine the cluster that the learner finds at the prompt.
	clusterSetupKeys = []string{"seed", "params", "vary", "cluster", "manifests", "files", "traffic", "steps", "clients", "interactive"}
	// briefingKeys determine what "task" and "status" show.
	briefingKeys = []string{"task", "timeLimit", "pass", "grade", "harm"}
	// criterionKeys are the keys of a grade or harm entry that say what it is worth, but not how it is judged.
	criterionKeys = []string{"name", "points", "fatal"}
)

// redactedDrillYAML returns the YAML of a drill with only the given top-level keys. Steps lose their names, grade and harm entries
// lose their conditions, and parameters that nothing refers to any more are removed.
func redactedDrillYAML(s *scenario.Scenario, keys []string) *source.Node {
	root := source.Parse([]byte(s.Text), &source.Problems{}) // cannot fail: s was parsed from this text
	keepKeys(root, keys)
	for _, step := range itemsOf(root.Get("steps")) {
		step.Delete("output")
		step.Delete("name")
	}
	for _, criterion := range slices.Concat(itemsOf(root.Get("grade")), itemsOf(root.Get("harm"))) {
		keepKeys(criterion, criterionKeys)
	}
	removeUnusedParams(root, "params")
	return root
}

func keepKeys(n *source.Node, keys []string) {
	n.MapEntries = slices.DeleteFunc(slices.Clone(n.MapEntries), func(e source.MapEntry) bool {
		return !slices.Contains(keys, e.Key.Text)
	})
}

// itemsOf returns the items of a list, or nil if there is no list.
func itemsOf(list *source.Node) []*source.Node {
	if list == nil {
		return nil
	}
	return list.Items
}

// removeUnusedParams removes the entries of the section "params" or "vary" that nothing in root refers to. They may hold
// parts of a condition or a solution.
func removeUnusedParams(root *source.Node, section string) {
	params := root.Get(section)
	if params == nil {
		return
	}
	// A parameter can refer only to those above it, so one pass from the end finds all that are unused.
	for _, param := range slices.Backward(slices.Clone(params.MapEntries)) {
		if !strings.Contains(flowYAML(root), "${"+param.Key.Text+"}") {
			params.Delete(param.Key.Text)
		}
	}
}

// keepOneVariant reduces each list of the "vary" section to the value that it has in variant.
func keepOneVariant(root *source.Node, variant *scenario.Scenario) {
	for _, varied := range variant.Vary {
		for i, value := range varied.Values {
			if slices.Contains(variant.Params, scenario.Param{Name: varied.Name, Value: value}) {
				list := root.Get("vary").Get(varied.Name)
				list.Items = list.Items[i : i+1]
				break
			}
		}
	}
	removeUnusedParams(root, "vary")
	removeUnusedParams(root, "params")
}

// nameStepsByNumber names the steps by their numbers. A step without a name would be named after its command.
func nameStepsByNumber(root *source.Node) {
	for i, step := range itemsOf(root.Get("steps")) {
		step.Set("name", fmt.Sprintf("step %d", i+1))
	}
}

// blockYAML returns a map as a YAML file with one line for each key.
func blockYAML(root *source.Node) string {
	var text strings.Builder
	for _, e := range root.MapEntries {
		fmt.Fprintf(&text, "%s: %s\n", e.Key.Text, flowYAML(e.Value))
	}
	return text.String()
}

// flowYAML returns a node as one line of YAML. All text is quoted, so that it is read back exactly as it is.
func flowYAML(n *source.Node) string {
	var parts []string
	switch n.Kind {
	case source.KindMap:
		for _, e := range n.MapEntries {
			parts = append(parts, quoteText(e.Key.Text)+": "+flowYAML(e.Value))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case source.KindList:
		for _, item := range n.Items {
			parts = append(parts, flowYAML(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case source.KindScalar:
		if n.IsText() {
			return quoteText(n.Text)
		}
		return n.Text
	}
	return "null"
}

func quoteText(text string) string {
	quoted, _ := json.Marshal(text) // cannot fail for a string
	return string(quoted)
}

// TaskForEveryStudent returns a drill's task for display to all students, for example on a web page. If the task depends on the seed, it
// returns a placeholder saying that the task is shown when the drill starts.
func TaskForEveryStudent(s *scenario.Scenario) string {
	root := redactedDrillYAML(s, []string{"params", "vary", "task"})
	removeUnusedParams(root, "vary")
	for _, varied := range s.Vary {
		if len(varied.Values) > 1 && root.Get("vary").Get(varied.Name) != nil {
			return "Your task is shown when you start the drill."
		}
	}
	return s.Task
}

// anonymousNamePattern matches the names that anonymousName returns.
var anonymousNamePattern = regexp.MustCompile(`^drill-([1-9][0-9]{0,3})-([0-9a-f]{6})$`)

// anonymousName returns a name for a drill that says nothing about its cause, such as drill-2-8f3a2c. It consists of the
// drill's number in its exam and of its fingerprint.
func anonymousName(s *scenario.Scenario, number int) string {
	return fmt.Sprintf("drill-%d-%s", number, fingerprint(s))
}

// fingerprint returns a short hash of the sections that set up a drill's cluster, and of the files that its default variant reads. A
// session records it, so the grader notices if the drill has changed since the student took it. Changes to the grading do not affect it.
func fingerprint(s *scenario.Scenario) string {
	return hashWithFiles(s, blockYAML(redactedDrillYAML(s, clusterSetupKeys)))
}

// sessionFingerprint returns the hash by which a saved session identifies its variant of a drill. It is the same for the instructor's file
// and the learner's copy. For a learner's copy of an exam or incident, whose name already contains a hash of the setup, it returns the
// original drill's taskFingerprint instead.
func sessionFingerprint(variant *scenario.Scenario) string {
	if anonymousNamePattern.MatchString(variant.Name) {
		return variant.TaskFingerprint()
	}
	lines := sortedSections(variant, slices.Concat(clusterSetupKeys, []string{"task"}))
	if variant.TimeLimit != nil {
		lines = append(lines, "timeLimit: "+variant.TimeLimit.String())
	}
	for _, setting := range variant.Overrides() {
		if setting.Name != "kubernetes" { // Leave the Kubernetes release out of the hash, because a saved session records it separately.
			lines = append(lines, setting.Name+"="+setting.Value)
		}
	}
	slices.Sort(lines)
	return hashWithFiles(variant, strings.Join(lines, "\n"))
}

// taskFingerprint returns a short hash of a drill's task and time limit, and of the parameters that they use. It is the same for all
// variants.
func taskFingerprint(s *scenario.Scenario) string {
	hash := sha256.Sum256([]byte(strings.Join(sortedSections(s, []string{"params", "task", "timeLimit"}), "\n")))
	return fmt.Sprintf("%x", hash[:3])
}

// sortedSections returns the result of redactedDrillYAML as sorted lines, one for each key.
func sortedSections(s *scenario.Scenario, keys []string) []string {
	root := redactedDrillYAML(s, keys)
	// The selected sections use no parameters, so drop the empty map.
	if params := root.Get("params"); params != nil && len(params.MapEntries) == 0 {
		root.Delete("params")
	}
	return slices.Sorted(strings.SplitSeq(blockYAML(root), "\n"))
}

// isFingerprintOf reports whether a session's fingerprint is that of a drill's variant, or of any learner's copy of it.
func isFingerprintOf(recorded string, variant *scenario.Scenario) bool {
	return recorded == sessionFingerprint(variant) || recorded == taskFingerprint(variant)
}

// hashWithFiles returns a short hash of a text and of the files that a drill reads.
func hashWithFiles(s *scenario.Scenario, text string) string {
	hash := sha256.New()
	fmt.Fprint(hash, text)
	for _, data := range s.ReferencedData() {
		fmt.Fprintf(hash, "%q\n", source.NormalizeText(data))
	}
	return fmt.Sprintf("%x", hash.Sum(nil)[:3])
}

// isAnonymousNameOf reports whether name is what a learner's copy calls the drill, under any number.
func isAnonymousNameOf(name string, s *scenario.Scenario) bool {
	parts := anonymousNamePattern.FindStringSubmatch(name)
	return parts != nil && parts[2] == fingerprint(s)
}
