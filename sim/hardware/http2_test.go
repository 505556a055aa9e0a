package hardware

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/sim"
)

// newMachinePair returns two running machines with a fixed latency of 1 ms between them.
func newMachinePair(t *testing.T) (*sim.Kernel, *Datacenter, *Machine, *Machine) {
	k := sim.New(1)
	k.DisableMechanism(thorough.MechanismToDisable())
	t.Cleanup(k.Close)
	d := New(k, NetworkConfig{Latency: time.Millisecond})
	a := d.AddMachine(MachineSpec{Name: "a", FsyncLatency: time.Millisecond})
	b := d.AddMachine(MachineSpec{Name: "b", FsyncLatency: time.Millisecond})
	a.PowerOn()
	b.PowerOn()
	return k, d, a, b
}

// requestResult is the result of a request and the time it arrived.
type requestResult struct {
	at   sim.Time
	resp any
	err  error
}

// startRequest sends a request and returns a requestResult that is filled in when the request completes.
func startRequest(k *sim.Kernel, t *Transport, addr string, within time.Duration) *requestResult {
	o := &requestResult{at: -1}
	t.Start(addr, "hello", within, func(resp any, err error) { *o = requestResult{k.Now(), resp, err} })
	return o
}

// startEchoServer starts a server on the machine that echoes each request.
func startEchoServer(m *Machine) *Process {
	return m.StartProcess("echo", func(p *Process) {
		_, err := p.Serve(80, func(c *Call) { c.Reply(c.Request) })
		sim.Assert(err == nil, "serve: %v", err)
	})
}

func runUntil(t *testing.T, k *sim.Kernel, until time.Duration) {
	require.NoError(t, k.RunUntil(sim.Time(until)))
}

func TestRequestTakesADialAndARoundTrip(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	startEchoServer(b)
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	transport := NewTransport(client, TransportConfig{})
	first := startRequest(k, transport, "b:80", time.Second)
	runUntil(t, k, 100*time.Millisecond)
	require.NoError(t, first.err)
	require.Equal(t, "hello", first.resp)
	require.Equal(t, sim.Time(14*time.Millisecond), first.at)
	second := startRequest(k, transport, "b:80", time.Second)
	runUntil(t, k, time.Second)
	require.Equal(t, sim.Time(102*time.Millisecond), second.at, "the connection is kept")
}

func TestDialIsRefusedOnClosedPortAndTimesOutOnDeadMachine(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	refused := startRequest(k, NewTransport(client, TransportConfig{}), "b:80", 0)
	runUntil(t, k, time.Second)
	require.ErrorIs(t, refused.err, ErrRefused)
	require.EqualError(t, refused.err, "dial tcp 10.0.0.12:80: connect: connection refused")
	b.PowerOff()
	silent := startRequest(k, NewTransport(client, TransportConfig{}), "b:80", 0)
	runUntil(t, k, time.Minute)
	require.ErrorIs(t, silent.err, ErrDialTimeout)
	require.Equal(t, sim.Time(31*time.Second), silent.at)
}

func TestFailedDialDoesNotFailReusedExchange(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, time.Second)
	b.PowerOff()
	transport := NewTransport(client, TransportConfig{})
	x := &ClientRequest{}
	ended := sim.Time(0)
	transport.StartWithoutDeadline(x, "b:80", 1, responseFunc(func(any, error) { t.Error("it was given up") }))
	runUntil(t, k, 11*time.Second)
	x.Cancel()
	transport.StartWithoutDeadline(x, "b:80", 2, responseFunc(func(any, error) { ended = k.Now() }))
	runUntil(t, k, time.Minute)
	require.Equal(t, sim.Time(41*time.Second), ended)
}

func TestConnectionEndDoesNotFailReusedExchange(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	server := b.StartProcess("mute", func(p *Process) { _, _ = p.Serve(80, func(*Call) {}) })
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	transport := NewTransport(client, TransportConfig{})
	first := &ClientRequest{}
	second := &ClientRequest{}
	gotErr := error(nil)
	transport.StartWithoutDeadline(first, "b:80", 1, responseFunc(func(any, error) {
		second.Cancel()
		transport.StartWithoutDeadline(second, "b:80", 3, responseFunc(func(_ any, err error) { gotErr = err }))
	}))
	transport.StartWithoutDeadline(second, "b:80", 2, responseFunc(func(any, error) { t.Error("it was given up") }))
	runUntil(t, k, time.Second)
	server.Signal(SIGKILL)
	runUntil(t, k, 2*time.Second)
	require.ErrorIs(t, gotErr, ErrRefused)
}

func TestDeathOfTheServerProcessIsNoticedOneLatencyLater(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	server := b.StartProcess("mute", func(p *Process) { _, _ = p.Serve(80, func(*Call) {}) })
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	o := startRequest(k, NewTransport(client, TransportConfig{}), "b:80", 0)
	runUntil(t, k, time.Second)
	server.Signal(SIGKILL)
	runUntil(t, k, 2*time.Second)
	require.ErrorIs(t, o.err, ErrReset)
	require.Equal(t, sim.Time(1001*time.Millisecond), o.at)
}

func TestUnresponsiveServerIsDisconnectedAfter45Seconds(t *testing.T) {
	for name, silence := range map[string]func(*Datacenter, *Machine, *Process){
		"power loss": func(_ *Datacenter, b *Machine, _ *Process) { b.PowerOff() },
		"isolated":   func(d *Datacenter, b *Machine, _ *Process) { d.Isolate(b) },
		"unheard":    func(d *Datacenter, b *Machine, _ *Process) { d.CutLink(b, d.Machine("a"), false) },
		"deaf":       func(d *Datacenter, b *Machine, _ *Process) { d.CutLink(d.Machine("a"), b, false) },
		"frozen":     func(_ *Datacenter, b *Machine, _ *Process) { b.Freeze() },
		"SIGSTOP":    func(_ *Datacenter, _ *Machine, p *Process) { p.Signal(SIGSTOP) },
	} {
		t.Run(name, func(t *testing.T) {
			k, d, a, b := newMachinePair(t)
			server := startEchoServer(b)
			client := a.StartProcess("client", func(*Process) {})
			runUntil(t, k, 10*time.Millisecond)
			transport := NewTransport(client, TransportConfig{})
			startRequest(k, transport, "b:80", 0)
			runUntil(t, k, 100*time.Millisecond)
			silence(d, b, server)
			o := startRequest(k, transport, "b:80", 0)
			runUntil(t, k, time.Minute)
			require.ErrorIs(t, o.err, ErrConnectionLost)
			require.Equal(t, sim.Time(45*time.Second+14*time.Millisecond), o.at)
		})
	}
}

func TestIdleButHealthyConnectionStaysOpen(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	startEchoServer(b)
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	transport := NewTransport(client, TransportConfig{})
	startRequest(k, transport, "b:80", 0)
	runUntil(t, k, time.Hour)
	require.True(t, transport.Connected("b:80"))
}

func TestBlockedMessagesAreDeliveredAfterHeal(t *testing.T) {
	k, d, a, b := newMachinePair(t)
	startEchoServer(b)
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	transport := NewTransport(client, TransportConfig{})
	startRequest(k, transport, "b:80", 0)
	runUntil(t, k, 100*time.Millisecond)
	d.CutLink(b, a, false)
	o := startRequest(k, transport, "b:80", 0)
	runUntil(t, k, 20*time.Second)
	require.Equal(t, sim.Time(-1), o.at)
	d.HealNetwork()
	runUntil(t, k, 21*time.Second)
	require.NoError(t, o.err)
	require.Equal(t, sim.Time(20*time.Second+time.Millisecond), o.at)
}

func TestOldConnectionToARebootedMachineIsResetByItsNextPacket(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	startEchoServer(b)
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	transport := NewTransport(client, TransportConfig{})
	startRequest(k, transport, "b:80", 0)
	runUntil(t, k, 100*time.Millisecond)
	b.PowerOff()
	b.PowerOn()
	o := startRequest(k, transport, "b:80", 0)
	runUntil(t, k, time.Second)
	require.ErrorIs(t, o.err, ErrReset)
}

func TestRejectingPartitionResetsAndRefuses(t *testing.T) {
	k, d, a, b := newMachinePair(t)
	startEchoServer(b)
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	transport := NewTransport(client, TransportConfig{})
	startRequest(k, transport, "b:80", 0)
	runUntil(t, k, 100*time.Millisecond)
	d.CutLink(a, b, true)
	runUntil(t, k, 200*time.Millisecond)
	require.False(t, transport.Connected("b:80"))
	o := startRequest(k, transport, "b:80", 0)
	runUntil(t, k, 300*time.Millisecond)
	require.ErrorIs(t, o.err, ErrRefused)
}

// With "iptables -A OUTPUT -d PEER -p tcp -j REJECT --reject-with tcp-reset" on a server, Linux resets the server's own end of a new
// connection, and the client hears nothing.
func TestDialTimesOutIfOnlyTheWayBackRejects(t *testing.T) {
	k, d, a, b := newMachinePair(t)
	startEchoServer(b)
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	d.CutLink(b, a, true)
	require.False(t, a.DialWouldBeRefused("b:80"))
	var err error
	client.Dial("b:80", time.Second, func(_ *Conn, dialErr error) { err = dialErr })
	runUntil(t, k, 2*time.Second)
	require.ErrorIs(t, err, ErrDialTimeout)
}

func TestFrozenProcessAnswersAfterSIGCONT(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	server := startEchoServer(b)
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	transport := NewTransport(client, TransportConfig{})
	server.Signal(SIGSTOP)
	late := startRequest(k, transport, "b:80", 0)
	gone := startRequest(k, transport, "b:80", 2*time.Second)
	runUntil(t, k, 10*time.Second)
	require.ErrorIs(t, gone.err, sim.ErrTimeout)
	server.Signal(SIGCONT)
	runUntil(t, k, 11*time.Second)
	require.NoError(t, late.err)
	require.Equal(t, sim.Time(10*time.Second+time.Millisecond), late.at)
}

func TestDrainingServerFinishesRequestsAndRefusesNewOnes(t *testing.T) {
	k, _, a, b := newMachinePair(t)
	var server *Server
	var open *Call
	b.StartProcess("slow", func(p *Process) { server, _ = p.Serve(80, func(c *Call) { open = c }) })
	client := a.StartProcess("client", func(*Process) {})
	runUntil(t, k, 10*time.Millisecond)
	transport := NewTransport(client, TransportConfig{})
	first := startRequest(k, transport, "b:80", 0)
	runUntil(t, k, 100*time.Millisecond)
	server.Drain()
	runUntil(t, k, 200*time.Millisecond)
	second := startRequest(k, transport, "b:80", 0)
	runUntil(t, k, 300*time.Millisecond)
	require.ErrorIs(t, second.err, ErrRefused)
	open.Reply("done")
	runUntil(t, k, 400*time.Millisecond)
	require.Equal(t, "done", first.resp)
}
