package shell

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim/hardware"
	"ksim/sim/raft"
	"ksim/sim/userland/program"
)

// faultKind is one verb of the fault command. Help, completion, argument checks, the menus of the terminal UI and the
// injection itself all come from its entry in faultKinds.
type faultKind struct {
	name  string
	usage string
	help  string

	targetSyntax         faultTargetSyntax
	valueSyntax          faultValueSyntax // the last positional argument, if there is one
	canTargetWorkstation bool             // the administrator's workstation is a valid target
	victimTracking       faultVictimTracking

	capability   program.Capabilities // what a shell needs to use the verb; program.CapInjectFaults if not set
	precondition faultPrecondition    // menus offer the fault only for targets in this state
	isRepair     bool                 // the verb ends faults instead of causing one
	destroysData bool                 // nothing can undo the fault, so experiments on real clusters refuse it

	// flags declares the flags of the verb, and validate checks them after parsing. Both are optional.
	flags    func(*pflag.FlagSet, *faultOptions)
	validate func(*pflag.FlagSet, faultOptions) error

	// inject causes the fault. It is called once for each machine, process or pod. For targetMachinePair, targetTwoMachineGroups and
	// targetOptionalMachines, it is called once with all machines.
	inject func(Faults, faultTarget, faultOptions) error
}

// faultTargetSyntax is the syntax of a fault's targets.
type faultTargetSyntax int

const (
	targetMachines         faultTargetSyntax = iota // one or more machines
	targetProcesses                                 // one or more of COMPONENT@TARGET, or whole machines
	targetProcessesOrPods                           // one or more of COMPONENT@TARGET or pod/NAME
	targetEtcdMembers                               // one or more of etcd@TARGET
	targetMachinePair                               // exactly two machines
	targetTwoMachineGroups                          // two comma-separated groups of machines
	targetOptionalMachines                          // any number of machines, including none
)

// faultValueSyntax is the syntax of the argument that follows a fault's targets.
type faultValueSyntax int

const (
	faultTakesNoValue faultValueSyntax = iota
	faultTakesDuration
	faultTakesSignedDuration
	faultTakesPercentage
)

// faultVictimTracking says how a fault treats dynamic targets such as etcd/leader, which select a different machine soon after a fault has
// hit them. The machines that were hit (the victims) are remembered, so that "fault start" and "fault heal" can find them again.
type faultVictimTracking int

const (
	trackVictimUntilHealed    faultVictimTracking = iota // remember the machine until its fault is healed or ends
	trackVictimUntilPoweredOn                            // remember the machine until it is powered on
	victimNotTracked                                     // the fault leaves no lasting state, as with kill
	preferCrashedVictims                                 // target the remembered machines, preferring crashed ones
	preferImpairedVictims                                // target the remembered machines, preferring impaired ones
)

// faultPrecondition is the state in which a machine must be for a fault to have an effect on it.
type faultPrecondition int

const (
	preconditionRunning    faultPrecondition = iota // the machine is powered on
	preconditionPoweredOff                          // the machine has no power
	preconditionImpaired                            // the machine already has a fault, such as a slow disk
	preconditionNone                                // the state does not matter
)

// faultTarget is a resolved target. The fault's faultTargetSyntax determines which fields are set.
type faultTarget struct {
	machine   string
	component string      // "" for the whole machine
	pod       string      // set instead of machine and component
	machines  []string    // for targetMachinePair and targetOptionalMachines
	groups    [2][]string // for targetTwoMachineGroups
}

// faultOptions holds the value and the flags of a fault command.
type faultOptions struct {
	duration    time.Duration // the positional duration, or --for
	fractionPPM int64         // the positional percentage, in millionths
	jitter      time.Duration
	p99Latency  time.Duration
	oneWay      bool
	reject      bool
	namespace   string
}

// defaultRebootTime is how long a reboot takes without --for. A heuristic: a typical server is back by then.
const defaultRebootTime = 90 * time.Second

// faultKinds lists the verbs of the fault command, in the order of its help text.
var faultKinds = []faultKind{
	{
		name:           "crash",
		usage:          "fault crash TARGET...",
		help:           "cut the power; data not yet on disk is lost",
		victimTracking: trackVictimUntilPoweredOn,
		capability:     program.CapSwitchPower,
		inject:         func(f Faults, t faultTarget, _ faultOptions) error { return f.Crash(t.machine) },
	},
	{
		name:           "start",
		usage:          "fault start TARGET...",
		help:           "power the machine back on",
		victimTracking: preferCrashedVictims,
		capability:     program.CapSwitchPower,
		precondition:   preconditionPoweredOff,
		isRepair:       true,
		inject:         func(f Faults, t faultTarget, _ faultOptions) error { return f.PowerOn(t.machine) },
	},
	{
		name:           "reboot",
		usage:          "fault reboot TARGET... [--for 90s]",
		help:           "shut down cleanly, then start again",
		victimTracking: trackVictimUntilPoweredOn,
		capability:     program.CapSwitchPower,
		flags: func(flags *pflag.FlagSet, o *faultOptions) {
			flags.DurationVar(&o.duration, "for", defaultRebootTime, "")
		},
		validate: validateDurationFlag,
		inject:   func(f Faults, t faultTarget, o faultOptions) error { return f.Reboot(t.machine, o.duration) },
	},
	{
		name:           "kill",
		usage:          "fault kill COMPONENT@TARGET | pod/NAME [-n NS]",
		help:           "kill a process with SIGKILL; its supervisor restarts it",
		targetSyntax:   targetProcessesOrPods,
		victimTracking: victimNotTracked,
		flags: func(flags *pflag.FlagSet, o *faultOptions) {
			flags.StringVarP(&o.namespace, "namespace", "n", "default", "")
		},
		inject: func(f Faults, t faultTarget, o faultOptions) error {
			if t.pod != "" {
				return f.KillPod(o.namespace, t.pod)
			}
			return f.Kill(t.component, t.machine)
		},
	},
	{
		name:         "pause",
		usage:        "fault pause COMPONENT@TARGET|TARGET --for 60s",
		help:         "suspend a process or a machine for that time",
		targetSyntax: targetProcesses,
		flags: func(flags *pflag.FlagSet, o *faultOptions) {
			flags.DurationVar(&o.duration, "for", -1, "") // the negative default makes the flag required
		},
		validate: validateDurationFlag,
		inject: func(f Faults, t faultTarget, o faultOptions) error {
			return f.Pause(t.component, t.machine, o.duration)
		},
	},
	{
		name:   "isolate",
		usage:  "fault isolate TARGET...",
		help:   "cut the machine off from every other one",
		inject: func(f Faults, t faultTarget, _ faultOptions) error { return f.Isolate(t.machine) },
	},
	{
		name:                 "partition",
		usage:                "fault partition A,B C,D [--one-way] [--reject]",
		help:                 "cut the connection between two groups of machines",
		targetSyntax:         targetTwoMachineGroups,
		canTargetWorkstation: true,
		flags: func(flags *pflag.FlagSet, o *faultOptions) {
			flags.BoolVar(&o.oneWay, "one-way", false, "")
			flags.BoolVar(&o.reject, "reject", false, "")
		},
		inject: func(f Faults, t faultTarget, o faultOptions) error {
			return f.Partition(t.groups[0], t.groups[1], o.oneWay, o.reject)
		},
	},
	{
		name:                 "slow-link",
		usage:                "fault slow-link A B 200ms [--jitter 50ms]",
		help:                 "add latency between two machines",
		targetSyntax:         targetMachinePair,
		valueSyntax:          faultTakesDuration,
		canTargetWorkstation: true,
		flags:                func(flags *pflag.FlagSet, o *faultOptions) { flags.DurationVar(&o.jitter, "jitter", 0, "") },
		validate: func(_ *pflag.FlagSet, o faultOptions) error {
			if o.jitter < 0 {
				return errors.New("--jitter must not be negative")
			}
			return validateLatency(max(o.duration, o.jitter))
		},
		inject: func(f Faults, t faultTarget, o faultOptions) error {
			return f.SlowLink(t.machines[0], t.machines[1], o.duration, o.jitter)
		},
	},
	{
		name:                 "drop-link",
		usage:                "fault drop-link A B 20%",
		help:                 "lose packets between two machines",
		targetSyntax:         targetMachinePair,
		valueSyntax:          faultTakesPercentage,
		canTargetWorkstation: true,
		inject: func(f Faults, t faultTarget, o faultOptions) error {
			return f.DropLink(t.machines[0], t.machines[1], o.fractionPPM)
		},
	},
	{
		name:        "slow-disk",
		usage:       "fault slow-disk TARGET... 500ms [--p99 2s]",
		help:        "make each fsync take that long; this slows down only etcd",
		valueSyntax: faultTakesDuration,
		flags:       func(flags *pflag.FlagSet, o *faultOptions) { flags.DurationVar(&o.p99Latency, "p99", 0, "") },
		validate: func(flags *pflag.FlagSet, o faultOptions) error {
			if flags.Changed("p99") && (o.p99Latency < o.duration || o.duration == 0) {
				return errors.New("--p99 must be at least the fsync latency, which must be above 0")
			}
			return validateLatency(max(o.duration, o.p99Latency))
		},
		inject: func(f Faults, t faultTarget, o faultOptions) error {
			message := fmt.Sprintf("an fsync on %s takes %s", t.machine, o.duration)
			if o.p99Latency > o.duration {
				message += ", and one in a hundred more than " + o.p99Latency.String()
			}
			return f.Inject(t.machine, hardware.FaultInjection{
				Reason:  "DiskSlowed",
				Message: message,
				Apply:   func(m *hardware.Machine) { m.Disk().SetSlow(o.duration, o.p99Latency) },
			})
		},
	},
	{
		name:  "full-disk",
		usage: "fault full-disk TARGET...",
		help:  "fill the disk with the file " + hardware.BallastPath,
		inject: func(f Faults, t faultTarget, _ faultOptions) error {
			return f.Inject(t.machine, hardware.FaultInjection{
				Reason:  "DiskFull",
				Message: fmt.Sprintf("the disk of %s is full", t.machine),
				Apply:   func(m *hardware.Machine) { m.Disk().SetFull(true) },
			})
		},
	},
	{
		name:           "lose-disk",
		usage:          "fault lose-disk TARGET...",
		help:           "erase the files of etcd and Kubernetes; use it with crash or reboot",
		victimTracking: preferCrashedVictims,
		precondition:   preconditionNone,
		destroysData:   true,
		inject:         func(f Faults, t faultTarget, _ faultOptions) error { return f.LoseDisk(t.machine) },
	},
	{
		name:         "corrupt",
		usage:        "fault corrupt etcd@TARGET...",
		help:         "damage the member's database file",
		targetSyntax: targetEtcdMembers,
		destroysData: true,
		inject: func(f Faults, t faultTarget, _ faultOptions) error {
			return f.Inject(t.machine, hardware.FaultInjection{
				Reason:  "DatabaseCorrupted",
				Message: fmt.Sprintf("the database file of etcd on %s is damaged", t.machine),
				Apply:   raft.CorruptDatabase,
			})
		},
	},
	{
		name:        "skew-clock",
		usage:       "fault skew-clock TARGET... 30s",
		help:        "shift the wall clock by that amount",
		valueSyntax: faultTakesSignedDuration,
		inject:      func(f Faults, t faultTarget, o faultOptions) error { return f.SkewClock(t.machine, o.duration) },
	},
	{
		name:                 "heal",
		usage:                "fault heal [TARGET...]",
		help:                 "clear network, disk and clock faults (default: on all machines)",
		targetSyntax:         targetOptionalMachines,
		canTargetWorkstation: true,
		victimTracking:       preferImpairedVictims,
		precondition:         preconditionImpaired,
		isRepair:             true,
		inject:               func(f Faults, t faultTarget, _ faultOptions) error { return f.Heal(t.machines) },
	},
}

// maxFaultDuration is the longest value of --for, and the longest latency. No run lasts longer.
const maxFaultDuration = 30 * 24 * time.Hour

func validateLatency(latency time.Duration) error {
	if latency > maxFaultDuration {
		return errors.New("the latency is longer than 720h, the longest run")
	}
	return nil
}

// validateDurationFlag checks the flag --for.
func validateDurationFlag(_ *pflag.FlagSet, o faultOptions) error {
	if o.duration < 0 {
		return errors.New("--for is missing or negative")
	}
	if o.duration > maxFaultDuration {
		return errors.New("--for is longer than 720h, the longest run")
	}
	return nil
}

// findFaultKind returns a copy of the entry of faultKinds for a verb, or nil if there is none.
func findFaultKind(verb string) *faultKind {
	i := slices.IndexFunc(faultKinds, func(kind faultKind) bool { return kind.name == verb })
	if i < 0 {
		return nil
	}
	return new(faultKinds[i])
}

// targetsProcesses reports whether the fault accepts targets of the form COMPONENT@TARGET.
func (k *faultKind) targetsProcesses() bool {
	return k.targetSyntax == targetProcesses || k.targetSyntax == targetProcessesOrPods || k.targetSyntax == targetEtcdMembers
}
