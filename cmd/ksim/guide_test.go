package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/ui/cli"
)

// TestGuideCommandsPassTheUpgradeDrill types the chapter's upgrade of a control plane node into the chapter's drill, in
// which the packages are on hold.
func TestGuideCommandsPassTheUpgradeDrill(t *testing.T) {
	chapter := readDocuments(t)["docs/guide/09-upgrades.md"]
	_, section, found := strings.Cut(chapter, "\n## The control plane\n")
	require.True(t, found)
	section, _, _ = strings.Cut(section, "\n## ")
	var typed strings.Builder
	for _, match := range promptLinePattern.FindAllStringSubmatch(section, -1) {
		typed.WriteString(match[1])
	}
	require.Contains(t, typed.String(), "kubeadm upgrade plan")
	require.Contains(t, typed.String(), "kubeadm upgrade apply")

	script := filepath.Join(t.TempDir(), "upgrade.sh")
	require.NoError(t, os.WriteFile(script, []byte(typed.String()), 0o644))
	result := runKsim(t, cli.ExitOK, "drill", "master-upgrade", "--session", script)
	assert.Regexp(t, `(?m)^PASSED.* 7 of 7 `, result)
}
