package film

import "strings"

// Recording is what an observer saw during one run: the true state of the cluster, what the API said about it, and the
// messages and timers that changed it.
type Recording struct {
	Length      float64      `json:"length"`
	Machines    []Machine    `json:"machines"` // in the order of the cluster's spec
	Pods        []Pod        `json:"pods"`     // in order of creation; the components' static pods appear as components instead
	LinkCuts    []LinkCut    `json:"cuts"`
	Voters      Series[int]  `json:"voters"`      // how many voters etcd's member list has, including those that have never started
	Connections []Connection `json:"connections"` // in the order in which they were opened
	Messages    []Message    `json:"messages"`    // in the order in which they were sent
	Timers      []Timer      `json:"timers"`
	// Omissions is empty unless the run was too long or too large to keep all of it.
	Omissions []Omission `json:"omissions,omitempty"`
}

// Omission is an interval for which the messages of one lens were left out of the recording, because no significant event happened near
// it. If a timer of that lens was reset within the interval, it is recorded as stopped. If the lens is LensRaft, the log indexes in
// RaftState are not kept up to date. For background messages, which belong to no lens, connections that were opened and closed within
// the interval are left out, too.
type Omission struct {
	Lens Lens    `json:"lens"` // "" for background messages, such as health checks
	From float64 `json:"from"`
	To   float64 `json:"to"`
}

// Role is a purpose that a machine has in the cluster.
type Role string

// The roles of machines. A stacked control plane node has two.
const (
	RoleControlPlane Role = "control-plane"
	RoleEtcd         Role = "etcd"
	RoleWorker       Role = "worker"
	RoleBalancer     Role = "balancer"
	RoleAdmin        Role = "admin" // the machine on which commands are typed
)

// Power is the power state of a machine.
type Power string

// The power states.
const (
	PowerOn     Power = "on"
	PowerOff    Power = "off"
	PowerFrozen Power = "frozen" // the machine has power, but runs nothing and answers nothing
)

// Machine is the history of one machine.
type Machine struct {
	Name  string        `json:"name"`
	Zone  string        `json:"zone,omitempty"`
	Roles []Role        `json:"roles"`
	Power Series[Power] `json:"power"`
	Node  Series[Node]  `json:"node,omitempty"` // what the API says about the machine
	// short labels of the machine's faults, such as "slow disk"; excludes power states and network partitions.
	Faults     Series[[]string] `json:"faults,omitempty"`
	VirtualIPs Series[[]string] `json:"virtualIPs,omitempty"` // names of the virtual IPs that the machine holds
	Components []Component      `json:"components"`           // every component that ran on the machine at some time
}

// Node is what the API says about a machine. The zero value means that there is no Node object.
type Node struct {
	Ready          string   `json:"ready,omitempty"` // status of the Ready condition: True, False or Unknown
	Unschedulable  bool     `json:"unschedulable,omitempty"`
	Taints         []string `json:"taints,omitempty"` // NoExecute taints, by key
	KubeletVersion string   `json:"kubeletVersion,omitempty"`
}

// Endpoint names the sender or receiver of a message, or the owner of a timer, as "MACHINE/NAME". NAME is a program, such
// as kube-apiserver or kubectl; "pod/NAMESPACE/POD" for a pod; or Users for the source of a traffic probe.
type Endpoint string

// NewEndpoint returns the endpoint with the given name on a machine.
func NewEndpoint(machine, name string) Endpoint { return Endpoint(machine + "/" + name) }

// Machine returns the name of the endpoint's machine.
func (e Endpoint) Machine() string {
	machine, _, _ := strings.Cut(string(e), "/")
	return machine
}

// Name returns the endpoint's name on its machine.
func (e Endpoint) Name() string {
	_, name, _ := strings.Cut(string(e), "/")
	return name
}

// Names of endpoints that reports treat specially.
const (
	APIServer         = "kube-apiserver"
	ControllerManager = "kube-controller-manager"
	Scheduler         = "kube-scheduler"
	Etcd              = "etcd"
	Kubelet           = "kubelet"
	Users             = "users"
)

// KubeletStoppedFaultLabel is the entry of Machine.Faults for a kubelet whose service is stopped.
const KubeletStoppedFaultLabel = "stopped " + Kubelet

// Component is the history of one long-running program of the cluster on one machine, across its restarts.
type Component struct {
	// Name is the endpoint's name. Further etcd members on the same machine are called "etcd:MEMBER".
	Name   string                 `json:"name"`
	States Series[ComponentState] `json:"states"`
	Raft   Series[RaftState]      `json:"raft,omitempty"` // only for etcd
}

// ComponentState is the true state of a component. The zero value means that it does not run.
type ComponentState struct {
	Running bool   `json:"running,omitempty"`
	Frozen  bool   `json:"frozen,omitempty"` // the process exists, but has been stopped
	Version string `json:"version,omitempty"`
	Unready bool   `json:"unready,omitempty"` // an API server runs, but fails its readiness check
	// Active is set while a controller manager or scheduler acts as the leader, until it reports that it has stopped leading. HoldsLease is
	// set while the leader election Lease names it. The two can differ: a dead leader holds the Lease until another instance takes over, and
	// with leader election disabled every instance is active.
	Active     bool `json:"active,omitempty"`
	HoldsLease bool `json:"holdsLease,omitempty"`
}

// RaftState is the state of an etcd member. While the member is down, Role is "" and the numbers keep their last values.
type RaftState struct {
	Role      string `json:"role,omitempty"`    // leader, follower, pre-candidate, candidate or learner
	Outside   bool   `json:"outside,omitempty"` // the member is not in etcd's member list: not yet added, or removed
	ClusterID string `json:"clusterID,omitempty"`
	Term      uint64 `json:"term"`
	Last      uint64 `json:"last"`   // index of the last entry in the member's Raft log
	Commit    uint64 `json:"commit"` // index of the last entry that the member knows to be committed
}

// Pod is the history of one pod, from when the API or a machine first had it until neither does. Pods that follow each
// other under one name, as those of a StatefulSet do, are separate.
type Pod struct {
	Namespace string                  `json:"namespace"`
	Name      string                  `json:"name"`
	Workload  string                  `json:"workload"` // name of the top-level owner, or the pod's own name if it has none
	Runs      Series[PodRuntimeState] `json:"runs"`     // the actual state of the pod's containers, regardless of what the API reports
	API       Series[PodAPIState]     `json:"api"`      // what the API reports

	// WorkloadKind is the kind of Workload, in lower case: "deployment", or "pod" if the pod has no owner.
	WorkloadKind string `json:"workloadKind"`
	// IsSystemPod is set if the pod is part of the cluster itself or belongs to a probe. A user's pod in kube-system is neither.
	IsSystemPod bool `json:"system,omitempty"`
}

// PodRuntimeState is the true state of a pod's containers. The zero value means that none runs.
type PodRuntimeState struct {
	Machine    string `json:"machine,omitempty"`
	Containers int    `json:"containers,omitempty"` // number of running containers
	Restarts   int    `json:"restarts,omitempty"`
}

// PodAPIState is what the API reports about a pod. The zero value means that it has no such object.
type PodAPIState struct {
	Status string `json:"status,omitempty"` // the STATUS column of kubectl get pods
	Node   string `json:"node,omitempty"`   // "" while the pod is not scheduled
	Ready  bool   `json:"ready,omitempty"`
}

// LinkCut is an interval in which no packet gets from one machine to another. A partition has a LinkCut for each direction.
type LinkCut struct {
	From  string  `json:"from"`
	To    string  `json:"to"`
	Begin float64 `json:"begin"`
	End   float64 `json:"end,omitempty"` // 0 if the link is still cut at the end of the run
}

// Connection is a TCP connection, followed through proxies.
type Connection struct {
	Path     []Endpoint `json:"path"`             // the client, any proxies, and the server
	OpenedAt float64    `json:"opened"`           // negative if the connection was opened before the scenario started
	ClosedAt float64    `json:"closed,omitempty"` // when the client's end closed; 0 if it is still open at the end of the run
	// BrokenAt is when the server's end ceased to exist, if the client did not notice that at once; otherwise 0.
	BrokenAt float64 `json:"broken,omitempty"`
}

// Lens is a topic by which the messages and timers of a run are filtered, such as Raft or user traffic. The moving picture shows one
// lens at a time, because a run has too many messages to show them all.
type Lens string

// The topics that a viewer can select.
const (
	LensWrite      Lens = "write"      // a write on its way to etcd, and the components that react to it
	LensRaft       Lens = "raft"       // heartbeats, elections and replication among etcd's members
	LensLeases     Lens = "leases"     // leader election of controller managers and schedulers
	LensHeartbeats Lens = "heartbeats" // node heartbeats, and the timers that evict pods
	LensTraffic    Lens = "traffic"    // requests of users to Services
)

// Lenses returns all message topics, in the order in which they are offered to the viewer.
func Lenses() []Lens { return []Lens{LensWrite, LensRaft, LensLeases, LensHeartbeats, LensTraffic} }

// MessageKind says what a message is.
type MessageKind string

// The kinds of messages.
const (
	APIRequest   MessageKind = "api-request"
	APIResponse  MessageKind = "api-response"
	WatchEvent   MessageKind = "watch-event" // from etcd to an API server, or from there to a client
	EtcdRequest  MessageKind = "etcd-request"
	EtcdResponse MessageKind = "etcd-response"

	RaftHeartbeat         MessageKind = "raft-heartbeat"
	RaftHeartbeatResponse MessageKind = "raft-heartbeat-response"
	RaftProposal          MessageKind = "raft-proposal" // a follower forwards a write to the leader
	RaftAppend            MessageKind = "raft-append"
	RaftAppendResponse    MessageKind = "raft-append-response"
	RaftCommit            MessageKind = "raft-commit" // an append without entries, which only carries the commit index
	RaftPreVote           MessageKind = "raft-pre-vote"
	RaftPreVoteResponse   MessageKind = "raft-pre-vote-response"
	RaftVote              MessageKind = "raft-vote"
	RaftVoteResponse      MessageKind = "raft-vote-response"
	RaftOther             MessageKind = "raft-other" // linearizable reads, snapshots and leadership transfers

	HealthCheck         MessageKind = "health-check"
	HealthCheckResponse MessageKind = "health-check-response"
	UserRequest         MessageKind = "user-request"
	UserResponse        MessageKind = "user-response"
	OtherMessage        MessageKind = "other"
)

// Message is one message from its sender to its final receiver.
type Message struct {
	Kind MessageKind `json:"kind"`
	Lens Lens        `json:"lens,omitempty"` // the topic under which the message is shown; "" for background messages, such as health checks
	// Path lists the sender, any proxies, and the receiver. It has only the sender if the message had nowhere to go, like
	// a request to a Service without endpoints.
	Path      []Endpoint `json:"path"`
	Sent      float64    `json:"sent"`
	ArrivedAt float64    `json:"arrived,omitempty"` // 0 if the message never arrived
	Label     string     `json:"label"`             // a few words to draw beside the message, such as "vote for me in term 4"
	// Failed marks a response that reports an error or a refusal, such as a rejected vote. It also marks a message that has
	// a Failure.
	Failed bool `json:"failed,omitempty"`
	// Failure says why a user's request, or an attempt to connect, has failed, such as "connection refused".
	Failure string `json:"failure,omitempty"`
	// Reconstructed marks a periodic message that the simulator skipped while the cluster was idle. Its times follow
	// from its period.
	Reconstructed bool `json:"reconstructed,omitempty"`

	CauseEventID uint64 `json:"cause,omitempty"` // the trace event that led to the message
	// WriteEventID is the trace event of the write that the message carries or reports, from the client's request through etcd's log
	// to the watch events. It is 0 if there is no write, or if it failed. An append with several writes names one of them.
	WriteEventID uint64 `json:"event,omitempty"`
	ExchangeID   int    `json:"exchange,omitempty"`  // shared by a request and its response; 0 for other messages
	Verb         string `json:"verb,omitempty"`      // the verb of a request or response, or the type of a watch event, such as update or ADDED
	Object       string `json:"object,omitempty"`    // kind/name or kind/namespace/name, as in the trace; or a traffic probe's name
	APIObject    string `json:"apiObject,omitempty"` // the object that a user's request to the Kubernetes API reads or writes
	Service      string `json:"service,omitempty"`   // the Service that a user's request or its response goes through
	RaftTerm     uint64 `json:"term,omitempty"`      // set only for Raft messages
	Index        uint64 `json:"index,omitempty"`     // the Raft log entry that the message carries, acknowledges, commits or results in
}

// Lost reports whether the message never reached its receiver.
func (m *Message) Lost() bool { return m.ArrivedAt == 0 }

// Timer is the history of one timeout of one component.
type Timer struct {
	Owner   Endpoint `json:"owner"`
	Setting string   `json:"setting"`           // the flag or field that sets the timeout, such as node-monitor-grace-period
	Subject string   `json:"subject,omitempty"` // the trace name of the object that the timer is for, such as node/worker-1
	Label   string   `json:"label,omitempty"`   // what the timer's owner does when it runs out, such as "evicts the pod"
	Lens    Lens     `json:"lens"`
	// Countdowns has a sample for each time that the timer was started, reset or stopped. A timer that runs out is stopped
	// when its owner acts, which can be later than its deadline.
	Countdowns Series[Countdown] `json:"countdowns"`
}

// Countdown is one run of a timer. The zero value means that the timer is stopped.
type Countdown struct {
	Start    float64 `json:"start,omitempty"`
	Deadline float64 `json:"deadline,omitempty"`
}
