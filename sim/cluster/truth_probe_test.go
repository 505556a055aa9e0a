package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

const (
	probeInterval = 200 * time.Millisecond
	probeTimeout  = 10 * time.Second
)

// apiProber sends requests repeatedly, like the clients in the recordings. The W (write), R (read) and C (cached read)
// probes use a new connection for each request and do not wait for responses. WK and RK send requests sequentially on a
// persistent connection. D probes query one machine directly.
type apiProber struct {
	testRig  *testRig
	name     string
	addr     string
	conn     *hardware.Transport
	request  func() *api.Request
	attempts []requestAttempt
}

// requestAttempt is one request sent by a probe.
type requestAttempt struct {
	began, ended sim.Time
	err          error
}

// startProbes starts all probes and watchers.
func (r *testRig) startProbes() {
	mustCreate(r.t, r.Cluster, newTestConfigMap("probe"), newTestConfigMap("idle"))
	r.proberProcess = r.Machine(spec.AdminMachineName).StartProcess("probe", func(*hardware.Process) {})
	server := spec.BalancerName + ":6443"
	// Connect one at a time, so that each of the three persistent connections lands on a different server.
	for _, name := range []string{"WK", "RK", "WB", "WI"} {
		for i := range 3 {
			full := fmt.Sprintf("%s%d", name, i+1)
			if strings.HasSuffix(name, "K") {
				r.newProbe(full, server).runClosedLoop()
			} else {
				(&watchProber{testRig: r, name: full}).connect()
			}
			r.advanceAndObserve(20 * time.Millisecond)
		}
	}
	for _, name := range []string{"W", "R", "C"} {
		r.newProbe(name, server).runOpenLoop()
	}
	for _, h := range r.hosts {
		if h.HasRole(spec.RoleControlPlane) {
			for _, path := range []string{"livez", "readyz"} {
				p := r.newProbe(path+" "+h.Name, h.Name+":6443")
				p.request = func() *api.Request { return &api.Request{Verb: api.Get, Path: "/" + path} }
				p.pollSingleServer()
			}
		}
	}
	r.advanceAndObserve(10*time.Second + 70*time.Millisecond) // the offset makes the fault fall between two probe requests
}

// stopProbes stops all probes and watchers.
func (r *testRig) stopProbes() { r.proberProcess.Signal(hardware.SIGKILL) }

func newTestConfigMap(name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{Name: name, Namespace: "default"}
}

func (r *testRig) newProbe(name, addr string) *apiProber {
	p := &apiProber{testRig: r, name: name, addr: addr}
	read := api.Request{Verb: api.Get, Resource: api.ConfigMaps, Namespace: "default", Name: "probe"}
	switch name[0] {
	case 'W':
		n := 0
		p.request = func() *api.Request {
			n++
			return &api.Request{Verb: api.Patch, Resource: api.ConfigMaps, Namespace: "default", Name: "probe",
				Patch:     []byte(fmt.Sprintf(`{"data":{"%s":"%d"}}`, name, n)),
				PatchType: types.MergePatchType}
		}
	case 'C':
		read.ResourceVersion = "0"
		fallthrough
	default:
		p.request = func() *api.Request { r := read; return &r }
	}
	r.probes = append(r.probes, p)
	return p
}

func (p *apiProber) send(t *hardware.Transport, done func(error)) {
	request := p.request()
	request.User = "kubernetes-admin"
	request.UserAgent = "probe"
	request.Timeout = probeTimeout
	began := p.testRig.kernel.Now()
	t.Start(p.addr, request, probeTimeout, func(resp any, err error) {
		one := requestAttempt{began: began, ended: p.testRig.kernel.Now(), err: err}
		if answer, ok := resp.(*api.Response); ok && answer.Status >= 400 {
			one.err = fmt.Errorf("HTTP %d %s", answer.Status, answer.Body)
		}
		p.attempts = append(p.attempts, one)
		done(one.err)
	})
}

// runOpenLoop sends requests at a fixed rate, each on a new connection.
func (p *apiProber) runOpenLoop() {
	p.testRig.proberProcess.Scope().After(probeInterval, p.name, p.runOpenLoop)
	t := hardware.NewTransport(p.testRig.proberProcess, hardware.TransportConfig{})
	p.send(t, func(error) { t.Close() })
}

// runClosedLoop sends each request after the previous response, reusing the connection until it fails.
func (p *apiProber) runClosedLoop() {
	if p.conn == nil {
		p.conn = hardware.NewTransport(p.testRig.proberProcess, hardware.TransportConfig{})
	}
	began := p.testRig.kernel.Now()
	p.send(p.conn, func(err error) {
		var status apierrors.APIStatus
		if err != nil && !asAPIStatus(err, &status) {
			p.conn.Close()
			p.conn = nil
		}
		p.testRig.proberProcess.Scope().After(max(0, probeInterval-p.testRig.kernel.Now().Sub(began)), p.name, p.runClosedLoop)
	})
}

// pollSingleServer queries one machine half a second after each response and records changes in the result.
func (p *apiProber) pollSingleServer() {
	t := hardware.NewTransport(p.testRig.proberProcess, hardware.TransportConfig{})
	began := p.testRig.now()
	p.send(t, func(err error) {
		t.Close()
		text := "ok"
		if err != nil {
			text, _, _ = strings.Cut(err.Error(), "\n")
		}
		if who := "D " + p.name; p.testRig.lastStateBySubject[who] != text {
			p.testRig.lastStateBySubject[who] = text
			p.testRig.observations = append(p.testRig.observations, observation{began, who, text})
		}
		p.testRig.proberProcess.Scope().After(500*time.Millisecond, p.name, p.pollSingleServer)
	})
}

func asAPIStatus(err error, status *apierrors.APIStatus) bool {
	s, ok := err.(apierrors.APIStatus) //nolint:errorlint // the transport returns the server's own
	*status = s
	return ok
}

// failedBetween returns the failed requests that started in the given interval.
func (p *apiProber) failedBetween(from, to float64) []requestAttempt {
	var all []requestAttempt
	for _, one := range p.attempts {
		if one.err != nil && p.testRig.sinceFault(one.began) >= from && p.testRig.sinceFault(one.began) < to {
			all = append(all, one)
		}
	}
	return all
}

// countSlowerThan counts the successful requests that took longer than the given number of seconds.
func (p *apiProber) countSlowerThan(seconds float64) int {
	n := 0
	for _, one := range p.attempts {
		if one.err == nil && one.ended.Sub(one.began).Seconds() > seconds {
			n++
		}
	}
	return n
}

// maxLatency returns the duration of the slowest successful request, in seconds.
func (p *apiProber) maxLatency() (longest float64) {
	for _, one := range p.attempts {
		if one.err == nil {
			longest = max(longest, one.ended.Sub(one.began).Seconds())
		}
	}
	return longest
}

// countSuccesses counts the named probe's successful responses in an interval.
func (r *testRig) countSuccesses(name string, from, to float64) (n int) {
	for _, one := range r.probeNamed(name).attempts {
		if at := r.sinceFault(one.ended); one.err == nil && at >= from && at < to {
			n++
		}
	}
	return n
}

// lastFailure returns the start time of the named probes' last failed request.
func (r *testRig) lastFailure(names ...string) (last float64) {
	for _, name := range names {
		for _, one := range r.probeNamed(name).failedBetween(-1, 1e6) {
			last = max(last, r.sinceFault(one.began))
		}
	}
	return last
}

// longestGap returns the length and start of the longest period without a success that overlaps the given interval.
func (p *apiProber) longestGap(from, to float64) (length, began float64) {
	var good []float64
	for _, one := range p.attempts {
		if one.err == nil {
			good = append(good, p.testRig.sinceFault(one.ended))
		}
	}
	slices.Sort(good)
	for i := 1; i < len(good); i++ {
		if d := good[i] - good[i-1]; d > length && good[i] >= from && good[i-1] <= to {
			length, began = d, good[i-1]
		}
	}
	return length, began
}

func (p *apiProber) summary() string {
	texts := map[string]int{}
	first := 0.0
	last := 0.0
	n := 0
	for _, one := range p.attempts {
		if one.err != nil {
			if n == 0 {
				first = p.testRig.sinceFault(one.began)
			}
			n++
			last = p.testRig.sinceFault(one.began)
			text, _, _ := strings.Cut(one.err.Error(), "\n")
			texts[text]++
		}
	}
	gap, at := p.longestGap(-10, 1e6)
	return fmt.Sprintf("%s: %d tries, %d failed %.2f..%.2f, gap %.2f at %.2f, %d slow, %v", p.name, len(p.attempts), n,
		first, last, gap, at, p.countSlowerThan(0.9), texts)
}

// watchProber keeps a watch open, on either a frequently written object or an idle one.
type watchProber struct {
	testRig       *testRig
	name          string
	lastEventTime sim.Time
}

func (w *watchProber) connect() {
	name, r := "probe", w.testRig
	if strings.HasPrefix(w.name, "WI") {
		name = "idle"
	}
	t := hardware.NewTransport(r.proberProcess, hardware.TransportConfig{})
	up := false
	request := &api.Request{Verb: api.Watch, Resource: api.ConfigMaps, Namespace: "default", ResourceVersion: "0",
		FieldSelector: fields.OneTermEqualSelector("metadata.name", name), User: "kubernetes-admin", UserAgent: "probe"}
	t.Stream(spec.BalancerName+":6443", request, func(any) {
		now := r.kernel.Now()
		if !up {
			up, w.lastEventTime = true, now
			r.recordChange("watch "+w.name, "up")
		}
		if gap := now.Sub(w.lastEventTime); name == "probe" && gap > time.Second {
			text := fmt.Sprintf("gap %.2f", gap.Seconds())
			r.observations = append(r.observations, observation{r.sinceFault(w.lastEventTime), "watch " + w.name, text})
		}
		w.lastEventTime = now
	}, func(err error) {
		if up {
			r.recordChange("watch "+w.name, "break "+fmt.Sprint(err))
		}
		t.Close()
		r.proberProcess.Scope().After(100*time.Millisecond, w.name, w.connect)
	})
}

// probeNamed returns the probe with the given name.
func (r *testRig) probeNamed(name string) *apiProber {
	for _, p := range r.probes {
		if p.name == name {
			return p
		}
	}
	r.t.Fatalf("no probe %s", name)
	return nil
}
