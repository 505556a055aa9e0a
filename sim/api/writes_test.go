package api

import (
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"ksim/sim"
)

// fakeServer implements only the write path of an API server: decoding, defaulting, strategy, validation and storage.
type fakeServer struct {
	t            *testing.T
	random       *sim.RandomStream
	stored       map[string][]byte
	revision     map[string]int64
	lastRevision int64
}

var testStartTime = metav1.NewTime(time.Date(2026, 1, 1, 0, 0, 0, 500_000_000, time.UTC))

func newServer(t *testing.T) *fakeServer {
	return &fakeServer{t: t, random: sim.New(1).Rand("test"), stored: map[string][]byte{},
		revision: map[string]int64{}, lastRevision: 100}
}

func (s *fakeServer) decodeManifest(text string) (*Resource, Object) {
	var meta metav1.TypeMeta
	require.NoError(s.t, yaml.Unmarshal([]byte(text), &meta))
	r := ResourceByKind(meta.Kind)
	require.NotNil(s.t, r, meta.Kind)
	obj := r.New()
	require.NoError(s.t, yaml.UnmarshalStrict([]byte(text), obj))
	SetDefaults(obj)
	return r, obj
}

func (s *fakeServer) get(r *Resource, namespace, name string) Object {
	key := r.Key(namespace, name)
	require.Contains(s.t, s.stored, key)
	obj, err := Decode(r, s.stored[key], s.revision[key])
	require.NoError(s.t, err)
	return obj
}

func (s *fakeServer) put(r *Resource, obj Object) string {
	value, err := Encode(obj)
	require.NoError(s.t, err)
	key := r.Key(obj.GetNamespace(), obj.GetName())
	s.lastRevision++
	s.stored[key], s.revision[key] = value, s.lastRevision
	text, err := yaml.Marshal(s.get(r, obj.GetNamespace(), obj.GetName()))
	require.NoError(s.t, err)
	return string(text)
}

func (s *fakeServer) create(text string) string {
	r, obj := s.decodeManifest(text)
	if err := BeforeCreate(r, obj, CreateOptions{Namespace: "default", Now: testStartTime, Random: s.random}); err != nil {
		return err.Error() + "\n"
	}
	return s.put(r, obj)
}

func (s *fakeServer) update(text, subresource string) string {
	r, obj := s.decodeManifest(text)
	namespace := obj.GetNamespace()
	if namespace == "" && r.Namespaced {
		namespace = "default"
	}
	old := s.get(r, namespace, obj.GetName())
	if obj.GetResourceVersion() == "" {
		obj.SetResourceVersion(old.GetResourceVersion())
	}
	before, err := Encode(old)
	require.NoError(s.t, err)
	err = BeforeUpdate(r, obj, old, subresource)
	after, encodeErr := Encode(old)
	require.NoError(s.t, encodeErr)
	require.Equal(s.t, before, after, "the stored object was changed")
	if err != nil {
		return err.Error() + "\n"
	}
	return s.put(r, obj)
}

// TestWrites runs the data-driven tests in testdata/writes against the API server's write path. The commands are:
//
//	create                       prints the stored object or the error
//	update [sub=status]          updates an existing object; resourceVersion is optional
func TestWrites(t *testing.T) {
	datadriven.Walk(t, "testdata/writes", func(t *testing.T, path string) {
		s := newServer(t)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s.t = t
			switch d.Cmd {
			case "create":
				return s.create(d.Input)
			case "update":
				subresource := ""
				d.MaybeScanArgs(t, "sub", &subresource)
				return s.update(d.Input, subresource)
			}
			d.Fatalf(t, "no command %s", strings.TrimSpace(d.Cmd))
			return ""
		})
	})
}
