// Package ksim simulates Kubernetes clusters, deterministically and in virtual time: machines, the network, etcd, the
// control plane and kubelets. Minutes of a cluster's life take a fraction of a second.
//
// [Load] or [Parse] reads a scenario. [Run] runs its steps and checks its expectations. [Start] instead returns its
// cluster for the caller to drive. With either, a [Controller] of your own can run inside the simulation. To test a
// program that uses client-go and needs real ports, use the package ksim/simtest.
//
// The same version of ksim, scenario, options and sequence of calls always give the same results. Simulations share no
// state, so any number of them may run in parallel goroutines.
//
// Importing the package does not change the process: it registers no flags or signal handlers, and configures neither
// the garbage collector nor logging. Simulations allocate a lot, so a higher GOGC makes them faster.
package ksim

import (
	"cmp"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"ksim/internal/load"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
)

// Scenario describes a cluster, its workloads, the steps that happen to it and what is expected of it. It is immutable,
// and may be used for any number of simulations at the same time.
type Scenario struct{ scenarioHandle }

// scenarioHandle is an unexported alias, so that the field that Scenario embeds is unexported too.
type scenarioHandle = load.ScenarioHandle

// Load reads a scenario. nameOrPath is one of:
//
//   - the name of a built-in scenario, as "ksim list --all" prints it;
//   - "sandbox", a cluster of three control plane nodes and three workers that runs only CoreDNS and kube-proxy, or
//     "playground", which instead runs a web application with traffic;
//   - the path of a scenario file, of Kubernetes manifests, or of a dump of a real cluster. The path "-" means the
//     standard input of the process.
//
// Each setting is NAME=VALUE as for the flag --set, such as "workers=5" or "tolerationSeconds=60"; see "ksim help
// settings". The expectations of a built-in scenario are checked even if settings change it, as with the flag --expect.
// They were written for the original settings, so [Result.Passed] then reports whether they still hold.
//
// The error lists the mistakes in the file with line and column, or says which name or setting is wrong. If the file
// nameOrPath does not exist, the error wraps [io/fs.ErrNotExist]. Exams and sealed drills are refused. Problems that do
// not prevent loading are reported by [Scenario.Warnings] and [Scenario.Assumptions].
//
// Each file is read once. A file that "vary" selects only for some seeds may be read as late as the first run with such a seed.
func Load(nameOrPath string, settings ...string) (s *Scenario, err error) {
	defer catchPanic(&err)
	file, err := load.FindScenario(nameOrPath)
	if err != nil {
		return nil, err
	}
	file.Prevalidated = file.Builtin
	load.PinFiles(&file) // Keep the referenced files in memory, because a scenario with "vary" is parsed again for each seed.
	return parse(file, settings)
}

// Parse is like [Load] for the contents of a file, which errors call scenario.yaml. The scenario cannot refer to other
// files, so its manifests must be inline.
func Parse(data []byte, settings ...string) (s *Scenario, err error) {
	defer catchPanic(&err)
	// Copy the data: it may be parsed again for each seed, and the caller may reuse the slice.
	file := scenario.Source{Name: "scenario.yaml", Data: append([]byte(nil), data...)}
	_, file.HiddenFromLearner, _ = drill.DecodeSealedDrill(file.Name, file.Data)
	return parse(file, settings)
}

func parse(file scenario.Source, settings []string) (*Scenario, error) {
	if file.HiddenFromLearner {
		return nil, load.SealedDrillError(file.Name)
	}
	if err := load.CheckIsScenario(file.Name, file.Data); err != nil {
		return nil, err
	}
	options := load.ParseOptions{Settings: settings, BuiltinMode: scenario.OverrideKeepExpectations}
	parsed, err := load.ParseScenario([]scenario.Source{file}, options)
	if err != nil {
		return nil, err
	}
	return &Scenario{load.WrapScenario(parsed)}, nil
}

func (s *Scenario) isLoaded() bool { return s != nil && load.UnwrapScenario(s) != nil }

// Warnings returns what "ksim run" would warn about before it runs the scenario: likely mistakes, such as an expectation that
// cannot fail, a session that another version of ksim has saved, and files of a dump that were skipped. With "vary", they cover
// each value of each parameter. The inputs that ksim does not model are in [Result.Unmodeled] instead; skipped files are in both.
func (s *Scenario) Warnings() []string {
	if !s.isLoaded() {
		return nil
	}
	parsed := load.UnwrapScenario(s)
	var all []string
	for _, warning := range parsed.WarningsBesidesNotices() {
		all = append(all, warning.String())
	}
	if parsed.Dump != nil {
		for _, file := range parsed.Dump.SkippedFiles {
			all = append(all, file.String())
		}
	}
	return all
}

// Assumptions returns what ksim has assumed where the input is incomplete, one sentence each: objects that the manifests need but
// do not define, the parts of a cluster that its dump does not show, and settings that were adjusted because another one was changed.
func (s *Scenario) Assumptions() []string {
	if !s.isLoaded() {
		return nil
	}
	parsed := load.UnwrapScenario(s)
	return slices.Concat(parsed.Assumed(), parsed.Remarks)
}

// Options configure a simulation. The zero value is ready to use.
type Options struct {
	// Seed determines every random choice, such as latencies and election timeouts. 0 means the scenario's own seed.
	Seed uint64
	// Controllers are user-supplied controllers that run inside the simulation, starting at time zero.
	Controllers []Controller
	// ExecTimeout is the virtual time after which [Cluster.Exec] interrupts a command. 0 means one hour.
	ExecTimeout time.Duration
}

// validateArgs validates the arguments of Run and Start, and returns the variant of the scenario that the seed selects. It replaces a
// seed of 0 in o with the scenario's own.
func validateArgs(s *Scenario, o *Options) (*scenario.Scenario, error) {
	if !s.isLoaded() {
		return nil, errors.New("no scenario: get one from Load or Parse")
	}
	if o.ExecTimeout < 0 || o.ExecTimeout > scenario.MaxDuration {
		return nil, fmt.Errorf("invalid ExecTimeout %v: want 0 to %v", o.ExecTimeout, scenario.MaxDuration)
	}
	parsed := load.UnwrapScenario(s)
	o.Seed = cmp.Or(o.Seed, parsed.DefaultSeed())
	parsed, err := parsed.ForSeed(o.Seed)
	if err != nil {
		return nil, err
	}
	return parsed, validateControllers(o.Controllers, parsed.Spec)
}

// runnerOptions translates o for the runner. The run calls stopped about every thousand events, and fails with
// runner.ErrInterrupted once that returns true.
func (o Options) runnerOptions(stopped func() bool) runner.Options {
	return runner.Options{
		Seed:     &o.Seed,
		Progress: func(time.Duration) bool { return !stopped() },
		BuildCluster: func(kernel *sim.Kernel, cluster *spec.ClusterSpec) (shell.Cluster, error) {
			registerReconciledKinds(kernel, o.Controllers)
			return runner.BuildCluster(kernel, cluster)
		},
	}
}

// startControllers starts the caller's controllers in a run that has reached time zero.
func startControllers(run *runner.ScenarioRun, controllers []Controller) []*controllerStatus {
	var statuses []*controllerStatus
	run.Kernel.RunExternalAction(func() {
		for _, controller := range controllers {
			statuses = append(statuses, installController(run.Cluster, controller))
		}
	})
	return statuses
}

// withScenarioTime makes the time in the error of a panic count from time zero, like all other times of this package. The
// kernel counts from the moment at which the machines are switched on.
func withScenarioTime(err error, run *runner.ScenarioRun) error {
	panicked, ok := err.(*sim.Panic)
	if !ok || run == nil || panicked.At < run.Start {
		return err
	}
	shifted := *panicked
	shifted.At -= run.Start
	return &shifted
}

// catchPanic, when deferred, turns a panic into an error, so that a bug in ksim does not end the caller's program.
func catchPanic(err *error) {
	if value := recover(); value != nil {
		*err = fmt.Errorf("internal error in ksim: %v\n%s", value, debug.Stack())
	}
}
