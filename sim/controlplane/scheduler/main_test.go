package scheduler

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/internal/fakeapi"
	"ksim/sim/hardware"
)

// processFixture is a test datacenter with one API server and machines that run kube-scheduler as a process.
type processFixture struct {
	*fixture
	datacenter       *hardware.Datacenter
	apiServerProcess *hardware.Process
}

func newProcessFixture(t *testing.T, seed uint64, schedulers ...string) *processFixture {
	k := sim.New(seed)
	t.Cleanup(k.Close)
	c := &processFixture{fixture: &fixture{t: t, kernel: k, server: fakeapi.New(k)},
		datacenter: hardware.New(k, hardware.NetworkConfig{Latency: time.Millisecond})}
	lb := c.datacenter.AddMachine(hardware.MachineSpec{Name: "lb-1"})
	lb.PowerOn()
	c.apiServerProcess = lb.StartProcess("kube-apiserver", c.serveFakeAPI)
	for _, name := range schedulers {
		m := c.datacenter.AddMachine(hardware.MachineSpec{Name: name})
		m.PowerOn()
		m.Disk().WriteFileSync("/etc/kubernetes/scheduler.conf",
			controlplane.Kubeconfig("https://lb-1:6443", "system:kube-scheduler"))
	}
	c.putObject(makeNode("worker-1", "a"))
	return c
}

// serveFakeAPI serves the fake API server over the simulated network.
func (f *processFixture) serveFakeAPI(p *hardware.Process) {
	client := &bindingClient{f.server.Client(p.Scope()), f.fixture}
	_, err := p.Serve(6443, func(call *hardware.Call) {
		r := call.Request.(*api.Request)
		if r.Verb == api.Watch {
			call.OnCancel(client.Watch(r, func(e api.WatchEvent) { call.Send(&e) }, func(err error) {
				if err != nil {
					call.Fail(err)
				} else {
					call.Reply(nil)
				}
			}))
			return
		}
		client.Start(r, func(resp *api.Response, err error) {
			if err != nil {
				call.Fail(err)
			} else {
				call.Reply(resp)
			}
		})
	})
	require.NoError(f.t, err)
}

func (f *processFixture) startScheduler(machine, version string, args ...string) (p *hardware.Process, ended *hardware.ExitStatus) {
	argv := append([]string{"--kubeconfig=/etc/kubernetes/scheduler.conf", "--leader-elect=true"}, args...)
	p = f.datacenter.Machine(machine).StartProcess("kube-scheduler", func(p *hardware.Process) { Main(p, argv, version, nil) })
	ended = &hardware.ExitStatus{Code: -100}
	p.Wait(f.kernel.Root(), func(s hardware.ExitStatus) { *ended = s })
	return p, ended
}

func (f *processFixture) leaseHolder() string {
	lease, ok := f.server.Get(api.Leases, "kube-system", "kube-scheduler").(*coordinationv1.Lease)
	if !ok || lease.Spec.HolderIdentity == nil {
		return ""
	}
	return *lease.Spec.HolderIdentity
}

func isLeading(p *hardware.Process) bool {
	view, ok := p.ObservableState().(*ObservableState)
	return ok && view.IsLeader()
}

func TestSIGTERMReleasesLease(t *testing.T) {
	c := newProcessFixture(t, 1, "cp-1", "cp-2")
	first, ended := c.startScheduler("cp-1", "v1.36")
	c.runFor(5 * time.Second)
	second, _ := c.startScheduler("cp-2", "v1.36")
	c.runFor(10 * time.Second)
	require.True(t, isLeading(first))
	require.False(t, isLeading(second))
	first.Signal(hardware.SIGTERM)
	c.runFor(100 * time.Millisecond)
	assert.Equal(t, 0, ended.Code)
	assert.Empty(t, c.leaseHolder(), "released")
	c.runFor(4400 * time.Millisecond)
	assert.True(t, isLeading(second), "at its next look, at most 4.4 s later")
	c.putObject(makePod("web-1", 100))
	c.runFor(time.Second)
	assert.Equal(t, "worker-1", c.nodeOf("web-1"))
}

func TestSIGTERMBeforeV122KeepsTheLease(t *testing.T) {
	c := newProcessFixture(t, 1, "cp-1")
	p, ended := c.startScheduler("cp-1", "v1.21")
	c.runFor(5 * time.Second)
	p.Signal(hardware.SIGTERM)
	c.runFor(time.Second)
	assert.Equal(t, 143, ended.Code, "it does not handle the signal")
	assert.NotEmpty(t, c.leaseHolder())
}

// A second signal exits immediately (apiserver pkg/server/signal.go).
func TestSecondSIGTERMAbortsLeaseRelease(t *testing.T) {
	c := newProcessFixture(t, 1, "cp-1")
	p, ended := c.startScheduler("cp-1", "v1.36")
	c.runFor(5 * time.Second)
	c.server.ShouldHang = func(*api.Request) bool { return true }
	p.Signal(hardware.SIGTERM)
	c.runFor(time.Second)
	require.True(t, p.Alive(), "it tries to release for 5 s")
	p.Signal(hardware.SIGTERM)
	c.runFor(time.Second)
	assert.Equal(t, 1, ended.Code)
}

// Without leader election, Run returns an error after the scheduler stops (v1.36 cmd/kube-scheduler/app/server.go).
func TestSIGTERMWithoutLeaderElectionIsAnError(t *testing.T) {
	c := newProcessFixture(t, 1, "cp-1")
	p, ended := c.startScheduler("cp-1", "v1.36", "--leader-elect=false")
	c.runFor(5 * time.Second)
	require.True(t, isLeading(p))
	p.Signal(hardware.SIGTERM)
	c.runFor(time.Second)
	assert.Equal(t, hardware.ExitStatus{Code: 1, Reason: "finished without leader elect"}, *ended)
}

func TestStandbyWaitsForKilledSchedulersLeaseToExpire(t *testing.T) {
	c := newProcessFixture(t, 1, "cp-1", "cp-2")
	first, _ := c.startScheduler("cp-1", "v1.36")
	c.runFor(5 * time.Second)
	second, _ := c.startScheduler("cp-2", "v1.36")
	c.runFor(10 * time.Second)
	first.Signal(hardware.SIGKILL)
	c.putObject(makePod("web-1", 100))
	c.runFor(12 * time.Second)
	require.False(t, isLeading(second))
	require.Empty(t, c.nodeOf("web-1"))
	c.runFor(12 * time.Second)
	assert.True(t, isLeading(second))
	assert.Equal(t, "worker-1", c.nodeOf("web-1"), "what was created meanwhile is scheduled at once")
	var scheduled sim.Event
	for _, e := range c.kernel.Trace().Events() {
		if e.Reason == "Scheduled" {
			scheduled = e
		}
	}
	lead := c.kernel.Trace().Event(c.findCauseWithReason(scheduled.Seq, "LeaderElection"))
	assert.Equal(t, "cp-2", lead.Machine, "it waited for a scheduler to lead")
}

// findCauseWithReason follows the causes of a trace event back to the first one with the given reason.
func (f *processFixture) findCauseWithReason(id sim.EventID, reason string) sim.EventID {
	for id != 0 {
		e := f.kernel.Trace().Event(id)
		if e.Reason == reason {
			return id
		}
		id = e.Cause
	}
	require.Fail(f.t, "no cause "+reason)
	return 0
}

// If the API server hangs, the leader tries to renew for 10s and to release the Lease for another 5s, then exits with
// status 1.
func TestLosingLeaseExitsWithStatusOne(t *testing.T) {
	c := newProcessFixture(t, 1, "cp-1")
	p, ended := c.startScheduler("cp-1", "v1.36")
	c.runFor(5 * time.Second)
	require.True(t, isLeading(p))
	c.server.ShouldHang = func(*api.Request) bool { return true }
	c.runFor(9 * time.Second)
	require.True(t, p.Alive())
	c.runFor(10 * time.Second)
	assert.Equal(t, 1, ended.Code)
	assert.Equal(t, "Leaderelection lost", ended.Reason)
}

// Caches are synced before leader election starts, so a scheduler that cannot list never becomes leader.
func TestCachesSyncBeforeLeaderElection(t *testing.T) {
	c := newProcessFixture(t, 1, "cp-1")
	c.server.ShouldHang = func(r *api.Request) bool { return r.Verb == api.List && r.Resource == api.StorageClasses }
	p, _ := c.startScheduler("cp-1", "v1.36")
	c.runFor(time.Minute)
	assert.False(t, isLeading(p))
	assert.Empty(t, c.leaseHolder())
}

func TestSchedulerFlags(t *testing.T) {
	for _, tc := range []struct {
		version, flag, why string
	}{
		{"v1.36", "--nonsense", "Error: unknown flag: --nonsense"},
		{"v1.23", "--pod-max-in-unschedulable-pods-duration=1m",
			"Error: unknown flag: --pod-max-in-unschedulable-pods-duration"},
		{"v1.36", "--kube-api-qps=many",
			`Error: invalid argument "many" for "--kube-api-qps" flag: strconv.ParseFloat: parsing "many": invalid syntax`},
		{"v1.36", "--config=/none", "open /none: "},
	} {
		c := newProcessFixture(t, 1, "cp-1")
		_, ended := c.startScheduler("cp-1", tc.version, tc.flag)
		c.runFor(time.Second)
		assert.Equal(t, 1, ended.Code, tc.flag)
		assert.Contains(t, ended.Reason, tc.why)
	}
	modelled, accepted := Flags(api.ReleaseOf(36))
	assert.Contains(t, modelled, "leader-elect")
	assert.Contains(t, accepted, "feature-gates")
}

func TestConfigurationFile(t *testing.T) {
	c := newProcessFixture(t, 1, "cp-1")
	require.NoError(t, c.datacenter.Machine("cp-1").Disk().WriteFileSync("/etc/kubernetes/scheduler.yaml", []byte(`
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection: {kubeconfig: /etc/kubernetes/scheduler.conf}
leaderElection: {leaderElect: false}
podMaxBackoffSeconds: 3
`)))
	p := c.datacenter.Machine("cp-1").StartProcess("kube-scheduler", func(p *hardware.Process) {
		Main(p, []string{"--config=/etc/kubernetes/scheduler.yaml"}, "v1.36", nil)
	})
	c.putObject(makePod("web-1", 100))
	c.runFor(2 * time.Second)
	assert.Equal(t, "worker-1", c.nodeOf("web-1"))
	assert.Empty(t, c.leaseHolder())
	assert.Equal(t, 3*time.Second, p.ObservableState().(*ObservableState).Scheduler.options.PodMaxBackoff)
}

// The scheduler's Events use the events.k8s.io form: they have a reporting instance instead of a source, and repeats
// form a series.
func TestEventObjects(t *testing.T) {
	c := newProcessFixture(t, 1, "cp-1")
	c.startScheduler("cp-1", "v1.36")
	c.runFor(5 * time.Second)
	c.putObject(makePod("web-1", 100))
	c.putObject(makePod("nowhere", 0, withNodeSelector("nobody", "here")))
	c.runFor(time.Second)
	for range 3 {
		c.updateObject(makeNode("worker-1", "a", withTaint("x", corev1.TaintEffectPreferNoSchedule)))
		c.runFor(12 * time.Second)
		c.updateObject(makeNode("worker-1", "a"))
		c.runFor(12 * time.Second)
	}
	kinds := map[string]int{}
	for _, obj := range c.server.List(api.Events) {
		e := obj.(*corev1.Event)
		if e.Reason == "LeaderElection" {
			assert.Equal(t, "default-scheduler", e.Source.Component)
			continue
		}
		kinds[e.Reason+" "+e.Action]++
		assert.Equal(t, "default-scheduler", e.ReportingController)
		assert.Equal(t, "default-scheduler-cp-1", e.ReportingInstance)
		assert.Empty(t, e.Source.Component)
		assert.False(t, e.EventTime.IsZero())
		assert.True(t, e.LastTimestamp.IsZero())
		assert.NotEmpty(t, e.InvolvedObject.ResourceVersion)
		if e.Series != nil {
			kinds["series"]++
			assert.Equal(t, int32(2), e.Series.Count, "later ones are counted in memory")
		}
	}
	// The first failure updates the pod, so the next failure is a separate Event for the new version. Later failures form
	// a series.
	assert.Equal(t, map[string]int{"Scheduled Binding": 1, "FailedScheduling Scheduling": 2, "series": 1}, kinds)
}
