package scenario

import (
	"time"

	"fmt"
	"strings"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/source"
	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
	"ksim/sim/userland/program"
)

// Scenario is a parsed and validated scenario file, with all parameters substituted.
type Scenario struct {
	FormatVersion         int              `yaml:"ksim" must:"be there" doc:"format version: 1"`
	Name                  string           `yaml:"name" must:"have text" doc:"the name for ksim run: letters, digits, dashes"`
	Title                 string           `yaml:"title" doc:"one line that says what happens"`
	SavedByVersion        string           `yaml:"savedBy" doc:"in a saved session: the version of ksim that wrote it"`
	HasInteractiveShell   bool             `yaml:"interactive" doc:"in a saved session: the shell reports jobs and keeps a history"`
	Level                 string           `yaml:"level" oneof:"beginner|intermediate|advanced" doc:"how difficult it is"`
	ClaimIDs              []string         `yaml:"claims" doc:"numbers of the claims that it demonstrates, such as C01"`
	Lesson                string           `yaml:"lesson" doc:"Markdown, shown at the end"`
	Seed                  *uint64          `yaml:"seed" doc:"random seed; default 1"`
	Duration              *time.Duration   `yaml:"duration" doc:"virtual length; default: last step + 2m"`
	Params                Params           `yaml:"params" doc:"values that --set changes, used as ${name} anywhere: text, lists, maps"`
	Vary                  VariedParams     `yaml:"vary" doc:"parameters for which the seed picks one value: {n: [1, 2]}"`
	SuggestedOverrides    []string         `yaml:"try" doc:"changes for the report to suggest, as --set takes them: [workers=5]"`
	Cluster               ClusterSection   `yaml:"cluster" doc:"the cluster to build"`
	Manifests             []string         `yaml:"manifests" doc:"ordinary Kubernetes YAML: text, or paths relative to the scenario"`
	Files                 Files            `yaml:"files" doc:"files that are on machines at the start, by machine and name"`
	Traffic               []Traffic        `yaml:"traffic" doc:"black-box probes"`
	Steps                 []Step           `yaml:"steps" doc:"commands, and when they run"`
	RecordedClientTraffic string           `yaml:"clients" doc:"in a saved session: what real clients did, as JSON lines or a path"`
	Notes                 []Note           `yaml:"notes" doc:"the author's notes, shown in the story at their time"`
	Expect                []Expectation    `yaml:"expect" doc:"what must hold"`
	Questions             []Question       `yaml:"questions" doc:"for ksim learn"`
	Stage                 Stage            `yaml:"stage" doc:"for web pages: the lens, and changes to the steps that explain the run"`
	Task                  string           `yaml:"task" doc:"for ksim drill: the task shown to the learner"`
	Hints                 []Hint           `yaml:"hints" doc:"for ksim drill, in this order: text, or {when, say}"`
	TimeLimit             *time.Duration   `yaml:"timeLimit" doc:"for ksim drill: time limit, in virtual time; default 1h"`
	PassThreshold         *Fraction        `yaml:"pass" doc:"for ksim drill: the share of the points needed to pass; default 60%"`
	Grade                 []GradeCriterion `yaml:"grade" doc:"for ksim drill: like expect, with points; checked in the examination"`
	Harm                  []GradeCriterion `yaml:"harm" doc:"the same, checked before the examination: what costs points"`
	PostDrillSteps        []Step           `yaml:"then" doc:"for ksim drill: steps after done, which the learner does not see"`
	Solutions             []Solution       `yaml:"solutions" doc:"for ksim check: sessions that must pass the drill"`
	WrongSolutions        []Solution       `yaml:"wrong" doc:"for ksim check: tempting sessions that must not pass"`
	Causes                []RootCause      `yaml:"causes" doc:"for ksim drill: what was wrong, for the debrief"`
	DumpFingerprint       string           `yaml:"dumpFingerprint" doc:"in a saved session: a hash of the files from which the cluster was copied"`

	// Spec is the cluster with all defaults applied. LoadedManifests holds the text of each entry of Manifests, with file
	// paths replaced by their contents.
	Spec            *spec.ClusterSpec
	LoadedManifests []Manifest
	// Warnings describes settings that are accepted but have no effect, such as flags that ksim does not model.
	Warnings []source.Problem
	// Remarks describes other settings that were adjusted as a consequence of a --set override.
	Remarks []string
	// Dump is the state of the real cluster that this scenario copies, or nil for a newly built cluster.
	Dump *dump.Dump
	// Copy holds Dump and the manifests that are applied to it, or is nil if the scenario copies nothing.
	Copy *ClusterCopy
	// ClientMessages holds the recorded client messages parsed from RecordedClientTraffic.
	ClientMessages []*gateway.ClientMessage
	// Text is the original text of the scenario file.
	Text string

	OpenEnded        bool          // true for interactive sessions, whose end time is not known in advance
	PromptAt         time.Duration // time at which the interactive prompt opens and no further steps start; 0 if unset
	referencedFiles  []string      // files that were read from the scenario's directory
	referencedData   [][]byte      // the contents of referencedFiles
	sourceFile       Source
	overrides        []Param // --set values that override those in the file
	variedParamsSeed *uint64 // the seed that selected the values of the "vary" parameters; nil means the scenario's own seed
}

// Manifest is a named piece of Kubernetes YAML, which may contain several documents.
type Manifest struct {
	Name string // the path given in the scenario, or a generated name such as manifest-1.yaml
	Text string
}

// Params lists a scenario's parameters in file order.
type Params []Param

// Param is a scenario parameter or a --set override, as a name and a value.
type Param struct{ Name, Value string }

// ClusterSection is the "cluster" section as written in the file. Scenario.Spec holds the same settings with defaults applied.
type ClusterSection struct {
	KubernetesVersion Scalar         `yaml:"kubernetes" doc:"release, v1.11 ... v1.38, or a patch like v1.28.4; default v1.36"`
	Dump              []string       `yaml:"dump" doc:"a copy of a cluster: the output of kubectl get ... -A -o yaml, and manifests"`
	MadeUpNodes       string         `yaml:"nodes" doc:"for a dump without Nodes: ZONESxNODES to make up, such as 3x2"`
	EtcdSnapshotFile  string         `yaml:"from" doc:"a copy of a cluster: the file that etcdctl snapshot save wrote"`
	InstallMethod     string         `yaml:"install" oneof:"kubeadm|systemd" doc:"what runs the control plane"`
	Machines          []Machine      `yaml:"machines" doc:"all machines with their roles; instead of topology, controlPlanes, etcd and workers"`
	Managed           bool           `yaml:"managed" doc:"a provider runs the control plane, which is assumed never to fail; default false"`
	Topology          TopologyKind   `yaml:"topology" doc:"where etcd runs, or a name from ksim topology list"`
	ControlPlanes     Machines       `yaml:"controlPlanes" doc:"a number, or a list of {name, zone}"`
	Etcd              Machines       `yaml:"etcd" doc:"the etcd machines, a number or a list of {name, zone}; external only"`
	Workers           Workers        `yaml:"workers" doc:"a number, or a list"`
	Zones             []string       `yaml:"zones" doc:"machines are assigned to zones round-robin"`
	Addons            bool           `yaml:"addons" doc:"CoreDNS and kube-proxy run as kubeadm installs them; default false"`
	LoadBalancer      *LoadBalancer  `yaml:"loadBalancer" doc:"default: haproxy on lb-1 if controlPlanes > 1"`
	Network           Network        `yaml:"network" doc:"the network between all machines"`
	Disk              Disk           `yaml:"disk" doc:"the disks of all machines that have none of their own"`
	BackgroundLoad    BackgroundLoad `yaml:"load" doc:"the writes to etcd of a larger or busier cluster"`
	StartTime         Timestamp      `yaml:"clock" doc:"wall-clock time at the start, such as 2026-03-14T09:02:00Z"`
	CertificateAge    time.Duration  `yaml:"certificateAge" doc:"age of the certificates at the start; they are valid for 8760h"`
	StartLimitBurst   *int           `yaml:"startLimitBurst" doc:"how often systemd starts a service within 10s; default 5"`
	Flags             Flags          `yaml:"flags" doc:"flags by component, real names"`

	WorstPlacement *WorstPlacement `yaml:"worstPlacement" doc:"until the first step, the scheduler breaks ties towards these machines"`
}

// Timestamp is a date and time, written in RFC 3339 format in a scenario file.
type Timestamp struct{ time.Time }

// Machines specifies control plane or etcd machines, either as a count or as an explicit list.
type Machines struct {
	IsSet bool
	Count int
	List  []MachineEntry
}

// MachineEntry gives the name and zone of one control plane or etcd machine.
type MachineEntry struct {
	Name string `yaml:"name" must:"be there" doc:"name of the machine"`
	Zone string `yaml:"zone" doc:"its zone; default: round-robin"`
}

// Workers specifies the worker machines, either as a count or as an explicit list.
type Workers struct {
	IsSet bool
	Count int
	List  []Worker
}

// Worker describes one worker machine and its Node.
type Worker struct {
	Name string `yaml:"name" must:"be there" doc:"name of the machine"`
	Zone string `yaml:"zone" doc:"its zone; default: round-robin"`
	NodeSettings
}

// Machine describes one machine with any combination of roles.
type Machine struct {
	Name   string        `yaml:"name" must:"be there" doc:"name of the machine"`
	Zone   string        `yaml:"zone" doc:"its zone; default: round-robin"`
	Roles  []MachineRole `yaml:"roles" must:"be there" doc:"any of control-plane, etcd, worker and load-balancer"`
	Disk   *Disk         `yaml:"disk" doc:"its own disk; default: the disk of the cluster section"`
	IsNode *bool         `yaml:"node" doc:"true: it is a Node, although it is no worker; it is then tainted"`
	NodeSettings
}

// MachineRole is one of the roles of a Machine.
type MachineRole string

// NodeSettings describes the Node of a machine.
type NodeSettings struct {
	CPU     Quantity          `yaml:"cpu" doc:"capacity, such as 4 or 3500m"`
	Memory  Quantity          `yaml:"memory" doc:"capacity, such as 8Gi"`
	MaxPods *int              `yaml:"pods" doc:"how many pods fit"`
	Labels  map[string]Scalar `yaml:"labels" doc:"labels of the Node"`
	Taints  []Taint           `yaml:"taints" doc:"taints of the Node: key=value:Effect, or {key, value, effect}"`
}

// Quantity is a Kubernetes resource quantity, such as 4, 500m or 8Gi.
type Quantity string

// Scalar is any YAML scalar (string, number or boolean), stored as a string.
type Scalar string

// Taint is a Node taint as written in a scenario file.
type Taint struct{ Key, Value, Effect string }

// LoadBalancer is the "loadBalancer" section, which is written as true, false or a map of settings.
type LoadBalancer struct {
	Off                   bool
	Kind                  string         `yaml:"kind" oneof:"haproxy|kube-vip|keepalived|per-node|dns|aws|azure|gcp" doc:"its kind"`
	Placement             string         `yaml:"on" oneof:"machines|control-planes" doc:"where it runs; the default depends on kind"`
	KeepalivedScript      *CheckScript   `yaml:"script" doc:"keepalived: how its check script is run"`
	Lease                 *KubeVIPLease  `yaml:"lease" doc:"kube-vip: its leader election timings"`
	SpreadConnections     bool           `yaml:"balance" doc:"kube-vip: spread connections over all API servers (lb_enable)"`
	HealthCheck           string         `yaml:"check" oneof:"/healthz|/readyz|/livez|tcp" doc:"health check; default by kind"`
	CheckInterval         *time.Duration `yaml:"inter" doc:"time between checks; default by kind, for haproxy 2s"`
	UnhealthyThreshold    *int           `yaml:"fall" doc:"failed checks until a server is DOWN; default by kind, for haproxy 3"`
	HealthyThreshold      *int           `yaml:"rise" doc:"passed checks until it is UP; default by kind, for haproxy 2"`
	Timeout               *time.Duration `yaml:"timeout" doc:"idle timeout of a connection; default by kind, for haproxy 1h"`
	Count                 *int           `yaml:"count" doc:"2: lb-1 and lb-2 share the address lb by VRRP; default 1"`
	Nopreempt             *bool          `yaml:"nopreempt" doc:"the address stays where it is when the first machine returns"`
	AdvertisementInterval *time.Duration `yaml:"advertInt" doc:"keepalived: time between VRRP advertisements; default 1s"`
	Priority              *int           `yaml:"priority" doc:"keepalived: the first machine's priority; default 100, with a script 101"`
	Zones                 []string       `yaml:"zones" doc:"their zones, round-robin; default: none"`
	Proxy                 string         `yaml:"proxy" oneof:"nginx|haproxy|k3s" doc:"per-node: the program; default nginx"`
	FailTimeout           *time.Duration `yaml:"failTimeout" doc:"nginx: how long it skips a failed server; default 10s"`
	TTL                   *time.Duration `yaml:"ttl" doc:"dns: how long a response is cached; default 5m"`
	Hairpin               string         `yaml:"hairpin" oneof:"works|fails|itself" doc:"clouds: when a target calls its balancer"`
}

// CheckScript holds the settings of keepalived's vrrp_script health check.
type CheckScript struct {
	Interval         *time.Duration `yaml:"interval" doc:"time between runs; default 3s"`
	FailureThreshold *int           `yaml:"fall" doc:"failed runs until the script counts as failed; default 10"`
	SuccessThreshold *int           `yaml:"rise" doc:"successful runs until it counts as healthy again; default 2"`
	Weight           *int           `yaml:"weight" doc:"change of the priority; default -2; 0: the machine gives up the address"`
}

// KubeVIPLease holds the timing settings of kube-vip's leader election.
type KubeVIPLease struct {
	Duration      *time.Duration `yaml:"duration" doc:"how long standbys wait for a renewal; default 15s"`
	RenewDeadline *time.Duration `yaml:"renewDeadline" doc:"how long the holder tries to renew; default 10s"`
	RetryPeriod   *time.Duration `yaml:"retryPeriod" doc:"time between retries; default 2s"`
}

// Network holds the latency and packet loss settings of the network between all machines.
type Network struct {
	Latency          Delay          `yaml:"latency" doc:"one way, a time or {p50, p99}; default 500us"`
	Jitter           *time.Duration `yaml:"jitter" doc:"random extra latency; default 200us"`
	InterZoneLatency Delay          `yaml:"betweenZones" doc:"the same between zones, instead of latency; default 1ms"`
	P99              *time.Duration `yaml:"p99" doc:"a long tail: one message in a hundred takes longer than this"`
	Loss             Fraction       `yaml:"loss" doc:"fraction of packets lost, such as 0.01 or 1%"`
	Links            []Link         `yaml:"links" doc:"the latency between particular zones, instead of betweenZones"`
}

// Link gives the latency between two zones.
type Link struct {
	Between []string `yaml:"between" must:"be there" doc:"two zones, such as [a, b]"`
	Latency Delay    `yaml:"latency" must:"be there" doc:"one way, in both directions: a time or {p50, p99}"`
}

// Fraction is a proportion in parts per million. In a file it is written as 0.01 or 1%.
type Fraction int64

// Disk holds the fsync latency settings of one machine's disk, or of all disks.
type Disk struct {
	Fsync Delay          `yaml:"fsync" doc:"fsync latency, or {p50, p99}; default 1ms"`
	P99   *time.Duration `yaml:"p99" doc:"a long tail: one fsync in a hundred takes longer than this"`
}

// Delay is a latency distribution, given by its median and an optional 99th percentile.
type Delay struct {
	P50 *time.Duration `yaml:"p50" doc:"the median"`
	P99 *time.Duration `yaml:"p99" doc:"one in a hundred takes longer than this; default: no tail"`
}

// BackgroundLoad is background write load on etcd, in addition to the writes of the simulated machines.
type BackgroundLoad struct {
	HeartbeatingNodes *int `yaml:"nodes" doc:"etcd carries the heartbeats of that many nodes, the simulated ones included"`
	WritesPerSecond   *int `yaml:"writes" doc:"additional writes per second"`
}

// Flags maps each component name to its command-line flags, in file order.
type Flags map[string][]spec.Flag

// Files holds the files to create on the machines, keyed by machine name and then by file name.
type Files map[string]map[string]FileText

// FileText is the content of a file, given either inline or as a path to read it from.
type FileText struct {
	SourcePath string // path relative to the scenario's directory
	Text       string
}

// Traffic configures a black-box probe that sends periodic requests to a Service or to the API server.
type Traffic struct {
	Name          string         `yaml:"name" must:"have text" doc:"its name, for traffic[...]"`
	Service       string         `yaml:"service" doc:"the Service to probe: name, namespace/name, with :port (number or name)"`
	APIOperation  string         `yaml:"api" oneof:"write|read|repair|schedule|heartbeat" doc:"what to ask the API for"`
	Interval      *time.Duration `yaml:"every" doc:"time between probes; default 1s"`
	Timeout       *time.Duration `yaml:"timeout" doc:"a probe fails after this; default 10s, for heartbeat 15s"`
	LateThreshold *time.Duration `yaml:"late" doc:"a probe that took longer counts as late, too; default 1s"`
	StartAt       time.Duration  `yaml:"begins" doc:"when the first probe is sent; default: at the start"`
	SourceMachine string         `yaml:"from" doc:"the machine it runs on; default admin; for service a node, the first worker"`
}

// Step is a shell script that the scenario runs on a machine, together with when it starts and its expected result.
type Step struct {
	Name           string         `yaml:"name" doc:"what it is for; default: its command"`
	At             *time.Duration `yaml:"at" doc:"when, since the start"`
	After          *time.Duration `yaml:"after" doc:"when, since the previous step ended"`
	When           Condition      `yaml:"when" doc:"as soon as this condition holds"`
	Timeout        *time.Duration `yaml:"timeout" doc:"the longest that when waits; default 10m"`
	Run            string         `yaml:"run" must:"be there" doc:"commands, one or several lines"`
	Machine        string         `yaml:"on" doc:"the machine where it runs; default admin, or the machine of an open ssh"`
	Exit           ExpectedExit   `yaml:"exit" doc:"expected exit status, or any; default 0"`
	Output         string         `yaml:"output" doc:"a regular expression that must match in stdout+stderr; ^ $: line ends"`
	Background     bool           `yaml:"background" doc:"true: do not wait for it"`
	InterruptAfter *time.Duration `yaml:"interrupt" doc:"Ctrl-C after that time, if it has not ended"`
	Input          string         `yaml:"input" doc:"in a saved session: what was typed while the command ran; \\x03 at the end is Ctrl-C"`

	Line int // line number in the scenario file; 0 for a step that was typed interactively
}

// Note is an author's comment that reports show at a given time. It has no effect on the cluster.
type Note struct {
	At   time.Duration `yaml:"at" must:"be there" doc:"when, since the start"`
	Text string        `yaml:"text" must:"have text" doc:"the note, in one line"`
}

// ExpectedExit is the exit status that a step must return, unless Any is set.
type ExpectedExit struct {
	Any    bool
	Status int
}

// Condition is a CEL expression that is evaluated against the simulated cluster's actual state.
type Condition string

// ChoiceCondition is the condition that holds if a question's choice is correct. It is empty if the cluster's state
// cannot confirm the choice.
type ChoiceCondition struct{ Condition }

// Window is a time interval, measured from the start of the scenario.
type Window struct{ From, To time.Duration }

// Expectation is an assertion about a run. Exactly one of Eventually, Always, Never, Finally and HoldsAtTime is set.
type Expectation struct {
	Name                string         `yaml:"name" must:"have text" doc:"what is expected, as a sentence"`
	Eventually          Condition      `yaml:"eventually" doc:"must become true; with between, first within that window"`
	Always              Condition      `yaml:"always" doc:"must hold all the time, or throughout between"`
	Never               Condition      `yaml:"never" doc:"must not hold at any time, or not inside between"`
	Finally             Condition      `yaml:"finally" doc:"must hold at the end"`
	HoldsAtTime         Condition      `yaml:"that" doc:"must hold at the time given by at"`
	At                  *time.Duration `yaml:"at" doc:"the time at which that must hold"`
	Between             *Window        `yaml:"between" doc:"for eventually, always, never: [from, to]"`
	MustBecomeTrueAgain bool           `yaml:"again" doc:"for eventually: must be true, then false, then true again within between"`
	Steady              bool           `yaml:"steady" doc:"for ksim check: it holds without the scenario's steps, too"`

	// OriginalWindow is the original value of Between, which AsMeasurement clears. If MustBecomeTrueAgain is set and the condition
	// recovers several times, this window selects the recovery to measure.
	OriginalWindow *Window
	// Workload is set, instead of a condition, in an expectation that ksim generates for manifests or a dump. It names an object that
	// must work at the end of the run.
	Workload *ObjectRef
}

// AsMeasurement returns a copy of an "eventually" expectation without its window. Its result says when the condition becomes
// true, however early or late that is.
func (e *Expectation) AsMeasurement() Expectation {
	measurement := *e
	measurement.Between = nil
	measurement.OriginalWindow = e.Between
	return measurement
}

// MaxPoints is the most that an entry of a drill or an exam can be worth. It prevents overflow when scores are summed or scaled.
const MaxPoints = 1_000_000

// GradeCriterion is a drill expectation that is worth points or, if Fatal is set, fails the whole drill when it does not hold.
type GradeCriterion struct {
	Points *int     `yaml:"points" doc:"what it is worth"`
	Fatal  bool     `yaml:"fatal" doc:"if it does not hold, the drill fails with 0 points"`
	Steps  []string `yaml:"steps" doc:"for grade: names of steps of then, all of which must succeed"`
	Expectation
}

// Solution is a sequence of commands that "ksim check" runs as an attempt at a drill.
type Solution struct {
	Name  string `yaml:"name" must:"have text" doc:"what is done, in a few words"`
	Run   string `yaml:"run" must:"be there" doc:"what is typed"`
	Fails string `yaml:"fails" doc:"for wrong: the grade or harm entry that must fail"`
}

// RootCause describes one thing that is wrong when a drill begins. The learner sees it only after the drill.
type RootCause struct {
	Name        string     `yaml:"name" must:"have text" doc:"its name: letters, digits, dashes"`
	Title       string     `yaml:"title" must:"have text" doc:"what is wrong, in one line"`
	Explanation string     `yaml:"explanation" doc:"why that has these effects, in a few sentences of Markdown"`
	Evidence    []Evidence `yaml:"evidence" doc:"the commands that lead to it, in the order in which one would try them"`
	Repair      string     `yaml:"repair" doc:"if there are several causes: what repairs this one; the next one's evidence is taken after that"`
}

// Evidence is a command whose output points to a root cause. It is typed on the admin machine before the cause is repaired.
type Evidence struct {
	Run   string `yaml:"run" must:"have text" doc:"a command that changes nothing"`
	Shows string `yaml:"shows" must:"be there" doc:"a regular expression for the lines of its output that matter"`
}

// Hint is a tip that a learner can request during a drill.
type Hint struct {
	When Condition `yaml:"when" doc:"the hint is given only if this holds"`
	Text string    `yaml:"say" must:"have text" doc:"the hint"`
}

// Question is a quiz question that "ksim learn" asks before a step runs.
type Question struct {
	BeforeStep               string   `yaml:"before" must:"have text" doc:"name of the step"`
	Ask                      string   `yaml:"ask" must:"have text" doc:"the question"`
	Choices                  []Scalar `yaml:"choices" doc:"the answers to choose from"`
	Answer                   *int     `yaml:"answer" doc:"the right choice, from 1"`
	DemonstratingExpectation string   `yaml:"shown" doc:"the expectation that demonstrates this answer"`
	// At and ChoiceConditions let "ksim check" verify the answer: at time At, only the correct choice's condition may
	// hold.
	At               *time.Duration    `yaml:"at" doc:"the moment asked about, counted from the beginning of the step"`
	ChoiceConditions []ChoiceCondition `yaml:"holds" doc:"for each choice, a condition that holds then if it is right; ~ if there is none"`
	// ChoiceTimes is used by questions that ask when something happens. The correct choice must be the one closest to the time
	// at which DemonstratingExpectation is met.
	ChoiceTimes []*time.Duration `yaml:"times" doc:"for each choice, the time that it names; ~: none, as for never"`
	// ChoiceOutputPatterns is used by questions that ask what a command prints.
	ChoiceOutputPatterns []Scalar `yaml:"prints" doc:"for each choice, what its step prints if it is right: a regular expression"`
	// MeasuredExpectation names the expectation whose time is the answer. Such a question has no choices; the learner enters a
	// duration.
	MeasuredExpectation string         `yaml:"measured" doc:"the eventually whose time, counted from the step's start, is the answer"`
	Within              *time.Duration `yaml:"within" doc:"for measured: the tolerance of the answer"`
	Because             string         `yaml:"because" doc:"why"`
}

// ChoiceNearestTo returns the index of the choice whose entry in ChoiceTimes is closest to a duration.
func (q *Question) ChoiceNearestTo(took time.Duration) int {
	nearest, bestRatio := 0, int64(0)
	for n, length := range q.ChoiceTimes {
		if length == nil {
			continue
		}
		if ratio := durationRatio(took, *length); bestRatio == 0 || ratio < bestRatio {
			nearest, bestRatio = n, ratio
		}
	}
	return nearest
}

// durationRatio returns the ratio of the longer duration to the shorter one, in thousandths. It adds a second to both,
// so that 0 ("at once") can be compared.
func durationRatio(a, b time.Duration) int64 {
	a, b = max(a, 0)+time.Second, b+time.Second
	return int64(max(a, b) * 1000 / min(a, b))
}

// Stage is the "stage" section, which customizes the animation of a run on web pages. By default, the animation is derived entirely
// from the run.
type Stage struct {
	Lens  string      `yaml:"lens" oneof:"write|raft|leases|heartbeats|traffic" doc:"the main subject; default: derived from the run"`
	Steps []StageStep `yaml:"steps" doc:"changes to the derived steps"`
}

// StageStep overrides one step of the animation, as opposed to a scenario Step. Unset fields keep their derived values.
type StageStep struct {
	ID       string `yaml:"step" must:"have text" doc:"its ID, such as not-ready/worker-1; ksim run -o film lists them"`
	Sentence string `yaml:"sentence" doc:"what happens, in one sentence"`
	Reason   string `yaml:"reason" doc:"why, in another"`
	InLesson *bool  `yaml:"lesson" doc:"true: the lesson must have this step; false: it must not"`
	Deciding string `yaml:"deciding" doc:"a regular expression for the lines of the command's output to mark"`
}

// IsInterruptedWhileReading reports whether the step's keyboard input ends with Ctrl-C.
func (s *Step) IsInterruptedWhileReading() bool { return strings.HasSuffix(s.Input, program.CtrlC) }

// Script returns the step's command as a self-contained script, with any recorded input attached as a here-document. Input that
// ends with Ctrl-C is left out, because a here-document would end instead, and let the script go on.
func (s *Step) Script() string {
	if s.Input == "" || s.IsInterruptedWhileReading() {
		return s.Run
	}
	input, end := strings.TrimSuffix(s.Input, "\n")+"\n", "typed"
	for strings.Contains("\n"+input, "\n"+end+"\n") {
		end += "_"
	}
	return fmt.Sprintf("{ %s\n} <<'%s'\n%s%s\n", strings.TrimSpace(s.Run), end, input, end)
}
