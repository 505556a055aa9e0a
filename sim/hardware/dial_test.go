package hardware

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim"
)

// podFixture has two machines: a client on the first and pods on the second.
type podFixture struct {
	t                         *testing.T
	kernel                    *sim.Kernel
	datacenter                *Datacenter
	clientMachine, podMachine *Machine
	client                    *Process
	pods                      map[string]ListeningSocket
	sockets                   *SocketSet
	scope                     *sim.Scope
	server                    *Server
}

func newPodFixture(t *testing.T) *podFixture {
	k := sim.New(1)
	t.Cleanup(k.Close)
	r := &podFixture{t: t, kernel: k, datacenter: New(k, NetworkConfig{Latency: time.Millisecond}), pods: map[string]ListeningSocket{}}
	r.clientMachine, r.podMachine = r.datacenter.AddMachine(MachineSpec{Name: "a"}), r.datacenter.AddMachine(MachineSpec{Name: "b"})
	r.podMachine.AddSubnetRoute(netip.MustParsePrefix("10.244.2.0/24"), func(address string, _ int) (ListeningSocket, bool) {
		s, known := r.pods[address]
		return s, known || address == ""
	})
	r.clientMachine.PowerOn()
	r.podMachine.PowerOn()
	r.client = r.clientMachine.StartProcess("client", func(*Process) {})
	r.scope = r.podMachine.Scope().Child("container")
	r.server = NewServer(func(c *Call) {
		if c.Request != "hang" {
			c.Reply("fine")
		}
	})
	r.sockets = r.podMachine.NewSocketSet(r.scope)
	r.pods["10.244.2.7"] = ListeningSocket{r.sockets, r.server.Accept}
	runUntil(t, k, 10*time.Millisecond)
	return r
}

// request sends a request and returns the response, the elapsed time and any error.
func (f *podFixture) request(addr, request string, within time.Duration) (resp any, took time.Duration, err error) {
	began, ended := f.kernel.Now(), sim.Time(-1)
	t := NewTransport(f.client, TransportConfig{DialTimeout: within})
	t.Start(addr, request, within, func(a any, e error) {
		resp = a
		err = e
		ended = f.kernel.Now()
	})
	require.NoError(f.t, f.kernel.RunUntil(began.Add(within+time.Second)))
	require.GreaterOrEqual(f.t, ended, began)
	t.Close()
	return resp, ended.Sub(began), err
}

func TestPodIPIsReachedThroughItsMachine(t *testing.T) {
	r := newPodFixture(t)
	resp, took, err := r.request("10.244.2.7:80", "hello", 10*time.Second)
	require.NoError(t, err)
	assert.Equal(t, "fine", resp)
	assert.Equal(t, 4*time.Millisecond, took)

	r.pods["10.244.2.8"] = ListeningSocket{}
	_, took, err = r.request("10.244.2.8:80", "hello", 10*time.Second)
	require.EqualError(t, err, "dial tcp 10.244.2.8:80: connect: connection refused")
	assert.Equal(t, 2*time.Millisecond, took)

	_, took, err = r.request("10.0.0.12:80", "hello", 10*time.Second)
	require.ErrorIs(t, err, ErrRefused, "beside the pods, nobody listens at the machine's own address")
	assert.Equal(t, 2*time.Millisecond, took)
}

func TestDialToUnassignedAddressTimesOut(t *testing.T) {
	r := newPodFixture(t)
	_, took, err := r.request("10.96.0.1:443", "hello", 10*time.Second)
	require.EqualError(t, err, "dial tcp 10.96.0.1:443: i/o timeout")
	assert.Equal(t, 10*time.Second, took)
	_, _, err = r.request("web:80", "hello", 10*time.Second)
	require.ErrorIs(t, err, ErrNoSuchHost)
}

func TestDialWithoutTimeoutGivesUpLikeLinux(t *testing.T) {
	r := newPodFixture(t)
	r.podMachine.PowerOff()
	for _, address := range []string{"10.96.0.1:443", "10.244.2.9:80"} { // unassigned, and on the machine that is off
		began := r.kernel.Now()
		var took time.Duration
		r.client.Dial(address, sim.NoTimeout, func(_ *Conn, err error) {
			assert.ErrorIs(t, err, ErrConnectTimedOut)
			took = r.kernel.Now().Sub(began)
		})
		require.NoError(t, r.kernel.RunUntil(began.Add(time.Hour)))
		assert.Equal(t, connectTimeout, took, address)
	}
}

func TestDeletedPodIsUnreachableAfterARPTimeout(t *testing.T) {
	r := newPodFixture(t)
	_, took, err := r.request("10.244.2.9:80", "hello", 10*time.Second)
	require.EqualError(t, err, "dial tcp 10.244.2.9:80: connect: no route to host")
	assert.Equal(t, 3*time.Second+2*time.Millisecond, took)
	var second time.Duration
	began := r.kernel.Now()
	r.client.Dial("10.244.2.9:80", time.Minute, func(*Conn, error) {})
	r.client.Scope().After(2*time.Second, "later", func() {
		r.client.Dial("10.244.2.9:80", time.Minute, func(*Conn, error) { second = r.kernel.Now().Sub(began) })
	})
	require.NoError(t, r.kernel.RunUntil(began.Add(time.Minute)))
	assert.Equal(t, 3*time.Second+2*time.Millisecond, second, "who comes later waits for the same answer")

	r.podMachine.PowerOff()
	_, _, err = r.request("10.244.2.9:80", "hello", 10*time.Second)
	require.ErrorIs(t, err, ErrDialTimeout, "a node that is off says nothing")
}

func TestInFlightRequestsAreResetWhenContainerExits(t *testing.T) {
	r := newPodFixture(t)
	r.kernel.Root().After(time.Second, "dies", func() {
		r.sockets.Close()
		r.scope.Kill("exited")
	})
	_, took, err := r.request("10.244.2.7:80", "hang", 10*time.Second)
	require.ErrorIs(t, err, ErrReset)
	assert.Equal(t, time.Second+time.Millisecond, took)
}

func TestMachinePartitionAppliesToItsPods(t *testing.T) {
	r := newPodFixture(t)
	r.datacenter.CutLink(r.clientMachine, r.podMachine, false)
	_, _, err := r.request("10.244.2.7:80", "hello", 10*time.Second)
	require.ErrorIs(t, err, ErrDialTimeout)
	r.datacenter.HealNetwork()
	r.kernel.Root().After(time.Second, "rejected", func() {
		r.datacenter.CutLink(r.clientMachine, r.podMachine, true)
		r.datacenter.CutLink(r.podMachine, r.clientMachine, true)
	})
	_, took, err := r.request("10.244.2.7:80", "hang", 10*time.Second)
	require.ErrorIs(t, err, ErrReset)
	assert.Less(t, took, 1100*time.Millisecond)
	_, _, err = r.request("10.244.2.7:80", "hello", 10*time.Second)
	require.ErrorIs(t, err, ErrRefused)
}

func TestPacketFilterHandlesServiceAddresses(t *testing.T) {
	r := newPodFixture(t)
	verdicts := map[string]PacketVerdict{"10.96.0.1": VerdictTranslated, "10.96.0.2": VerdictRejected, "10.96.0.3": VerdictDropped}
	r.clientMachine.SetOutboundPacketFilter(func(_, host string, port int) (string, PacketVerdict) {
		assert.Equal(t, 443, port)
		return "10.244.2.7:80", verdicts[host]
	})
	resp, _, err := r.request("10.96.0.1:443", "hello", 10*time.Second)
	require.NoError(t, err)
	assert.Equal(t, "fine", resp)
	_, took, err := r.request("10.96.0.2:443", "hello", 10*time.Second)
	require.EqualError(t, err, "dial tcp 10.96.0.2:443: connect: connection refused")
	assert.Less(t, took, time.Millisecond)
	_, _, err = r.request("10.96.0.3:443", "hello", 10*time.Second)
	require.ErrorIs(t, err, ErrDialTimeout)
	_, _, err = r.request("10.96.0.4:443", "hello", 10*time.Second)
	require.ErrorIs(t, err, ErrDialTimeout, "no rule: the packets go nowhere")
}

func TestRetransmittedSYNCreatesOneConnection(t *testing.T) {
	r := newPodFixture(t)
	accepted := 0
	server := r.podMachine.StartProcess("server", func(p *Process) {
		_, err := p.Listen(80, func(*Conn) { accepted++ })
		require.NoError(t, err)
	})
	r.datacenter.SlowLink(r.clientMachine, r.podMachine, 1500*time.Millisecond, 0)
	r.datacenter.SlowLink(r.podMachine, r.clientMachine, 1500*time.Millisecond, 0)
	connected := 0
	r.client.Dial("b:80", time.Minute, func(_ *Conn, err error) {
		require.NoError(t, err)
		connected++
	})
	runUntil(t, r.kernel, 20*time.Second)
	assert.True(t, server.Alive())
	assert.Equal(t, []int{1, 1}, []int{accepted, connected})
}
