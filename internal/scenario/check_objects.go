package scenario

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/manifest"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/api/fields"
	"ksim/sim/node/containerd"
	"ksim/sim/node/containerd/images"
)

// checkObject validates the object in the current document, or each item if it is a List.
func (m *manifestChecker) checkObject(raw map[string]any) {
	apiVersion, kind := m.root.Get("apiVersion"), m.root.Get("kind")
	if apiVersion == nil || kind == nil {
		m.errorAtYAMLNode(m.root, "apiVersion or kind is missing, want a Kubernetes object")
		return
	}
	if items := m.root.Get("items"); items != nil || kind.Text == "List" && apiVersion.Text == "v1" {
		m.checkItems(raw)
		return
	}
	gvk := schema.FromAPIVersionAndKind(apiVersion.Text, kind.Text)
	mapping := m.release.KindMappingFor(gvk)
	if mapping == nil {
		mapping = m.release.CustomKindMappingFor(m.earlierCustomResources, gvk)
	}
	if mapping == nil {
		m.reportUnknownKind(apiVersion, kind)
		return
	}
	m.checkBehaviorAnnotations()
	m.checkLifecycleHooks(mapping.GVK.Kind)
	m.checkUnsimulatedCommands(mapping.GVK.Kind)
	obj := m.decode(mapping, raw)
	if obj == nil {
		return
	}
	if why := mapping.Resource.UnmodeledBehavior(); why != "" {
		m.warn("kind "+kind.Text, kind, "%s is stored and listed: %s", kind.Text, why)
	} else if why := mapping.Resource.UnmodeledWarningFor(obj); why != "" && !m.appliedByStep {
		m.warn(why, kind, "%s", why)
	}
	if t := api.PodTemplateOf(obj); t != nil {
		for _, image := range containerd.UnmodeledServerImages(t.Annotations, &t.Spec) {
			m.warn("image "+images.Find(image, nil).Repository, kind, "%s", containerd.UnmodeledServerWarning(image))
		}
	}
	m.validate(mapping.Resource, obj)
	if service, ok := obj.(*corev1.Service); ok {
		m.checkTopologyHints()
		*m.services = append(*m.services, service)
	}
	if u, ok := obj.(*unstructured.Unstructured); ok && crd.IsDefinition(u) {
		m.registerCRD(u)
	}
}

// checkDecoding reports why the current object cannot be decoded, unless it is a custom resource.
func (m *manifestChecker) checkDecoding(raw map[string]any) {
	apiVersion, kind := m.root.Get("apiVersion"), m.root.Get("kind")
	if apiVersion == nil || kind == nil { // items of a typed list, such as PodList, may omit these fields
		return
	}
	gvk := schema.FromAPIVersionAndKind(apiVersion.Text, kind.Text)
	if mapping := m.release.KindMappingFor(gvk); mapping != nil {
		m.decode(mapping, raw)
	} else if manifest.IsBuiltIn(gvk) {
		m.reportUnknownKind(apiVersion, kind)
	}
}

// registerCRD records the kind that a CustomResourceDefinition defines, so that later manifests can use it.
func (m *manifestChecker) registerCRD(u *unstructured.Unstructured) {
	d, _, err := crd.Parse(u)
	if err != nil || d.PreferredVersion() == nil {
		return
	}
	m.definedCustomResources = append(m.definedCustomResources, api.CustomResource(d, d.PreferredVersion()))
}

func (m *manifestChecker) checkItems(raw map[string]any) {
	list := m.root
	items := list.Get("items")
	values, _ := raw["items"].([]any)
	if items == nil || items.Kind != source.KindList || len(items.Items) != len(values) {
		m.errorAtYAMLNode(list, "items is missing, want a list of Kubernetes objects")
		return
	}
	text, _ := json.Marshal(raw) // cannot fail: raw has been decoded from JSON
	if err := dump.CheckListKeys(text); err != nil {
		m.errorAtYAMLNode(list, "%v", err)
		return
	}
	if token, _, _ := unstructured.NestedString(raw, "metadata", "continue"); token != "" {
		m.warn("metadata.continue", list.Get("metadata").Get("continue"),
			"the List is one page of a longer one (metadata.continue); make sure that the other pages are given too")
	}
	for i, item := range items.Items {
		value, ok := values[i].(map[string]any)
		m.root = item
		if !ok {
			m.errorAtYAMLNode(item, "%s, want a Kubernetes object", item.Describe())
			continue
		}
		if item.Get("kind") == nil && item.Get("apiVersion") == nil {
			api.SetListItemKind(raw, value)
			for _, key := range []string{"apiVersion", "kind"} {
				if text, ok := value[key].(string); ok {
					item.Set(key, text)
				}
			}
		}
		m.checkObject(value)
	}
	m.root = list
}

// warn adds a warning about a setting that is valid but has no effect.
func (m *manifestChecker) warn(key string, at *source.Node, format string, args ...any) {
	line, column := m.position(at.Line, at.Column)
	m.warnings.add(key, source.Problem{File: m.problems.File, Line: line, Column: column,
		Message: fmt.Sprintf(format, args...)})
}

// decode strictly decodes a Kubernetes object and returns nil on failure. Values of the wrong type are reported and
// removed, so that later errors are found as well.
func (m *manifestChecker) decode(mapping *api.KindMapping, raw map[string]any) api.Object {
	mapping.Convert(raw)
	good := true
	for {
		text, err := json.Marshal(raw)
		if err != nil {
			m.errorAtYAMLNode(m.root, "%v", err)
			return nil
		}
		read, err := mapping.Decode(text)
		if err == nil {
			good = good && len(read.StrictErrors) == 0
			for _, problem := range read.StrictErrors {
				m.reportStrictError(problem.Error(), reflect.TypeOf(read.Object))
			}
			for i := range read.IneffectiveFields {
				good = m.warnAboutIgnoredField(mapping, &read.IneffectiveFields[i]) && good
			}
			if good {
				return read.Object
			}
			return nil
		}
		good = false
		if !m.reportInvalidValues(mapping, raw) {
			m.errorAtYAMLNode(m.root, "%s", strings.TrimPrefix(err.Error(), "json: "))
			return nil
		}
	}
}

// reportInvalidValues reports and removes values that cannot be decoded into their fields. Because not every decoding
// error names its field, it finds them by decoding each value in isolation.
func (m *manifestChecker) reportInvalidValues(mapping *api.KindMapping, raw map[string]any) (found bool) {
	var wrong string
	fails := func(part any) bool {
		object := part.(map[string]any)
		object["apiVersion"], object["kind"] = raw["apiVersion"], raw["kind"]
		text, err := json.Marshal(object)
		if err == nil {
			_, err = mapping.Decode(text)
		}
		if err != nil {
			wrong = strings.TrimPrefix(err.Error(), "json: ")
		}
		return err != nil
	}
	removeInvalidValues(raw, fails, func(path []string) {
		found = true
		m.reportInvalidValue(path, wrong)
	})
	return found
}

// typeMismatchPattern extracts the expected type from a JSON type mismatch error.
var typeMismatchPattern = regexp.MustCompile(`unmarshal .* of type (\S+)$`)

func (m *manifestChecker) reportInvalidValue(path []string, wrong string) {
	node := m.root
	for _, key := range path {
		node = node.FindByFieldPath("[" + strings.Trim(key, "[]") + "]")
	}
	what := node.Describe()
	if what[0] == '"' && isBoolean(node) {
		what = node.Text + " (a boolean unless quoted)"
	}
	if wanted := typeMismatchPattern.FindStringSubmatch(wrong); wanted != nil {
		wrong = ", want " + wanted[1]
	} else {
		wrong = ": " + wrong
	}
	m.errorAtYAMLNode(node, "%s: %s%s", strings.ReplaceAll(strings.Join(path, "."), ".[", "["), what, wrong)
}

// removeInvalidValues walks the value "from" and removes each nested value that makes decoding fail on its own. It calls report with the
// path of each, made of keys and "[0]"-style indexes. If "from" is invalid regardless of its contents, it returns true and changes nothing.
func removeInvalidValues(from any, fails func(whole any) bool, report func(path []string)) (itself bool) {
	below := func(key string, value any, alone func(any) bool) (isInvalid bool) {
		if value == nil || !alone(value) {
			return false
		}
		isInvalid = removeInvalidValues(value, alone, func(path []string) { report(append([]string{key}, path...)) })
		if isInvalid {
			report([]string{key})
		}
		return isInvalid
	}
	switch from := from.(type) {
	case map[string]any:
		if fails(map[string]any{}) {
			return true
		}
		for _, key := range slices.Sorted(maps.Keys(from)) {
			if below(key, from[key], func(value any) bool { return fails(map[string]any{key: value}) }) {
				delete(from, key)
			}
		}
		return false
	case []any:
		if fails([]any{}) {
			return true
		}
		for i, item := range from {
			if below("["+strconv.Itoa(i)+"]", item, func(value any) bool { return fails([]any{value}) }) {
				from[i] = nil
			}
		}
		return false
	}
	return true
}

var arrayIndexPattern = regexp.MustCompile(`\[\d+\]`)

// warnAboutIgnoredField warns about a field that ksim ignores. If the field does not exist in the release, it reports an error
// and returns false.
func (m *manifestChecker) warnAboutIgnoredField(mapping *api.KindMapping, f *fields.Finding) bool {
	node := m.root
	parent, last := "", f.Path
	if i := strings.LastIndexByte(f.Path, '.'); i >= 0 {
		parent, last = f.Path[:i], f.Path[i+1:]
	}
	if above := m.root.FindByFieldPath(parent); above != nil {
		node = above
		if key := above.Key(last); key != nil {
			node = key
		}
	}
	if f.Kind == fields.KindUnknownField {
		m.errorAtYAMLNode(node, "%s", f.String())
		return false
	}
	m.warn(mapping.GVK.Kind+" "+arrayIndexPattern.ReplaceAllString(f.Path, "[]")+" "+f.Message, node, "%s", f.String())
	return true
}

// reportUnknownKind explains why the cluster does not serve a kind and suggests alternatives.
func (m *manifestChecker) reportUnknownKind(apiVersion, kind *source.Node) {
	// elsewhere holds the other API versions that serve the kind, kinds holds all kinds, and siblings holds the kinds in the requested API
	// version.
	var elsewhere, kinds, siblings []string
	for _, r := range api.Resources() {
		versions := m.release.ServedVersionsOf(r)
		if r.GVK.Kind == kind.Text {
			elsewhere = append(elsewhere, versions...)
		}
		if len(versions) > 0 {
			kinds = append(kinds, r.GVK.Kind)
		}
		if slices.Contains(versions, apiVersion.Text) {
			siblings = append(siblings, r.GVK.Kind)
		}
	}
	what := fmt.Sprintf("no kind %q in version %q", kind.Text, apiVersion.Text)
	gvk := schema.FromAPIVersionAndKind(apiVersion.Text, kind.Text)
	if m.release.CustomKindMappingFor(m.definedCustomResources, gvk) != nil {
		m.errorAtYAMLNode(kind, "%s yet: kubectl looks for the kinds of a manifest before it creates any of it; its "+
			"CustomResourceDefinition belongs in an earlier manifest", what)
		return
	}
	first, last, known := api.ServedMinorRange(gvk)
	if known {
		what += " in " + m.release.MinorVersion() + ": " + describeReleaseRange(first, last)
	}
	switch {
	case len(elsewhere) > 0:
		m.errorAtYAMLNode(apiVersion, "%s; it is in %s", what, strings.Join(elsewhere, ", "))
	case known:
		m.errorAtYAMLNode(apiVersion, "%s", what)
	case len(siblings) > 0:
		m.errorAtYAMLNode(kind, "%s%s; available: %s", what, source.SuggestClosestWord(kind.Text, kinds), strings.Join(siblings, ", "))
	default:
		hint := source.SuggestClosestWord(kind.Text, kinds)
		for _, gvk := range m.release.ServedKinds() {
			if strings.Contains(hint, strconv.Quote(gvk.Kind)) {
				hint += "; " + gvk.Kind + " is in " + gvk.GroupVersion().String()
			}
		}
		m.errorAtYAMLNode(kind, "%s%s; allowed: the kinds of %s, and those that a CustomResourceDefinition in an earlier "+
			"manifest defines", what, hint, m.release.MinorVersion())
	}
}

// describeReleaseRange says in which Kubernetes minor releases an API was added and removed. last is 0 if it has not
// been removed.
func describeReleaseRange(first, last int) string {
	switch {
	case last == 0:
		return fmt.Sprintf("it was added in v1.%d", first)
	case first == api.OldestMinor:
		return fmt.Sprintf("it was removed in v1.%d", last+1)
	}
	return fmt.Sprintf("it was added in v1.%d and removed in v1.%d", first, last+1)
}

var quotedFieldPathPattern = regexp.MustCompile(`"([^"]+)"$`)

// reportStrictError reports an unknown or duplicate field at its position in the document.
func (m *manifestChecker) reportStrictError(message string, object reflect.Type) {
	node := m.root
	if path := quotedFieldPathPattern.FindStringSubmatch(message); path != nil {
		parent, last := "", path[1]
		if i := strings.LastIndexByte(last, '.'); i >= 0 {
			parent, last = last[:i], last[i+1:]
		}
		if above := m.root.FindByFieldPath(parent); above != nil && above.Key(last) != nil {
			node = above.Key(last)
		}
		knownKeys := source.JSONKeys(object, parent, func(declaredIn reflect.Type, key string) bool {
			return fields.ExistsInRelease(declaredIn, key, m.release.Minor)
		})
		if strings.HasPrefix(message, "unknown") && len(knownKeys) > 0 {
			message += source.SuggestClosestWord(last, knownKeys) + "; allowed: " + strings.Join(source.SortWordsBySimilarity(last, knownKeys), ", ")
		}
	}
	m.errorAtYAMLNode(node, "%s", message)
}

// yamlBooleans lists the words that are booleans in YAML 1.1, the version that Kubernetes parses.
const yamlBooleans = " y yes on true n no off false "

func isBoolean(n *source.Node) bool {
	return n.Style == source.StylePlain && strings.Contains(yamlBooleans, " "+strings.ToLower(n.Text)+" ")
}

func (m *manifestChecker) validate(res *api.Resource, obj api.Object) {
	switch {
	case res == api.Namespaces:
		*m.namespaces = append(*m.namespaces, obj.GetName())
	case !res.Namespaced:
	case obj.GetNamespace() == "":
		obj.SetNamespace(corev1.NamespaceDefault)
	case !slices.Contains(*m.namespaces, obj.GetNamespace()):
		m.errorAtYAMLNode(m.root.FindByFieldPath("metadata.namespace"), "no namespace %q%s; available: %s, or one from a Namespace above",
			obj.GetNamespace(), source.SuggestClosestWord(obj.GetNamespace(), *m.namespaces), joinOrNone(*m.namespaces))
	}
	if obj.GetName() == "" && obj.GetGenerateName() != "" {
		m.errorAtYAMLNode(m.root.FindByFieldPath("metadata.generateName"), "metadata.name is missing; kubectl apply needs it, also with generateName")
		return
	}
	api.PrepareForCreate(obj)
	api.SetDefaults(obj)
	for _, e := range api.Validate(res, obj) {
		node := m.root.FindByFieldPath(e.Field)
		if node == nil {
			node = m.root
		}
		m.errorAtYAMLNode(node, "%s", e.Error())
	}
}

// checkTopologyHints warns about Service annotations that request topology-aware routing, which ksim does not model
// (pkg/apis/core/v1 annotation_key_constants.go, v1.36).
func (m *manifestChecker) checkTopologyHints() {
	annotations := m.lookup("metadata.annotations")
	if annotations == nil {
		return
	}
	for _, name := range []string{corev1.AnnotationTopologyMode, corev1.DeprecatedAnnotationTopologyAwareHints} {
		if asked := annotations.Get(name); asked != nil && strings.EqualFold(asked.Text, "auto") {
			m.warn(name, asked, "%s is not modelled: requests are spread evenly over all endpoints", name)
		}
	}
}

// checkBehaviorAnnotations validates the container.ksim.dev/NAME annotations of a pod or pod template, and warns about
// annotations and labels that seem to be meant for ksim but have no effect.
func (m *manifestChecker) checkBehaviorAnnotations() {
	for _, path := range []string{"", "spec.template.", "spec.jobTemplate.spec.template."} {
		m.checkLabelsMeantAsAnnotations(m.lookup(path + "metadata.labels"))
		annotations := m.lookup(path + "metadata.annotations")
		if annotations == nil {
			continue
		}
		var containers []string
		for _, list := range []string{"containers", "initContainers"} {
			if found := m.lookup(path + "spec." + list); found != nil {
				for _, container := range found.Items {
					if name := container.Get("name"); name != nil {
						containers = append(containers, name.Text)
					}
				}
			}
		}
		for _, pair := range annotations.MapEntries {
			name, ours := strings.CutPrefix(pair.Key.Text, containerd.AnnotationPrefix)
			if !ours {
				m.checkAnnotationPrefix(pair.Key, containers)
				continue
			}
			if !slices.Contains(containers, name) {
				m.errorAtYAMLNode(pair.Key, "no container %q%s; available: %s", name,
					source.SuggestClosestWord(name, containers), joinOrNone(containers))
			}
			if _, err := containerd.ParseBehavior(pair.Value.Text); err != nil {
				m.errorAtYAMLNode(pair.Value, "%v", err)
			}
		}
	}
}

// checkAnnotationPrefix warns about an annotation that seems to be meant for ksim, but has a prefix that ksim does not read. containers
// holds the names of the containers of the annotated pod or template, if any.
func (m *manifestChecker) checkAnnotationPrefix(key *source.Node, containers []string) {
	if !IsAnnotationForKsim(key.Text) || isAnnotationForWhatif(key.Text) {
		return
	}
	prefix, name, _ := strings.Cut(key.Text, "/")
	switch {
	case slices.Contains(containers, name):
		m.warn(key.Text, key, "the annotation %s has no effect (did you mean %q?)", key.Text, containerd.AnnotationPrefix+name)
	case prefix != "ksim.dev" && prefix != "dump.ksim.dev":
		m.warn(key.Text, key, "the annotation %s has no effect; those of ksim begin with %s or ksim.dev/", key.Text, containerd.AnnotationPrefix)
	}
}

// IsAnnotationForKsim reports whether the prefix of an annotation's key has the word ksim, even if ksim does not know that prefix.
func IsAnnotationForKsim(key string) bool {
	prefix, _, hasPrefix := strings.Cut(key, "/")
	return hasPrefix && slices.Contains(strings.Split(strings.ToLower(prefix), "."), "ksim")
}

// The annotations with which users describe a workload to ksim whatif. They may be on its controller, its pods or its custom resource.
const (
	QuorumAnnotation = "ksim.dev/quorum"
	NeedsAnnotation  = "ksim.dev/needs"
)

func isAnnotationForWhatif(key string) bool { return key == QuorumAnnotation || key == NeedsAnnotation }

// IntendedAnnotationKey returns the key of the quorum or needs annotation if the given key is that one, or has a mistake in either its
// prefix or its name. Otherwise it returns "".
func IntendedAnnotationKey(key string) string {
	const prefix = "ksim.dev/"
	known := []string{QuorumAnnotation, NeedsAnnotation}
	if strings.HasPrefix(key, prefix) {
		return source.ClosestWord(key, known)
	}
	withRightPrefix := prefix + path.Base(key)
	isAboutContainer := strings.HasPrefix(key, containerd.AnnotationPrefix)
	if IsAnnotationForKsim(key) && !isAboutContainer && slices.Contains(known, withRightPrefix) {
		return withRightPrefix
	}
	return ""
}

// checkLabelsMeantAsAnnotations warns about labels that have the key of an annotation for whatif. labels may be nil.
func (m *manifestChecker) checkLabelsMeantAsAnnotations(labels *source.Node) {
	if labels == nil {
		return
	}
	for _, pair := range labels.MapEntries {
		if isAnnotationForWhatif(pair.Key.Text) {
			m.warn("label "+pair.Key.Text, pair.Key, "the label %s has no effect; make it an annotation", pair.Key.Text)
		}
	}
}

// checkLifecycleHooks warns about lifecycle hooks whose command ksim does not run.
func (m *manifestChecker) checkLifecycleHooks(kind string) {
	for _, path := range []string{"", "spec.template.", "spec.jobTemplate.spec.template."} {
		for _, list := range []string{"containers", "initContainers"} {
			containers := m.lookup(path + "spec." + list)
			if containers == nil {
				continue
			}
			for i, container := range containers.Items {
				for _, hook := range []string{"postStart", "preStop"} {
					m.checkLifecycleHook(fmt.Sprintf("%sspec.%s[%d].lifecycle.%s.exec.command", path, list, i, hook),
						container.Get("lifecycle").Get(hook).Get("exec").Get("command"), kind)
				}
			}
		}
	}
}

func (m *manifestChecker) checkLifecycleHook(path string, command *source.Node, kind string) {
	if command == nil || command.Kind != source.KindList {
		return
	}
	var argv []string
	for _, word := range command.Items {
		argv = append(argv, word.Text)
	}
	if foreign := containerd.UnsimulatedPrograms(argv); foreign != "" {
		m.warn(kind+" "+arrayIndexPattern.ReplaceAllString(path, "[]"), command,
			"%s: ksim does not have %s: it takes no time and succeeds", path, foreign)
	}
}

// checkUnsimulatedCommands warns about containers that must run to completion (init containers and Job containers) but
// whose command ksim cannot run.
func (m *manifestChecker) checkUnsimulatedCommands(kind string) {
	for _, path := range []string{"", "spec.template.", "spec.jobTemplate.spec.template."} {
		for _, list := range []string{"initContainers", "containers"} {
			containers := m.lookup(path + "spec." + list)
			if containers == nil || list == "containers" && kind != "Job" && kind != "CronJob" {
				continue
			}
			for i, container := range containers.Items {
				if policy := container.Get("restartPolicy"); policy == nil && !m.canSimulateContainer(container, path) {
					at := fmt.Sprintf("%sspec.%s[%d]", path, list, i)
					m.warn(kind+" "+arrayIndexPattern.ReplaceAllString(at, "[]")+" ends", container, "%s exits with status 0 after %s: ksim "+
						"does not run its program; to change that, annotate the pod with %s%s: \"runs=5s exits=1\"", at,
						containerd.UnsimulatedRunDuration, containerd.AnnotationPrefix, container.Get("name").Text)
				}
			}
		}
	}
}

// canSimulateContainer reports whether ksim can run a container's command, or an annotation specifies the container's
// behavior. path locates the pod within the object.
func (m *manifestChecker) canSimulateContainer(container *source.Node, path string) bool {
	name := container.Get("name")
	if name == nil {
		return true // the missing name is reported by object validation
	}
	if annotations := m.lookup(path + "metadata.annotations"); annotations != nil &&
		annotations.Get(containerd.AnnotationPrefix+name.Text) != nil {
		return true
	}
	var argv []string
	for _, key := range []string{"command", "args"} {
		if words := container.Get(key); words != nil {
			for _, word := range words.Items {
				argv = append(argv, word.Text)
			}
		}
	}
	return containerd.UnsimulatedPrograms(argv) == ""
}

// lookup returns the YAML node at the given dot-separated path, or nil if there is none.
func (m *manifestChecker) lookup(path string) *source.Node {
	n := m.root
	for key := range strings.SplitSeq(path, ".") {
		n = n.Get(key)
		if n == nil {
			return nil
		}
	}
	return n
}
