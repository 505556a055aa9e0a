package apiserver

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/discovery"
	"ksim/sim/api/metrics"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models /livez, /readyz, /healthz and /version (apiserver pkg/server/healthz,
// pkg/storage/storagebackend/factory/etcd3.go, v0.36): the checks in upstream's order, with a timeout and a rate limit
// on the etcd checks. The list of checks is that of a v1.36 server without the RBAC hook, which is listed only
// while it is unfinished. Leaves out: profiling; /metrics for clients inside the simulation; and the names of the
// pending informers and APIServices in the reasons of informer-sync and autoregister-completion.

// etcdProbeKey is the key that the etcd health checks read ("health" under the storage prefix, as in factory/etcd3.go
// Probe).
const etcdProbeKey = "/registry/health"

// etcdCheck is one of the server's two etcd health checks, each with its own client. It performs a linearizable read at
// most once per half of its timeout, and returns the last result in between.
type etcdCheck struct {
	name           string
	server         *Server
	client         etcdClient
	timeout        time.Duration
	nextReadAt     sim.Time // earliest time of the next read
	lastErr        error
	lastReadAt     sim.Time    // start time of the read that produced lastErr
	lastResultAt   sim.Time    // end time of that read
	assumedPassing bool        // the check is assumed to pass, so periodic callers may skip it until Resume
	failureCause   sim.EventID // trace event that caused the last failure
}

// Resume accounts for the checks that were skipped while the cluster was idle. Their number is unknown, because it depends on every
// caller, so the client's round-robin position among the etcd members is randomized.
func (c *etcdCheck) Resume() {
	now := c.server.kernel.Now()
	if now.Sub(c.lastReadAt) > 2*c.timeout {
		c.client.AdvanceRoundRobin(c.server.random.IntN(etcdMemberCountMultiple))
	}
	c.assumedPassing, c.lastReadAt = false, now
	c.lastResultAt = now
}

// etcdMemberCountMultiple is divisible by every realistic number of etcd members, so a random round-robin offset below it picks each member
// with equal probability.
const etcdMemberCountMultiple = 2520

func (c *etcdCheck) run(p *sim.Proc) error {
	now := p.Now()
	if now < c.nextReadAt {
		if c.lastErr != nil {
			p.SetCause(c.failureCause)
		}
		return c.lastErr
	}
	c.nextReadAt = now.Add(c.timeout / 2)
	_, err := c.client.Range(p, &raft.RangeRequest{Key: []byte(etcdProbeKey)}, c.timeout)
	if raft.CodeOf(err) == raft.CodeDeadlineExceeded { // The real etcd client reports a client-side timeout without gRPC's "rpc error" prefix.
		err = errors.New("context deadline exceeded")
	}
	if err != nil {
		err, c.failureCause = fmt.Errorf("error getting data from etcd: %w", err), p.Kernel().Cause()
	}
	if now >= c.lastReadAt {
		if regular := now.Sub(c.lastReadAt) <= 2*c.timeout; regular && err == nil && !c.assumedPassing {
			c.assumedPassing = true
			c.server.process.Machine().Datacenter().ResumeCheckerOnWake(c)
		}
		c.lastErr, c.lastReadAt = err, now
		c.lastResultAt = p.Now()
	}
	c.server.observableState.markChanged()
	return err
}

// postStartHooks lists the post-start hooks of v1.36 in reporting order, as recorded with kubectl get --raw
// /livez?verbose.
var postStartHooks = []string{
	"start-apiserver-admission-initializer", "generic-apiserver-start-informers", "priority-and-fairness-config-consumer",
	"priority-and-fairness-filter", "storage-object-count-tracker-hook", "start-apiextensions-informers",
	"start-apiextensions-controllers", "crd-informer-synced", "start-system-namespaces-controller",
	"peer-endpoint-reconciler-controller", "start-cluster-authentication-info-controller",
	"start-kube-apiserver-identity-lease-controller", "start-kube-apiserver-identity-lease-garbage-collector",
	"storage-readiness", "start-legacy-token-tracking-controller", "start-service-ip-repair-controllers",
	priorityClassesHookName, "priority-and-fairness-config-producer", "bootstrap-controller",
	"start-kubernetes-service-cidr-controller", "start-kube-aggregator-informers",
	"apiservice-status-local-available-controller", "apiservice-status-remote-available-controller",
	"apiservice-registration-controller", "apiservice-discovery-controller", "kube-apiserver-autoregistration",
	"apiservice-openapi-controller", "apiservice-openapiv3-controller",
}

const (
	priorityClassesHookName = "scheduling/bootstrap-system-priority-classes"
	rbacRolesHookName       = "rbac/bootstrap-roles"
	postStartHookPrefix     = "poststarthook/"
	// autoregisterCheck is the health check that is listed after the autoregistration hook but is not a hook itself.
	autoregisterCheck = "autoregister-completion"
)

// serveNonResourceURL serves non-resource URLs: discovery, metrics, /version and the health endpoints.
func (s *Server) serveNonResourceURL(call *hardware.Call, r *api.Request) {
	path, query, _ := strings.Cut(r.Path, "?")
	name, single, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	_, isMetrics := metrics.ParseQuery(path)
	document, isDiscovery := discovery.ParseDocumentPath(path)
	switch {
	case isDiscovery:
		s.serveDiscovery(call, r, document)
	case isMetrics:
		s.scope.GoInline("request", func(p *sim.Proc) { s.proxyMetrics(p, call, r) })
	case path == "/version":
		call.Reply(&api.Response{Status: 200, ContentType: "application/json", Body: s.versionJSON(), Release: s.release})
	case path == "/metrics" && r.FromRealClient:
		call.Reply(s.metrics())
	case name == "healthz" || s.release.LivezReadyz && (name == "livez" || name == "readyz"):
		s.serveHealth(call, parseHealthQuery(name, single, query))
	case r.FromRealClient && isUnmodeledPath(path):
		s.process.ReportUnmodeled("the API server does not serve "+path, "a real one serves it to authorized clients")
		call.Reply(&api.Response{Status: 501, Body: sim.Refusalf("ksim does not model %s", path).Error()})
	default:
		call.Reply(&api.Response{Status: 404, Body: "404 page not found"})
	}
}

// serveHealth answers a request to a health endpoint. Like any request, it gets a 504 after --request-timeout.
func (s *Server) serveHealth(call *hardware.Call, q healthQuery) {
	var timeout sim.Timer
	timedOut := false
	// By default the checks end much earlier, and need no timer.
	if s.options.etcdHealthTimeout+s.options.etcdReadyTimeout >= s.options.requestTimeout {
		timeout = s.scope.After(s.options.requestTimeout, "health request timeout", func() {
			timedOut = true
			call.Reply(&api.Response{Status: 504})
		})
	}
	s.scope.GoInline("health", func(p *sim.Proc) {
		response := s.runHealthChecks(p, q)
		timeout.Stop()
		if !timedOut {
			call.Reply(response)
		}
	})
}

// isUnmodeledPath reports whether path is one that a real API server serves but ksim does not model.
func isUnmodeledPath(path string) bool {
	switch path {
	case "/.well-known/openid-configuration", "/openid/v1/jwks", "/metrics/slis", "/debug/pprof":
		return true
	}
	return strings.HasPrefix(path, "/debug/pprof/") || strings.HasPrefix(path, "/debug/api_priority_and_fairness/")
}

// healthQuery is a parsed health check request.
type healthQuery struct {
	endpoint        string // one of healthz, livez or readyz
	singleCheckName string // the name of a single check, as in /livez/etcd
	verbose         bool
	excluded        []string
}

func parseHealthQuery(endpoint, single, query string) healthQuery {
	q := healthQuery{endpoint: endpoint, singleCheckName: single}
	for single == "" && query != "" { // a request for a single check ignores query parameters
		var part string
		part, query, _ = strings.Cut(query, "&")
		switch key, value, _ := strings.Cut(part, "="); key {
		case "verbose":
			q.verbose = true
		case "exclude":
			q.excluded = append(q.excluded, value)
		}
	}
	return q
}

// includes reports whether the query covers the named check.
func (q *healthQuery) includes(check string) bool {
	return (q.singleCheckName == "" || q.singleCheckName == check) && !slices.Contains(q.excluded, check)
}

// runHealthChecks runs an endpoint's checks. The etcd checks run sequentially and take two seconds each without quorum. The
// detailed text is built only when it is needed.
func (s *Server) runHealthChecks(p *sim.Proc, q healthQuery) *api.Response {
	if !s.hasHealthCheck(q.endpoint, q.singleCheckName) {
		return &api.Response{Status: 404, Body: "404 page not found\n"}
	}
	var etcd, readiness error
	if q.includes(s.etcdHealth.name) {
		etcd = s.etcdHealth.run(p)
	}
	if q.endpoint == "readyz" && q.includes(s.etcdReadiness.name) {
		readiness = s.etcdReadiness.run(p)
	}
	if etcd != nil {
		p.SetCause(s.etcdHealth.failureCause)
	}
	if etcd == nil && readiness == nil && s.allHooksFinished && !s.terminating && !q.verbose &&
		len(q.excluded) == 0 {
		return &api.Response{Status: 200, Body: "ok"}
	}
	results := s.healthCheckResults(q.endpoint, etcd, readiness)
	if q.singleCheckName != "" {
		return singleCheckResponse(results, q.singleCheckName)
	}
	var text strings.Builder
	failed, unknown := false, sets.New(q.excluded...)
	for _, check := range results {
		switch {
		case slices.Contains(q.excluded, check.name):
			unknown.Delete(check.name)
			text.WriteString("[+]" + check.name + " excluded: ok\n")
		case check.err != nil:
			failed = true
			text.WriteString("[-]" + check.name + " failed: reason withheld\n")
		default:
			text.WriteString("[+]" + check.name + " ok\n")
		}
	}
	if unknown.Len() > 0 {
		names := sets.List(unknown)
		for i := range names {
			names[i] = strconv.Quote(names[i])
		}
		text.WriteString("warn: some health checks cannot be excluded: no matches for " + strings.Join(names, ", ") + "\n")
	}
	switch {
	case failed:
		return &api.Response{Status: 500, Body: text.String() + q.endpoint + " check failed\n"}
	case !q.verbose:
		return &api.Response{Status: 200, Body: "ok"}
	}
	return &api.Response{Status: 200, Body: text.String() + q.endpoint + " check passed\n"}
}

// singleCheckResponse answers a request for one check, such as /readyz/etcd. Unlike the list of all checks, it gives the reason for
// a failure (healthz.go adaptCheckToHandler).
func singleCheckResponse(results []healthCheckResult, name string) *api.Response {
	for _, check := range results {
		if check.name == name && check.err != nil {
			return &api.Response{Status: 500, Body: "internal server error: " + check.err.Error() + "\n"}
		}
	}
	return &api.Response{Status: 200, Body: "ok"}
}

// hasHealthCheck reports whether an endpoint has the named check; "" stands for all checks. Any post-start hook is accepted, because
// their names differ between releases.
func (s *Server) hasHealthCheck(endpoint, name string) bool {
	if name == "" || strings.HasPrefix(name, postStartHookPrefix) {
		return true
	}
	return slices.ContainsFunc(s.healthCheckResults(endpoint, nil, nil), func(check healthCheckResult) bool { return check.name == name })
}

// healthCheckResult is the name and result of one health check.
type healthCheckResult struct {
	name string
	err  error
}

// healthCheckResults returns an endpoint's checks in order, given the results of the two etcd checks.
func (s *Server) healthCheckResults(endpoint string, etcd, readiness error) []healthCheckResult {
	list := []healthCheckResult{{"ping", nil}, {"log", nil}}
	if endpoint != "readyz" {
		list = append(list, healthCheckResult{"loopback-serving-certificate", nil})
	}
	list = append(list, healthCheckResult{s.etcdHealth.name, etcd})
	if endpoint == "readyz" {
		list = append(list, healthCheckResult{s.etcdReadiness.name, readiness}, healthCheckResult{"informer-sync", s.checkInformerSync()})
	}
	for _, hook := range postStartHooks {
		if hook == priorityClassesHookName && !s.rbacBootstrapped {
			list = append(list, healthCheckResult{postStartHookPrefix + rbacRolesHookName, errHookUnfinished})
		}
		list = append(list, healthCheckResult{postStartHookPrefix + hook, s.checkPostStartHook(hook)})
		if hook == "kube-apiserver-autoregistration" {
			list = append(list, healthCheckResult{autoregisterCheck, s.checkPostStartHook(autoregisterCheck)})
		}
	}
	if endpoint == "readyz" {
		var stopping error
		if s.terminating {
			stopping = errShuttingDown
		}
		list = append(list, healthCheckResult{"shutdown", stopping})
	}
	return list
}

func (s *Server) checkInformerSync() error {
	if s.unreadyCaches == 0 || s.allHooksFinished { // once synced, informers stay synced
		return nil
	}
	return fmt.Errorf("%d informers not started yet", s.unreadyCaches)
}

var (
	errEtcdNotChecked = errors.New("etcd client connection not yet established")
	errHookUnfinished = errors.New("not finished")
	errShuttingDown   = errors.New("process is shutting down")
)

func (s *Server) checkPostStartHook(hook string) error {
	if s.allHooksFinished || s.finishedPostStartHooks[hook] {
		return nil
	}
	return errHookUnfinished
}

// versionJSON returns the document served at /version.
func (s *Server) versionJSON() string {
	text := fmt.Sprintf("{\n  \"major\": \"1\",\n  \"minor\": \"%d\",\n", s.release.Minor)
	if s.release.EmulationVersions {
		text += fmt.Sprintf("  \"emulationMajor\": \"1\",\n  \"emulationMinor\": \"%d\",\n"+
			"  \"minCompatibilityMajor\": \"1\",\n  \"minCompatibilityMinor\": \"%d\",\n", s.release.Minor, s.release.Minor-1)
	}
	return text + fmt.Sprintf("  \"gitVersion\": %q,\n  \"gitCommit\": \"$Format:%%H$\",\n  \"gitTreeState\": \"\",\n"+
		"  \"buildDate\": \"1970-01-01T00:00:00Z\",\n  \"goVersion\": \"go1.26.8\",\n  \"compiler\": \"gc\",\n"+
		"  \"platform\": \"linux/amd64\"\n}", s.release.Version())
}
