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
	k    *sim.Kernel
	dc   *Datacenter
	a, b *Machine
	out  *Conn // machine b's end of the connection
	got  []any // messages received by machine a
	sent int
}

func newConnFixture(t *testing.T) *connFixture {
	k, d, a, b := newMachinePair(t)
	l := &connFixture{T: t, k: k, dc: d, a: a, b: b}
	b.Start("source", func(p *Process) {
		_, err := p.Listen(80, func(c *Conn) { l.out = c })
		require.NoError(t, err)
	})
	a.Start("sink", func(p *Process) {
		p.Dial("b:80", time.Second, func(c *Conn, err error) {
			require.NoError(t, err)
			c.OnMessage(func(m any) { l.got = append(l.got, m) })
		})
	})
	runUntil(t, k, time.Second)
	return l
}

// send sends n messages, one per period, waits for delivery and returns the total number received so far.
func (l *connFixture) send(n int, period time.Duration) int {
	for range n {
		l.sent++
		l.out.Send(l.sent)
		runUntil(l.T, l.k, l.k.Now().Add(period).Duration())
	}
	runUntil(l.T, l.k, l.k.Now().Add(time.Second).Duration())
	for i, m := range l.got {
		require.Equal(l, i+1, m, "in order, and once")
	}
	return len(l.got)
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
			l.dc.Cut(l.a, l.b, false)
			require.False(t, l.out.Unacknowledged())
			require.Equal(t, c.arrives, l.send(25, c.period))
			require.True(t, l.out.Unacknowledged())
			l.dc.Heal(l.dc.AddMachine(MachineSpec{Name: "another"}))
			require.Equal(t, c.arrives, l.send(25, c.period), "healed elsewhere")
			l.dc.Heal()
			require.Equal(t, 51, l.send(1, 0))
			require.False(t, l.out.Unacknowledged())
		})
	}
}

func TestBlockedMessagesAreLostOnPowerOff(t *testing.T) {
	l := newConnFixture(t)
	l.dc.Isolate(l.b)
	l.send(1, 0)
	l.b.PowerOff()
	l.dc.Heal()
	runUntil(t, l.k, time.Minute)
	require.Empty(t, l.got)
}

func TestOneWayCutBlocksDialsInBothDirections(t *testing.T) {
	k, d, a, b := newMachinePair(t)
	startEchoServer(a)
	startEchoServer(b)
	d.Cut(a, b, false)
	there := startRequest(k, NewTransport(a.Start("client", func(*Process) {}), TransportConfig{}), "b:80", 0)
	back := startRequest(k, NewTransport(b.Start("client", func(*Process) {}), TransportConfig{}), "a:80", 0)
	runUntil(t, k, time.Minute)
	require.ErrorIs(t, there.err, ErrDialTimeout)
	require.ErrorIs(t, back.err, ErrDialTimeout)
}
