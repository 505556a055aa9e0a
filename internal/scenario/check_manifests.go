package scenario

import (
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
)

// checkManifests reads every manifest as the API server will: known kinds, known fields, valid objects.
func (c *checker) checkManifests() {
	namespaces := []string{"default", "kube-node-lease", "kube-public", "kube-system"} // those that every cluster has
	var custom []*api.Resource
	release, err := api.ParseRelease(c.Spec.Kubernetes)
	if err != nil {
		return // told already
	}
	check := func(file, name, text string, place func(int) (int, int)) {
		c.Bundle = append(c.Bundle, Manifest{Name: name, Text: text})
		if c.vetted() && len(c.Traffic) == 0 { // checkTraffic needs the Services
			return
		}
		m := &manifestChecker{problems: &source.Problems{File: file}, notes: &c.notes, place: place,
			namespaces: &namespaces, release: release, services: &c.services, custom: custom}
		m.check(text)
		custom = append(custom, m.defined...)
		c.Problems.Merge(m.problems)
	}
	taken := map[string]bool{}
	for i, file := range c.origin.Manifests {
		name := notInPath.ReplaceAllString(path.Base(filepath.ToSlash(file.Name)), "-")
		if taken[name] {
			name = fmt.Sprintf("%d-%s", i+1, name)
		}
		taken[name] = true
		check(file.Name, name, string(file.Data), nil)
	}
	for i := range c.Manifests {
		text, node := c.Manifests[i], c.Place(&c.Manifests[i])
		switch {
		case text == "":
		case isPath(text):
			if data, ok := c.beside(node, text); ok {
				check(text, text, string(data), nil)
			}
		default:
			check(c.origin.Name, fmt.Sprintf("manifest-%d.yaml", i+1), text, node.Place)
		}
	}
}

// notInPath is what a path in a command line would need quotes for.
var notInPath = regexp.MustCompile(`[^\w.-]+`)

// isPath reports whether a manifest is a path, not text.
func isPath(text string) bool {
	return !strings.Contains(text, "\n") && !strings.Contains(text, ": ") &&
		(strings.HasSuffix(text, ".yaml") || strings.HasSuffix(text, ".yml") || strings.HasSuffix(text, ".json"))
}

// manifestChecker checks the documents of one text of Kubernetes YAML.
type manifestChecker struct {
	typed    bool // a step applies the file, so that its user sees the warnings of kubectl
	problems *source.Problems
	notes    *notes // what is sound, and has no effect
	release  *api.Release
	place    func(offset int) (line, column int) // of an offset of the text; nil: the text is a file of its own
	text     string
	root     *source.Node // of the document
	start    int          // offset of the document in the text
	document string
	// namespaces are those that exist when the document is applied.
	namespaces *[]string
	services   *[]*corev1.Service // that were found
	custom     []*api.Resource    // that manifests before this one define
	defined    []*api.Resource    // that this one defines
}

var DocumentSeparator = regexp.MustCompile(`(?m)^---[ \t]*(#.*)?$`)

// maxDocuments is how many documents a text may have. chosen: ten times what whole distributions have.
const maxDocuments = 5000

func (m *manifestChecker) check(text string) {
	text = strings.TrimPrefix(text, "\ufeff") // a byte order mark
	m.text = text
	start := 0
	cuts := append(DocumentSeparator.FindAllStringIndex(text, -1), []int{len(text), len(text)})
	if len(cuts) > maxDocuments {
		m.problems.Add(1, 1, "%d documents, want at most %d", len(cuts), maxDocuments)
		return
	}
	for _, cut := range cuts {
		m.start, m.document = start, text[start:cut[0]]
		if strings.TrimSpace(stripComments(m.document)) != "" {
			m.checkDocument()
		}
		start = cut[1]
	}
}

func stripComments(text string) string {
	var kept []string
	for _, line := range strings.Split(text, "\n") {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			kept = append(kept, line)
		}
	}
	return strings.Join(kept, "\n")
}

// at reports a problem at a line and column of the document.
func (m *manifestChecker) at(line, column int, format string, args ...any) {
	message := format
	if len(args) > 0 {
		message = fmt.Sprintf(format, args...)
	}
	line, column = m.position(line, column)
	m.problems.Add(line, column, "%s", message)
}

// position turns a line and column of the document into those of the file.
func (m *manifestChecker) position(line, column int) (int, int) {
	offset := m.start + source.Offset(m.document, line, column)
	if m.place != nil {
		return m.place(offset)
	}
	before := m.text[:offset]
	return strings.Count(before, "\n") + 1, len([]rune(before[strings.LastIndexByte(before, '\n')+1:])) + 1
}

func (m *manifestChecker) atNode(n *source.Node, format string, args ...any) {
	m.at(n.Line, n.Column, format, args...)
}

func (m *manifestChecker) checkDocument() {
	inner := &source.Problems{}
	m.root = source.ParseManifest([]byte(m.document), inner)
	for _, p := range inner.List() {
		m.at(p.Line, p.Column, "%s", p.Message)
	}
	if m.root == nil || inner.Err() != nil {
		return
	}
	if m.root.Kind != source.Map {
		m.atNode(m.root, "%s, want a Kubernetes object", m.root.Describe())
		return
	}
	var raw map[string]any
	if err := yaml.Unmarshal([]byte(m.document), &raw); err != nil {
		m.atNode(m.root, "%v", err)
		return
	}
	m.checkObject(raw)
}

// noteFile warns about parts of a file that have no effect if a step applies it. It does not report errors, because the
// scenario may want the API server to refuse the file.
func (c *checker) noteFile(name string, at *source.Node, text FileText) {
	release, err := api.ParseRelease(c.Spec.Kubernetes)
	if err != nil || !strings.HasSuffix(name, ".yaml") && !strings.HasSuffix(name, ".yml") ||
		!strings.Contains(text.Text, "apiVersion:") {
		return
	}
	m := &manifestChecker{problems: &source.Problems{File: c.origin.Name}, notes: &c.notes, place: at.Place,
		namespaces: &[]string{}, release: release, services: &c.later, typed: true}
	if text.From != "" {
		m.problems.File, m.place = text.From, nil
	}
	m.check(text.Text)
}

// notes collects warnings about things that are accepted but have no effect. Each warning appears once, with all its
// places.
type notes struct{ list []note }

type note struct {
	key string // what is the same thing
	source.Problem
	also []source.Problem // further places
}

// add notes a thing at a place.
func (n *notes) add(key string, p source.Problem) {
	for i := range n.list {
		if n.list[i].key == key {
			n.list[i].also = append(n.list[i].also, p)
			return
		}
	}
	n.list = append(n.list, note{key: key, Problem: p})
}

// maxAlso is how many further places a warning names. chosen: enough to find the others by searching the file.
const maxAlso = 8

// warnings returns the texts of the warnings, in the order in which they were found.
func (n *notes) warnings() []source.Problem {
	var list []source.Problem
	for _, one := range n.list {
		var places []string
		for i, p := range one.also {
			if i == maxAlso {
				places = append(places, fmt.Sprintf("and %d more", len(one.also)-maxAlso))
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
