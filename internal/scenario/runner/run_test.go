package runner

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/shell"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// unimplementedInterfaces embeds nil interfaces, so any method that the fake cluster does not override panics.
type unimplementedInterfaces struct {
	shell.Faults
	admin.MachineServices
}

// fakeCluster has machines but no Kubernetes. Crashed machines are reported as down, and everything else as healthy.
type fakeCluster struct {
	unimplementedInterfaces
	kernel     *sim.Kernel
	spec       *spec.ClusterSpec
	datacenter *hardware.Datacenter
	changes    truth.ChangeCounters
	supervisor program.Supervisor
}

func buildFakeCluster(k *sim.Kernel, s *spec.ClusterSpec) (shell.Cluster, error) {
	c := &fakeCluster{kernel: k, spec: s, datacenter: hardware.New(k, hardware.NetworkConfig{Latency: time.Millisecond})}
	for _, m := range s.Machines() {
		c.datacenter.AddMachine(hardware.MachineSpec{Name: m.Name, Zone: m.Zone}).PowerOn()
	}
	k.Root().After(10*time.Second, "ready", func() { c.changes.Increment(truth.CategoryEtcdState) })
	return c, nil
}

func (c *fakeCluster) Kernel() *sim.Kernel                                        { return c.kernel }
func (c *fakeCluster) Spec() *spec.ClusterSpec                                    { return c.spec }
func (c *fakeCluster) Supervisor() *program.Supervisor                            { return &c.supervisor }
func (c *fakeCluster) World() truth.ActualClusterState                            { return c }
func (c *fakeCluster) Machine(name string) *hardware.Machine                      { return c.datacenter.Machine(name) }
func (c *fakeCluster) Faults() shell.Faults                                       { return c }
func (c *fakeCluster) FaultedMachinesByTarget() map[string][]truth.FaultedMachine { return nil }
func (c *fakeCluster) Client(*hardware.Process, controlplane.ClientConfig) api.Client {
	panic("no API in a fake cluster")
}
func (c *fakeCluster) ChangeCounters() *truth.ChangeCounters       { return &c.changes }
func (c *fakeCluster) Objects(*api.Resource) []api.Object          { return nil }
func (c *fakeCluster) PublishedObjects(*api.Resource) []api.Object { return nil }
func (c *fakeCluster) ObjectChangesSince(*api.Resource, uint64) ([]truth.ObjectChange, uint64, bool) {
	return nil, 0, false
}
func (c *fakeCluster) MachineFaults(string) hardware.Faults { return nil }
func (c *fakeCluster) MachineFaultGeneration(string) uint64 { return 0 }

func (c *fakeCluster) InspectMachine(name string) truth.Machine {
	for _, m := range c.Machines() {
		if m.Name == name {
			return m
		}
	}
	return truth.Machine{}
}
func (c *fakeCluster) ActingLeaders(string) []string     { return []string{"cp-1"} }
func (c *fakeCluster) LeaseHolder(string) string         { return "cp-1" }
func (c *fakeCluster) LastNodeHeartbeat(string) sim.Time { return c.kernel.Now() }
func (c *fakeCluster) Kubelets() []truth.Kubelet         { return nil }

func (c *fakeCluster) APIBlockage() truth.APIBlockage     { return truth.APIBlockage{} }
func (c *fakeCluster) NodesReachingAPIEndpoint() []string { return nil }
func (c *fakeCluster) EtcdReplacementCause() sim.EventID  { return 0 }

func (c *fakeCluster) APIReady() []truth.APIServerReadiness {
	return []truth.APIServerReadiness{{Machine: "cp-1", Ready: true}}
}
func (c *fakeCluster) Machines() []truth.Machine {
	var all []truth.Machine
	for _, m := range c.datacenter.Machines() {
		all = append(all, truth.Machine{Name: m.Name, Up: m.Up()})
	}
	return all
}

func (c *fakeCluster) Etcd() truth.Etcd {
	if c.kernel.Now() < sim.Time(10*time.Second) {
		return truth.Etcd{}
	}
	return truth.Etcd{Leader: "cp-1", Quorum: true}
}

func (c *fakeCluster) applyMachineFault(machine, reason string, do func(m *hardware.Machine)) error {
	m := c.datacenter.Machine(machine)
	c.kernel.Root().Emit(sim.Event{Level: sim.LevelFault, Reason: reason, Object: "machine/" + machine})
	do(m)
	c.changes.Increment(truth.CategoryMachines)
	return nil
}

func (c *fakeCluster) Crash(machine string) error {
	if !c.datacenter.Machine(machine).Up() {
		return fmt.Errorf("%s is off", machine)
	}
	return c.applyMachineFault(machine, "Crash", (*hardware.Machine).PowerOff)
}

func (c *fakeCluster) PowerOn(machine string) error {
	return c.applyMachineFault(machine, "Start", (*hardware.Machine).PowerOn)
}

func (c *fakeCluster) LastFaultEndTime() sim.Time { return 0 }
func (c *fakeCluster) FinishReboots()             {}
func (c *fakeCluster) Reboot(machine string, away time.Duration) error {
	c.kernel.Root().After(away, "on", func() { _ = c.PowerOn(machine) })
	return c.Crash(machine)
}

func runScenario(t *testing.T, text string, options Options) *Result {
	t.Helper()
	s, err := scenario.Parse(scenario.Source{Name: "t.yaml", Data: []byte(text)})
	require.NoError(t, err)
	options.BuildCluster = buildFakeCluster
	_, result, err := Execute(s, options)
	require.NoError(t, err)
	return result
}

// Control plane machines installed with systemd are not Nodes, so the fake cluster becomes ready without any Nodes.
const minimalScenario = "ksim: 1\nname: t\ncluster: {install: systemd, workers: 0}\n"

const externalEtcdScenario = "ksim: 1\nname: t\ncluster: {install: systemd, topology: external, controlPlanes: 1, etcd: 3, workers: 0, zones: [a, b]}\n"

func formatVerdicts(r *Result) string {
	var b strings.Builder
	for _, e := range r.Expectations {
		fmt.Fprintf(&b, "%s %s %s\n", e.Name, e.Verdict, e.Detail)
	}
	return b.String()
}

func TestExpectationsRespectTheirWindows(t *testing.T) {
	r := runScenario(t, externalEtcdScenario+`
duration: 10m
steps:
  - {name: off, at: 1m, run: fault crash etcd-1}
  - {name: "on", at: 3m, run: fault start etcd-1}
expect:
  - {name: inside, eventually: '!machines["etcd-1"].up', between: [1m, 2m]}
  - {name: too early, eventually: '!machines["etcd-1"].up', between: [2m, 3m]}
  - {name: too late, eventually: '!machines["etcd-1"].up', between: [0s, 59s]}
  - {name: whenever, eventually: '!machines["etcd-1"].up'}
  - {name: up to the crash, always: 'machines["etcd-1"].up', between: [0s, 1m]}
  - {name: all the time off, always: '!machines["etcd-1"].up', between: [1m, 3m]}
  - {name: not always up, always: 'machines["etcd-1"].up'}
  - {name: never off, never: '!machines["etcd-1"].up'}
  - {name: never off later, never: '!machines["etcd-1"].up', between: [3m, 10m]}
  - {name: never known, never: 'etcd.members["y"].up'}
  - {name: unknown for a while, never: '!machines["etcd-1"].up && etcd.members["y"].up'}
  - {name: error for a while, never: '1 / (machines["etcd-1"].up ? 1 : 0) > 1'}
  - {name: error before the window, never: '1 / (machines["etcd-1"].up ? 1 : 0) > 1', between: [3m, 10m]}
  - {name: error after the window, never: '1 / (machines["etcd-1"].up ? 1 : 0) > 1', between: [0s, 1m]}
  - {name: back, finally: 'machines["etcd-1"].up'}
  - {name: half way, at: 2m, that: 'machines.filter(m, machines[m].up).size() == 4'}
  - {name: no such key, finally: 'traffic.size() > 0 || etcd.members["x"].up'}
  - {name: clock, eventually: 't >= duration("5m")', between: [5m, 5m]}
`, Options{})
	require.Equal(t, `inside pass 1:00, wanted 1:00 to 2:00
too early fail already true at 1:00, wanted 2:00 to 3:00
too late fail still false at 0:59, wanted 0:00 to 0:59
whenever pass 1:00
up to the crash pass from 0:00 to 1:00
all the time off pass from 1:00 to 3:00
not always up fail no longer true at 1:00, wanted to the end
never off fail held at 1:00, wanted never
never off later pass from 3:00 to 10:00
never known pass from 0:00 to 10:00; it could not be evaluated at any time (no such key: y)
unknown for a while pass from 0:00 to 10:00; it could not be evaluated at 1:00 (no such key: y), which counts as false
error for a while fail it could not be evaluated at 1:00 (division by zero)
error before the window pass from 3:00 to 10:00
error after the window pass from 0:00 to 1:00
back pass at 10:00
half way pass at 2:00 (4)
no such key fail false at 10:00 (no such key: x)
clock pass 5:00, wanted 5:00 to 5:00
`, formatVerdicts(r))
	require.Equal(t, VerdictFail, r.Verdict)
	require.Equal(t, Seconds(600*time.Second), r.Duration)
}

func TestStepsRunInOrderAtTheirTimes(t *testing.T) {
	r := runScenario(t, minimalScenario+`
steps:
  - {name: a, after: 30s, run: "sleep 10 && date +%T > now && cat now"}
  - {name: b, after: 5s, run: fault reboot cp-1 --for 1m, background: false}
  - {name: c, when: 'machines["cp-1"].up && t > duration("50s")', run: "echo back; exit 3", exit: 3, output: ^back}
  - {name: d, run: sleep 1000, background: true}
  - {name: e, after: 1s, run: "false"}
  - {name: f, when: "etcd.term == 7", timeout: 5s, run: "true"}
`, Options{})
	var got []string
	for _, s := range r.Steps {
		got = append(got, fmt.Sprintf("%s %v %d %s", s.Name, s.T.Seconds(), s.ExitCode, s.Stdout))
	}
	require.Equal(t, []string{"a 30 0 00:00:50\n", "b 45 0 ", "c 105 3 back\n", "d 105 -1 ", "e 106 1 "}, got)
	require.Equal(
		t,
		"step e fail at 1:46, it exited 1, wanted 0\nstep f fail at 1:51, it did not start: its condition did not hold within 5s (0)\n",
		formatVerdicts(r),
	)
	require.Equal(t, Seconds((111+120)*time.Second), r.Duration, "two minutes after the last step should have begun")
}

// The fake cluster has no other events, so the passage of time alone must trigger reevaluation.
func TestTimeConditionsHaveNanosecondPrecision(t *testing.T) {
	r := runScenario(t, minimalScenario+`
steps: [{name: half, when: 't >= duration("60s500ms")', run: "true"}]
expect:
  - {name: a millisecond, eventually: 't > duration("30s") && t < duration("30s1ms")'}
  - {name: never in between, never: 't > duration("40s200ms") && t < duration("40s800ms")'}
  - {name: a second, eventually: 't.getSeconds() == 83', between: [83s, 83s]}
`, Options{})
	require.Equal(t, "a millisecond pass 0:30\nnever in between fail held at 0:40.2, wanted never\n"+
		"a second pass 1:23, wanted 1:23 to 1:23\n", formatVerdicts(r))
	require.Equal(t, 60500*time.Millisecond, r.Steps[0].T)
}

func TestRunEndsTwoMinutesAfterLastStep(t *testing.T) {
	r := runScenario(t, minimalScenario+`
steps:
  - {name: long, at: 1m, run: sleep 200}
  - {name: late, at: 2m, run: fault crash cp-1}
expect: [{name: off, eventually: '!machines["cp-1"].up'}]
`, Options{})
	require.Equal(t, "off pass 4:20\n", formatVerdicts(r))
	require.Equal(t, Seconds((260+120)*time.Second), r.Duration)
	r = runScenario(t, minimalScenario+`steps: [{name: last, at: 1m, run: sleep 200}]`, Options{})
	require.Equal(t, VerdictPass, r.Verdict, "the last step is waited for, too")
	r = runScenario(t, minimalScenario+`
steps:
  - {name: endless, at: 1m, run: sleep 100000}
  - {name: never, at: 2m, run: "true"}
`, Options{})
	require.Equal(t, "step endless fail at 1:01:00, it was still running when the run ended\n"+
		"step never fail at 1:01:00, it had not started when the run ended\n", formatVerdicts(r))
}

func TestStepsAreRootCausesOfTheirFaults(t *testing.T) {
	r := runScenario(t, externalEtcdScenario+`
steps:
  - {name: first, at: 1m, run: fault crash etcd-1 etcd-2}
  - {name: second, at: 2m, run: fault crash etcd-1, exit: 1, output: etcd-1 is off}
  - {name: third, at: 3m, run: fault start zone/b}
`, Options{})
	require.Equal(t, VerdictPass, r.Verdict, formatVerdicts(r))
	causes := map[uint64]TraceEventJSON{}
	var acts []string
	for _, e := range r.Events {
		causes[e.Seq] = e
		if e.T <= 0 {
			continue
		}
		acts = append(acts, fmt.Sprintf("%v %s %s <- %s", time.Duration(e.T).Seconds(), e.Reason, e.Object,
			causes[e.Cause].Object))
	}
	require.Equal(
		t,
		[]string{"60 Step step/first <- ", "60 Command command/fault <- step/first",
			"60 Crash machine/etcd-1 <- command/fault", "60 Crash machine/etcd-2 <- command/fault",
			"120 Step step/second <- ", "120 Command command/fault <- step/second", "180 Step step/third <- ",
			"180 Command command/fault <- step/third", "180 Start machine/etcd-2 <- command/fault"},
		acts,
	)
}

func TestSameScenarioAndSeedGiveTheSameBytes(t *testing.T) {
	text := minimalScenario + "steps:\n  - {name: a, at: 1m, run: fault crash cp-1}\n"
	first, err := json.Marshal(runScenario(t, text, Options{}))
	require.NoError(t, err)
	again, err := json.Marshal(runScenario(t, text, Options{Progress: func(time.Duration) bool { return true }}))
	require.NoError(t, err)
	require.Equal(t, string(first), string(again))
	require.Contains(
		t,
		string(first),
		`{"scenario":"t","seed":1,"kubernetes":"v1.36","duration":180.0,"verdict":"pass","digest":"`,
	)
	require.Contains(
		t,
		string(first),
		`"steps":[{"name":"a","t":60.0,"command":"fault crash cp-1","exit":0,"stdout":"","stderr":""}]`,
	)
}

func TestEarlyStopLeavesExpectationsUndecided(t *testing.T) {
	r := runScenario(t, minimalScenario+`
duration: 10m
steps: [{name: a, at: 5m, run: fault crash cp-1}]
expect:
  - {name: later, eventually: '!machines["cp-1"].up', between: [5m, 6m]}
  - {name: always, always: 'machines["admin"].up'}
  - {name: early, at: 1m, that: 'machines["cp-1"].up'}
`, Options{StopAt: 2 * time.Minute})
	require.Equal(
		t,
		"later open the run was stopped at 2:00\nalways open the run was stopped at 2:00\nearly pass at 1:00\n",
		formatVerdicts(r),
	)
	require.Equal(t, VerdictPass, r.Verdict)
	require.Equal(t, Seconds(120*time.Second), r.Duration)
}

func TestStuckClusterReportsUnmetReadinessChecks(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "t.yaml", Data: []byte("ksim: 1\nname: t\ncluster: {workers: 1}\n")})
	require.NoError(t, err)
	_, r, err := Execute(s, Options{BuildCluster: buildFakeCluster})
	require.NoError(t, err)
	require.Equal(t, VerdictFail, r.Verdict)
	require.Equal(t, []ExpectationResult{{Name: "the cluster becomes ready", Verdict: VerdictFail,
		Detail: "not within 15m: node cp-1 is not Ready; node worker-1 is not Ready"}}, r.Expectations)
}
