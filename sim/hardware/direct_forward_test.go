package hardware

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/sim"
)

// startProxy starts a proxy that joins each connection on port 80 to a new connection to "server:80", using forward.
func startProxy(t *testing.T, m *Machine, forward func(from, to *Conn), note func(what string)) *Process {
	return m.StartProcess("relay", func(p *Process) {
		_, err := p.Listen(80, func(client *Conn) {
			var server *Conn
			client.OnClose(func(err error) {
				note(fmt.Sprint("relay: client ", err))
				if server != nil {
					server.Close()
				}
			})
			p.Dial("server:80", time.Second, func(conn *Conn, err error) {
				if err != nil {
					client.Abort()
					return
				}
				server = conn
				server.OnClose(func(err error) {
					note(fmt.Sprint("relay: server ", err))
					client.Close()
				})
				forward(server, client)
				forward(client, server)
			})
		})
		require.NoError(t, err)
	})
}

type proxyTestEvent struct {
	description string
	at          sim.Time
}

// proxyFixture is a client, a proxy and a server, with a timed log of what each has observed.
type proxyFixture struct {
	kernel       *sim.Kernel
	datacenter   *Datacenter
	log          []proxyTestEvent
	processes    [3]*Process
	transport    *Transport
	stream       *Call
	requestCount int
}

func newProxyFixture(t *testing.T, forward func(from, to *Conn)) *proxyFixture {
	k := sim.New(1)
	t.Cleanup(k.Close)
	r := &proxyFixture{kernel: k, datacenter: New(k, NetworkConfig{Latency: time.Millisecond})}
	for _, name := range [...]string{"client", "proxy", "server"} {
		r.datacenter.AddMachine(MachineSpec{Name: name}).PowerOn()
	}
	r.start(t, forward)
	return r
}

// record logs an observation and its trace cause. The cause is omitted for lost and closed connections, because finding
// it requires following proxies, and forwardWithoutFastPath is not recognized as one.
func (f *proxyFixture) record(what string) {
	if !strings.HasSuffix(what, ErrConnectionLost.Error()) && !strings.HasSuffix(what, ErrClosed.Error()) {
		what += fmt.Sprintf(" because of %d", f.kernel.Cause())
	}
	f.log = append(f.log, proxyTestEvent{what, f.kernel.Now()})
}

// start starts any machine or process that is not running.
func (f *proxyFixture) start(t *testing.T, forward func(from, to *Conn)) {
	for i, m := range f.datacenter.Machines() {
		m.PowerOn()
		if p := f.processes[i]; p != nil && p.Alive() {
			continue
		}
		switch m.Name {
		case "client":
			f.processes[i] = m.StartProcess("client", func(*Process) {})
			f.transport = NewTransport(f.processes[i], TransportConfig{})
		case "proxy":
			f.processes[i] = startProxy(t, m, forward, f.record)
		case "server":
			f.processes[i] = m.StartProcess("server", func(p *Process) {
				_, err := p.Serve(80, func(c *Call) {
					f.record(fmt.Sprint("server: ", c.Request))
					if c.Request == "stream" {
						f.stream = c
						return
					}
					c.Reply(c.Request)
				})
				require.NoError(t, err)
			})
		}
	}
}

// applyAction performs the numbered action: sending a message, injecting a fault or repairing all faults.
func (f *proxyFixture) applyAction(t *testing.T, what int, forward func(from, to *Conn)) {
	machines := f.datacenter.Machines()
	m := machines[what%3]
	p := f.processes[what%3]
	switch what / 3 {
	default:
		f.requestCount++
		id := fmt.Sprint("request ", f.requestCount)
		f.transport.Start("proxy:80", id, 0, func(resp any, err error) { f.record(fmt.Sprint("client: ", id, resp, err)) })
	case 1:
		f.transport.Stream("proxy:80", "stream", func(msg any) { f.record(fmt.Sprint("client: ", msg)) },
			func(err error) { f.record(fmt.Sprint("client: stream ", err)) })
	case 2:
		if f.stream != nil {
			f.stream.Send(fmt.Sprint("message at ", f.kernel.Now()))
		}
	case 3:
		m.Freeze()
	case 4:
		p.Signal(SIGSTOP)
	case 5:
		f.datacenter.Isolate(m)
	case 6:
		f.datacenter.CutLink(m, machines[(what+1)%3], false)
	case 7:
		f.datacenter.SlowLink(m, machines[(what+2)%3], 300*time.Microsecond, 0)
	case 8:
		p.Signal(SIGKILL)
	case 9:
		m.PowerOff()
	case 10, 11, 12, 13:
		for i, m := range machines {
			m.Thaw()
			f.processes[i].Signal(SIGCONT)
		}
		f.datacenter.HealNetwork()
		f.start(t, forward)
	}
}

// forwardWithoutFastPath forwards frames without the proxy optimizations: every frame stops at the proxy, and pings are really
// sent.
func forwardWithoutFastPath(from, to *Conn) { from.setReceiver((*frameForwarder)(to)) }

func TestOptimizedForwardingMatchesStepwiseForwarding(t *testing.T) {
	for seed := range uint64(200) {
		var logs [2][]proxyTestEvent
		var steps [2]uint64
		for i, forward := range [...]func(from, to *Conn){forwardWithoutFastPath, (*Conn).Forward} {
			r, random := newProxyFixture(t, forward), rand.New(rand.NewPCG(seed, 1))
			at := 10 * time.Millisecond
			for n := range 150 {
				switch random.IntN(12) {
				case 0:
					at += time.Duration(random.Int64N(int64(80 * time.Second)))
				case 1, 2:
					at += time.Duration(random.Int64N(int64(5 * time.Millisecond)))
				default:
					at += time.Duration(random.Int64N(int64(500 * time.Microsecond)))
				}
				what, calm := random.IntN(42), random.IntN(100) < 60
				if calm {
					what = []int{0, 0, 3, 6, 6, 6, 30}[what%7]
				}
				runUntil(t, r.kernel, at)
				r.kernel.Root().After(0, "act", func() {
					r.kernel.SetCause(sim.EventID(1000 + n))
					r.applyAction(t, what, forward)
				})
				runUntil(t, r.kernel, at)
			}
			runUntil(t, r.kernel, at+10*time.Minute)
			logs[i], steps[i] = r.log, r.kernel.Steps()
			slices.SortStableFunc(r.log, func(a, b proxyTestEvent) int { return strings.Compare(a.description, b.description) })
		}
		require.Len(t, logs[1], len(logs[0]), "seed %d", seed)
		for i, one := range logs[0] { // the response to a ping that was in flight may arrive one round trip later
			other := logs[1][i]
			require.Equal(t, one.description, other.description, "seed %d", seed)
			require.LessOrEqual(t, other.at.Sub(one.at).Abs(), 5*time.Millisecond, "seed %d: %s", seed, one.description)
		}
		require.LessOrEqual(t, steps[1], steps[0])
	}
}
