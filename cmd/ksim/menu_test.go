package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/shell"
)

var menuEntryPattern = regexp.MustCompile(`(?m)^[ >]((?:fault|kubectl|ssh|etcdctl) .*?)  `)

// Every command in the action menu is valid as shown, for each kind of row, for zones, for processes and for marked
// machines.
func TestMenusOfferCommandsThatWork(t *testing.T) {
	f := newPlaygroundSession(t)
	offered := map[string]bool{}
	for name, keys := range map[string][]string{
		"cp-1": {"b"}, "its processes": {"b", "g", "G", "up", "up", "up", "up", "up", "up", "up", "enter"},
		"lb-1":        {"down", "down", "down", "down", "down", "down", "b"},
		"web":         {"down", "down", "down", "down", "down", "down", "down", "b"},
		"users":       {"down", "down", "down", "down", "down", "down", "down", "down", "b"},
		"writes":      {"down", "down", "down", "down", "down", "down", "down", "down", "down", "b"},
		"cp-1, cp-2":  {"x", "down", "x", "b"},
		"cp-1, cp-2 ": {"x", "down", "x", "x", "b"},
	} {
		shown := screensAfterKeys(t, f, 400, 60, keys...)
		menu := shown[len(shown)-1]
		require.Contains(t, menu, "What to do with", name)
		require.Contains(t, menu, strings.TrimSpace(name))
		for _, found := range menuEntryPattern.FindAllStringSubmatch(menu, -1) {
			offered[strings.Join(strings.Fields(found[1])[:2], " ")] = true
			assert.Empty(t, shell.CheckScript(found[1], f.Scenario.Spec), found[1])
		}
	}
	for _, command := range []string{"fault crash", "fault partition", "fault slow-link", "fault kill", "kubectl drain",
		"kubectl rollout", "kubectl delete", "ssh cp-1"} {
		assert.Contains(t, offered, command)
	}
}

// Marked machines can be partitioned into two sides and healed, and the screen shows the current state throughout.
func TestMarkedMachinesCanBePartitionedAndHealed(t *testing.T) {
	f := newPlaygroundSession(t)
	shown := screensAfterKeys(t, f, 80, 24, "x", "down", "x", "x", "down", "x", "x", "b", "enter", "h", "h", "u", "u", "t")
	assert.Contains(t, shown[0], "SIDE 1")
	assert.Contains(t, shown[7], ">fault partition cp-1 cp-2,cp-3")
	assert.Contains(t, shown[8], "cp-1 is cut off from cp-2 and cp-3")
	assert.Contains(t, shown[9], "$ fault heal   healed: cp-1 is cut off from cp-2 and cp-3")
	assert.Contains(t, shown[10], "Nothing to heal")
	assert.Contains(t, shown[12], "undone: $ fault partition cp-1 cp-2,cp-3")
	assert.Len(t, f.Actions, 2, "t returns to both")
}

// Commands enter the searchable prompt history whether they were typed or issued by a shortcut key.
func TestPromptHasCompletionAndHistory(t *testing.T) {
	f := newPlaygroundSession(t)
	shown := screensAfterKeys(t, f, 80, 24, "b", "enter", "s", "$", "kubectl get nodes", "enter", "esc", "$", "cp-1", "ctrl-r",
		"ctrl-r", "esc", ":", "s", "tab")
	assert.Contains(t, shown[9], "$ fault start cp-1")
	assert.Contains(t, shown[10], "$ fault crash cp-1")
	assert.Regexp(t, `story  scenario  secrets .*\n storageclasses `, shown[14])
}

// Editing an object is recorded as a command that replays the same change without the editor.
func TestEditorChangesAreReplayed(t *testing.T) {
	f := newPlaygroundSession(t)
	screen := newScreen(t)
	cockpit := newUIDriver(f)
	cockpit.Editor = func(_, _, text string) (string, error) {
		return strings.Replace(text, "replicas: 3", "replicas: 5", 1), nil
	}
	for _, key := range []string{"$", "kubectl edit deployment web", "enter", "]"} {
		cockpit.Press(screen, key)
	}
	assert.Contains(t, screenText(screen), "ReplicaSet web-6965cb58c6 scales from 3 to 5 pods")
	cockpit.Editor = func(_, _, text string) (string, error) { return text, nil }
	for _, key := range []string{"$", "up", "enter"} {
		cockpit.Press(screen, key)
	}
	assert.Contains(t, screenText(screen), "Edit cancelled, no changes made.")
	require.Len(t, f.Actions, 1)
	saved := f.Save()
	s, err := scenario.Parse(scenario.Source{Name: "saved.yaml", Data: saved})
	require.NoError(t, err, string(saved))
	_, result, err := runner.Execute(s, runner.Options{OmitEvents: true})
	require.NoError(t, err)
	assert.Equal(t, f.InteractiveRun.Report().FullTrace.Digest(), result.Digest)
}

// Shortcut keys still run their commands on the admin machine after the user has used ssh.
func TestShortcutKeysWorkAfterSSH(t *testing.T) {
	f := newPlaygroundSession(t)
	shown := screensAfterKeys(t, f, 120, 40, "down", "down", "down", "$", "ssh worker-2", "enter", "d", "esc", "b", "G", "up", "up",
		"enter")
	assert.Regexp(t, `Name: +worker-1`, shown[6])
	assert.Contains(t, shown[12], "node/worker-1 cordoned")
	assert.Equal(t, "worker-2:~", f.PromptAt(f.Now()).HostAndDir)
	shown = screensAfterKeys(t, f, 120, 40, "esc", "$", "exit", "enter", "esc", "$", "cd /tmp", "enter", "$", "exit", "enter")
	assert.Contains(t, shown[3], "Connection to worker-2 closed.")
	assert.Contains(t, shown[10], "Press q again to quit.", "exit leaves the cockpit from any folder")
}
