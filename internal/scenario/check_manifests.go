package scenario

import (
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/yaml"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
)

// checkManifests validates every manifest as the API server would, checking for unknown kinds, unknown fields and
// invalid objects.
func (c *validator) checkManifests() {
	// namespaces that exist in every cluster
	namespaces := []string{"default", "kube-node-lease", "kube-public", "kube-system"}
	var custom []*api.Resource
	release, err := api.ParseRelease(c.Spec.KubernetesVersion)
	if err != nil {
		return // checkCluster has already reported the invalid version
	}
	check := func(file, name, text string, place func(int) (int, int)) {
		c.LoadedManifests = append(c.LoadedManifests, Manifest{Name: name, Text: text})
		// prevalidated manifests are parsed only if checkTraffic needs their Services
		if c.isPrevalidated() && len(c.Traffic) == 0 {
			return
		}
		m := &manifestChecker{problems: &source.Problems{File: file}, warnings: &c.manifestWarnings, offsetToPosition: place,
			namespaces: &namespaces, release: release, services: &c.services, earlierCustomResources: custom}
		m.check(text)
		custom = append(custom, m.definedCustomResources...)
		c.Problems.Merge(m.problems)
	}
	taken := map[string]bool{} // manifest file names that are already in use
	for _, text := range c.Manifests {
		if isPath(text) {
			taken[path.Clean(text)] = true
		}
	}
	for i, file := range c.sourceFile.Manifests {
		name := unsafePathChars.ReplaceAllString(path.Base(filepath.ToSlash(file.Name)), "-")
		for taken[name] {
			name = fmt.Sprintf("%d-%s", i+1, name)
		}
		taken[name] = true
		check(file.Name, name, string(file.Data), nil)
	}
	for i := range c.Manifests {
		text, node := c.Manifests[i], c.NodeOf(&c.Manifests[i])
		switch {
		case text == "":
			// Warn only if the entry is really empty. text is also "" after a decoding error, which has already been reported.
			if c.isEmptyText(&c.Manifests[i]) {
				c.warnAt(node, "manifests: the entry is empty, so it creates nothing; give a file or objects, or leave it out")
			}
		case isPath(text):
			if data, ok := c.readTextFile(node, text); ok {
				c.warnParamsInOtherFile(node, string(data))
				c.warnIfWithoutObjects(node, text, string(data))
				check(text, text, string(data), nil)
			}
		default:
			name, headerLength := defaultManifestName(i), 0
			if match := savedNamePattern.FindStringSubmatch(text); match != nil && c.SavedByVersion != "" {
				name, headerLength = match[1], len(match[0])
			}
			for taken[path.Clean(name)] {
				name = "inline-" + path.Base(name)
			}
			taken[path.Clean(name)] = true
			c.warnIfWithoutObjects(node, "the entry", text)
			check(c.sourceFile.Name, name, text[headerLength:], func(offset int) (int, int) { return node.Position(headerLength + offset) })
		}
	}
}

func defaultManifestName(index int) string { return fmt.Sprintf("manifest-%d.yaml", index+1) }

// savedNamePrefix begins the first line of a manifest in a saved session, if the manifest has a name of its own.
const savedNamePrefix = "# saved from "

var savedNamePattern = regexp.MustCompile(`^` + savedNamePrefix + `(.+)\n`)

// InlineText returns the manifest as the entry with the given index in the "manifests" of a saved session. The entry keeps the manifest's
// name, because commands may refer to its file in ManifestDir.
func (m Manifest) InlineText(index int) string {
	if m.Name == defaultManifestName(index) && !savedNamePattern.MatchString(m.Text) {
		return m.Text
	}
	return savedNamePrefix + m.Name + "\n" + m.Text
}

// warnIfWithoutObjects warns about a manifest that has only blank lines, comments and document separators.
func (c *validator) warnIfWithoutObjects(at *source.Node, what, text string) {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") && !DocumentSeparator.MatchString(line) {
			return
		}
	}
	c.warnAt(at, "manifests: %s has no objects, so it creates nothing", what)
}

// unsafePathChars matches characters that would require quoting in a shell command.
var unsafePathChars = regexp.MustCompile(`[^\w.-]+`)

// isPath reports whether an entry of the "manifests" section is a file path rather than inline YAML.
func isPath(text string) bool {
	return !strings.Contains(text, "\n") && !strings.Contains(text, ": ") &&
		(strings.HasSuffix(text, ".yaml") || strings.HasSuffix(text, ".yml") || strings.HasSuffix(text, ".json"))
}

// manifestChecker validates the documents in one Kubernetes YAML manifest.
type manifestChecker struct {
	appliedByStep bool // true if a step applies the file, in which case kubectl itself prints warnings
	problems      *source.Problems
	warnings      *warningSet // collects warnings about settings that are valid but have no effect
	release       *api.Release
	// converts an offset in text to a position in the scenario file; nil if text is a separate file
	offsetToPosition func(offset int) (line, column int)
	text             string
	root             *source.Node // root node of the current document
	documentOffset   int          // offset of the current document in text
	document         string
	// namespaces lists the namespaces that exist at the time the current document is applied.
	namespaces             *[]string
	services               *[]*corev1.Service // the Services found so far
	earlierCustomResources []*api.Resource    // custom resources defined by earlier manifests
	definedCustomResources []*api.Resource    // custom resources defined by this manifest
}

// DocumentSeparator matches the "---" line that separates YAML documents.
var DocumentSeparator = regexp.MustCompile(`(?m)^---[ \t]*(#.*)?\r?$`)

// maxManifestDocuments limits the number of YAML documents in one manifest. A heuristic: about ten times the size of a complete
// Kubernetes distribution's manifests.
const maxManifestDocuments = 5000

func (m *manifestChecker) check(text string) {
	text = strings.TrimPrefix(text, "\ufeff") // strip a byte order mark
	m.text = text
	start := 0
	cuts := append(DocumentSeparator.FindAllStringIndex(text, -1), []int{len(text), len(text)})
	if len(cuts) > maxManifestDocuments {
		m.problems.Add(1, 1, "%d documents, want at most %d", len(cuts), maxManifestDocuments)
		return
	}
	for _, cut := range cuts {
		m.documentOffset, m.document = start, text[start:cut[0]]
		if strings.TrimSpace(stripComments(m.document)) != "" {
			m.checkDocument()
		}
		start = cut[1]
	}
}

func stripComments(text string) string {
	var kept []string
	for line := range strings.SplitSeq(text, "\n") {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			kept = append(kept, line)
		}
	}
	return strings.Join(kept, "\n")
}

// errorAt reports a problem at the given line and column of the current document.
func (m *manifestChecker) errorAt(line, column int, format string, args ...any) {
	message := format
	if len(args) > 0 {
		message = fmt.Sprintf(format, args...)
	}
	line, column = m.position(line, column)
	m.problems.Add(line, column, "%s", message)
}

// position converts a line and column in the current document to a line and column in the file.
func (m *manifestChecker) position(line, column int) (int, int) {
	offset := m.documentOffset + source.ByteOffset(m.document, line, column)
	if m.offsetToPosition != nil {
		return m.offsetToPosition(offset)
	}
	before := m.text[:offset]
	return strings.Count(before, "\n") + 1, len([]rune(before[strings.LastIndexByte(before, '\n')+1:])) + 1
}

func (m *manifestChecker) errorAtYAMLNode(n *source.Node, format string, args ...any) {
	m.errorAt(n.Line, n.Column, format, args...)
}

func (m *manifestChecker) checkDocument() {
	inner := &source.Problems{}
	m.root = source.ParseManifest([]byte(m.document), inner)
	for _, p := range inner.List() {
		m.errorAt(p.Line, p.Column, "%s", p.Message)
	}
	if m.root == nil || inner.Err() != nil {
		return
	}
	if m.root.Kind != source.KindMap {
		m.errorAtYAMLNode(m.root, "%s, want a Kubernetes object", m.root.Describe())
		return
	}
	var raw map[string]any
	if err := yaml.Unmarshal([]byte(m.document), &raw); err != nil {
		m.errorAtYAMLNode(m.root, "%v", err)
		return
	}
	m.checkObject(raw)
}

// warnAboutFile warns about parts of a file that would have no effect if a step applied it. It reports no errors,
// because the scenario may intend the API server to reject the file.
func (c *validator) warnAboutFile(name string, at *source.Node, text FileText) {
	release, err := api.ParseRelease(c.Spec.KubernetesVersion)
	if err != nil || !strings.HasSuffix(name, ".yaml") && !strings.HasSuffix(name, ".yml") ||
		!strings.Contains(text.Text, "apiVersion:") {
		return
	}
	m := &manifestChecker{problems: &source.Problems{File: c.sourceFile.Name}, warnings: &c.manifestWarnings, offsetToPosition: at.Position,
		namespaces: &[]string{}, release: release, services: &c.servicesAppliedBySteps, appliedByStep: true}
	if text.SourcePath != "" {
		m.problems.File, m.offsetToPosition = text.SourcePath, nil
	}
	m.check(text.Text)
}

// warningSet collects warnings about settings that are accepted but have no effect. Duplicates are merged into one
// warning that lists all locations.
type warningSet struct{ list []groupedWarning }

type groupedWarning struct {
	key string // warnings with the same key are merged
	source.Problem
	otherLocations []source.Problem // further occurrences of the same warning
}

// add records a warning, merging it with an earlier one that has the same key.
func (s *warningSet) add(key string, p source.Problem) {
	for i := range s.list {
		if s.list[i].key == key {
			s.list[i].otherLocations = append(s.list[i].otherLocations, p)
			return
		}
	}
	s.list = append(s.list, groupedWarning{key: key, Problem: p})
}

// maxLocationsPerWarning limits how many additional locations a warning lists. A heuristic: enough for the user to find the
// rest by searching the file.
const maxLocationsPerWarning = 8

// warnings returns the merged warnings in the order in which they were found.
func (s *warningSet) warnings() []source.Problem {
	var list []source.Problem
	for _, one := range s.list {
		var places []string
		for i, p := range one.otherLocations {
			if i == maxLocationsPerWarning {
				places = append(places, fmt.Sprintf("and %d more", len(one.otherLocations)-maxLocationsPerWarning))
				break
			}
			place := fmt.Sprintf("%d:%d", p.Line, p.Column)
			if p.File != one.File {
				place = p.File + ":" + place
			}
			places = append(places, place)
		}
		if len(places) > 0 {
			one.Message += "; also at " + strings.Join(places, ", ")
		}
		list = append(list, one.Problem)
	}
	return list
}
