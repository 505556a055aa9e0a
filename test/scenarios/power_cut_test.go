package scenarios_test

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
	"ksim/sim"
	"ksim/sim/hardware"
)

var cutAll = flag.Bool("cut", false, "cut the power after every built-in scenario, not only after some")

// young is how old a file may be that a power cut takes away: it expires after 30 s, is looked for every 5 s, and the
// journal takes 5 s.
const young = 40 * time.Second

// settledFiles returns what the files of a machine hold that have been as they are for a while; what programs go on
// writing, and what lies in memory, is left out.
func settledFiles(m *hardware.Machine, until sim.Time) map[string]string {
	files := map[string]string{}
	for _, path := range m.Disk().List("/") {
		if m.Disk().Modified(path) > until || strings.HasPrefix(path, "/var/log/") || strings.HasPrefix(path, "/run/") ||
			strings.HasPrefix(path, "/var/lib/etcd/") {
			continue
		}
		text, err := m.Disk().ReadFile(path)
		if err == nil {
			files[path] = string(text)
		}
	}
	return files
}

// procedures are scenarios in which an administrator changes files of machines: an upgrade, renewed certificates, a
// node that joins, a member that is replaced, a restored backup.
var procedures = []string{"only-master", "expired-certificates", "second-master", "replace-member", "restore-etcd"}

// What an administrator has done a minute ago is still there when all machines lose power at once: certificates,
// manifests, configuration, packages. And the control plane comes back.
func TestNothingThatWasDoneAMinuteAgoIsLostInAPowerCut(t *testing.T) {
	thorough.Skip(t)
	names := procedures
	if *cutAll {
		names = scenario.Builtins()
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, err := scenario.Builtin(name)
			require.NoError(t, err)
			s, err := scenario.Parse(from)
			require.NoError(t, err)
			r, err := runner.NewRun(s, runner.Options{Quiet: true})
			require.NoError(t, err)
			defer r.Kernel.Close()
			require.NoError(t, r.Prepare())
			require.NoError(t, r.PlaySteps())
			require.NoError(t, r.Kernel.RunUntil(r.Kernel.Now().Add(time.Minute)))
			ready := readyServers(r)
			cutEverything(t, r)
			require.NoError(t, r.Kernel.RunUntil(r.Kernel.Now().Add(15*time.Minute)))
			if name != "learner" { // there one of two members was started, and not enabled
				require.GreaterOrEqual(t, readyServers(r), ready, "API servers")
			}
		})
	}
}

func readyServers(r *runner.Run) (n int) {
	for _, server := range r.Cluster.World().APIReady() {
		if server.Ready {
			n++
		}
	}
	return n
}

// cutEverything takes the power of all machines away, for a moment, and looks what is left.
func cutEverything(t *testing.T, r *runner.Run) {
	t.Helper()
	until := r.Kernel.Now().Add(-young)
	for _, machine := range r.Cluster.World().Machines() {
		m := r.Cluster.Machine(machine.Name)
		before := settledFiles(m, until)
		m.PowerOff()
		after := settledFiles(m, until)
		require.Equal(t, before, after, machine.Name)
		m.PowerOn()
	}
}
