//go:build unix

package kubectl

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/dump"
)

// installKubectl puts a kubectl on the PATH that runs script and then prints one Node. It returns the file in which the
// arguments of each call are logged.
func installKubectl(t *testing.T, script string) string {
	dir := t.TempDir()
	log := filepath.Join(dir, "log")
	text := "#!/bin/sh\necho \"$*\" >> " + log + "\n" + script + "\necho '{apiVersion: v1, kind: Node, metadata: {name: a}}'\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "kubectl"), []byte(text), 0o700))
	t.Setenv("PATH", dir)
	return log
}

func TestForbiddenKindsAreNamedAndSecretsAreNeverRead(t *testing.T) {
	log := installKubectl(t, `case "$2" in *storageclasses*) echo 'Error from server (Forbidden): no' >&2; exit 1;; esac`)
	text, err := Dump("prod", io.Discard)
	require.NoError(t, err)
	d, err := dump.Read([]dump.File{{Name: "prod", Data: text}}, dump.Options{})
	require.NoError(t, err)
	assert.Equal(t, 1, d.ObjectCount)
	assert.Contains(t, strings.Join(d.Assumed, "\n"), "what kubectl could not read (storageclasses)")
	calls, err := os.ReadFile(log)
	require.NoError(t, err)
	for call := range strings.Lines(string(calls)) {
		assert.Regexp(t, `^get .* --context prod `, call)
		assert.NotRegexp(t, `secret|[ ,]all[ ,]|\*`, call)
	}
}

func TestErrorsOfKubectlAreReturned(t *testing.T) {
	installKubectl(t, `echo 'error: context "prod" does not exist' >&2; exit 1`)
	_, err := Dump("prod", io.Discard)
	assert.EqualError(t, err, `kubectl get nodes: error: context "prod" does not exist`)
	t.Setenv("PATH", t.TempDir())
	_, err = Dump("prod", io.Discard)
	assert.ErrorContains(t, err, "kubectl is not on the PATH")
}

func TestMessagesOfKubectlArePassedOnOnce(t *testing.T) {
	installKubectl(t, `printf 'To sign in, enter ABC\nE1229 memcache.go:265] err=<\n\tno plugin\n >\n' >&2
		printf 'Unable to connect to the server: no plugin\n\nSee the docs\n' >&2; exit 1`)
	var messages strings.Builder
	_, err := Dump("prod", &messages)
	assert.EqualError(t, err, "kubectl get nodes: Unable to connect to the server: no plugin\n\nSee the docs")
	assert.Equal(t, "kubectl: To sign in, enter ABC\n", messages.String())
}

func TestForbiddenPDBsCountAsASkippedFile(t *testing.T) {
	installKubectl(t, `case "$2" in *poddisruptionbudgets*) echo 'Error from server (Forbidden): no' >&2; exit 1;; esac`)
	text, err := Dump("prod", io.Discard)
	require.NoError(t, err)
	d, err := dump.Read([]dump.File{{Name: "prod", Data: text}}, dump.Options{})
	require.NoError(t, err)
	assert.Equal(t, []dump.SkippedFile{{Name: "poddisruptionbudgets", Why: "kubectl could not list them"}}, d.SkippedFiles)
	assert.Contains(t, strings.Join(d.NotModelled, "\n"), "none of them blocks a drain")
}

func TestSavedDumpsArePrivate(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	path, err := Save("arn:aws:eks:eu-west-1:1:cluster/shop", []byte("objects"))
	require.NoError(t, err)
	assert.Regexp(t, `^shop-[0-9a-f]{8}\.yaml$`, filepath.Base(path))
	dir, err := os.Stat(filepath.Dir(path))
	require.NoError(t, err)
	assert.EqualValues(t, 0o700, dir.Mode().Perm())
}

func TestOnlyTheOldRevisionOfAPartitionedRolloutIsFetched(t *testing.T) {
	set := func(partition int, current, update string) string {
		return fmt.Sprintf(`{"metadata": {"namespace": "shop"}, "spec": {"updateStrategy": {"rollingUpdate": {"partition": %d}}},
			"status": {"currentRevision": %q, "updateRevision": %q}}`, partition, current, update)
	}
	items := strings.Join([]string{set(2, "db-1", "db-2"), set(0, "queue-1", "queue-2"), set(2, "cache-1", "cache-1")}, ",")
	log := installKubectl(t, `case "$2" in nodes,*) echo '{"items": [`+items+`]}'; exit;; esac`)
	_, err := Dump("prod", io.Discard)
	require.NoError(t, err)
	calls := readSource(t, log)
	assert.Contains(t, calls, "get controllerrevisions/db-1 --namespace shop ")
	assert.Equal(t, 1, strings.Count(calls, "controllerrevisions"))
}
