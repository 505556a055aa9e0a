// Package serve opens real ports for a session, so that real programs can use its cluster: kubectl, etcdctl, an
// operator.
//
// Each API server, the balancer and each etcd member has a port on 127.0.0.1, with TLS and a client certificate. What
// arrives there becomes an gateway.Message, and the session receives it as an act. This package knows HTTP, but neither
// the API of Kubernetes nor that of etcd: these are in sim/gateway.
//
// What always holds: only one goroutine touches the session, the one that calls Run or Deliver. The goroutines of the
// network talk to it through mailboxes, so a slow client never holds up the simulation.
//
// Start reading at Listen, then Server.Run.
package serve

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"slices"
	"sync"

	"ksim/internal/live/session"
	"ksim/sim/gateway"
)

// Server has the ports of a session.
type Server struct {
	Folder *Folder // has what clients need to connect
	Ports  []*Port
	// Patient says that a typed command does not make time pass at speed 0: the caller does that.
	Patient bool

	session *session.Session
	run     *session.Run // that the connections belong to
	tls     *tls.Config
	http    *http.Server
	dialled *handover
	inbox   *mailbox[func()] // what the goroutine of the session is to do
	clock   clock
	answers int // how often the simulation has told a client something

	lock        sync.Mutex
	connections map[int]*connection
	last        int // the number of the newest connection
}

// Listen opens the ports of a session, and writes a kubeconfig and etcd's certificates into a folder; "" is a temporary
// one, which Close removes. Clients get answers while somebody calls Run or Deliver. Errors: no port can be opened, or
// the folder cannot be written.
func Listen(f *session.Session, folder string) (*Server, error) {
	s := &Server{session: f, inbox: newMailbox[func()](), connections: map[int]*connection{}, dialled: newHandover(),
		Ports: portsOf(f.Scenario.Spec)}
	for _, m := range slices.Concat(f.Scenario.Messages, f.Received()) {
		s.last = max(s.last, m.Connection)
	}
	keys, err := newKeys()
	if err != nil {
		return nil, err
	}
	s.tls = keys.server
	s.http = &http.Server{Handler: http.HandlerFunc(serveHTTP), ConnContext: withConnection,
		ErrorLog: log.New(io.Discard, "", 0)} // broken connections are what a session is about
	go func() { _ = s.http.Serve(s.dialled) }() // it ends with Close
	for _, p := range s.Ports {
		if err == nil {
			err = p.open(s)
		}
	}
	if err == nil {
		s.Folder, err = writeFolder(folder, s.Ports, keys)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	s.Deliver()
	return s, nil
}

// Close closes all ports and connections. Call it from the goroutine of the session.
func (s *Server) Close() {
	for _, p := range s.Ports {
		p.close()
	}
	s.resetAll()
	_ = s.http.Close() // nobody can do anything about it
	s.Folder.remove()
}

// Do runs a function on the goroutine of the session, between two events. Any goroutine may call Do.
func (s *Server) Do(fn func()) { s.inbox.put(fn) }

// Deliver gives the session what clients have done since the last call, and makes the ports and connections behave as
// the simulated ones do now. Call it whenever time has passed. If the session has gone back in time, all connections
// are reset.
func (s *Server) Deliver() {
	if s.run != s.session.Run {
		s.adopt()
	}
	for _, fn := range s.inbox.take() {
		fn()
	}
	for _, p := range s.Ports {
		if s.session.Refuses(p.Address) {
			p.close()
		} else {
			_ = p.open(s) // if another program has taken the port meanwhile, the next call tries again
		}
	}
	for _, simulated := range s.session.Clients().Open() {
		if c := s.find(simulated.Number); c != nil && simulated.Conn != nil {
			c.hold(simulated.Conn.Silent())
		}
	}
}

// adopt switches to the session's current run. It resets the real connections, which belong to the previous run, and
// closes the run's simulated connections, which have no real client.
func (s *Server) adopt() {
	first := s.run == nil
	s.run = s.session.Run
	s.session.Clients().Peer, s.session.Clients().RealURL = (*peer)(s), s.realURL
	if first {
		return
	}
	s.resetAll()
	for _, c := range slices.Clone(s.session.Clients().Open()) {
		s.session.Receive(&gateway.Message{Does: gateway.Close, Connection: c.Number})
	}
}

// send passes a message of a connection on to the session, unless the connection belongs to a run that was left.
func (s *Server) send(c *connection, m *gateway.Message) {
	m.Connection = c.number
	s.Do(func() {
		if m.Does == gateway.Connect {
			c.run = s.run
		}
		if !c.lost && c.run == s.run { // resetAll misses a connection that its client has just closed
			s.session.Receive(m)
		}
	})
}

func (s *Server) find(number int) *connection {
	s.lock.Lock()
	defer s.lock.Unlock()
	return s.connections[number]
}

func (s *Server) resetAll() {
	s.lock.Lock()
	all := s.connections
	s.connections = map[int]*connection{}
	s.lock.Unlock()
	for _, c := range all { // any order: they are independent
		c.lost = true
		c.reset()
	}
}

// mailbox is a queue between goroutines whose sender never waits.
type mailbox[T any] struct {
	lock   sync.Mutex
	items  []T
	filled chan struct{} // has a value after put
}

func newMailbox[T any]() *mailbox[T] { return &mailbox[T]{filled: make(chan struct{}, 1)} }

func (m *mailbox[T]) put(item T) {
	m.lock.Lock()
	m.items = append(m.items, item)
	m.lock.Unlock()
	select {
	case m.filled <- struct{}{}:
	default:
	}
}

func (m *mailbox[T]) take() []T {
	m.lock.Lock()
	defer m.lock.Unlock()
	items := m.items
	m.items = nil
	return items
}
