package hardware

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/sim"
)

func (f *podFixture) serveOn(host string, port int) error {
	_, err := f.podMachine.StartProcess("server", func(*Process) {}).ServeOn(host, port, func(c *Call) { c.Reply("fine") })
	return err
}

func (f *podFixture) requestError(address string) error {
	_, _, err := f.request(address, "hello", 5*time.Second)
	return err
}

func TestListenerReceivesOnlyConnectionsToItsAddress(t *testing.T) {
	r := newPodFixture(t)
	require.EqualError(t, r.serveOn("10.0.0.99", 80), "listen tcp 10.0.0.99:80: bind: cannot assign requested address")
	require.NoError(t, r.serveOn("localhost", 80))
	require.ErrorIs(t, r.requestError("b:80"), ErrRefused)
	require.ErrorIs(t, r.serveOn("0.0.0.0", 80), ErrAddressInUse)
	require.NoError(t, r.serveOn("10.0.0.12", 80))
	require.NoError(t, r.requestError("b:80"))
}

func TestConnectionStallsWhileItsAddressIsMissing(t *testing.T) {
	r := newPodFixture(t)
	require.NoError(t, r.serveOn("", 80))
	transport := NewTransport(r.client, TransportConfig{})
	request := func() (err error) {
		transport.Start("10.0.0.12:80", "hello", time.Second, func(_ any, e error) { err = e })
		require.NoError(t, r.kernel.RunUntil(r.kernel.Now().Add(2*time.Second)))
		return err
	}
	require.NoError(t, request())

	r.podMachine.SetAddresses([]netip.Prefix{netip.MustParsePrefix("10.0.0.50/24")})
	require.ErrorIs(t, request(), sim.ErrTimeout)
	require.ErrorIs(t, r.requestError("10.0.0.12:80"), ErrUnreachable)
	require.NoError(t, r.requestError("b:80"))

	r.podMachine.SetAddresses([]netip.Prefix{r.podMachine.InitialAddress()})
	require.True(t, transport.Connected("10.0.0.12:80"))
	require.NoError(t, request())
}
