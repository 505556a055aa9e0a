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
// on the etcd checks. The list of checks is that of a v1.36 server without the RBAC hook, which readiness waits for
// without listing it. Leaves out: profiling, and /metrics for clients inside the simulation.

// etcdProbeKey is the key that the etcd health checks read ("health" under the storage prefix, as in factory/etcd3.go
// Probe).
const etcdProbeKey = "/registry/health"

// etcdCheck is one of the server's two etcd health checks, each with its own client. It performs a linearizable read at
// most once per half of its timeout, and returns the last result in between.
type etcdCheck struct {
	name       string
	server     *Server
	client     etcdClient
	timeout    time.Duration
	nextReadAt sim.Time // earliest time of the next read
	lastErr    error
	lastAt     sim.Time    // start time of the read that produced lastErr
	quiescent  bool        // the check is assumed to pass, so periodic callers may skip it until Resume
	cause      sim.EventID // trace event that caused the last failure
}

// Resume accounts for the checks that were skipped while the cluster was idle. Their number depends on all callers, so
// the client's round-robin position among the etcd members is randomized.
func (c *etcdCheck) Resume() {
	now := c.server.kernel.Now()
	if now.Sub(c.lastAt) > 2*c.timeout {
		c.client.Turn(c.server.random.IntN(memberCountLCM))
	}
	c.quiescent, c.lastAt = false, now
}

// memberCountLCM is divisible by every realistic number of etcd members.
const memberCountLCM = 2520

func (c *etcdCheck) run(p *sim.Proc) error {
	now := p.Now()
	if now < c.nextReadAt {
		if c.lastErr != nil {
			p.Because(c.cause)
		}
		return c.lastErr
	}
	c.nextReadAt = now.Add(c.timeout / 2)
	_, err := c.client.Range(p, &raft.RangeRequest{Key: []byte(etcdProbeKey)}, c.timeout)
	if err != nil {
		err, c.cause = fmt.Errorf("error getting data from etcd: %w", err), p.Kernel().Cause()
	}
	if now >= c.lastAt {
		if regular := now.Sub(c.lastAt) <= 2*c.timeout; regular && err == nil && !c.quiescent {
			c.quiescent = true
			c.server.process.Machine().Datacenter().OnWake(c)
		}
		c.lastErr, c.lastAt = err, now
	}
	c.server.view.markChanged()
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
	hookPriorityClasses, "priority-and-fairness-config-producer", "bootstrap-controller",
	"start-kubernetes-service-cidr-controller", "start-kube-aggregator-informers",
	"apiservice-status-local-available-controller", "apiservice-status-remote-available-controller",
	"apiservice-registration-controller", "apiservice-discovery-controller", "kube-apiserver-autoregistration",
	"apiservice-openapi-controller", "apiservice-openapiv3-controller",
}

const (
	hookPriorityClasses = "scheduling/bootstrap-system-priority-classes"
	hookRoles           = "rbac/bootstrap-roles"
	hookPrefix          = "poststarthook/"
	// autoregisterCheck is the health check that is listed after the autoregistration hook but is not a hook itself.
	autoregisterCheck = "autoregister-completion"
)

// handlePath serves non-resource URLs: discovery, metrics, /version and the health endpoints.
func (s *Server) handlePath(call *hardware.Call, r *api.Request) {
	path, query, _ := strings.Cut(r.Path, "?")
	name, single, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	_, isMetrics := metrics.Parse(path)
	document, isDiscovery := discovery.Parse(path)
	switch {
	case isDiscovery:
		s.serveDiscovery(call, r, document)
	case isMetrics:
		s.scope.GoInline("request", func(p *sim.Proc) { s.proxyMetrics(p, call, r) })
	case path == "/version":
		call.Reply(&api.Response{Status: 200, ContentType: "application/json", Body: s.versionJSON(), Release: s.release})
	case path == "/metrics" && r.External:
		call.Reply(s.metrics())
	case name == "healthz" || s.release.LivezReadyz && (name == "livez" || name == "readyz"):
		s.scope.GoInline("health", func(p *sim.Proc) { call.Reply(s.health(p, parseHealthQuery(name, single, query))) })
	default:
		call.Reply(&api.Response{Status: 404, Body: "404 page not found"})
	}
}

// healthQuery is a parsed health check request.
type healthQuery struct {
	endpoint string // one of healthz, livez or readyz
	single   string // the name of a single check, as in /livez/etcd
	verbose  bool
	excluded []string
}

func parseHealthQuery(endpoint, single, query string) healthQuery {
	q := healthQuery{endpoint: endpoint, single: single}
	for query != "" {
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
	return (q.single == "" || q.single == check) && !slices.Contains(q.excluded, check)
}

// health runs an endpoint's checks. The etcd checks run sequentially and take two seconds each without quorum. The
// detailed text is built only when it is needed.
func (s *Server) health(p *sim.Proc, q healthQuery) *api.Response {
	var etcd, readiness error
	if q.includes(s.etcdHealth.name) {
		etcd = s.etcdHealth.run(p)
	}
	if q.endpoint == "readyz" && q.includes(s.etcdReadiness.name) {
		readiness = s.etcdReadiness.run(p)
	}
	if etcd != nil {
		p.Because(s.etcdHealth.cause)
	}
	if etcd == nil && readiness == nil && s.hooksDone && !s.terminating && !q.verbose &&
		len(q.excluded) == 0 {
		return &api.Response{Status: 200, Body: "ok"}
	}
	var text strings.Builder
	failed, unknown := false, sets.New(q.excluded...)
	for _, check := range s.checkResults(q.endpoint, etcd, readiness) {
		switch {
		case q.single != "" && check.name != q.single:
			continue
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

// checkResult is the name and result of one health check.
type checkResult struct {
	name string
	err  error
}

// checkResults returns an endpoint's checks in order, given the results of the two etcd checks.
func (s *Server) checkResults(endpoint string, etcd, readiness error) []checkResult {
	list := []checkResult{{"ping", nil}, {"log", nil}}
	if endpoint != "readyz" {
		list = append(list, checkResult{"loopback-serving-certificate", nil})
	}
	list = append(list, checkResult{s.etcdHealth.name, etcd})
	if endpoint == "readyz" {
		list = append(list, checkResult{s.etcdReadiness.name, readiness}, checkResult{"informer-sync", s.informerSync()})
	}
	for _, hook := range postStartHooks {
		if hook == hookPriorityClasses && endpoint == "readyz" && !s.rbacBootstrapped {
			list = append(list, checkResult{hookPrefix + hookRoles, errUnfinished})
		}
		list = append(list, checkResult{hookPrefix + hook, s.hookState(hook)})
		if hook == "kube-apiserver-autoregistration" {
			list = append(list, checkResult{autoregisterCheck, s.hookState(hook)})
		}
	}
	if endpoint == "readyz" {
		var stopping error
		if s.terminating {
			stopping = errTerminating
		}
		list = append(list, checkResult{"shutdown", stopping})
	}
	return list
}

func (s *Server) informerSync() error {
	if s.unreadyCaches == 0 || s.hooksDone { // once synced, informers stay synced
		return nil
	}
	return fmt.Errorf("%d informers not started yet", s.unreadyCaches)
}

var (
	errUnfinished  = errors.New("not finished")
	errTerminating = errors.New("process is shutting down")
)

func (s *Server) hookState(hook string) error {
	if s.hooksDone || s.doneHooks[hook] {
		return nil
	}
	return errUnfinished
}

// versionJSON returns the document served at /version.
func (s *Server) versionJSON() string {
	text := fmt.Sprintf("{\n  \"major\": \"1\",\n  \"minor\": \"%d\",\n", s.release.Minor)
	if s.release.Minor >= 33 { // KEP-4330: compatibility versions are reported since v1.33
		text += fmt.Sprintf("  \"emulationMajor\": \"1\",\n  \"emulationMinor\": \"%d\",\n"+
			"  \"minCompatibilityMajor\": \"1\",\n  \"minCompatibilityMinor\": \"%d\",\n", s.release.Minor, s.release.Minor-1)
	}
	return text + fmt.Sprintf("  \"gitVersion\": %q,\n  \"gitCommit\": \"$Format:%%H$\",\n  \"gitTreeState\": \"\",\n"+
		"  \"buildDate\": \"1970-01-01T00:00:00Z\",\n  \"goVersion\": \"go1.26.8\",\n  \"compiler\": \"gc\",\n"+
		"  \"platform\": \"linux/amd64\"\n}", s.release.Version())
}
