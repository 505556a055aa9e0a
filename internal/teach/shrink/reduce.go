package shrink

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/yaml"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/proof"
)

// sectionsAffectingRun lists, in order, the sections of a scenario file that affect a run.
var sectionsAffectingRun = []string{"ksim", "name", "seed", "duration", "cluster", "manifests", "files", "traffic", "steps",
	"expect"}

// buildInitialCandidate rewrites the scenario as the starting point of the search. It drops the teaching sections, keeps only the
// failing expectation, and inlines all referenced files.
func (f *shrinker) buildInitialCandidate(whole *proof.SeedRun, expected *scenario.Expectation) {
	s := whole.Scenario
	f.candidateYAML = s.SubstitutedYAML()
	set := func(n *source.Node, key, value string) {
		if n.Get(key) == nil {
			n.Set(key, value)
		}
	}
	set(f.candidateYAML, "seed", "")
	f.candidateYAML.Get("seed").Text = strconv.FormatUint(f.seed, 10)
	if whole.ClusterStarted() {
		set(f.candidateYAML, "duration", scenario.FormatDuration(sizeOf(whole).Length))
	}
	if f.candidateYAML.Get("cluster") == nil {
		f.candidateYAML.MapEntries = append(f.candidateYAML.MapEntries, source.MapEntry{Key: newYAMLScalar("cluster"), Value: &source.Node{Kind: source.KindMap}})
	}
	// Write out the node counts so that they can be lowered. An explicit list of machines is shrunk by removing items instead.
	if len(s.Cluster.Machines) == 0 {
		set(f.candidateYAML.Get("cluster"), "workers", strconv.Itoa(len(s.Spec.Workers())))
		if !s.Cluster.Managed {
			set(f.candidateYAML.Get("cluster"), "controlPlanes", strconv.Itoa(len(s.Spec.ControlPlanes())))
		}
	}
	if manifests := f.candidateYAML.Get("manifests"); manifests != nil {
		manifests.Items = manifestObjects(s.LoadedManifests)
	}
	for _, machine := range yamlMapEntries(f.candidateYAML.Get("files")) {
		for i := range machine.Value.MapEntries {
			file := &machine.Value.MapEntries[i]
			file.Value = newYAMLScalar(s.Files[machine.Key.Text][file.Key.Text].Text)
		}
	}
	place := func(p source.MapEntry) int { return slices.Index(sectionsAffectingRun, p.Key.Text) }
	f.candidateYAML.MapEntries = slices.DeleteFunc(f.candidateYAML.MapEntries, func(p source.MapEntry) bool {
		return place(p) < 0 || p.Key.Text == "expect" && expected == nil
	})
	if expect := f.candidateYAML.Get("expect"); expect != nil {
		expect.Items = slices.DeleteFunc(expect.Items, func(e *source.Node) bool {
			return e.Get("name").Text != expected.Name
		})
	}
	slices.SortFunc(f.candidateYAML.MapEntries, func(a, b source.MapEntry) int { return place(a) - place(b) })
}

// yamlMapEntries returns the entries of a map node that may be nil.
func yamlMapEntries(n *source.Node) []source.MapEntry {
	if n == nil {
		return nil
	}
	return n.MapEntries
}

func yamlListItems(n *source.Node) []*source.Node {
	if n == nil {
		return nil
	}
	return n.Items
}

func newYAMLScalar(s string) *source.Node {
	return &source.Node{Kind: source.KindScalar, Style: source.StyleQuoted, Text: s}
}

var documentSeparator = regexp.MustCompile(`(?m)^---.*$`)

// manifestObjects returns each object in the manifests as a map node, or as a text node if it cannot be parsed and written back.
func manifestObjects(manifests []scenario.Manifest) []*source.Node {
	var list []*source.Node
	for _, m := range manifests {
		for _, one := range documentSeparator.Split(m.Text, -1) {
			problems := &source.Problems{}
			object := source.Parse([]byte(one), problems)
			original, err := yaml.YAMLToJSON([]byte(one))
			switch {
			case err == nil && string(original) == "null": // It has only comments.
			case object == nil || problems.Err() != nil || !isWrittenAs(object, original):
				list = append(list, newYAMLScalar(one))
			default:
				list = append(list, object)
			}
		}
	}
	return list
}

// isWrittenAs reports whether kubectl would read an object as the given JSON after ksim has written it. It would not if the object has a
// value such as "yes", which only kubectl takes for a boolean.
func isWrittenAs(object *source.Node, wanted []byte) bool {
	text, err := source.MarshalYAMLFile(object)
	if err != nil {
		return false
	}
	got, err := yaml.YAMLToJSON(text)
	return err == nil && bytes.Equal(got, wanted)
}

// marshalFile serializes the scenario file, writing its manifests as strings.
func marshalFile(file *source.Node) ([]byte, error) {
	whole := *file
	whole.MapEntries = slices.Clone(file.MapEntries)
	for i, p := range whole.MapEntries {
		if p.Key.Text != "manifests" {
			continue
		}
		texts := &source.Node{Kind: source.KindList}
		for _, object := range p.Value.Items {
			if object.Kind == source.KindMap {
				inner, err := source.MarshalYAMLFile(object)
				if err != nil {
					return nil, err
				}
				object = newYAMLScalar(string(inner))
			}
			texts.Items = append(texts.Items, object)
		}
		whole.MapEntries[i].Value = texts
	}
	return source.MarshalYAMLFile(&whole)
}

// requiredKeys are never removed, because that would change the file's meaning. shrinkableCountKeys are lowered instead of
// removed.
var (
	requiredKeys        = []string{"ksim", "name", "seed", "duration", "cluster", "expect", "run", "at", "after", "when"}
	podCountKeys        = []string{"replicas", "parallelism", "completions"}
	shrinkableCountKeys = append([]string{"workers", "controlPlanes", "etcd"}, podCountKeys...)
)

// prune removes as much as possible from a node and its children, largest parts first.
func (f *shrinker) prune(n *source.Node) {
	switch n.Kind {
	case source.KindMap:
		for _, p := range n.MapEntries {
			if p.Key.Text == "workers" {
				f.minimizeNumber(p.Value, 0)
			} else if slices.Contains(podCountKeys, p.Key.Text) && f.failure.isUnexplained() {
				continue // The condition may count pods, and with fewer of them it could never hold.
			} else if slices.Contains(shrinkableCountKeys, p.Key.Text) {
				f.minimizeNumber(p.Value, 1)
			}
		}
		minimizeList(f, n.MapEntries, func(left []source.MapEntry) { n.MapEntries = left }, func(p source.MapEntry) bool {
			return slices.Contains(requiredKeys, p.Key.Text) || slices.Contains(shrinkableCountKeys, p.Key.Text) || f.yamlMentionsRequiredName(p.Key) ||
				f.yamlMentionsRequiredName(p.Value)
		})
		for _, p := range n.MapEntries {
			switch p.Key.Text {
			case "expect", "when":
			case "run":
				lines := scriptLines(p.Value)
				minimizeList(f, lines, func(left []string) { p.Value.Text = strings.Join(left, "\n") }, func(line string) bool {
					return slices.Contains(f.necessaryLines, scriptLine{p.Value, line}) || f.mentionsRequiredName(line)
				})
			default:
				f.prune(p.Value)
			}
		}
	case source.KindList:
		minimizeList(f, n.Items, func(left []*source.Node) { n.Items = left }, func(item *source.Node) bool {
			return slices.Contains(f.necessarySteps, item) || f.yamlMentionsRequiredName(item)
		})
		for _, item := range n.Items {
			f.prune(item)
		}
	}
}

// minimizeList removes as many items of a list as possible: first all at once, then halves, and finally single items.
func minimizeList[T any](f *shrinker, list []T, set func([]T), stays func(T) bool) {
	for size := len(list); size > 0; size /= 2 {
		for from := 0; from < len(list); {
			to := min(from+size, len(list))
			left := slices.Clone(list[:from])
			for _, item := range list[from:to] {
				if stays(item) {
					left = append(left, item)
				}
			}
			kept := len(left)
			left = append(left, list[to:]...)
			if len(left) == len(list) {
				from = to
				continue
			}
			set(left)
			if f.stillFails() {
				list, from = left, kept
			} else {
				set(list)
				from = to
			}
		}
	}
}

// minimizeNumber lowers a number as far as possible, but not below least.
func (f *shrinker) minimizeNumber(n *source.Node, least int) {
	was := n.Text
	most, err := strconv.Atoi(was)
	if n.Kind != source.KindScalar || err != nil {
		return
	}
	for less := least; less < most; less += 1 + less/2 {
		n.Text = strconv.Itoa(less)
		if f.stillFails() {
			return
		}
	}
	n.Text = was
}

// yamlMentionsRequiredName reports whether a node or any of its children mentions a name that must be kept.
func (f *shrinker) yamlMentionsRequiredName(n *source.Node) bool {
	return f.mentionsRequiredName(n.Text) || slices.ContainsFunc(n.Items, f.yamlMentionsRequiredName) ||
		slices.ContainsFunc(n.MapEntries, func(p source.MapEntry) bool {
			return f.yamlMentionsRequiredName(p.Key) || f.yamlMentionsRequiredName(p.Value)
		})
}

func (f *shrinker) mentionsRequiredName(text string) bool {
	return slices.ContainsFunc(f.requiredNames, func(name string) bool { return strings.Contains(text, name) })
}
