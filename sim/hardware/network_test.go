package hardware

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/sim"
)

// connFixture is a connection over which machine b sends numbered messages to machine a.
type connFixture struct {
	*testing.T
	kernel                         *sim.Kernel
	datacenter                     *Datacenter
	receiverMachine, senderMachine *Machine
	senderConn                     *Conn // machine b's end of the connection
	receivedMessages               []any // messages received by machine a
	sent                           int
}

func newConnFixture(t *testing.T) *connFixture {
	k, d, a, b := newMachinePair(t)
	l := &connFixture{T: t, kernel: k, datacenter: d, receiverMachine: a, senderMachine: b}
	b.StartProcess("source", func(p *Process) {
		_, err := p.Listen(80, func(c *Conn) { l.senderConn = c })
		require.NoError(t, err)
	})
	a.StartProcess("sink", func(p *Process) {
		p.Dial("b:80", time.Second, func(c *Conn, err error) {
			require.NoError(t, err)
			c.OnMessage(func(m any) { l.receivedMessages = append(l.receivedMessages, m) })
		})
	})
	runUntil(t, k, time.Second)
	return l
}

// send sends n messages, one per period, waits for delivery and returns the total number received so far.
func (f *connFixture) send(n int, period time.Duration) int {
	for range n {
		f.sent++
		f.senderConn.Send(f.sent)
		runUntil(f.T, f.kernel, f.kernel.Now().Add(period).Duration())
	}
	runUntil(f.T, f.kernel, f.kernel.Now().Add(time.Second).Duration())
	for i, m := range f.receivedMessages {
		require.Equal(f, i+1, m, "in order, and once")
	}
	return len(f.receivedMessages)
}

func TestConnectionStallsWhenACKsAreLost(t *testing.T) {
	for name, c := range map[string]struct { // any order: the test cases are independent
		period  time.Duration
		arrives int
	}{
		"at the first retransmission": {60 * time.Millisecond, 4},
		"after the first window":      {0, 10},
	} {
		t.Run(name, func(t *testing.T) {
			l := newConnFixture(t)
			l.datacenter.CutLink(l.receiverMachine, l.senderMachine, false)
			require.False(t, l.senderConn.WouldGoUnacknowledged())
			require.Equal(t, c.arrives, l.send(25, c.period))
			require.True(t, l.senderConn.WouldGoUnacknowledged())
			l.datacenter.HealNetwork(l.datacenter.AddMachine(MachineSpec{Name: "another"}))
			require.Equal(t, c.arrives, l.send(25, c.period), "healed elsewhere")
			l.datacenter.HealNetwork()
			require.Equal(t, 51, l.send(1, 0))
			require.False(t, l.senderConn.WouldGoUnacknowledged())
		})
	}
}

func TestBlockedMessagesAreLostOnPowerOff(t *testing.T) {
	l := newConnFixture(t)
	l.datacenter.Isolate(l.senderMachine)
	l.send(1, 0)
	l.senderMachine.PowerOff()
	l.datacenter.HealNetwork()
	runUntil(t, l.kernel, time.Minute)
	require.Empty(t, l.receivedMessages)
}

func TestOneWayCutBlocksDialsInBothDirections(t *testing.T) {
	k, d, a, b := newMachinePair(t)
	startEchoServer(a)
	startEchoServer(b)
	d.CutLink(a, b, false)
	there := startRequest(k, NewTransport(a.StartProcess("client", func(*Process) {}), TransportConfig{}), "b:80", 0)
	back := startRequest(k, NewTransport(b.StartProcess("client", func(*Process) {}), TransportConfig{}), "a:80", 0)
	runUntil(t, k, time.Minute)
	require.ErrorIs(t, there.err, ErrDialTimeout)
	require.ErrorIs(t, back.err, ErrDialTimeout)
}
