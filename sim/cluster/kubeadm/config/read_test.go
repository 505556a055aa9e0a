package config

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/api"
)

func TestReadChecksAPIVersionAgainstRelease(t *testing.T) {
	for _, test := range []struct {
		minor          int
		version        string
		warning, wrong string
	}{
		{36, "v1beta4", "", ""},
		{36, "v1beta3", `deprecated API spec: "kubeadm.k8s.io/v1beta3" (kind: "ClusterConfiguration")`, ""},
		{36, "v1beta2", "", "Please use kubeadm v1.22 instead"},
		{27, "v1beta3", "", ""},
		{27, "v1beta4", "", `no kind "ClusterConfiguration" is registered for version "kubeadm.k8s.io/v1beta4"`},
		{15, "v1beta1", "deprecated API spec", ""},
		{13, "v1alpha3", "", "from v1beta1 on"},
	} {
		warnings := ""
		file, err := Read([]byte("apiVersion: kubeadm.k8s.io/"+test.version+"\nkind: ClusterConfiguration\n"+
			"clusterName: x\n"), api.ReleaseOf(test.minor), false, func(_, text string) { warnings += text })
		assert.Contains(t, warnings, test.warning)
		if test.wrong != "" {
			assert.ErrorContains(t, err, test.wrong)
			continue
		}
		require.NoError(t, err)
		assert.Equal(t, "x", file.Cluster.ClusterName)
	}
}

func TestUnknownFieldsWarnOrFailWhenStrict(t *testing.T) {
	text := []byte("apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nnodeRegistration: {nam: x}\n")
	var warnings []string
	_, err := Read(text, api.ReleaseOf(36), false, func(_, text string) { warnings = append(warnings, text) })
	require.NoError(t, err)
	require.Len(t, warnings, 1)
	require.True(t, strings.HasSuffix(warnings[0], `strict decoding error: unknown field "nodeRegistration.nam"`), warnings[0])
	_, err = Read(text, api.ReleaseOf(36), true, nil)
	require.EqualError(t, err, warnings[0])
}

func TestExtraArgsFormatFollowsAPIVersion(t *testing.T) {
	const old = "apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\nscheduler:\n  extraArgs:\n    v: \"2\"\n"
	file, err := Read([]byte(old), api.ReleaseOf(30), true, nil)
	require.NoError(t, err)
	file.Cluster.SetDefaults(api.ReleaseOf(36))
	require.Contains(t, FormatYAML(file.Cluster), "scheduler:\n  extraArgs:\n  - name: v\n    value: \"2\"\n")
	file.Cluster.SetDefaults(api.ReleaseOf(30))
	require.Contains(t, FormatYAML(file.Cluster), "scheduler:\n  extraArgs:\n    v: \"2\"\n")
}
