// Package manifest prepares Kubernetes manifests, such as the output of helm template or kustomize, to be applied to a
// simulated cluster. It separates them from objects that were exported from a running cluster (the "state"), merges them
// with the existing objects as kubectl apply does, and makes up missing objects that they refer to. The result is a Plan:
// requests to an API server that every run repeats without parsing anything.
//
// It leaves out pruning, the order of Helm's hooks, and the field managers of server-side apply.
//
// Start reading at Read, then NewPlan.
package manifest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/source"
)

// Input is what a file, folder or archive contains.
type Input struct {
	Name string
	// Hash is a hash of the text that was read.
	Hash uint64
	// State is the text of the objects that describe a running cluster, or nil if there are none. Line numbers are preserved.
	State     []byte
	Manifests []*Object
	// DescribesCluster is true if State has Nodes or scheduled pods, or is an etcd snapshot.
	DescribesCluster bool
	// IsChange is true if the manifests are a proposed change. Their Results then include each object's previous version.
	IsChange bool
	// Notes holds messages about the files in a folder that are not applied.
	Notes []string
	// UnreadFiles lists the files in a folder that contain objects but were skipped because their name or format is unsupported.
	UnreadFiles []string

	clusterStateObjects []*Object // the objects of State, if the input does not describe a whole cluster
}

// file is one manifest file, which the user has named directly or through its folder.
type file struct {
	name      string
	header    []byte // the line that precedes the file in a folder's text
	data      []byte
	documents []*document
}

func (f *file) isDamaged() bool {
	return slices.ContainsFunc(f.documents, func(d *document) bool { return d.err != nil && !errors.Is(d.err, errNotKubernetesObject) })
}

// Read splits the objects of an input into cluster state (objects exported from an API server) and manifests. Errors in the
// manifests are returned as a *source.Problems.
func Read(name string, data []byte) (*Input, error) {
	files, unread := splitFolder(name, data)
	in := &Input{Name: name, UnreadFiles: unread}
	if dump.IsSnapshot(data) || dump.IsClusterInfoDump(data) {
		in.State = data
		in.DescribesCluster = true
		return in, nil
	}
	var hasPods, hasPodsWithoutUID bool
	for _, f := range files {
		f.documents = splitDocuments(f.name, f.data)
		for _, d := range f.documents {
			d.classify()
			in.DescribesCluster = in.DescribesCluster || d.hasNodes || d.hasRunningPods
			hasPods = hasPods || d.hasRunningPods
			hasPodsWithoutUID = hasPodsWithoutUID || d.hasPlacedPodsWithoutUID
		}
	}
	switch {
	case in.DescribesCluster && hasPodsWithoutUID:
		// The dump is handwritten or anonymized, so its workloads look like manifests, although they own these pods.
		in.State = data
		return in, nil
	case dump.IsConcatenatedFiles(data) && hasPods:
		in.keepOnlyClusterState(files)
		return in, nil
	}
	err := in.splitManifestsFromState(files, dump.IsConcatenatedFiles(data))
	if in.State != nil && bytes.Equal(in.State, data) { // Keep a large dump in memory only once.
		in.State = data
	}
	return in, err
}

// ReadManifests reads an input and treats all its objects as manifests, even those exported from a cluster.
func ReadManifests(name string, data []byte) (*Input, error) {
	if dump.IsSnapshot(data) {
		return nil, fmt.Errorf("%s: an etcd snapshot cannot be applied; want manifests", name)
	}
	files, unread := splitFolder(name, data)
	for _, f := range files {
		f.documents = splitDocuments(f.name, f.data)
		for _, d := range f.documents {
			d.parse()
			if i := slices.IndexFunc(d.objects, (*Object).isNode); i >= 0 {
				return nil, fmt.Errorf("%s: a Node cannot be applied; want only manifests here", d.objects[i].Location())
			}
		}
	}
	in := &Input{Name: name, UnreadFiles: unread}
	return in, in.splitManifestsFromState(files, dump.IsConcatenatedFiles(data))
}

// FolderHasObjects reports whether a folder has a file that may hold Kubernetes objects, or is the source of a Helm chart
// or a kustomization. data is the folder's text from a dump.FileConcatenator.
func FolderHasObjects(data []byte) bool {
	return slices.ContainsFunc(dump.SplitConcatenatedFiles(data), func(f dump.File) bool {
		return len(f.Data) > 0 && !dump.IsUnreadFilePlaceholder(f.Data) || rejectUnrenderedSource(f.Name) != nil
	})
}

// splitFolder returns the files of a folder's text, or the input itself if it is a single file. unread names the files
// whose objects are not in the text.
func splitFolder(name string, data []byte) (files []*file, unread []string) {
	if !dump.IsConcatenatedFiles(data) {
		return []*file{{name: name, data: bytes.TrimPrefix(data, byteOrderMark)}}, nil
	}
	for _, f := range dump.SplitConcatenatedFiles(data) {
		if dump.IsUnreadFilePlaceholder(f.Data) {
			unread = append(unread, path.Join(name, f.Name))
			continue
		}
		files = append(files, &file{name: path.Join(name, f.Name), header: []byte(dump.FileHeader(f.Name)),
			data: bytes.TrimPrefix(f.Data, byteOrderMark)})
	}
	return files, unread
}

var byteOrderMark = []byte("\ufeff")

// keepOnlyClusterState reads a support bundle or a similar folder, and ignores the files that have only manifests. In such a
// folder, those are files collected from the nodes, not changes to apply.
func (in *Input) keepOnlyClusterState(files []*file) {
	var left []string
	for _, f := range files {
		onlyManifests := !slices.ContainsFunc(f.documents, func(d *document) bool { return d.hasClusterState() || d.err != nil })
		if !onlyManifests || dump.WhyUnreadable(f.data) != "" {
			in.State = append(append(in.State, f.header...), f.data...)
		} else if slices.ContainsFunc(f.documents, func(d *document) bool { return len(d.objects) > 0 }) {
			left = append(left, f.name)
		}
	}
	if len(left) > 0 {
		in.Notes = append(in.Notes, fmt.Sprintf("manifests in the folder of a dump are not applied, unless they are named "+
			"as files of their own: %s", joinNames(left)))
	}
}

// splitManifestsFromState separates the files' manifests from the objects that were exported from a running cluster, whose text goes to
// in.State.
func (in *Input) splitManifestsFromState(files []*file, isFolder bool) error {
	var problems source.Problems
	var state []byte
	var hasState bool
	var skipped []string
	for _, f := range files {
		if err := rejectUnrenderedSource(f.name); err != nil {
			return err
		}
		why := dump.WhyUnreadable(f.data)
		// Pass the unreadable file on to package dump, which reports and skips it.
		if isFolder && in.DescribesCluster && (why != "" || f.isDamaged()) {
			state = append(append(state, f.header...), f.data...)
			continue
		}
		if why != "" {
			problems.AddInFile(f.name, 1, 1, why)
		}
		fileHasState := slices.ContainsFunc(f.documents, (*document).hasClusterState)
		hasState = hasState || fileHasState
		if isFolder && !fileHasState && !slices.ContainsFunc(f.documents, (*document).concernsKubernetes) {
			skipped = append(skipped, f.name)
			continue
		}
		state = append(state, f.header...)
		for _, d := range f.documents {
			state = d.appendState(append(state, d.separator...))
			if d.err != nil {
				problems.AddInFile(f.name, d.errorLine, 1, d.err.Error())
			}
			for _, o := range d.objects {
				if !o.isClusterState {
					in.Manifests = append(in.Manifests, o)
				} else if !in.DescribesCluster {
					in.clusterStateObjects = append(in.clusterStateObjects, o)
				}
			}
		}
	}
	if hasState {
		in.State = state
	}
	if len(skipped) > 0 {
		in.Notes = append(in.Notes, fmt.Sprintf("files without Kubernetes objects are skipped: %s", joinNames(skipped)))
	}
	return problems.Err()
}

// rejectUnrenderedSource returns an error if a file belongs to the source of a chart or a kustomization.
func rejectUnrenderedSource(name string) error {
	switch path.Base(name) {
	case "Chart.yaml":
		return fmt.Errorf("%s: a Helm chart must be rendered first; pipe the output of helm template %s into ksim, and "+
			"name the file -", name, asRelativePath(path.Dir(name)))
	case "kustomization.yaml", "kustomization.yml":
		return fmt.Errorf("%s: a kustomization must be built first; pipe the output of kubectl kustomize %s into ksim, and "+
			"name the file -", name, path.Dir(name))
	}
	return nil
}

// asRelativePath prefixes a relative path with ./, so that helm does not take it for REPOSITORY/CHART.
func asRelativePath(dir string) string {
	if path.IsAbs(dir) || strings.HasPrefix(dir, ".") {
		return dir
	}
	return "./" + dir
}

// These patterns recognize the output of kubectl get without parsing it, since a dump can be 60 MiB.
var (
	uidPattern             = regexp.MustCompile(`uid"?: ?"?[0-9a-f]{8}-[0-9a-f]{4}-`)
	resourceVersionPattern = regexp.MustCompile(`resourceVersion"?: ?"\d+"`)
	nodePattern            = regexp.MustCompile(`kubeletVersion"?: ?"?v\d`)
	scheduledPodPattern    = regexp.MustCompile(`hostIP"?: ?"?[0-9a-f]+[.:][0-9a-f:]`)
)

// skipParsingThresholdBytes is the document size from which classify uses regular expressions, instead of parsing, to recognize a cluster
// dump. A heuristic: parsing a smaller document takes only a few milliseconds.
const skipParsingThresholdBytes = 256 << 10

// classify determines which of a document's objects were exported from a running cluster, and which are manifests to apply.
func (d *document) classify() {
	if len(d.text) >= skipParsingThresholdBytes && uidPattern.Match(d.text) && resourceVersionPattern.Match(d.text) {
		d.isAllClusterState = true
		d.hasNodes = nodePattern.Match(d.text)
		d.hasRunningPods = scheduledPodPattern.Match(d.text)
		return
	}
	d.parse()
	if d.err != nil && uidPattern.Match(d.text) { // package dump reports what is wrong with a damaged dump
		d.isAllClusterState = true
		d.hasNodes = nodePattern.Match(d.text)
		d.err = nil
		d.objects = nil
	}
	for _, o := range d.objects {
		var header serverSetFields
		var wrongType *json.UnmarshalTypeError
		if err := json.Unmarshal(o.JSON, &header); err != nil && !errors.As(err, &wrongType) {
			continue // unreachable: the object was parsed from this text
		}
		isPlacedPod := o.Kind == "Pod" && header.Spec.NodeName != ""
		o.isClusterState = o.isNode() || header.isFromAPIServer() && o.HelmSource == ""
		d.hasNodes = d.hasNodes || o.isNode()
		d.hasRunningPods = d.hasRunningPods || isPlacedPod && o.isClusterState
		d.hasPlacedPodsWithoutUID = d.hasPlacedPodsWithoutUID || isPlacedPod && header.Metadata.UID == ""
	}
}

// serverSetFields holds the fields by which an object from an API server differs from a manifest.
type serverSetFields struct {
	Metadata struct {
		UID             string `json:"uid"`
		ResourceVersion string `json:"resourceVersion"`
		OwnerReferences []any  `json:"ownerReferences"`
	} `json:"metadata"`
	Spec struct {
		NodeName string `json:"nodeName"`
	} `json:"spec"`
	Status struct {
		Phase              string `json:"phase"`
		ObservedGeneration int64  `json:"observedGeneration"`
	} `json:"status"`
}

func (f *serverSetFields) isFromAPIServer() bool {
	return f.Metadata.UID != "" || f.Metadata.ResourceVersion != "" || len(f.Metadata.OwnerReferences) > 0 ||
		f.Status.Phase != "" || f.Status.ObservedGeneration > 0
}

func (d *document) hasClusterState() bool {
	return d.isAllClusterState || slices.ContainsFunc(d.objects, func(o *Object) bool { return o.isClusterState })
}

// concernsKubernetes reports whether a document has Kubernetes objects, or has an error that suggests it was meant to have some.
func (d *document) concernsKubernetes() bool {
	return len(d.objects) > 0 || d.err != nil && !errors.Is(d.err, errNotKubernetesObject)
}

// appendState appends those of the document's objects that were exported from a cluster, and leaves out its manifests. It
// pads the text with blank lines, so that later documents keep their line numbers.
func (d *document) appendState(text []byte) []byte {
	var state [][]byte
	for _, o := range d.objects {
		if o.isClusterState {
			state = append(state, o.JSON)
		}
	}
	if d.isAllClusterState || len(state) == len(d.objects) {
		return append(text, d.text...)
	}
	if len(state) > 0 {
		text = fmt.Appendf(text, "{apiVersion: v1, kind: List, items: [%s]}", bytes.Join(state, []byte(", ")))
	}
	return append(text, bytes.Repeat([]byte("\n"), bytes.Count(d.text, []byte("\n")))...)
}
