// Package serve exposes a session's cluster on real TCP ports, so that real programs such as kubectl, etcdctl or an
// operator can use it.
//
// Each API server, the load balancer and each etcd member gets a port on 127.0.0.1 that requires TLS, and a client
// certificate or a token. Incoming traffic is converted to gateway.ClientMessage values, which the session records as actions.
// This package handles HTTP and credentials, writes the clients' kubeconfig, and expires watches and lists after a rewind. The rest of
// both APIs is in sim/gateway.
//
// Only the goroutine that calls Run or DeliverClientMessages accesses the session. Network goroutines communicate with
// it through unbounded queues, so a slow client never blocks the simulation.
//
// Start reading at Listen, then Server.Run.
package serve

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ksim/internal/live/session"
	"ksim/sim/gateway"
)

// Server serves a session's cluster on real ports.
type Server struct {
	ClientConfig *ClientConfigDir // the kubeconfig and certificates that clients need to connect
	Ports        []*Port
	// CallerDrivesTypedCommands means that a running typed command does not advance time at speed 0, because the caller
	// advances it.
	CallerDrivesTypedCommands bool
	// MaxUnsentBytes limits the total size of the responses that are buffered for slow clients. Listen sets it to a default.
	MaxUnsentBytes int64

	session         *session.Session
	currentRun      *session.InteractiveRun // the run that the current connections belong to
	tls             map[string]*tls.Config  // keyed by gateway.KubernetesAPI or gateway.EtcdAPI
	portKeys        *gateway.PortKeys
	http            *http.Server
	listener        *queueListener
	inbox           *mailbox[func()] // functions to run on the session's goroutine
	pacer           virtualTimePacer
	responseCount   int          // the number of response parts that the simulation has sent to clients
	unsentBytes     atomic.Int64 // the sum of the backlogs of all calls
	newestRevision  int64        // the highest etcd revision that any run has reached
	apiRewindGuard  rewindGuard
	etcdRewindGuard etcdRewindGuard
	// lastRecordedConnectionID is the highest connection number used before Listen. Those connections have no real client.
	lastRecordedConnectionID int

	lock             sync.Mutex
	connections      map[int]*connection
	lastConnectionID int // the number of the newest connection
}

// Listen opens the ports of a session and writes a kubeconfig and etcd's certificates to folder. If folder is "", it
// uses a temporary directory that Close removes. Clients are served only during calls to Run or DeliverClientMessages.
// Listen fails if a port cannot be opened or the directory cannot be written.
func Listen(f *session.Session, folder string) (*Server, error) {
	s := &Server{session: f, inbox: newMailbox[func()](), connections: map[int]*connection{}, listener: newQueueListener(),
		Ports: clusterPorts(f.Scenario.Spec), MaxUnsentBytes: maxUnsentBytes}
	for _, m := range slices.Concat(f.Scenario.ClientMessages, f.ReceivedClientMessages()) {
		s.lastConnectionID = max(s.lastConnectionID, m.Connection)
	}
	s.lastRecordedConnectionID = s.lastConnectionID
	keys, err := newTLSCredentials()
	if err != nil {
		return nil, err
	}
	s.tls = map[string]*tls.Config{gateway.EtcdAPI: keys.server, gateway.KubernetesAPI: keys.server.Clone()}
	s.tls[gateway.KubernetesAPI].ClientAuth = tls.VerifyClientCertIfGiven // Without a client certificate, checkCredentials requires a token.
	s.portKeys = &gateway.PortKeys{RootCA: keys.caCert, TokenSealKey: []byte(rand.Text())}
	s.http = &http.Server{Handler: http.HandlerFunc(serveHTTP), ConnContext: contextWithConnection,
		ErrorLog: log.New(io.Discard, "", 0)} // broken connections are expected, so do not log them
	go func() { _ = s.http.Serve(s.listener) }() // Serve returns when Close is called
	for _, p := range s.Ports {
		if err == nil {
			err = p.open(s)
		}
	}
	if err == nil {
		s.ClientConfig, err = writeClientConfigDir(folder, s.Ports, keys)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	s.DeliverClientMessages()
	s.warnAboutUnfinishedRecording()
	return s, nil
}

// warnAboutUnfinishedRecording warns if recorded clients will run alongside the real ones. A recorded client disconnects at its recorded
// time even if it has no response yet, so a small delay can cancel a write that succeeded in the saved session.
func (s *Server) warnAboutUnfinishedRecording() {
	recorded := s.session.Scenario.ClientMessages
	if len(recorded) == 0 || recorded[len(recorded)-1].At <= s.session.Now() {
		return
	}
	end := recorded[len(recorded)-1].At.Truncate(time.Millisecond) + time.Millisecond
	s.session.AddMessage(fmt.Sprintf("warning: the scenario's recorded clients run until %s, and your requests can make theirs fail. "+
		"To start after them, add @%[1]s to the scenario's name.", end))
}

// Close closes all ports and connections. It must be called from the session's goroutine.
func (s *Server) Close() {
	for _, p := range s.Ports {
		p.close()
	}
	s.resetAllConnections()
	_ = s.http.Close() // errors during shutdown are not actionable
	s.ClientConfig.release()
}

// RunOnSessionGoroutine schedules fn to run on the session's goroutine, between two events. It may be called from any goroutine.
func (s *Server) RunOnSessionGoroutine(fn func()) { s.inbox.put(fn) }

// DeliverClientMessages passes pending client messages to the session, and updates the real ports and connections to match the
// simulated ones. Call it whenever time has advanced. If the session was rewound, all connections are reset.
func (s *Server) DeliverClientMessages() {
	if s.currentRun != s.session.InteractiveRun {
		s.switchToCurrentRun()
	}
	for _, fn := range s.inbox.take() {
		fn()
	}
	s.newestRevision = max(s.newestRevision, s.session.EtcdRevision())
	for _, p := range s.Ports {
		if s.session.RefusesConnectionTo(p.Address) {
			p.close()
		} else {
			p.reopen(s)
		}
	}
	for _, simulated := range s.session.ConnectedClients().OpenConnections() {
		if c := s.findConnection(simulated.Number); c != nil && simulated.SimulatedConn != nil {
			c.setPaused(simulated.SimulatedConn.IsUnresponsive())
		}
	}
}

// switchToCurrentRun switches to the session's current run. It resets the real connections, which belong to the previous
// run, and closes the run's simulated connections, which have no real client.
func (s *Server) switchToCurrentRun() {
	first := s.currentRun == nil
	if !first {
		s.apiRewindGuard.noteRewind(s.newestRevision)
		s.etcdRewindGuard.noteRewind(s.newestRevision)
	}
	s.currentRun = s.session.InteractiveRun
	clients := s.session.ConnectedClients()
	clients.Transport = (*simulationCallbacks)(s)
	clients.ToExternalURL = s.toRealURL
	clients.PortKeys = s.portKeys
	if first {
		return
	}
	s.resetAllConnections()
	for _, c := range slices.Clone(s.session.ConnectedClients().OpenConnections()) {
		s.session.ReceiveClientMessage(&gateway.ClientMessage{Action: gateway.ActionClose, Connection: c.Number})
	}
}

// forwardToSession forwards a connection's message to the session, unless the connection belongs to an abandoned run.
func (s *Server) forwardToSession(c *connection, m *gateway.ClientMessage) {
	m.Connection = c.id
	s.RunOnSessionGoroutine(func() {
		if m.Action == gateway.ActionConnect {
			c.simulationRun = s.currentRun
		}
		// Compare the runs too: if the client has just closed the connection, resetAllConnections has not marked it as lost.
		if !c.simulatedConnLost && c.simulationRun == s.currentRun {
			s.session.ReceiveClientMessage(m)
		}
	})
}

func (s *Server) findConnection(number int) *connection {
	s.lock.Lock()
	defer s.lock.Unlock()
	return s.connections[number]
}

func (s *Server) resetAllConnections() {
	s.lock.Lock()
	all := s.connections
	s.connections = map[int]*connection{}
	s.lock.Unlock()
	for _, c := range all { // any order: each connection is reset independently
		c.simulatedConnLost = true
		c.reset()
	}
}

// mailbox is an unbounded queue between goroutines, so senders never block.
type mailbox[T any] struct {
	lock     sync.Mutex
	items    []T
	notEmpty chan struct{} // signaled after each put
}

func newMailbox[T any]() *mailbox[T] { return &mailbox[T]{notEmpty: make(chan struct{}, 1)} }

func (m *mailbox[T]) put(item T) {
	m.lock.Lock()
	m.items = append(m.items, item)
	m.lock.Unlock()
	select {
	case m.notEmpty <- struct{}{}:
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

// takeFirst removes the oldest item. ok is false if there is none.
func (m *mailbox[T]) takeFirst() (item T, ok bool) {
	m.lock.Lock()
	defer m.lock.Unlock()
	if len(m.items) == 0 {
		return item, false
	}
	item = m.items[0]
	clear(m.items[:1]) // drop the reference so that the item can be garbage collected
	m.items = m.items[1:]
	return item, true
}
