package dump

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// The text of a Snapshot begins with this line. A line for each note follows it.
const snapshotBegins, noteBegins = "# The objects of an etcd snapshot\n", "# "

// Snapshot collects the objects of an etcd snapshot in a text that can be read as a File. The text has no values of
// Secrets, because web sites and sealed drills carry the files of their scenarios.
type Snapshot struct {
	objects bytes.Buffer
	notes   notes
}

// IsSnapshot reports whether a file is the text of a Snapshot.
func IsSnapshot(data []byte) bool { return bytes.HasPrefix(data, []byte(snapshotBegins)) }

// Add adds an object, and may change it.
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

// LeaveOut notes that something is not added. The sentence has a %s in the place of the names.
func (s *Snapshot) LeaveOut(sentence, name string) { s.notes.add(sentence, name) }

// LeftOut returns the notes as sentences.
func (s *Snapshot) LeftOut() []string { return s.notes.list() }

// Len returns how many bytes the objects have.
func (s *Snapshot) Len() int { return s.objects.Len() }

// Text returns the notes and the objects.
func (s *Snapshot) Text() []byte {
	head := snapshotBegins
	for _, note := range s.LeftOut() {
		head += noteBegins + note + "\n"
	}
	return slices.Concat([]byte(head), s.objects.Bytes())
}

// leftOutOf returns the notes in the text of a Snapshot.
func leftOutOf(data []byte) (list []string) {
	for line := range bytes.Lines(data[len(snapshotBegins):]) {
		note, ok := strings.CutPrefix(string(line), noteBegins)
		if !ok {
			break
		}
		list = append(list, strings.TrimSpace(note))
	}
	return list
}
