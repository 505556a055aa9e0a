package files

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1beta1 "k8s.io/api/networking/v1beta1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario/dump"
	"ksim/sim"
	"ksim/sim/raft"
	"ksim/sim/raft/dbfile"
)

// buildEtcdSnapshot returns an etcd snapshot built from alternating keys and values.
func buildEtcdSnapshot(pairs ...string) []byte {
	return dbfile.Write(raft.NewDatabase(sim.New(1), "3.6.5", func(yield func(string, []byte) bool) {
		for pair := range slices.Chunk(pairs, 2) {
			if !yield(pair[0], []byte(pair[1])) {
				return
			}
		}
	}), nil)
}

func encodeProtobuf(t *testing.T, apiVersion, kind string, obj interface{ Marshal() ([]byte, error) }) string {
	raw, err := obj.Marshal()
	require.NoError(t, err)
	value, err := (&runtime.Unknown{APIVersion: apiVersion, Kind: kind, Raw: raw}).Marshal()
	require.NoError(t, err)
	return "k8s\x00" + string(value)
}

func TestObjectsAreExtractedFromSnapshot(t *testing.T) {
	meta := metav1.ObjectMeta{Name: "a", Namespace: "n"}
	configMap := func(colour string) string {
		return encodeProtobuf(t, "v1", "ConfigMap", &corev1.ConfigMap{ObjectMeta: meta, Data: map[string]string{"c": colour}})
	}
	data, err := ReadText(bytes.NewReader(buildEtcdSnapshot(
		"/registry/configmaps/n/a", configMap("red"),
		"/registry/configmaps/n/a", configMap("blue"),
		"/registry/configmaps/n/cut", configMap("blue")[:30],
		"/registry/secrets/n/a", encodeProtobuf(t, "v1", "Secret",
			&corev1.Secret{ObjectMeta: meta, Data: map[string][]byte{"password": []byte("secret")}}),
		"/registry/secrets/n/\x1b[2J", "k8s:enc:kms:v2:vault:...",
		"/kubernetes.io/cronjobs/n/a", encodeProtobuf(t, "batch/v1beta1", "CronJob",
			&batchv1.CronJob{ObjectMeta: meta, Spec: batchv1.CronJobSpec{Schedule: "@daily"}}),
		"/registry/horizontalpodautoscalers/n/a", encodeProtobuf(t, "autoscaling/v1", "HorizontalPodAutoscaler",
			&autoscalingv1.HorizontalPodAutoscaler{ObjectMeta: meta,
				Spec: autoscalingv1.HorizontalPodAutoscalerSpec{TargetCPUUtilizationPercentage: ptr.To[int32](70)}}),
		"/registry/ingress/n/a", encodeProtobuf(t, "extensions/v1beta1", "Ingress", &networkingv1beta1.Ingress{ObjectMeta: meta,
			Spec: networkingv1beta1.IngressSpec{Backend: &networkingv1beta1.IngressBackend{ServiceName: "web"}}}),
		"/openshift.io/routes/n/a", encodeProtobuf(t, "route.openshift.io/v1", "Route", &meta),
		"/registry/masterleases/10.0.0.1", encodeProtobuf(t, "v1", "Endpoints", &corev1.Endpoints{}),
		"/calico/ipam/a", `{"cidr": "10.0.0.0/26"}`,
		"compact_rev_key", "7",
	)), MaxFileSize)
	require.NoError(t, err)
	notes, objects, _ := strings.Cut(string(data), "---\n")
	assert.Equal(t, `# The objects of an etcd snapshot
# keys without a Kubernetes object (/calico/ipam/a) are left out
# kinds or versions that ksim cannot decode (route.openshift.io/v1 Route) are left out
# objects that are damaged or too large (/registry/configmaps/n/cut) are left out
# secrets that are encrypted in the snapshot (n/\x1b[2J) are left out
`, notes)
	want := []string{`"apiVersion":"batch/v1",.*"schedule":"@daily"`, `"c":"blue"`,
		`"apiVersion":"autoscaling/v2",.*"averageUtilization":70`, `"defaultBackend":{"service":{"name":"web"`,
		`"password":""`}
	found := strings.Split(objects, "---\n")
	require.Len(t, found, len(want))
	for i := range want {
		assert.Regexp(t, want[i], found[i])
	}
}

func TestASnapshotWithAuthenticationGetsANote(t *testing.T) {
	file := filepath.Join(t.TempDir(), "snapshot.db")
	data := buildEtcdSnapshot("/registry/configmaps/n/a", `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}`)
	require.NoError(t, os.WriteFile(file, data[:len(data)-sha256.Size], 0o600))
	readWithAuthEnabled := func(value byte) string {
		db, err := bbolt.Open(file, 0o600, nil)
		require.NoError(t, err)
		require.NoError(t, db.Update(func(tx *bbolt.Tx) error {
			return tx.Bucket([]byte("auth")).Put([]byte("authEnabled"), []byte{value})
		}))
		require.NoError(t, db.Close())
		text, err := Read(file, MaxFileSize)
		require.NoError(t, err)
		return string(text)
	}
	assert.Contains(t, readWithAuthEnabled(1), "# the snapshot has authentication enabled")
	assert.NotContains(t, readWithAuthEnabled(0), "authentication")
}

func TestSnapshotLimitsAreEnforced(t *testing.T) {
	const key = "/registry/configmaps/n/a"
	value := `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}`
	file := filepath.Join(t.TempDir(), "snapshot.db")
	read := func(data []byte, most int64) error {
		require.NoError(t, os.WriteFile(file, data, 0o600))
		_, err := Read(file, most)
		return err
	}
	history := buildEtcdSnapshot(slices.Repeat([]string{key, value}, 100)...)
	assert.NoError(t, read(history, 1000), "only the newest version counts")
	assert.ErrorContains(t, read(history, 100), "have more than 100 bytes")
	assert.ErrorContains(t, read(buildEtcdSnapshot(key, "k8s:enc:aescbc:v1:"), MaxFileSize),
		"has no Kubernetes objects that ksim can read; configmaps that are encrypted in the snapshot (n/a)")

	var packed bytes.Buffer
	zip := gzip.NewWriter(&packed)
	_, _ = zip.Write(history)
	require.NoError(t, zip.Close())
	assert.NoError(t, read(packed.Bytes(), MaxFileSize))
	assert.ErrorContains(t, read(history[:len(history)/2], MaxFileSize), "is cut off")
}

func TestUnreadableWorkloadsOfASnapshotCountAsASkippedFile(t *testing.T) {
	skippedWith := func(key, value string) []dump.SkippedFile {
		file := filepath.Join(t.TempDir(), "snapshot.db")
		const configMap = `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}`
		require.NoError(t, os.WriteFile(file, buildEtcdSnapshot("/registry/configmaps/n/a", configMap, key, value), 0o600))
		data, err := Read(file, MaxFileSize)
		require.NoError(t, err)
		d, err := dump.Read([]dump.File{{Name: file, Data: data}}, dump.Options{})
		require.NoError(t, err)
		return d.SkippedFiles
	}
	assert.Len(t, skippedWith("/registry/deployments/n/web", "k8s:enc:aescbc:v1:key:..."), 1)
	assert.Len(t, skippedWith("/registry/poddisruptionbudgets/n/web", "damaged"), 1)
	assert.Empty(t, skippedWith("/registry/secrets/n/tls", "k8s:enc:aescbc:v1:key:..."))
}
