package truth

import (
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// World is the true state of a cluster, as nobody inside it can know it. What it returns must not be changed; it holds
// until the next kernel event.
type World interface {
	// Changes counts what has changed; the same pointer always.
	Changes() *Changes
	// Objects returns all objects of a resource as they stand in etcd now (the most advanced member), sorted by key.
	Objects(res *api.Resource) []api.Object
	// Since returns what has changed in Objects since a position that it returned before, and the position now. known is
	// false when it cannot say (the position is 0, old, or of a state that was given up): then all Objects may be others.
	Since(res *api.Resource, position uint64) (changes []Change, now uint64, known bool)
	// Machines returns all machines, in the order of the spec, without their containers and processes: a large cluster
	// has tens of thousands. There are always the same.
	Machines() []Machine
	// Inspect returns a machine with all that is on it; it has no name if there is none.
	Inspect(machine string) Machine
	Etcd() Etcd
	// Leaders returns the machines whose instance of a component believes now that it leads, sorted.
	Leaders(component string) []string
	// Holder returns the machine named in a component's lock now, "" if nobody is.
	Holder(component string) string
	// Heartbeat returns when the API last confirmed a heartbeat of a node's kubelet; 0: none since that started. While no
	// API server is ready, it returns the present if the kubelet is running.
	Heartbeat(node string) sim.Time
	// APIReady tells of every control-plane machine whether its API server answers /readyz with ok.
	APIReady() []Ready
}

// Change is what has become of one object: Was nil, it is new; Is nil, it is gone.
type Change struct{ Was, Is api.Object }

// Input is something that a condition can look at.
type Input uint8

// The inputs. Up to OtherObjects they are resources of the API.
const (
	Pods Input = iota
	Nodes
	Deployments
	ReplicaSets
	StatefulSets
	DaemonSets
	Services
	EndpointSlices
	Endpoints
	Leases
	PodDisruptionBudgets
	ConfigMaps
	Events
	OtherObjects // of all other resources
	Machines     // power, zones, containers, processes
	Power        // of machines alone
	Faults       // of machines: what is wrong with their network, disk and clock
	EtcdState
	EtcdLeader   // and what etcd has forgotten: EtcdState changes with each write
	LeadersState // who believes it leads
	APIReadyState
	Traffic // touched by whoever probes
	Inputs  // how many there are
)

// InputOf returns the input that shows a resource, by its plural.
func InputOf(plural string) Input {
	switch plural {
	case "pods":
		return Pods
	case "nodes":
		return Nodes
	case "deployments":
		return Deployments
	case "replicasets":
		return ReplicaSets
	case "statefulsets":
		return StatefulSets
	case "daemonsets":
		return DaemonSets
	case "services":
		return Services
	case "endpointslices":
		return EndpointSlices
	case "endpoints":
		return Endpoints
	case "leases":
		return Leases
	case "poddisruptionbudgets":
		return PodDisruptionBudgets
	case "configmaps":
		return ConfigMaps
	case "events":
		return Events
	}
	return OtherObjects
}

// Changes counts, for each input, how often it has changed. Total is the sum: one look tells that nothing did.
type Changes struct {
	Total uint64
	Of    [Inputs]uint64
}

// Touch says that an input has changed.
func (c *Changes) Touch(i Input) {
	c.Total++
	c.Of[i]++
}

// Machine is the physical truth of a machine.
type Machine struct {
	Name, Zone string
	Up         bool
	Containers []Container // that exist on it, in order of creation
	Processes  []string    // names of the operating-system processes that run
	// Releases of Kubernetes' components that run on it, by name; of several instances the oldest. Images, packages and
	// the API may say another one.
	Releases  map[string]string
	Addresses []string        // names of the shared addresses that it has
	Faults    hardware.Faults // what is wrong now with its network, disk, clock and services
}

// Victim is a machine that a lasting fault has hit.
type Victim struct {
	Machine string
	Crashed bool // it has lost power; otherwise the fault is one of its network, disk or clock
}

// Container is a container that exists on a machine.
type Container struct {
	Pod, Namespace, Name string
	Running              bool
	Restarts             int
}

// Etcd is the truth of the etcd cluster.
type Etcd struct {
	Leader    string // member name; "" none. The leader of the highest term, should there be two
	Term      uint64
	Quorum    bool // a majority of the voting members is up and can reach each other, with a leader or without
	Revision  int64
	Forgotten int64    // writes that were confirmed, and are in no member any more, as after a restore
	ClusterID string   // hex
	Members   []Member // those that etcdctl member list has
}

// Member is one etcd member. Its machine has the same name by default.
type Member struct {
	Name, Machine         string // Machine: "" if its peer URL names none of the cluster
	Up                    bool
	Connected             bool   // it works, and a majority that reaches it does
	Role                  string // leader | follower | candidate | learner; "" when it is not up
	Term, Commit, Applied uint64
	// Patience is how long it waits for a word from a leader before it stands for election itself. Stands is when that
	// is over, once it hears none; 0: it hears one, or cannot be elected.
	Patience    time.Duration
	Stands      sim.Time
	Size, Quota int64  // of its database, in bytes
	Alarm       string // that it has raised: NOSPACE
}

// Ready tells of one API server whether it is ready.
type Ready struct {
	Machine string
	Ready   bool
}
