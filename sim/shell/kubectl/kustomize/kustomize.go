// Package kustomize builds kustomizations, for kubectl kustomize and the -k flag.
//
// It models the common fields of kustomize 5: resources, namespace, name prefixes and suffixes, labels, annotations,
// images, replicas, generators of ConfigMaps and Secrets, and patches. It refuses the other fields by name. The real
// library is not used because it would add several megabytes to the program.
//
// Start reading at Build.
package kustomize

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"ksim/sim"
)

// Models kustomize build (sigs.k8s.io/kustomize/api, v0.21) with the common fields of a kustomization. Leaves out: remote
// resources, components, replacements, vars, Helm charts, plugins, and references in custom resources.

// Files gives access to a machine's files by their absolute paths.
type Files struct {
	Read  func(path string) ([]byte, error)
	IsDir func(path string) bool
}

// kustomization is the content of a kustomization.yaml.
type kustomization struct {
	APIVersion string         `json:"apiVersion"`
	Kind       string         `json:"kind"`
	Metadata   map[string]any `json:"metadata"`

	Resources         []string          `json:"resources"`
	Bases             []string          `json:"bases"`
	Namespace         string            `json:"namespace"`
	NamePrefix        string            `json:"namePrefix"`
	NameSuffix        string            `json:"nameSuffix"`
	CommonLabels      map[string]string `json:"commonLabels"`
	Labels            []labelSet        `json:"labels"`
	CommonAnnotations map[string]string `json:"commonAnnotations"`
	Images            []imageChange     `json:"images"`
	Replicas          []replicaCount    `json:"replicas"`

	ConfigMapGenerator []generator      `json:"configMapGenerator"`
	SecretGenerator    []generator      `json:"secretGenerator"`
	GeneratorOptions   generatorOptions `json:"generatorOptions"`

	Patches               []patch  `json:"patches"`
	PatchesStrategicMerge []string `json:"patchesStrategicMerge"`
	PatchesJSON6902       []patch  `json:"patchesJson6902"`
}

// unmodeledFields lists the real fields that ksim refuses.
var unmodeledFields = [...]string{"buildMetadata", "components", "configurations", "crds", "generators", "helmChartInflationGenerator",
	"helmCharts", "helmGlobals", "imageTags", "openapi", "replacements", "sortOptions", "transformers", "validators", "vars", "options",
	"env", "tagSuffix", "fields", "annotationSelector"}

// Build returns the YAML documents of the kustomization in dir, an absolute path, and the warnings about its fields.
func Build(files Files, dir string) (manifests []byte, warnings []string, err error) {
	if !files.IsDir(dir) {
		return nil, nil, fmt.Errorf("must build at directory: not a valid directory: evalsymlink failure on '%s' : lstat %[1]s: "+
			"no such file or directory", dir)
	}
	b := &builder{Files: files}
	all, err := b.build(dir, nil)
	if err != nil {
		return nil, b.warnings, err
	}
	for _, r := range all {
		if r.needsHash {
			r.rename(r.name() + "-" + contentHash(r))
		}
	}
	updateReferences(all)
	slices.SortStableFunc(all, compareOutputOrder)
	documents := make([][]byte, len(all))
	for i, r := range all {
		if documents[i], err = yaml.Marshal(r.content); err != nil {
			return nil, b.warnings, err
		}
	}
	return bytes.Join(documents, []byte("---\n")), b.warnings, nil
}

type builder struct {
	Files
	warnings           []string
	kustomizationCount int // the number of kustomizations read
}

// maxKustomizations limits how many kustomizations one build may read. A heuristic: real builds read a few dozen at most.
const maxKustomizations = 1000

// build returns the resources of the kustomization in dir. parents are the directories that include it.
func (b *builder) build(dir string, parents []string) ([]*resource, error) {
	b.kustomizationCount++
	switch {
	case slices.Contains(parents, dir):
		return nil, fmt.Errorf("cycle detected: candidate root '%s' contains visited root '%s'", dir, parents[len(parents)-1])
	case b.kustomizationCount > maxKustomizations:
		return nil, sim.Refusalf("more than %d kustomizations are not modelled by ksim", maxKustomizations)
	}
	k, err := b.readKustomization(dir)
	if err != nil {
		return nil, err
	}
	var all []*resource
	for _, name := range slices.Concat(k.Resources, k.Bases) {
		found, err := b.load(dir, name, parents)
		for _, r := range found {
			if err == nil && slices.ContainsFunc(all, func(other *resource) bool { return other.id() == r.id() }) {
				err = fmt.Errorf("may not add resource with an already registered id: %s", r.id())
			}
			all = append(all, r)
		}
		if err != nil {
			return nil, fmt.Errorf("accumulating resources: accumulating resources from '%s': %w", name, err)
		}
	}
	if all, err = b.generate(dir, k, all); err != nil {
		return nil, err
	}
	return b.transform(dir, k, all)
}

func (b *builder) readKustomization(dir string) (*kustomization, error) {
	for _, name := range []string{"kustomization.yaml", "kustomization.yml", "Kustomization"} {
		if text, err := b.Read(path.Join(dir, name)); err == nil {
			return b.parseKustomization(text)
		}
	}
	return nil, fmt.Errorf("unable to find one of 'kustomization.yaml', 'kustomization.yml' or 'Kustomization' in directory '%s'", dir)
}

func (b *builder) parseKustomization(text []byte) (*kustomization, error) {
	k := &kustomization{}
	encoded, err := yaml.YAMLToJSON(text)
	if err == nil {
		decoder := json.NewDecoder(bytes.NewReader(encoded))
		decoder.DisallowUnknownFields()
		err = decoder.Decode(k)
	}
	for _, field := range unmodeledFields {
		if err != nil && strings.HasSuffix(err.Error(), `unknown field "`+field+`"`) {
			return nil, sim.Refusalf("the field %s of a kustomization is not modelled by ksim", field)
		}
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("invalid Kustomization: %w", err)
	case string(encoded) == "null":
		return nil, errors.New("kustomization.yaml is empty")
	case k.Kind != "" && k.Kind != "Kustomization":
		return nil, sim.Refusalf("the kind %s of a kustomization is not modelled by ksim", k.Kind)
	}
	b.warnIf(k.Bases != nil, "bases", "resources")
	b.warnIf(k.CommonLabels != nil, "commonLabels", "labels")
	b.warnIf(k.PatchesJSON6902 != nil, "patchesJson6902", "patches")
	b.warnIf(k.PatchesStrategicMerge != nil, "patchesStrategicMerge", "patches")
	return k, nil
}

func (b *builder) warnIf(used bool, field, successor string) {
	if used {
		b.warnings = append(b.warnings, fmt.Sprintf("# Warning: '%s' is deprecated. Please use '%s' instead. Run 'kustomize edit fix' "+
			"to update your Kustomization automatically.", field, successor))
	}
}

func resolvePath(dir, name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join(dir, name)
}

// load returns the resources of a file or of another kustomization.
func (b *builder) load(dir, name string, parents []string) ([]*resource, error) {
	switch {
	case strings.Contains(name, "://"), strings.HasPrefix(name, "github.com/"), strings.HasPrefix(name, "git@"):
		return nil, sim.Refusalf("remote resources are not modelled by ksim")
	case b.IsDir(resolvePath(dir, name)):
		return b.build(resolvePath(dir, name), append(slices.Clone(parents), dir))
	}
	text, err := b.readFileInsideDir(dir, name)
	if err != nil {
		return nil, err
	}
	return parseResources(text)
}

// readFileInsideDir reads a file, which must be in or below the kustomization's directory.
func (b *builder) readFileInsideDir(dir, name string) ([]byte, error) {
	file := resolvePath(dir, name)
	text, err := b.Read(file)
	switch {
	case err != nil:
		return nil, fmt.Errorf("evalsymlink failure on '%s' : lstat %[1]s: %w", file, err)
	case !strings.HasPrefix(file, strings.TrimSuffix(dir, "/")+"/"):
		return nil, fmt.Errorf("security; file '%s' is not in or below '%s'", file, dir)
	}
	return text, nil
}

func parseResources(text []byte) ([]*resource, error) {
	var all []*resource
	for decoder := utilyaml.NewYAMLOrJSONDecoder(bytes.NewReader(text), 4096); ; {
		var raw json.RawMessage
		var content object
		err := decoder.Decode(&raw)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err == nil && len(raw) > 0 {
			err = kjson.UnmarshalCaseSensitivePreserveInts(raw, &content)
		}
		if err != nil {
			return nil, err
		}
		objects := []object{content}
		if strings.HasSuffix(stringField(content, "kind"), "List") && content["items"] != nil {
			objects = objectsAtPath(content, "items")
		}
		for _, o := range objects {
			switch r := (&resource{content: o}); {
			case len(o) == 0:
			case r.kind() == "":
				return nil, fmt.Errorf("missing kind in object %v", slices.Sorted(maps.Keys(o)))
			case r.name() == "":
				return nil, fmt.Errorf("missing metadata.name in object {{%s %s} {{ } map[] map[]}}", stringField(o, "apiVersion"), r.kind())
			default:
				all = append(all, r)
			}
		}
	}
}

// kindsOrderedFirst and kindsOrderedLast define kustomize's legacy sort order, which puts objects after their dependencies.
var (
	kindsOrderedFirst = [...]string{"Namespace", "ResourceQuota", "StorageClass", "CustomResourceDefinition", "ServiceAccount",
		"PodSecurityPolicy", "Role", "ClusterRole", "RoleBinding", "ClusterRoleBinding", "ConfigMap", "Secret", "Endpoints", "Service",
		"LimitRange", "PriorityClass", "PersistentVolume", "PersistentVolumeClaim", "Deployment", "StatefulSet", "CronJob",
		"PodDisruptionBudget"}
	kindsOrderedLast = [...]string{"MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"}
)

func compareOutputOrder(a, b *resource) int {
	rank := func(r *resource) int {
		if i := slices.Index(kindsOrderedFirst[:], r.kind()); i >= 0 {
			return i - len(kindsOrderedFirst)
		}
		return slices.Index(kindsOrderedLast[:], r.kind()) + 1
	}
	key := func(r *resource) string {
		gvk := r.gvk()
		return cmp.Or(gvk.Group, "~G") + "_" + gvk.Version + "_" + gvk.Kind + "|" + cmp.Or(r.namespace(), "~X") + "|" + r.name()
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(key(a), key(b)))
}
