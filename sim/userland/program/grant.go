package program

import (
	"time"

	"ksim/sim/hardware"
)

// Capabilities is a set of things that no program on a real machine can do, but that a simulation can offer to a shell.
type Capabilities uint8

// The capabilities that a Grant can hold.
const (
	// CapSwitchPower allows fault crash, fault start and fault reboot.
	CapSwitchPower Capabilities = 1 << iota
	// CapInjectFaults allows the fault subcommands that CapSwitchPower does not cover.
	CapInjectFaults
	// CapWaitForObjects allows "wait until" with conditions about API objects and the time.
	CapWaitForObjects
	// CapReadSimulatorState allows operations that read the simulator's internal state: the "wait until" conditions that CapWaitForObjects
	// does not cover, and fault targets such as etcd/leader.
	CapReadSimulatorState

	AllCapabilities = CapSwitchPower | CapInjectFaults | CapWaitForObjects | CapReadSimulatorState
)

// Grant hands capabilities to a shell, which shares it with its subshells, scripts, jobs and logins. Shells that a machine starts,
// such as those of containers and systemd units, have no Grant. A change to a Grant affects all shells that share it.
type Grant struct {
	Capabilities Capabilities
	// OnJobStarted, if not nil, is called whenever one of the shells starts a background job.
	OnJobStarted func(job *hardware.Process)
	// OnSleep, if not nil, is called whenever one of the shells begins a sleep command of finite length. The function that it returns is
	// called when that command has ended or was killed.
	OnSleep func(length time.Duration) (onEnd func())
}

// Allows reports whether the grant has all of the given capabilities. A nil Grant allows nothing.
func (g *Grant) Allows(wanted Capabilities) bool { return g != nil && g.Capabilities&wanted == wanted }
