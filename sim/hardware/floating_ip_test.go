package hardware

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/sim"
)

// A connection to a floating IP breaks when one of its packets reaches a machine other than the original server. A
// connection that is idle or retransmitting in the meantime resumes when the IP moves back.
func TestConnectionSurvivesIPMoveUnlessPacketsReachNewHolder(t *testing.T) {
	for name, c := range map[string]struct { // any order: the test cases are independent
		takes, sends bool
		err          error
	}{
		"nobody has it":                     {false, true, nil},
		"another machine has it":            {true, true, ErrReset},
		"another has it, and hears nothing": {true, false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			k, d, a, b := newMachinePair(t)
			other := d.AddMachine(MachineSpec{Name: "c"})
			other.PowerOn()
			d.AddFloatingIP("shared", "10.0.0.10")
			startEchoServer(b)
			startEchoServer(other)
			b.TakeFloatingIP("shared")
			runUntil(t, k, 10*time.Millisecond)
			transport := NewTransport(a.StartProcess("client", func(*Process) {}), TransportConfig{})
			require.NoError(t, sendRequestToFloatingIP(t, k, transport))
			b.DropFloatingIP("shared")
			if c.takes {
				other.TakeFloatingIP("shared")
			}
			var asked *requestResult
			if c.sends {
				asked = startRequest(k, transport, "shared:80", 0)
			}
			runUntil(t, k, 2*time.Second)
			other.DropFloatingIP("shared")
			b.TakeFloatingIP("shared")
			runUntil(t, k, 10*time.Second)
			if c.sends {
				require.ErrorIs(t, asked.err, c.err)
			}
			require.Equal(t, c.err == nil, transport.Connected("shared:80"))
			require.NoError(t, sendRequestToFloatingIP(t, k, transport))
		})
	}
}

func sendRequestToFloatingIP(t *testing.T, k *sim.Kernel, transport *Transport) error {
	asked := startRequest(k, transport, "shared:80", 0)
	runUntil(t, k, k.Now().Duration()+time.Second)
	require.NotZero(t, asked.at)
	return asked.err
}
