package raft

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models etcd's HTTP endpoints (server/etcdserver/api/etcdhttp, v3.6): /health, /livez and /readyz on the ports for clients and for
// metrics, and /version on the ports for clients and peers. Leaves out: /metrics, /debug, /members, /raft/probing and the JSON
// APIs, which give a notice.

// serveMetricsPort serves a request on a --listen-metrics-urls port. On all ports, requests are hardware.HTTPGet values and
// responses are *HealthResponse.
func (s *Server) serveMetricsPort(call *hardware.Call) {
	switch path := requestedPath(call); path {
	case "/version":
		call.Reply(notFoundResponse())
	case "/metrics":
		s.replyNotModeled(call, path)
	default:
		s.replyWithHealth(call)
	}
}

// serveClientPort serves an HTTP request on the client port. Like a gRPC request, it waits until the member serves clients.
func (s *Server) serveClientPort(call *hardware.Call) {
	if !s.rpcServer.memberPublished {
		s.rpcServer.waitingHTTPCalls = append(s.rpcServer.waitingHTTPCalls, call)
		return
	}
	if !s.acceptHTTPClient(call, "client", &s.config.clientTLS, s.config.ListenClientURLs) {
		return
	}
	path := requestedPath(call)
	if path == "/metrics" || strings.HasPrefix(path, "/debug/") || strings.HasPrefix(path, "/v2") || strings.HasPrefix(path, "/v3") {
		s.replyNotModeled(call, path)
		return
	}
	s.replyWithHealth(call)
}

// servePeerPort serves an HTTP request on the peer port that does not come from another member.
func (s *Server) servePeerPort(call *hardware.Call) {
	if !s.acceptHTTPClient(call, "peer", &s.config.peerTLS, s.config.ListenPeerURLs) {
		return
	}
	switch path := requestedPath(call); path {
	case "/version":
		s.replyWithHealth(call)
	case "/members", "/raft/probing":
		s.replyNotModeled(call, path)
	default:
		call.Reply(notFoundResponse())
	}
}

// acceptHTTPClient does the TLS handshake of an HTTP request on the "client" or "peer" port, and reports whether it succeeded. If not,
// the call fails with a *hardware.HandshakeError, or with hardware.ErrClosed if the client does not use TLS.
func (s *Server) acceptHTTPClient(call *hardware.Call, port string, files *TLSFiles, urls []string) bool {
	hello := &clientHello{}
	if request, ok := call.Request.(hardware.HTTPSGet); ok {
		hello.tls = request.TLSClient()
	}
	failure := s.handshake(files, urls, hello)
	if failure == nil {
		return true
	}
	s.logRejected(port, call.RemoteAddress(), hello, failure.ServerErr)
	if hello.tls == nil {
		call.Fail(hardware.ErrClosed)
	} else {
		call.Fail(failure)
	}
	return false
}

func (s *Server) replyWithHealth(call *hardware.Call) {
	s.health(requestedPathAndQuery(call), func(h *HealthResponse) { call.Reply(h) })
}

func requestedPath(call *hardware.Call) string {
	path, _, _ := strings.Cut(requestedPathAndQuery(call), "?")
	return path
}

// requestedPathAndQuery returns what an HTTP request asks for, or "" if it is not a GET.
func requestedPathAndQuery(call *hardware.Call) string {
	if request, ok := call.Request.(hardware.HTTPGet); ok {
		return request.HTTPPath()
	}
	return ""
}

func notFoundResponse() *HealthResponse { return &HealthResponse{404, "404 page not found\n"} }

func (s *Server) replyNotModeled(call *hardware.Call, path string) {
	s.process.ReportUnmodeled("etcd does not serve "+path+" over HTTP", "the real one may answer with data")
	call.Reply(notFoundResponse())
}

func (s *Server) health(path string, done func(*HealthResponse)) {
	at, query, _ := strings.Cut(path, "?")
	var values url.Values
	if query != "" {
		var err error
		if values, err = url.ParseQuery(query); err != nil {
			done(&HealthResponse{400, err.Error()})
			return
		}
	}
	switch checks := s.healthChecksForPath(at); {
	case at == "/version":
		storage := ""
		if s.config.minorVersion() >= 6 {
			storage = fmt.Sprintf(`,"storage":%q`, s.storageVersion())
		}
		done(&HealthResponse{200, fmt.Sprintf(`{"etcdserver":%q,"etcdcluster":%q%s}`, s.config.Version,
			cmp.Or(s.cluster.version, "not_decided"), storage)})
	case at == "/health":
		s.legacyHealth(values, done)
	case checks != nil:
		(&healthEvaluation{server: s, path: at, query: values, checks: checks, done: done}).runRemainingChecks()
	default:
		done(notFoundResponse())
	}
}

// healthChecksForPath returns the checks for /livez or /readyz, or the single check named by a subpath. It returns nil for any
// other path.
func (s *Server) healthChecksForPath(path string) (checks []healthCheck) {
	endpoint, name, one := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	switch {
	case s.hasLivez && endpoint == "livez":
		checks = livezChecks[:]
	case s.hasLivez && endpoint == "readyz":
		checks = readyzChecks[:]
	}
	if !one {
		return checks
	}
	if i := slices.IndexFunc(checks, func(c healthCheck) bool { return c.name == name }); i >= 0 {
		return checks[i : i+1]
	}
	return nil
}

// hasLivez reports whether an etcd version has /livez and /readyz, which were added in 3.4.29 and 3.5.11.
func hasLivez(version string) bool { return versionHasBackport(version, 29, 11) }

// versionHasBackport reports whether an etcd version includes a change that was released in 3.4.patch4 and 3.5.patch5.
func versionHasBackport(version string, patch4, patch5 int) bool {
	return versionAtLeast(version, 4, patch4) && (versionAtLeast(version, 5, patch5) || !versionAtLeast(version, 5, 0))
}

// versionAtLeast reports whether an etcd version is 3.minor.patch or later.
func versionAtLeast(version string, minor, patch int) bool {
	var major, n, p int
	if found, _ := fmt.Sscanf(version, "%d.%d.%d", &major, &n, &p); found != 3 {
		return true
	}
	return n > minor || n == minor && p >= patch
}

// legacyHealth serves /health. It checks for alarms, checks for a leader unless the request is serializable, and
// performs a read.
func (s *Server) legacyHealth(query url.Values, done func(*HealthResponse)) {
	for _, a := range s.alarms {
		if !slices.Contains(query["exclude"], a.Alarm.String()) {
			s.kernel.SetCause(s.alarmCause)
			done(unhealthyResponse("ALARM " + a.Alarm.String()))
			return
		}
	}
	serializable := query.Get("serializable") == "true"
	if s.lead == 0 && !serializable {
		s.kernel.SetCause(s.leaderLostEvent)
		done(unhealthyResponse("RAFT NO LEADER"))
		return
	}
	r := &healthEvaluation{server: s, checks: livezChecks[:], done: done}
	if !serializable {
		r.checks = legacyHealthChecks[:]
	}
	r.runRemainingChecks()
}

func unhealthyResponse(reason string) *HealthResponse {
	return &HealthResponse{503, fmt.Sprintf(`{"health":"false","reason":%q}`, reason) + "\n"}
}

// healthCheck is one named check of a health endpoint. run must call r.recordResult exactly once, possibly later.
type healthCheck struct {
	name string
	run  func(r *healthEvaluation)
}

var (
	livezChecks        = [...]healthCheck{{"serializable_read", (*healthEvaluation).checkSerializableRead}}
	legacyHealthChecks = [...]healthCheck{{"linearizable_read", (*healthEvaluation).checkLinearizableRead}}
	readyzChecks       = [...]healthCheck{
		{"data_corruption", func(r *healthEvaluation) { r.recordResult(r.server.corruptionError()) }},
		livezChecks[0],
		legacyHealthChecks[0],
		{"non_learner", func(r *healthEvaluation) { r.recordResult(r.server.errIfLearner()) }},
	}
)

func (s *Server) corruptionError() error {
	if s.hasAlarm(AlarmCorrupt) {
		return fmt.Errorf("alarm activated: CORRUPT")
	}
	return nil
}

func (s *Server) errIfLearner() error {
	if s.isLearner() {
		return fmt.Errorf("not supported for learner")
	}
	return nil
}

// healthEvaluation is a health request in progress. Its checks run in sequence.
type healthEvaluation struct {
	server            *Server
	path              string // the request path; "" for /health, which has its own response format
	query             url.Values
	checks            []healthCheck
	results           [4]error  // one result per check; /readyz has the most checks
	currentCheckIndex int       // index of the check that is running
	readTimeout       sim.Timer // timeout for the linearizable read
	done              func(*HealthResponse)
}

// runRemainingChecks runs the remaining checks and sends the response after the last one.
func (e *healthEvaluation) runRemainingChecks() {
	for e.currentCheckIndex < len(e.checks) && slices.Contains(e.query["exclude"], e.checks[e.currentCheckIndex].name) {
		e.currentCheckIndex++
	}
	if e.currentCheckIndex == len(e.checks) {
		e.done(e.response())
		return
	}
	e.checks[e.currentCheckIndex].run(e)
}

func (e *healthEvaluation) recordResult(err error) {
	e.results[e.currentCheckIndex] = err
	e.currentCheckIndex++
	e.runRemainingChecks()
}

// checkSerializableRead simulates a read from the database, which waits while the database is being committed or defragmented. The wait
// has no timeout, because etcd is blocked on a lock.
func (e *healthEvaluation) checkSerializableRead() {
	if s := e.server; s.backendBlocked {
		s.watches.blockedReads = append(s.watches.blockedReads, func() { e.recordResult(nil) })
		return
	}
	e.recordResult(nil)
}

// checkLinearizableRead waits for a linearizable read.
func (e *healthEvaluation) checkLinearizableRead() {
	e.readTimeout = e.server.scope.ScheduleRunnerAfter(e.server.config.requestTimeout(), "health", e)
	e.server.linearizableReads.enqueue(e)
}

// Run handles the timeout of the linearizable read.
func (e *healthEvaluation) Run() {
	s := e.server
	s.kernel.SetCause(s.stallCause(s.kernel.Now().Add(-s.config.requestTimeout())))
	e.recordResult(sim.ErrTimeout)
}

// onReadReady handles the result of the linearizable read, which may arrive after the timeout.
func (e *healthEvaluation) onReadReady(err error) {
	if !e.readTimeout.Pending() {
		return
	}
	e.readTimeout.Stop()
	if err != nil {
		e.recordResult(err)
		return
	}
	e.checkSerializableRead()
}

// response formats the check results as an HTTP response.
func (e *healthEvaluation) response() *HealthResponse {
	failed := slices.ContainsFunc(e.results[:], func(err error) bool { return err != nil })
	if e.path == "" {
		if failed {
			return unhealthyResponse("RANGE ERROR:" + e.results[0].Error())
		}
		return &HealthResponse{200, `{"health":"true","reason":""}`}
	}
	_, verbose := e.query["verbose"]
	if !failed && !verbose {
		return &HealthResponse{200, "ok\n"}
	}
	var text strings.Builder
	for i, check := range e.checks {
		switch err := e.results[i]; {
		case slices.Contains(e.query["exclude"], check.name):
		case err != nil:
			fmt.Fprintf(&text, "[-]%s failed: %s\n", check.name, err)
		default:
			fmt.Fprintf(&text, "[+]%s ok\n", check.name)
		}
	}
	if failed {
		return &HealthResponse{503, text.String() + "\n"}
	}
	return &HealthResponse{200, text.String() + "ok\n"}
}
