package scheduler

import (
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	fwk "ksim/sim/controlplane/scheduler/framework"
	"ksim/sim/hardware"
)

// Models kube-scheduler's main (cmd/kube-scheduler/app/server.go, options, v1.36): flags, the health port, syncing
// caches before leader election, and exit behavior. Leaves out: --write-config-to, metrics.

// securePort is the default port of the health endpoints (pkg/scheduler/apis/config DefaultKubeSchedulerPort).
const securePort = 10259

// insecurePort is the additional default health port of older releases (v1.16 pkg/master/ports InsecureSchedulerPort).
const insecurePort = 10251

type flags struct {
	Options
	serving                                                     controlplane.SecureServing
	kubeconfig, masterURL, authenticationKubeconfig, configFile string
	bindAddress                                                 string
	port                                                        int
	insecurePort                                                int // --port in releases that have it; 0 disables it
	leaderElection                                              controlplane.LeaderElectionConfig
}

// ObservableState is the state that a kube-scheduler exposes to observers (hardware.Process.ObservableState).
type ObservableState struct {
	Elector   *controlplane.LeaderElector
	Scheduler *Scheduler
}

// IsLeader reports whether the process is scheduling pods, either because it believes it is the leader or because
// leader election is disabled.
func (s *ObservableState) IsLeader() bool { return s.Elector == nil || s.Elector.IsRunningLeaderWork() }

// PendingPodCounts returns the number of pods in the active, backoff and unschedulable queues.
func (s *ObservableState) PendingPodCounts() (active, backoff, unschedulable int) {
	return s.Scheduler.queue.Len()
}

// Flags returns the names of a release's kube-scheduler flags: those that are modeled, and those that are accepted but
// ignored.
func Flags(release *api.Release) (modelled, accepted []string) {
	return newFlags(release).flagSet(release).Names()
}

func newFlags(release *api.Release) *flags {
	f := &flags{Options: defaultOptions(fwk.FeaturesOf(release)), port: securePort,
		leaderElection: controlplane.DefaultLeaderElection("kube-scheduler", release)}
	f.leaderElection.ReleaseOnCancel = release.SchedulerHandlesSIGTERM
	f.leaderElection.EventSourceComponent = defaultSchedulerName
	return f
}

// flagSet returns the release's flag set, bound to f (cmd/kube-scheduler/app/options, v1.36).
func (f *flags) flagSet(release *api.Release) *controlplane.Flags {
	set := controlplane.NewFlags("kube-scheduler", release.Minor)
	f.serving.AddFlags(set.FlagSet)
	set.StringVar(&f.kubeconfig, "kubeconfig", "", "")
	set.StringVar(&f.masterURL, "master", "", "")
	set.StringVar(&f.authenticationKubeconfig, "authentication-kubeconfig", "", "")
	set.StringVar(&f.configFile, "config", "", "")
	set.StringVar(&f.bindAddress, "bind-address", "0.0.0.0", "")
	set.IntVar(&f.port, "secure-port", f.port, "")
	if release.HasFlag("kube-scheduler", "port") {
		set.IntVar(&f.insecurePort, "port", insecurePort, "")
	}
	set.Var(&f.RateLimit.QPS, "kube-api-qps", "")
	set.IntVar(&f.RateLimit.Burst, "kube-api-burst", f.RateLimit.Burst, "")
	if release.Scheduler.MaxUnschedulableFlag {
		set.DurationVar(&f.PodMaxInUnschedulablePods, "pod-max-in-unschedulable-pods-duration",
			f.PodMaxInUnschedulablePods, "")
	}
	controlplane.AddLeaderElectionFlags(set, release, "kube-scheduler", &f.leaderElection)
	if release.HasFlag("kube-scheduler", "lock-object-name") {
		set.StringVar(&f.leaderElection.Name, "lock-object-name", f.leaderElection.Name, "")
		set.StringVar(&f.leaderElection.Namespace, "lock-object-namespace", f.leaderElection.Namespace, "")
	}
	set.AddDelegatingServerChecks()
	return set
}

// Main runs kube-scheduler in process p. version selects the release, e.g. "v1.36", and argv excludes the program name.
// placement is nil for a scheduler that breaks ties at random, as the real one does.
func Main(p *hardware.Process, argv []string, version string, placement *WorstPlacement) {
	release, err := api.ParseRelease(version)
	if err != nil {
		p.Exit(1, err.Error())
		return
	}
	f := newFlags(release)
	set := f.flagSet(release)
	if !set.ParseOrExit(p, argv) {
		return
	}
	if f.configFile != "" {
		if err := f.readConfiguration(p, set, release); err != nil {
			p.Exit(1, err.Error())
			return
		}
	}
	config, err := f.loadClientConfig(p)
	if err == nil {
		err = f.serving.LoadDelegating(p)
	}
	if err == nil {
		err = f.RateLimit.Validate()
	}
	if err == nil {
		err = f.validateLeaderElection()
	}
	if err != nil {
		p.Exit(1, err.Error())
		return
	}
	config.UserAgent = "kube-scheduler/" + release.Version()
	health := controlplane.ListenHealth(p, f.bindAddress, f.port, func() error { return nil })
	notReady := errCachesNotSynced
	health.CheckReadiness = func() error { return notReady }
	health.Listen(p, "", f.insecurePort)
	if !p.Alive() {
		return
	}
	client := controlplane.NewClient(p, config)
	f.Host, f.Exit = p.Machine().Name, p.Exit
	f.WorstPlacement = placement
	view := &ObservableState{Scheduler: New(client, release, f.Options, p.Machine().Clock().Now)}
	if f.leaderElection.Enabled {
		if view.Elector, err = controlplane.NewLeaderElector(p, client, f.leaderElection); err != nil {
			p.Exit(1, "couldn't create leader elector: "+err.Error())
			return
		}
	}
	p.SetObservableState(view)
	run := p.Scope().Child("run")
	if release.SchedulerHandlesSIGTERM {
		p.OnSIGTERM(func() {
			// a second signal exits immediately (apiserver pkg/server/signal.go)
			p.OnSIGTERM(func() { p.Exit(1, "second signal") })
			handleSIGTERM(p, run, view)
		})
	}
	run.Go("kube-scheduler", func(proc *sim.Proc) {
		if f.authenticationKubeconfig != "" && f.serving.RequestHeaderCA.Path == "" {
			// a failed lookup is tolerated; callers are then treated as anonymous
			_ = controlplane.ReadAuthenticationConfigMap(proc, client)
		}
		health.Serve()
		view.Scheduler.Start(proc) // sync the caches before leader election starts
		notReady = nil
		if view.Elector == nil {
			p.NotifyObservableStateChanged()
			view.Scheduler.Run(proc)
		}
		view.Elector.Run(proc, view.Scheduler.Run)
		p.Exit(release.SchedulerExitOnLockLoss.Code, release.SchedulerExitOnLockLoss.Message)
	})
}

// errCachesNotSynced is the /readyz response until the scheduler's informers have synced. The text was recorded from a real v1.34
// scheduler.
var errCachesNotSynced = errors.New("[+]shutdown ok\n[-]sched-handler-sync failed: reason withheld\nreadyz check failed")

// validateLeaderElection validates the leader election settings before startup.
func (f *flags) validateLeaderElection() error {
	c := &f.leaderElection
	path := field.NewPath("leaderElection")
	var all field.ErrorList
	if c.Enabled && c.LeaseDuration <= c.RenewDeadline { // as in component-base/config/validation
		all = append(all, field.Invalid(path.Child("leaseDuration"), metav1.Duration{Duration: c.RenewDeadline},
			"must be greater than `RenewDeadline`"))
	}
	err := c.ValidateLockType()
	if err != nil && c.OnlyLeaseLocks {
		all = append(all, field.Invalid(path.Child("resourceLock"), c.ResourceLock, err.Error()))
	}
	if len(all) == 0 && err != nil {
		return fmt.Errorf("couldn't create resource lock: %w", err)
	}
	if len(all) > 0 {
		return all.ToAggregate()
	}
	return nil
}

// handleSIGTERM handles SIGTERM. A leader stops scheduling and releases its lock before it exits, so that a standby need
// not wait for the Lease to expire.
func handleSIGTERM(p *hardware.Process, run *sim.Scope, view *ObservableState) {
	run.Kill("SIGTERM")
	if view.Elector == nil {
		p.Exit(1, "finished without leader elect")
		return
	}
	view.Elector.Stop(func() { p.Exit(0, "Requested to terminate, exiting") })
}

// loadClientConfig reads the kubeconfig file and returns the client configuration.
func (f *flags) loadClientConfig(p *hardware.Process) (controlplane.ClientConfig, error) {
	config := controlplane.ClientConfig{User: "system:kube-scheduler"}
	if f.kubeconfig == "" && f.masterURL == "" {
		return config, controlplane.ErrNoConfiguration
	}
	if f.kubeconfig != "" {
		var err error
		if config, err = controlplane.ReadKubeconfig(p, f.kubeconfig); err != nil {
			return config, err
		}
	}
	if f.masterURL != "" {
		config.Server = f.masterURL
	}
	return config, nil
}
