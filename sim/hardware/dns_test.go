package hardware

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/sim"
)

// dnsFixture is a client and three servers that share the DNS name "api".
type dnsFixture struct {
	kernel     *sim.Kernel
	datacenter *Datacenter
	client     *Process
}

func newDNSFixture(t *testing.T) *dnsFixture {
	k := sim.New(1)
	t.Cleanup(k.Close)
	n := &dnsFixture{kernel: k, datacenter: New(k, NetworkConfig{Latency: time.Millisecond})}
	record := DNSRecord{TTL: time.Minute}
	for _, name := range []string{"a", "b", "c", "client"} {
		m := n.datacenter.AddMachine(MachineSpec{Name: name})
		m.PowerOn()
		n.client = m.StartProcess("server", func(p *Process) { _, _ = p.Listen(443, func(*Conn) {}) })
		record.Addresses = append(record.Addresses, m.IP())
	}
	record.Addresses = record.Addresses[:3]
	n.datacenter.SetDNSRecord("api", record)
	require.NoError(t, k.RunUntil(sim.Time(time.Second)))
	return n
}

// dialOutcomes dials the name many times concurrently and returns the distinct outcomes, such as "10s ok" and "2s failed".
func (f *dnsFixture) dialOutcomes(t *testing.T, within time.Duration) []string {
	var all []string
	began, seen := f.kernel.Now(), map[string]bool{}
	for range 60 {
		f.client.Dial("api:443", within, func(_ *Conn, err error) {
			result := " failed"
			if err == nil {
				result = " ok"
			}
			outcome := f.kernel.Now().Sub(began).Round(time.Second).String() + result
			if !seen[outcome] {
				seen[outcome], all = true, append(all, outcome)
			}
		})
	}
	require.NoError(t, f.kernel.RunUntil(began.Add(within+time.Second)))
	return all
}

func TestDialSplitsTimeoutAcrossAddresses(t *testing.T) {
	n := newDNSFixture(t)
	n.datacenter.Machine("a").PowerOff()
	require.Equal(t, []string{"0s ok", "10s ok"}, n.dialOutcomes(t, 30*time.Second))
	require.Equal(t, []string{"0s ok", "2s ok"}, n.dialOutcomes(t, 3*time.Second), "each gets at least 2 s")
	require.Equal(t, []string{"0s ok", "2s failed"}, n.dialOutcomes(t, 2*time.Second))
	n.datacenter.Machine("b").PowerOff()
	require.Equal(t, []string{"0s ok", "10s ok", "20s ok"}, n.dialOutcomes(t, 30*time.Second))
	n.datacenter.Machine("c").PowerOff()
	require.Equal(t, []string{"30s failed"}, n.dialOutcomes(t, 30*time.Second))
}

func TestDNSChangeTakesEffectAfterTTL(t *testing.T) {
	n := newDNSFixture(t)
	require.Len(t, n.datacenter.ResolveDNS("api").Addresses, 3)
	n.datacenter.SetDNSRecord("api", DNSRecord{Addresses: []string{"10.0.0.12"}, TTL: time.Hour})
	require.NoError(t, n.kernel.RunUntil(sim.Time(60*time.Second)))
	require.Len(t, n.datacenter.ResolveDNS("api").Addresses, 3)
	require.NoError(t, n.kernel.RunUntil(sim.Time(61*time.Second)))
	require.Equal(t, DNSRecord{Addresses: []string{"10.0.0.12"}, TTL: time.Hour}, n.datacenter.ResolveDNS("api"))
}
