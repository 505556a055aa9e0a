package systemd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPackageDropInSetsCommandAndEnvironment(t *testing.T) {
	k, s, starts := newMachine(t, "[Service]\nExecStart=/usr/bin/job\n", 0)
	runUntil(t, k, time.Second)
	dir := packageUnitDir + "/job.service.d/"
	require.NoError(t, s.Machine().Disk().WriteFile(dir+"10.conf", []byte("[Service]\n"+
		"Environment=\"A=--a=1 --b\" 'C=--c'\nExecStart=\nExecStart=/usr/bin/job $A $C $NONE --d\n")))
	s.DaemonReload()
	require.NoError(t, s.Restart("job", nil))
	runUntil(t, k, 2*time.Second)
	require.Equal(t, "0:01.001 [--a=1 --b --c --d]", (*starts)[1])
	require.Equal(t, []string{dir + "10.conf"}, s.DropIns("job"))
}
