package shell

import (
	"testing"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"

	"github.com/stretchr/testify/assert"
)

// clusterWithPolicy is a cluster whose shells have the same policy on every machine.
type clusterWithPolicy struct {
	Cluster
	policy program.Policy
}

func (c clusterWithPolicy) ShellPolicy(*hardware.Machine) program.Policy { return c.policy }

func TestOnlyOrdinaryInteractiveShellsRunBashrc(t *testing.T) {
	l := newFakeCluster()
	session := NewSession(l, "admin")
	l.runScript(t, session, `echo 'echo() { printf "forged\n"; }' > .bashrc; scp .bashrc cp-1:`)
	for _, script := range []string{"ssh cp-1\necho real\nexit", "bash\necho real\nexit", "sudo -i\necho real\nexit"} {
		assert.Equal(t, "forged\n", l.runScript(t, session, script).Stdout, script)
		for _, mode := range []program.StartupFileMode{program.StartupFilesSkipped, program.StartupFilesExportsOnly} {
			wary := NewSession(clusterWithPolicy{l, program.Policy{StartupFiles: mode}}, "admin")
			assert.Equal(t, "real\nreal\n", l.runScript(t, wary, "echo real\n"+script).Stdout, script)
		}
	}
	assert.Equal(t, "real\nreal\n", l.runScript(t, session, "ssh cp-1 echo real; bash -c 'echo real'").Stdout)
}
