package program

import "ksim/sim/hardware"

// Capabilities is a set of things that no program on a real machine can do, but that a simulation can offer to a shell.
type Capabilities uint8

// The capabilities that a Grant can hold.
const (
	// SwitchPower allows fault crash, fault start and fault reboot.
	SwitchPower Capabilities = 1 << iota
	// InjectFaults allows the other verbs of the fault command.
	InjectFaults
	// WaitForObjects allows "wait until" with conditions about API objects and the time.
	WaitForObjects
	// ReadTrueState allows all other conditions, and fault targets such as etcd/leader.
	ReadTrueState

	AllCapabilities = SwitchPower | InjectFaults | WaitForObjects | ReadTrueState
)

// Grant hands capabilities to a shell, which shares it with its subshells, scripts, jobs and logins. Whatever a machine starts,
// such as a container or a systemd unit, has none. A change to a Grant affects all shells that share it.
type Grant struct {
	Capabilities Capabilities
	// OnJobStarted, if not nil, is called whenever one of the shells starts a background job.
	OnJobStarted func(job *hardware.Process)
}

// Allows reports whether the grant has all of the given capabilities. A nil Grant allows nothing.
func (g *Grant) Allows(wanted Capabilities) bool { return g != nil && g.Capabilities&wanted == wanted }
