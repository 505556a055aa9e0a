package serve

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"time"

	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
)

// Port is the real TCP port for a simulated address. It is closed while the simulated address refuses connections.
type Port struct {
	gateway.Port
	ListenAddr   string // the real listen address, such as 127.0.0.1:41234
	listener     net.Listener
	reopenFailed bool // the last attempt to reopen the port failed, and the user has been told
}

// clusterPorts lists the ports of a cluster. The first one is the endpoint that administrators use.
func clusterPorts(c *spec.ClusterSpec) (ports []*Port) {
	for _, p := range gateway.ClusterPorts(c) {
		ports = append(ports, &Port{Port: p})
	}
	return ports
}

// URL returns the URL at which real clients reach the port.
func (p *Port) URL() string { return "https://" + p.ListenAddr }

// toRealURL maps a simulated URL, which may contain a machine name or an IP address, to the URL of its real port. It
// returns the URL unchanged if there is no such port.
func (s *Server) toRealURL(simulated string) string {
	for _, p := range s.Ports {
		if s.session.IsSameEndpoint(p.Address, simulated) {
			return p.URL()
		}
	}
	return simulated
}

// open starts listening. A port that is reopened keeps its port number.
func (p *Port) open(s *Server) error {
	if p.listener != nil {
		return nil
	}
	listener, err := net.Listen("tcp", cmp.Or(p.ListenAddr, "127.0.0.1:0"))
	if err != nil {
		return fmt.Errorf("no port for %s: %w", p.Address, err)
	}
	p.listener = listener
	if p.ListenAddr == "" {
		p.ListenAddr = listener.Addr().String()
	}
	go func() {
		for {
			socket, err := listener.Accept()
			switch {
			case errors.Is(err, net.ErrClosed):
				return
			case err != nil: // for example, too many open files
				time.Sleep(100 * time.Millisecond)
			default:
				s.connect(p, socket.(*net.TCPConn))
			}
		}
	}()
	return nil
}

// reopen opens the port again. If that fails, as when another program has taken the port, it warns the user once until the port reopens.
func (p *Port) reopen(s *Server) {
	err := p.open(s)
	if err != nil && !p.reopenFailed {
		s.session.AddMessage(fmt.Sprintf("warning: %v. Clients cannot reach it until that port is free; ksim keeps trying.", err))
	}
	p.reopenFailed = err != nil
}

func (p *Port) close() {
	if p.listener != nil {
		_ = p.listener.Close() // closing an open listener does not fail
		p.listener = nil
	}
}

// queueListener is the HTTP server's net.Listener. It yields each real connection once its simulated counterpart is
// established.
type queueListener struct {
	incoming *mailbox[net.Conn]
	pending  []net.Conn
	closed   chan struct{}
}

func newQueueListener() *queueListener {
	return &queueListener{incoming: newMailbox[net.Conn](), closed: make(chan struct{})}
}

func (l *queueListener) Accept() (net.Conn, error) {
	for len(l.pending) == 0 {
		select {
		case <-l.closed:
			return nil, net.ErrClosed
		case <-l.incoming.notEmpty:
			l.pending = l.incoming.take()
		}
	}
	c := l.pending[0]
	l.pending = l.pending[1:]
	return c, nil
}

// Close is called once, by the HTTP server.
func (l *queueListener) Close() error {
	close(l.closed)
	return nil
}

func (l *queueListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
