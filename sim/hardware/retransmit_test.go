package hardware

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// connectToSink connects a process on one machine to a sink on another. *end is set to the time and error when the
// connection ends.
func connectToSink(t *testing.T) (r *proxyFixture, c *Conn, end *string) {
	r = &proxyFixture{}
	r.kernel, r.datacenter, _, _ = newMachinePair(t)
	a, b := r.datacenter.Machine("a"), r.datacenter.Machine("b")
	b.StartProcess("sink", func(p *Process) {
		_, err := p.Listen(80, func(c *Conn) { c.OnMessage(func(any) {}) })
		require.NoError(t, err)
	})
	end = new(string)
	a.StartProcess("source", func(p *Process) {
		p.Dial("b:80", time.Minute, func(conn *Conn, err error) {
			require.NoError(t, err)
			c = conn
			c.OnClose(func(err error) { *end = fmt.Sprintf("%s %v", r.kernel.Now(), err) })
		})
	})
	runUntil(t, r.kernel, 10*time.Second)
	return r, c, end
}

// A machine that has lost power or is partitioned acknowledges nothing. A sender's kernel gives up after about 15
// minutes; an idle connection notices nothing.
func TestSenderTimesOutAfterFifteenRetransmissions(t *testing.T) {
	for name, silence := range map[string]func(d *Datacenter, b *Machine){
		"off":          func(_ *Datacenter, b *Machine) { b.PowerOff() },
		"frozen":       func(_ *Datacenter, b *Machine) { b.Freeze() },
		"cut off":      func(d *Datacenter, b *Machine) { d.Isolate(b) },
		"total loss":   func(d *Datacenter, b *Machine) { d.SetLinkPacketLoss(d.Machine("a"), b, 1_000_000) },
		"cannot reply": func(d *Datacenter, b *Machine) { d.CutLink(b, d.Machine("a"), false) },
	} {
		for _, sends := range []bool{true, false} {
			r, c, end := connectToSink(t)
			silence(r.datacenter, r.datacenter.Machine("b"))
			runUntil(t, r.kernel, 20*time.Second)
			if sends {
				c.Send("hello")
			}
			runUntil(t, r.kernel, 944*time.Second)
			require.Empty(t, *end, name)
			runUntil(t, r.kernel, time.Hour)
			want := ""
			if sends {
				want = "15:44.600 read: connection timed out"
			}
			require.Equal(t, want, *end, name)
		}
	}
}

// A packet that is in flight when the machine loses power is treated like one sent afterward.
func TestPacketInFlightAtPowerOffIsRetransmitted(t *testing.T) {
	r, c, end := connectToSink(t)
	c.Send("hello")
	r.datacenter.Machine("b").PowerOff()
	runUntil(t, r.kernel, time.Hour)
	require.Equal(t, "15:34.600 read: connection timed out", *end)
}

// A machine that has rebooted after a power loss does not know the connection. The sender gets a reset on its next
// retransmission, which is subject to exponential backoff.
func TestRebootedMachineResetsOnNextRetransmission(t *testing.T) {
	r, c, end := connectToSink(t)
	r.datacenter.Machine("b").PowerOff()
	c.Send("hello")
	runUntil(t, r.kernel, 40*time.Second)
	r.datacenter.Machine("b").PowerOn()
	c.Send("not before that")
	runUntil(t, r.kernel, time.Hour)
	require.Equal(t, "1:01.202 read: connection reset by peer", *end) // 10 s + 0.2 s * 2^8 + a round trip
}

func TestShortOutagesDoNotAccumulate(t *testing.T) {
	r, c, end := connectToSink(t)
	b := r.datacenter.Machine("b")
	for i := range 5 {
		b.Freeze()
		c.Send("hello")
		runUntil(t, r.kernel, time.Duration(2*i+1)*10*time.Minute)
		b.Thaw()
		r.datacenter.Isolate(b)
		c.Send("hello")
		runUntil(t, r.kernel, time.Duration(2*i+2)*10*time.Minute)
		r.datacenter.HealNetwork()
	}
	runUntil(t, r.kernel, 3*time.Hour)
	require.Empty(t, *end)
}

// A proxied connection consists of two TCP connections. When the one to the dead server times out, the proxy closes the
// client's connection, although that one was healthy throughout.
func TestProxyClosesClientWhenServerTimesOut(t *testing.T) {
	r := newProxyFixture(t, (*Conn).Forward)
	end := ""
	client := NewTransport(r.processes[0], TransportConfig{NoPings: true})
	ask := func() {
		client.Start("proxy:80", "hello", 10*time.Second, func(_ any, err error) {
			end = fmt.Sprintf("%s %v", r.kernel.Now(), err)
		})
	}
	ask()
	runUntil(t, r.kernel, time.Second)
	require.Contains(t, end, "<nil>")
	r.datacenter.Machine("server").PowerOff()
	for minute := range 15 {
		runUntil(t, r.kernel, time.Duration(minute+1)*time.Minute)
		require.True(t, client.Connected("proxy:80"))
		ask()
	}
	runUntil(t, r.kernel, 17*time.Minute)
	require.False(t, client.Connected("proxy:80"))
}

func TestDialWithoutTimeoutEndsAfterLastSYN(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	b.PowerOff()
	end := ""
	a.StartProcess("client", func(p *Process) {
		p.Dial("b:80", -1, func(_ *Conn, err error) { end = fmt.Sprintf("%s %v", k.Now(), err) })
	})
	runUntil(t, k, time.Hour)
	require.Equal(t, "2:11.001 dial tcp 10.0.0.12:80: connect: connection timed out", end)
}

func TestLostMessagesArriveInOrderWithTheFirstRetransmissionAfterTheRepair(t *testing.T) {
	r, c, end := connectToSink(t)
	var received []any
	c.peer.OnMessage(func(message any) { received = append(received, message) })
	r.datacenter.SetLinkPacketLoss(r.datacenter.Machine("a"), r.datacenter.Machine("b"), 1_000_000)
	c.Send(1)
	runUntil(t, r.kernel, 14*time.Second)
	c.Send(2)
	runUntil(t, r.kernel, 16*time.Second)
	r.datacenter.HealNetwork()
	c.Send(3)
	runUntil(t, r.kernel, 16100*time.Millisecond)
	require.Empty(t, received)
	runUntil(t, r.kernel, 16300*time.Millisecond) // The fifth retransmission is 6.2 s after the first attempt.
	require.Equal(t, []any{1, 2, 3}, received)
	require.Empty(t, *end)
}

func TestNoDialSucceedsOverALinkThatLosesEveryPacket(t *testing.T) {
	r, c, _ := connectToSink(t)
	r.datacenter.SetLinkPacketLoss(r.datacenter.Machine("b"), r.datacenter.Machine("a"), 1_000_000)
	var result error
	c.socketSet.process.Dial("b:80", time.Hour, func(_ *Conn, err error) { result = err })
	runUntil(t, r.kernel, 5*time.Minute)
	require.ErrorIs(t, result, ErrConnectTimedOut)
}
