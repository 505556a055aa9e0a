package story

import (
	"slices"

	"ksim/sim"
	"ksim/sim/hardware"
)

// ChangeKind identifies the property that a Change is about.
type ChangeKind int

// The kinds of changes. The comments say what Change.Name names, and which field holds the new value.
const (
	PowerChange      ChangeKind = iota + 1 // a machine; State
	FaultChange                            // a machine; Faults
	AddressChange                          // a machine; Addresses
	NodeChange                             // a Node; State
	CordonChange                           // a Node; State
	APIServerChange                        // a machine; State
	LeaderChange                           // "etcd" or a component that uses leader election; Leaders
	LostWritesChange                       // "etcd"; LostWrites
	RestoreChange                          // a pod that an etcd restore brought back; ResourceVersion
)

// State is the state of a machine, a Node or an API server.
type State int

// The states, grouped by the kind of change that has them.
const (
	NoState State = iota // nothing was recorded; in a CordonChange, the Node is schedulable

	MachineUp
	MachineDown

	NodeReady    // the Ready condition is True
	NodeNotReady // the Ready condition is False
	NodeUnknown  // the Ready condition is Unknown or missing
	NodeDeleted  // the API no longer has the Node

	NodeCordoned

	APIServerReady
	APIServerNotReady
)

// Unknown replaces the name of a leader in a drill, where the learner must find it out.
const Unknown = "?"

// Change records that a property of the cluster's true state got a new value. Kind determines which field holds it.
type Change struct {
	T    sim.Time
	Kind ChangeKind
	Name string

	State           State
	Faults          hardware.Faults
	Addresses       []string // the shared addresses that the machine holds
	Leaders         []string // all that believe they lead; a paused leader may not know that it was replaced
	LostWrites      int64    // the total of acknowledged writes that etcd has lost
	ResourceVersion string
}

// LedBy reports whether the given machine or etcd member is the only leader.
func (c Change) LedBy(name string) bool { return len(c.Leaders) == 1 && c.Leaders[0] == name }

// Leaderless reports whether a LeaderChange left its component without a leader.
func (c Change) Leaderless() bool { return len(c.Leaders) == 0 }

func (c Change) sameValue(other Change) bool {
	return c.State == other.State &&
		slices.EqualFunc(c.Faults, other.Faults, hardware.Fault.Equal) &&
		slices.Equal(c.Addresses, other.Addresses) &&
		slices.Equal(c.Leaders, other.Leaders) &&
		c.LostWrites == other.LostWrites &&
		c.ResourceVersion == other.ResourceVersion
}

// property identifies one series of changes, such as the power of worker-1.
type property struct {
	kind ChangeKind
	name string
}
