package truth

import (
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// ActualClusterState is the actual state of a cluster, which no component inside it can fully know. Returned values must not be
// modified and are valid only until the next kernel event.
type ActualClusterState interface {
	// ChangeCounters returns the change counters. It always returns the same pointer.
	ChangeCounters() *ChangeCounters
	// Objects returns all objects of a resource, sorted by key, as currently stored by the most up-to-date etcd member.
	Objects(res *api.Resource) []api.Object
	// PublishedObjects is like Objects, but returns what the cluster's DNS and network plugin know. After etcd's data has been wiped
	// or restored, it returns the earlier Services, Endpoints, EndpointSlices, NetworkPolicies, pods and namespaces, until an API server
	// has read any of these resources from the new data.
	PublishedObjects(res *api.Resource) []api.Object
	// EtcdReplacementCause returns the trace event that last started etcd with wiped or restored data, or 0 if there was none.
	EtcdReplacementCause() sim.EventID
	// ObjectChangesSince returns the changes to Objects since a position that it returned earlier, and the current position. known is
	// false if the position is 0, too old or from a discarded cache; the caller must then reread all objects.
	ObjectChangesSince(res *api.Resource, position uint64) (changes []ObjectChange, now uint64, known bool)
	// Machines returns all machines in spec order. It omits their containers and processes, of which a large cluster has
	// tens of thousands. The set of machines never changes.
	Machines() []Machine
	// InspectMachine returns a machine with its containers and processes, or the zero Machine if it does not exist.
	InspectMachine(machine string) Machine
	// MachineFaults returns only the Faults of InspectMachine, at a fraction of the cost. Their Peers and Ports must not be modified.
	MachineFaults(machine string) hardware.Faults
	// MachineFaultGeneration returns a counter that starts at 0, and grows whenever the result of MachineFaults changes.
	MachineFaultGeneration(machine string) uint64
	Etcd() Etcd
	// ActingLeaders returns, sorted, the machines on which a component currently believes that it is the leader.
	ActingLeaders(component string) []string
	// LeaseHolder returns the machine named in a component's leader election lock, or "" if there is none.
	LeaseHolder(component string) string
	// LastNodeHeartbeat returns when the API last confirmed a heartbeat from a node's kubelet, or 0 if it has not done so since
	// the kubelet started. While no API server is ready, it returns the current time if the kubelet is running.
	LastNodeHeartbeat(node string) sim.Time
	// Kubelets returns the kubelets that are running and not paused, in spec order. No change counter tracks them.
	Kubelets() []Kubelet
	// APIReady returns, for each control plane machine, whether its API server answers /readyz with ok.
	APIReady() []APIServerReadiness
	// APIBlockage returns no obstacles if kubectl on the admin machine or the kubelet of a worker could open a connection to a ready API
	// server. Otherwise it returns what blocks one of them. Callers must poll it: no change counter tracks all of its inputs.
	APIBlockage() APIBlockage
	// NodesReachingAPIEndpoint returns the running nodes that could open a connection to a ready API server at the cluster's shared
	// endpoint, which is the address that kube-proxy uses. On all other nodes, Services keep the endpoints that they have.
	NodesReachingAPIEndpoint() []string
}

// APIBlockage describes why a client cannot connect to the API.
type APIBlockage struct {
	Server    string // the client's server, as a URL or as host:port
	Obstacles []hardware.Obstacle
	// KubectlTLS is set if kubectl on the admin machine gets through to ready API servers, but can use none because of a certificate.
	KubectlTLS TLSFailure
}

// TLSFailure says which certificate keeps a client from using a server.
type TLSFailure uint8

// The kinds of TLS failures.
const (
	NoTLSFailure               TLSFailure = iota
	UnusableTLSSettings                   // the client cannot load the certificates of its kubeconfig
	ServerCertificateExpired              // the server's certificate has expired or is not yet valid
	ServerCertificateUntrusted            // the client does not trust the CA of the server's certificate
	ServerCertificateMismatch             // the server's certificate is for another name or usage
	ClientCertificateExpired              // the client's certificate has expired or is not yet valid
	ClientCertificateRejected             // the server rejects the client's certificate for a reason other than its validity period
)

// ObjectChange describes a change to one object. Old is nil for a creation and New is nil for a deletion.
type ObjectChange struct{ Old, New api.Object }

// StateCategory is a category of cluster state that a condition can depend on.
type StateCategory uint8

// The state categories. Those up to CategoryOtherObjects correspond to API resources.
const (
	CategoryPods StateCategory = iota
	CategoryNodes
	CategoryDeployments
	CategoryReplicaSets
	CategoryStatefulSets
	CategoryDaemonSets
	CategoryServices
	CategoryEndpointSlices
	CategoryEndpoints
	CategoryLeases
	CategoryPDBs
	CategoryConfigMaps
	CategoryEvents
	CategoryOtherObjects  // objects of all other resources
	CategoryMachines      // the machines' power, zones, containers and processes
	CategoryMachinePower  // only the power state of machines
	CategoryMachineFaults // the network, disk and clock faults of machines
	CategoryEtcdState
	CategoryEtcdLeader       // etcd's leader and lost writes; unlike CategoryEtcdState, it does not change on every write
	CategoryComponentLeaders // which component instances believe that they are the leader
	CategoryAPIReadiness
	CategoryUserTraffic // results of user traffic probes; incremented by the prober
	NumStateCategories  // the number of categories
)

// CategoryOfResource returns the category for the resource with the given plural name.
func CategoryOfResource(plural string) StateCategory {
	switch plural {
	case "pods":
		return CategoryPods
	case "nodes":
		return CategoryNodes
	case "deployments":
		return CategoryDeployments
	case "replicasets":
		return CategoryReplicaSets
	case "statefulsets":
		return CategoryStatefulSets
	case "daemonsets":
		return CategoryDaemonSets
	case "services":
		return CategoryServices
	case "endpointslices":
		return CategoryEndpointSlices
	case "endpoints":
		return CategoryEndpoints
	case "leases":
		return CategoryLeases
	case "poddisruptionbudgets":
		return CategoryPDBs
	case "configmaps":
		return CategoryConfigMaps
	case "events":
		return CategoryEvents
	}
	return CategoryOtherObjects
}

// ChangeCounters counts how often each category of state has changed. Total is the sum, so one comparison shows whether anything changed.
type ChangeCounters struct {
	Total      uint64
	ByCategory [NumStateCategories]uint64
}

// Increment records that a category of state has changed.
func (c *ChangeCounters) Increment(i StateCategory) {
	c.Total++
	c.ByCategory[i]++
}

// Kubelet is the actual state of a running kubelet.
type Kubelet struct {
	NodeName          string
	LastHeartbeat     sim.Time // when the API last confirmed a heartbeat, or 0 if it has not since the kubelet started
	HeartbeatInterval time.Duration
	IsPressureEnding  bool // no eviction threshold is met any longer, but the node still has a pressure condition
}

// Machine is the actual state of a machine.
type Machine struct {
	Name, Zone string
	Up         bool
	Containers []Container // the machine's containers, in creation order
	Processes  []string    // names of the running OS processes
	// Releases maps each running Kubernetes component to its version, the oldest if it has several instances. Images,
	// packages and the API may report a different version.
	Releases  map[string]string
	Addresses []string        // names of the virtual IPs that the machine currently holds
	Faults    hardware.Faults // the active faults of its network, disk, clock and services
	// KubeletUpgrades lists each time that a kubelet started with another version than the one before it.
	KubeletUpgrades []KubeletUpgrade
	// ConfiguredBy is the version of the kubeadm that last wrote the kubelet's configuration, with init, join or upgrade. It is
	// "" if none has.
	ConfiguredBy string
}

// KubeletUpgrade is a change of the version of a machine's running kubelet.
type KubeletUpgrade struct {
	From, To string
	Drained  bool // the node took no new pods, and had none left that a drain would evict
}

// FaultedMachine is a machine affected by a persistent fault.
type FaultedMachine struct {
	Machine string
	Crashed bool // the machine lost power or reboots; otherwise it is paused, or the fault affects its network, disk or clock
}

// Container is the actual state of a container on a machine.
type Container struct {
	Pod, Namespace, Name string
	Running              bool
	Restarts             int
	Image, Tag           string // the image's name without registry and directories, and its tag
	Serving              bool   // the container runs its image's server, which responds, has its data and can reach the Services that it needs
	LacksData            bool
}

// Etcd is the actual state of the etcd cluster.
type Etcd struct {
	Leader     string // name of the raft leader with the highest term, or "" if there is none or a quorum has a higher term
	Term       uint64
	Quorum     bool // a majority of voting members is up and connected, whether or not there is a leader
	Voters     int  // the members that count for the quorum, including those that have never started
	Revision   int64
	LostWrites int64        // acknowledged writes that no member has any longer, for example after a restore
	ClusterID  string       // the etcd cluster ID in hexadecimal
	Members    []EtcdMember // the members shown by etcdctl member list
}

// EtcdMember is the actual state of an etcd member. By default, it has the same name as its machine.
type EtcdMember struct {
	Name, Machine         string // Machine is "" if the peer URL names no machine of the cluster
	Up                    bool
	Connected             bool   // the member is running and connected to a working quorum
	Role                  string // leader, follower, candidate or learner; "" while the member is down
	IsLearner             bool   // the member list has it as a learner; unlike Role, this is also known while the member is down
	Term, Commit, Applied uint64
	// ElectionTimeout is how long the member waits for a message from a leader before it campaigns. ElectionDeadline is
	// when that timeout expires; it is 0 while the member is in contact with a leader or cannot be elected.
	ElectionTimeout  time.Duration
	ElectionDeadline sim.Time
	Size, Quota      int64  // database size and quota in bytes
	Alarm            string // the alarm that the member has raised, such as NOSPACE
}

// APIServerReadiness records whether the API server on a machine is ready.
type APIServerReadiness struct {
	Machine string
	Ready   bool
}
