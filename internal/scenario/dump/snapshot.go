package dump

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// A Snapshot's text starts with snapshotHeader, followed by one line per caveat.
const snapshotHeader, caveatPrefix = "# The objects of an etcd snapshot\n", "# "

// incompleteResourcesPrefix starts the caveat that lists the essentialResources with missing objects.
const incompleteResourcesPrefix = "incomplete: "

// essentialResources lists the resources that must be read completely for a simulation's results to cover all workloads.
var essentialResources = []*api.Resource{api.Nodes, api.Pods, api.Deployments, api.ReplicaSets, api.ReplicationControllers,
	api.StatefulSets, api.DaemonSets, api.PodDisruptionBudgets}

// Snapshot collects the objects of an etcd snapshot into a text that can be read as a File. Secret values are erased,
// because generated websites and sealed drills embed their scenarios' files.
type Snapshot struct {
	objects             bytes.Buffer
	caveats             caveatSet
	incompleteResources []string // plural names of the essentialResources with missing objects
}

// IsSnapshot reports whether data is the text form of a Snapshot.
func IsSnapshot(data []byte) bool { return bytes.HasPrefix(data, []byte(snapshotHeader)) }

// Add appends an object to the snapshot. It removes managed fields and Secret values from obj in place.
func (s *Snapshot) Add(obj api.Object) error {
	obj.SetManagedFields(nil)
	if secret, ok := obj.(*corev1.Secret); ok {
		cleanSecret(secret)
	}
	text, err := json.Marshal(obj)
	if err == nil {
		s.objects.WriteString("---\n")
		s.objects.Write(append(text, '\n'))
	}
	return err
}

// RecordSkipped records that the named item was skipped. sentence must contain a %s, which is replaced with the names of all
// items skipped for that reason.
func (s *Snapshot) RecordSkipped(sentence, name string) { s.caveats.add(sentence, name) }

// RecordIncomplete records that an object of a resource could not be read. If the resource is essential to the results, as Nodes and
// workloads are, the Dump gets an entry in SkippedFiles. resource may be nil.
func (s *Snapshot) RecordIncomplete(resource *api.Resource) {
	if slices.Contains(essentialResources, resource) && !slices.Contains(s.incompleteResources, resource.Plural) {
		s.incompleteResources = append(s.incompleteResources, resource.Plural)
	}
}

// SkipReasons returns one sentence for each reason that items were skipped.
func (s *Snapshot) SkipReasons() []string { return s.caveats.list() }

// Len returns the total size of the added objects, in bytes.
func (s *Snapshot) Len() int { return s.objects.Len() }

// Text returns the snapshot's text form: a header with the caveats, followed by the objects.
func (s *Snapshot) Text() []byte {
	head := snapshotHeader
	for _, note := range s.SkipReasons() {
		head += caveatPrefix + note + "\n"
	}
	if len(s.incompleteResources) > 0 {
		head += caveatPrefix + incompleteResourcesPrefix + strings.Join(s.incompleteResources, ", ") + "\n"
	}
	return slices.Concat([]byte(head), s.objects.Bytes())
}

// readSnapshotHeader parses the header of a Snapshot's text, and records its notes about omitted objects in the Dump.
func (d *Dump) readSnapshotHeader(data []byte) {
	for line := range bytes.Lines(data[len(snapshotHeader):]) {
		note, ok := strings.CutPrefix(strings.TrimSpace(string(line)), caveatPrefix)
		if !ok {
			return
		}
		if resources, ok := strings.CutPrefix(note, incompleteResourcesPrefix); ok {
			d.SkippedFiles = addSkippedFile(d.SkippedFiles, "part of the snapshot", "it is encrypted or cannot be decoded, and holds "+resources)
		} else {
			d.OmittedObjectNotes = append(d.OmittedObjectNotes, note)
		}
	}
}
