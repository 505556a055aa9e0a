// Package simtest starts a simulated Kubernetes cluster inside a Go test. It has kubelets, a scheduler and controllers,
// and it can be broken:
//
//	func TestOperatorSurvivesALostControlPlaneNode(t *testing.T) {
//		cluster := simtest.Start(t, simtest.Options{})
//		config, err := clientcmd.BuildConfigFromFlags("", cluster.Kubeconfig)
//		...
//		cluster.Run("fault crash cp-1")
//	}
//
// It does what the command ksim test does. Tests that need no real ports are faster and deterministic with the package
// ksim. docs/clients.md says how another module imports it.
package simtest

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	"ksim"
	"ksim/internal/live/serve"
	"ksim/internal/live/session"
	"ksim/internal/load"
	"ksim/internal/scenario/runner"
	"ksim/sim/shell"
)

// Options say which cluster to start.
type Options struct {
	// Scenario is a name or a path, as for [ksim.Load], and may end with a time to begin at: "quorum-loss@2m". Its steps
	// happen while the test runs, and its expectations are judged when the test ends. The default is "sandbox", which has
	// three control plane nodes and three workers.
	Scenario string
	Set      []string // settings as for [ksim.Load], such as "workers=6"
	Seed     uint64   // as in [ksim.Options]; 0 means the scenario's own seed
	// Speed is the number of virtual seconds in a real one; 0 means 1. With OnDemand, time passes only while a client or a
	// command waits, as at --speed 0.
	Speed float64
	Save  string // a file for the session, which ksim run replays; "": none
}

// OnDemand is a value for Options.Speed.
const OnDemand = -1

// Cluster is a running cluster.
type Cluster struct {
	Kubeconfig string   // the path of the file; it has a context for each API server, named as its machine
	Env        []string // NAME=value: KUBECONFIG, USE_EXISTING_CLUSTER, and the variables of etcdctl
	t          testing.TB
	server     *serve.Server
	session    *session.Session
	typed      chan func() (ended bool) // has the command that runs, or is about to
	stopped    chan struct{}            // is closed when no more time passes
}

// Start starts a cluster, which ends with the test. If it cannot be started, the test fails at once.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	c := &Cluster{t: t, typed: make(chan func() bool, 1), stopped: make(chan struct{})}
	var err error
	c.session, err = openSession(o)
	if err != nil {
		t.Fatal(err)
	}
	c.server, err = serve.Listen(c.session, "")
	if err != nil {
		c.session.Close()
		t.Fatal(err)
	}
	c.Kubeconfig, c.Env = c.server.Folder.Kubeconfig, c.server.Folder.ForTests()
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer close(c.stopped)
		var running func() bool
		c.server.Run(ctx, max(cmp.Or(o.Speed, 1), 0), func() {
			if running == nil && len(c.typed) > 0 {
				running = <-c.typed
			}
			if running != nil && running() {
				running = nil
			}
		})
		if err := c.server.Expired(); err != nil {
			t.Error(err)
			c.server.Close() // or clients would wait for their answers for ever
		}
	}()
	t.Cleanup(func() {
		stop()
		<-c.stopped
		c.end(o.Save)
	})
	return c
}

// openSession loads the scenario, and runs it up to the time that its link names.
func openSession(o Options) (*session.Session, error) {
	moment, err := session.ParseMoment(cmp.Or(o.Scenario, "sandbox"))
	if err != nil {
		return nil, err
	}
	options := moment.Options
	options.Set = slices.Concat(options.Set, o.Set)
	loaded, err := ksim.Load(options.Word, options.Set...)
	if err != nil {
		return nil, err
	}
	// Clients compare the times in objects with their own clock, so a cluster that runs in real time gets the real date.
	// A scenario that sets the clock or replays recorded clients keeps its own.
	if parsed := load.Unwrap(loaded); o.Speed >= 0 && parsed.Cluster.Clock.IsZero() && parsed.Messages == nil {
		options.Set = append(options.Set, "clock="+time.Now().Add(-options.At).UTC().Format(time.RFC3339))
		loaded, err = ksim.Load(options.Word, options.Set...)
		if err != nil {
			return nil, err
		}
	}
	parsed := load.Unwrap(loaded)
	options.Seed = cmp.Or(o.Seed, ptr.Deref(moment.OwnSeed, parsed.OwnSeed()))
	options.Script = true
	options.Untold = true
	options.Judged = true
	return session.New(parsed, options)
}

func (c *Cluster) end(save string) {
	defer c.session.Close()
	c.server.Close()
	if save != "" {
		if err := c.session.SaveOver(save); err != nil {
			c.t.Error(err)
		}
	}
	for _, e := range c.session.Conclude().Expectations {
		if e.Verdict == runner.Fail {
			c.t.Errorf("the scenario expects %q: %s", e.Name, e.Evidence())
		}
	}
}

// Setenv sets Env for this process until the test ends, so that envtest and programs find the cluster by themselves.
func (c *Cluster) Setenv() {
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		c.t.Setenv(name, value)
	}
}

// Run types a command of the simulation, such as "fault crash cp-1" or "wait 5m", waits until it has ended, and returns
// its output. If its exit status is not 0, the test fails. The scenario's steps go on beside it.
func (c *Cluster) Run(command string) string {
	c.t.Helper()
	var out bytes.Buffer
	status, begun := make(chan int), false
	c.typed <- func() bool {
		if f := c.session; !begun {
			f.Terminal, begun = &shell.Live{Stdout: &out, Stderr: &out}, true
			f.TypeBeside(command)
		} else if !f.Busy() {
			f.Terminal = nil
			status <- f.Exit()
			return true
		}
		return false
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
