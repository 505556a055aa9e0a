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

// Port is the real port of a simulated address. It is closed while the simulated one refuses connections.
type Port struct {
	gateway.Port
	Real     string // 127.0.0.1:41234
	listener net.Listener
}

// portsOf lists the ports of a cluster. The first is the one that administrators use.
func portsOf(c *spec.Cluster) (ports []*Port) {
	for _, p := range gateway.PortsOf(c) {
		ports = append(ports, &Port{Port: p})
	}
	return ports
}

// URL returns where real clients reach the port.
func (p *Port) URL() string { return "https://" + p.Real }

// realURL returns the URL of the real port for a simulated URL, which may name a machine or its address. It returns the
// simulated URL if that has no port.
func (s *Server) realURL(simulated string) string {
	for _, p := range s.Ports {
		if s.session.SameAddress(p.Address, simulated) {
			return p.URL()
		}
	}
	return simulated
}

// open listens, at the same port as before.
func (p *Port) open(s *Server) error {
	if p.listener != nil {
		return nil
	}
	listener, err := net.Listen("tcp", cmp.Or(p.Real, "127.0.0.1:0"))
	if err != nil {
		return fmt.Errorf("no port for %s: %w", p.Address, err)
	}
	if p.listener = listener; p.Real == "" {
		p.Real = listener.Addr().String()
	}
	go func() {
		for {
			socket, err := listener.Accept()
			switch {
			case errors.Is(err, net.ErrClosed):
				return
			case err != nil: // too many open files
				time.Sleep(100 * time.Millisecond)
			default:
				s.connect(p, socket.(*net.TCPConn))
			}
		}
	}()
	return nil
}

func (p *Port) close() {
	if p.listener != nil {
		_ = p.listener.Close() // it is open
		p.listener = nil
	}
}

// handover is the listener of the HTTP server. It gets a connection when the simulated one has been made.
type handover struct {
	next   *mailbox[net.Conn]
	taken  []net.Conn
	closed chan struct{}
}

func newHandover() *handover {
	return &handover{next: newMailbox[net.Conn](), closed: make(chan struct{})}
}

func (h *handover) Accept() (net.Conn, error) {
	for len(h.taken) == 0 {
		select {
		case <-h.closed:
			return nil, net.ErrClosed
		case <-h.next.filled:
			h.taken = h.next.take()
		}
	}
	c := h.taken[0]
	h.taken = h.taken[1:]
	return c, nil
}

// Close is called once, by the HTTP server.
func (h *handover) Close() error {
	close(h.closed)
	return nil
}

func (h *handover) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
