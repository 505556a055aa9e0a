// Package simtest starts a simulated Kubernetes cluster inside a Go test. It has kubelets, a scheduler and controllers,
// and the test can inject faults:
//
//	func TestOperatorSurvivesALostControlPlaneNode(t *testing.T) {
//		cluster := simtest.Start(t, simtest.Options{})
//		config, err := clientcmd.BuildConfigFromFlags("", cluster.Kubeconfig)
//		...
//		cluster.Run("fault crash cp-1")
//	}
//
// It is the library form of the command "ksim test". Tests that need no real ports should use the package ksim instead,
// which is faster and deterministic. docs/clients.md says how another module imports simtest.
package simtest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	"ksim"
	"ksim/internal/host/files"
	"ksim/internal/live/serve"
	"ksim/internal/live/session"
	"ksim/internal/load"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/shell"
)

// Options configure the cluster that Start starts.
type Options struct {
	// Scenario is a name or a path, as for [ksim.Load], and may end with a start time, as in "quorum-loss@2m". Its steps
	// run during the test, and its expectations are checked when the test ends. The test fails if it ends before the
	// scenario's steps or faults begin. The default is "sandbox": three control plane nodes, three workers and no steps.
	Scenario string
	Set      []string // settings as for [ksim.Load], such as "workers=6"
	Seed     uint64   // as in [ksim.Options]; 0 means the scenario's own seed
	// Speed is the number of virtual seconds per real second, at most 100000; 0 means 1. With OnDemand, time passes only
	// while a client or a command is waiting, as with --speed 0. Above 1, clients that hold a Lease may lose it.
	Speed float64
	Save  string // file to save the session to, for replay with ksim run; "" to not save it
	// Strict fails the test if ksim has met an input whose effect it does not model, including a command that it has refused for that
	// reason. Otherwise such notices are only logged.
	Strict bool
}

// OnDemand is the value of Options.Speed at which time passes only while a client or a command is waiting.
const OnDemand = -1

const maxSpeed = 100_000 // the same limit as for --speed

// Cluster is a simulated cluster that is running for a test.
type Cluster struct {
	Kubeconfig string   // path of the kubeconfig file, which has a context for each API server, named after its machine
	Env        []string // environment variables as NAME=value: KUBECONFIG, USE_EXISTING_CLUSTER, and those for etcdctl
	t          testing.TB
	server     *serve.Server
	session    *session.Session
	// commands passes each call of Run to the simulation goroutine, which calls the function after every time slice until it
	// returns true.
	commands chan func() (ended bool)
	stopped  chan struct{} // closed when the simulation has stopped
}

// Start starts a cluster that is shut down when the test ends. If it cannot be started, the test fails immediately.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	c := &Cluster{t: t, commands: make(chan func() bool, 1), stopped: make(chan struct{})}
	var err error
	c.session, err = openSession(t, o)
	if err != nil {
		t.Fatal(err)
	}
	c.server, err = serve.Listen(c.session, "")
	if err != nil {
		c.session.Close()
		t.Fatal(err)
	}
	c.Kubeconfig, c.Env = c.server.ClientConfig.Kubeconfig, c.server.ClientConfig.TestEnv()
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer close(c.stopped)
		var running func() bool
		c.server.Run(ctx, max(cmp.Or(o.Speed, 1), 0), func() {
			if running == nil && len(c.commands) > 0 {
				running = <-c.commands
			}
			if running != nil && running() {
				running = nil
			}
		})
		if err := c.server.TimeLimitError(); err != nil {
			t.Error(err)
			c.server.Close() // otherwise clients would wait forever for their responses
		}
	}()
	t.Cleanup(func() {
		stop()
		<-c.stopped
		c.shutdown(o)
	})
	return c
}

// openSession loads the scenario, logs its warnings and assumptions, and runs it up to the start time in o.Scenario.
func openSession(t testing.TB, o Options) (*session.Session, error) {
	t.Helper()
	if o.Speed != OnDemand && !(o.Speed >= 0 && o.Speed <= maxSpeed) { // NaN is refused too.
		return nil, fmt.Errorf("simtest: Speed is %v, want OnDemand or a number from 0 to %d", o.Speed, maxSpeed)
	}
	link, err := session.ParseLink(cmp.Or(o.Scenario, "sandbox"))
	if err != nil {
		return nil, err
	}
	options := link.Options
	options.ParamOverrides = slices.Concat(options.ParamOverrides, o.Set)
	loaded, err := ksim.Load(options.ScenarioName, options.ParamOverrides...)
	if err != nil {
		return nil, err
	}
	// Clients compare object timestamps with their own clock, so a cluster that runs in real time gets the real date. A
	// scenario that sets the clock or replays recorded clients keeps its own date.
	if parsed := load.UnwrapScenario(loaded); o.Speed >= 0 && parsed.Cluster.StartTime.IsZero() && parsed.ClientMessages == nil {
		options.ParamOverrides = append(options.ParamOverrides, "clock="+time.Now().Add(-options.StartAt).UTC().Format(time.RFC3339))
		loaded, err = ksim.Load(options.ScenarioName, options.ParamOverrides...)
		if err != nil {
			return nil, err
		}
	}
	for _, warning := range loaded.Warnings() {
		t.Logf("warning: %s", warning)
	}
	for _, assumption := range loaded.Assumptions() {
		t.Logf("assumed: %s", assumption)
	}
	parsed := load.UnwrapScenario(loaded)
	options.Seed = cmp.Or(o.Seed, ptr.Deref(link.ExplicitSeed, parsed.DefaultSeed()))
	options.NonInteractive = true
	options.DiscardHistory = true
	options.CheckExpectations = true
	if err := checkSavePath(o.Save, options, parsed); err != nil {
		return nil, fmt.Errorf("simtest: Save: %w", err)
	}
	options.HasNoTimeline = true
	s, err := session.New(parsed, options)
	if err != nil {
		return nil, err
	}
	for _, message := range s.TakeMessages() {
		t.Logf("%s", message)
	}
	if s.HasBegunLastStep() {
		t.Logf("warning: the test starts at %s, when the scenario's last step has already begun", scenario.FormatScenarioTime(s.Now()))
	}
	return s, nil
}

// checkSavePath returns an error if a session could not be saved to path, or would overwrite a file of its scenario. path may be empty.
func checkSavePath(path string, options session.Options, s *scenario.Scenario) error {
	if path == "" {
		return nil
	}
	s, err := s.ForSeed(options.Seed)
	if err != nil {
		return err
	}
	var inputs []string
	if load.IsFilePath(options.ScenarioName) {
		inputs = append(inputs, options.ScenarioName)
		for _, name := range s.ReferencedFiles() {
			inputs = append(inputs, filepath.Join(filepath.Dir(options.ScenarioName), filepath.FromSlash(name)))
		}
	}
	for _, setting := range options.ParamOverrides {
		if value, isTopology := strings.CutPrefix(setting, "topology="); isTopology {
			inputs = append(inputs, value)
		}
	}
	if file := files.FindOverwrittenInput(path, inputs); file != "" {
		return fmt.Errorf("the scenario is read from %s, which must not be overwritten", file)
	}
	return files.CheckOutputPath(path)
}

// shutdown closes the ports, runs the rest of the scenario, and reports its outcome to the test.
func (c *Cluster) shutdown(o Options) {
	defer c.session.Close()
	c.server.Close()
	if o.Save != "" {
		if err := c.session.SaveOverwriting(o.Save); err != nil {
			c.t.Error(err)
		}
	}
	result := c.session.FinishClientTest()
	for _, notice := range result.Unmodeled {
		if o.Strict {
			c.t.Errorf("not modelled: %s", notice)
		} else {
			c.t.Logf("not modelled: %s", notice)
		}
	}
	for _, e := range result.Expectations {
		if e.Verdict == runner.VerdictFail {
			c.t.Errorf("the scenario expects %q: %s", e.Name, e.Evidence())
		}
	}
	endedAt := scenario.FormatScenarioTime(result.EndedAt)
	if result.OutlastedScenario {
		c.t.Logf("the test ran until %s, beyond the scenario's duration, so the expectations were checked until then", endedAt)
	}
	for _, step := range result.UnfinishedSteps {
		c.t.Logf("the test ended at %s, before the step %q had finished, so it may have missed what the step does", endedAt, step)
	}
	if result.MissedFaults {
		c.t.Errorf("the test ended at %s, before the scenario's steps or faults began, so it did not meet them. "+
			"Let time pass, as with Run(\"wait 5m\"), or start later, as with the scenario NAME@2m.", endedAt)
	} else if result.FirstMissedStep != "" {
		c.t.Logf("the test ended at %s, before the step %q began", endedAt, result.FirstMissedStep)
	}
}

// Setenv sets the variables in Env for this process until the test ends, so that envtest and other programs find the
// cluster automatically.
func (c *Cluster) Setenv() {
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		c.t.Setenv(name, value)
	}
}

// Run runs a shell command in the simulation, such as "fault crash cp-1" or "wait 5m", waits for it to finish, and
// returns its output. The test fails if the exit status is not 0. The scenario's steps continue in the meantime.
//
// Commands and steps share one shell, including its variables. If one of them starts while another is running, the earlier one moves
// to the background, and its changes to that shell are lost. A later step that needs one of its variables gives a notice. After a step
// that is a bare ssh, commands run on that machine, too.
//
// Run has no time limit. Wrap a command that never ends in timeout, as in "timeout 30 kubectl get pods -w".
func (c *Cluster) Run(command string) string {
	c.t.Helper()
	if strings.TrimSpace(command) == "" { // A saved session cannot have an empty step.
		return ""
	}
	var out bytes.Buffer
	status, started := make(chan int), false
	poll := func() bool {
		if !started {
			started = true
			c.session.Terminal = &shell.LiveIO{Stdout: &out, Stderr: &out}
			c.session.TypeWithoutSuspendingSteps(command)
		} else if !c.session.IsCommandRunning() {
			c.session.Terminal = nil
			status <- c.session.ExitStatus()
			return true
		}
		return false
	}
	select {
	case c.commands <- poll:
	case <-c.stopped:
		c.t.Fatalf("%s: the cluster has ended", command)
	}
	select {
	case exit := <-status:
		if exit != 0 {
			c.t.Errorf("%s: exit status %d\n%s", command, exit, &out)
		}
	case <-c.stopped:
		c.t.Fatalf("%s: the cluster has ended", command)
	}
	return out.String()
}
