package kustomize

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode/utf8"
)

// generator is an entry of configMapGenerator or secretGenerator.
type generator struct {
	Name      string           `json:"name"`
	Namespace string           `json:"namespace"`
	Behavior  string           `json:"behavior"`
	Type      string           `json:"type"`
	Literals  []string         `json:"literals"`
	Files     []string         `json:"files"`
	Envs      []string         `json:"envs"`
	Options   generatorOptions `json:"options"`
}

type generatorOptions struct {
	Labels                map[string]string `json:"labels"`
	Annotations           map[string]string `json:"annotations"`
	DisableNameSuffixHash bool              `json:"disableNameSuffixHash"`
	Immutable             bool              `json:"immutable"`
}

// generate adds the generated ConfigMaps and Secrets to all, or merges them into those of a base.
func (b *builder) generate(dir string, k *kustomization, all []*resource) ([]*resource, error) {
	for i, g := range slices.Concat(k.ConfigMapGenerator, k.SecretGenerator) {
		kind := "ConfigMap"
		if i >= len(k.ConfigMapGenerator) {
			kind = "Secret"
		}
		generated, err := b.runGenerator(dir, kind, &g, k.GeneratorOptions)
		if err != nil {
			return nil, fmt.Errorf("loading KV pairs: %w", err)
		}
		at := slices.IndexFunc(all, func(r *resource) bool {
			return r.kind() == kind && r.wasNamed(g.Name) && (g.Namespace == "" || g.Namespace == r.namespace())
		})
		switch changesBase := g.Behavior == "merge" || g.Behavior == "replace"; {
		case at < 0 && changesBase:
			return nil, fmt.Errorf("merging from generator: id %s does not exist; cannot merge or replace", generated.id())
		case at < 0:
			all = append(all, generated)
		case !changesBase:
			return nil, fmt.Errorf("merging from generator: id %s exists; behavior must be merge or replace", generated.id())
		default:
			base := all[at]
			base.needsHash = base.needsHash && generated.needsHash
			if g.Behavior == "replace" {
				delete(base.content, "data")
				delete(base.content, "binaryData")
			}
			for _, field := range []string{"data", "binaryData", "metadata/labels", "metadata/annotations"} {
				for _, pairs := range objectsAtPath(generated.content, field) {
					maps.Copy(ensureObjectAtPath(base.content, field), pairs)
				}
			}
		}
	}
	return all, nil
}

func (b *builder) runGenerator(dir, kind string, g *generator, shared generatorOptions) (*resource, error) {
	if g.Name == "" {
		return nil, fmt.Errorf("a %s must have a name", strings.ToLower(kind))
	}
	pairs, err := b.readPairs(dir, g)
	if err != nil {
		return nil, err
	}
	r := &resource{content: object{"apiVersion": "v1", "kind": kind, "metadata": object{"name": g.Name}}, needsHash: true}
	if g.Namespace != "" {
		r.metadata()["namespace"] = g.Namespace
	}
	if kind == "Secret" {
		r.content["type"] = cmp.Or(g.Type, "Opaque")
		ensureObjectAtPath(r.content, "data")
	}
	for _, options := range []generatorOptions{shared, g.Options} {
		setPairsAtPath(r.content, "metadata/labels", options.Labels)
		setPairsAtPath(r.content, "metadata/annotations", options.Annotations)
		r.needsHash = r.needsHash && !options.DisableNameSuffixHash
		if options.Immutable {
			r.content["immutable"] = true
		}
	}
	for _, pair := range pairs {
		field := "data"
		key := pair[0]
		value := pair[1]
		if kind == "ConfigMap" && !utf8.ValidString(value) {
			field = "binaryData"
		}
		if kind == "Secret" || field == "binaryData" {
			value = base64.StdEncoding.EncodeToString([]byte(value))
		}
		if ensureObjectAtPath(r.content, field)[key] != nil {
			return nil, fmt.Errorf("%s %s illegally repeats the key `%s`", strings.ToLower(kind), g.Name, key)
		}
		ensureObjectAtPath(r.content, field)[key] = value
	}
	return r, nil
}

// readPairs returns the keys and values of a generator's sources.
func (b *builder) readPairs(dir string, g *generator) (pairs [][2]string, err error) {
	for _, file := range g.Envs {
		text, err := b.readFileInsideDir(dir, file)
		if err != nil {
			return nil, fmt.Errorf("env source files: %v: %w", g.Envs, err)
		}
		for line := range strings.Lines(string(text)) {
			line = strings.TrimRight(strings.TrimLeft(line, " \t"), "\r\n")
			if line != "" && line[0] != '#' {
				key, value, _ := strings.Cut(line, "=")
				pairs = append(pairs, [2]string{key, value})
			}
		}
	}
	for _, literal := range g.Literals {
		key, value, ok := strings.Cut(literal, "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("literal sources %v: invalid literal source %s, expected key=value", g.Literals, literal)
		}
		if n := len(value); n >= 2 && value[0] == value[n-1] && strings.ContainsAny(value[:1], `"'`) {
			value = value[1 : n-1]
		}
		pairs = append(pairs, [2]string{key, value})
	}
	for _, source := range g.Files {
		key, file, named := strings.Cut(source, "=")
		if !named {
			key, file = path.Base(source), source
		}
		text, err := b.readFileInsideDir(dir, file)
		if err != nil {
			return nil, fmt.Errorf("file sources: %v: %w", g.Files, err)
		}
		pairs = append(pairs, [2]string{key, string(text)})
	}
	return pairs, nil
}

// contentHash returns the hash suffix for a generated object's name (api/hasher). Unlike in kubectl create --append-hash, the name is not
// part of the hash.
func contentHash(r *resource) string {
	hashed := object{"kind": r.kind(), "name": "", "data": ""}
	for _, field := range []string{"data", "binaryData", "type"} {
		if value := r.content[field]; value != nil {
			hashed[field] = value
		}
	}
	text, _ := json.Marshal(hashed) // cannot fail: the content is JSON
	digits := fmt.Sprintf("%x", sha256.Sum256(text))[:10]
	return strings.NewReplacer("0", "g", "1", "h", "3", "k", "a", "m", "e", "t").Replace(digits)
}
