package scenario

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/manifest"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
)

// ClusterCopy describes a simulated copy of a user's cluster: its initial state, which comes from a dump or from generated ("made-up")
// nodes, and the manifests to apply on top. It is immutable and may be shared by concurrent runs.
type ClusterCopy struct {
	// Dump is the cluster before the manifests are applied. It is nil with CopyOptions.WithoutNodes.
	Dump  *dump.Dump
	Files []string // the names of all files, in the order in which they were given
	Nodes string   // the generated nodes as ZONESxNODES, such as "3x2"; empty if the input files contain Nodes
	// OmittedAdmissionControls names the dump's admission controls that could reject new pods but are left out of the simulated cluster, such as
	// "admission webhooks and ResourceQuotas". It is set by WorstCaseWithWorkloads.
	OmittedAdmissionControls string
	// PodEdits holds the changes that the real cluster makes to new pods, such as injected sidecars. It is set by WorstCaseWithWorkloads.
	PodEdits map[api.WorkloadKey]*api.PodEdits

	options     CopyOptions
	inputs      []*manifest.Input
	release     *api.Release
	plan        *manifest.Plan
	assumptions []string // what was assumed about the nodes and the release

	automationOfWorkloads []string // caveats about the autoscalers and similar tools in the dump that the workloads came from
}

// CopyOptions configures NewClusterCopy.
type CopyOptions struct {
	Nodes string // the nodes to generate, as ZONESxNODES, such as 3x2
	// WithoutNodes treats all files as manifests. The ClusterCopy then has no machines, and must be passed as Source.Copy to a scenario
	// that defines them.
	WithoutNodes bool
	// Release is the Kubernetes release. It defaults to the nodes' release or, if there are no nodes, to one that supports the manifests.
	Release string
	// ParallelFor calls do for every index below n, possibly in parallel. If it is nil, the calls are sequential.
	ParallelFor func(n int, do func(i int))

	powerOnTime time.Time // when the simulated machines are powered on; see dump.Options.PowerOnTime
}

// ManifestObject is an object of a ClusterCopy's manifests.
type ManifestObject struct {
	Kind, Namespace, Name string
	File                  string
	Line                  int
	HelmSource            string // the template that Helm's "# Source:" comment names
	InProposedChange      bool   // true if the object comes from the files passed to WithChange
	// Object is the result of merging the manifest with the live object. It is nil for a built-in kind that is not applied, such as a Helm
	// test. Previous is the object before WithChange, or nil if the object is new or not part of the change.
	Object, Previous api.Object
	WhyNotSimulated  string // set if an operator would create pods for this custom resource; says why they do not run
	// RequestedClusterIP is the cluster IP that a Service's manifest asks for. The simulated cluster assigns a different one.
	RequestedClusterIP string
}

// errNoNodes is returned if the files contain only manifests and no generated nodes were requested.
var errNoNodes = errors.New("the files contain no Nodes and no scheduled pods; want the output of kubectl get " +
	"nodes,pods,deployments,replicasets,statefulsets,daemonsets -A -o yaml")

// NewClusterCopy splits the objects in files into exported cluster state and manifests, and plans how to apply the manifests. Any error is
// caused by invalid files or options.
func NewClusterCopy(files []Source, o CopyOptions) (*ClusterCopy, error) {
	read := manifest.Read
	if o.WithoutNodes {
		read = manifest.ReadManifests
	}
	inputs, err := readInputs(files, read)
	if err != nil {
		return nil, err
	}
	c, err := newClusterCopy(inputs, o)
	if errors.Is(err, errNoNodes) {
		return nil, fmt.Errorf("%w, or --nodes 3x2 to make up two nodes in each of three zones", err)
	}
	if err != nil {
		return nil, err
	}
	if c.Dump == nil {
		return c, nil
	}
	return c, c.Dump.CheckClusterSpec()
}

// Fingerprint returns a short text that changes when the content or the order of the files does.
func (c *ClusterCopy) Fingerprint() string {
	hash := xxhash.New()
	for _, in := range c.inputs {
		fmt.Fprintln(hash, in.Hash)
	}
	return fmt.Sprintf("xxh-%016x", hash.Sum64())
}

// hashOfInput returns a hash of a file or a folder. In a folder, saved sessions and other files without objects do not count.
func hashOfInput(data []byte) uint64 {
	if !dump.IsConcatenatedFiles(data) {
		return xxhash.Sum64(data)
	}
	hash := xxhash.New()
	for _, file := range dump.SplitConcatenatedFiles(data) {
		if len(file.Data) > 0 && !IsSavedSession(file.Data) {
			fmt.Fprintln(hash, xxhash.Sum64(file.Data))
		}
	}
	return hash.Sum64()
}

// IsSavedSession reports whether text is that of a session that ksim has saved.
func IsSavedSession(text []byte) bool { return bytes.Contains(text, []byte("\nsavedBy:")) }

// readInputs parses each file with read, and combines the problems from all files into one error.
func readInputs(files []Source, read func(name string, data []byte) (*manifest.Input, error)) ([]*manifest.Input, error) {
	var inputs []*manifest.Input
	var all source.Problems
	for _, f := range files {
		in, err := read(f.Name, f.Data)
		var problems *source.Problems
		switch {
		case errors.As(err, &problems):
			all.Merge(problems)
		case err != nil:
			return nil, err
		case in.State == nil && len(in.Manifests) == 0:
			all.AddInFile(f.Name, 1, 1, "there are no Kubernetes objects; if a command such as helm template was to print them, it has failed")
		default:
			in.Hash = hashOfInput(f.Data)
		}
		inputs = append(inputs, in)
	}
	return inputs, all.Err()
}

func anyInputDescribesCluster(inputs []*manifest.Input) bool {
	return slices.ContainsFunc(inputs, func(in *manifest.Input) bool { return in.DescribesCluster })
}

// newClusterCopy implements NewClusterCopy. The dump may be an etcd snapshot without Nodes.
func newClusterCopy(inputs []*manifest.Input, o CopyOptions) (*ClusterCopy, error) {
	c := &ClusterCopy{Nodes: o.Nodes, options: o, inputs: inputs}
	var state []dump.File
	for _, in := range inputs {
		c.Files = append(c.Files, in.Name)
		if in.State != nil {
			state = append(state, dump.File{Name: in.Name, Data: in.State})
		}
		if in.DescribesCluster && o.Nodes != "" {
			return nil, fmt.Errorf("nodes: %s describes a cluster with nodes of its own, so none are made up; give only one of them", in.Name)
		}
	}
	if o.Nodes != "" || o.WithoutNodes {
		if err := c.chooseRelease(); err != nil {
			return nil, err
		}
		o.Release = c.release.Name()
	} else if state == nil {
		return nil, errNoNodes
	}
	if o.Nodes != "" {
		nodes, assumed, err := makeUpNodes(o.Nodes, c.release)
		if err != nil {
			return nil, err
		}
		state = append(state, nodes)
		c.assumptions = slices.Insert(c.assumptions, 0, assumed)
	}
	if !o.WithoutNodes {
		if err := c.readState(state, dump.Options{Release: o.Release, PowerOnTime: o.powerOnTime, ParallelFor: o.ParallelFor}); err != nil {
			return nil, err
		}
	}
	return c, c.planManifests()
}

// readState loads the cluster dump from files, and sets c.Dump and c.release.
func (c *ClusterCopy) readState(files []dump.File, o dump.Options) (err error) {
	c.Dump, err = dump.Read(files, o)
	if err != nil {
		return err
	}
	if c.Dump.Nodes() == 0 && !c.Dump.IsSnapshotWithoutNodes() && len(c.Dump.SkippedFiles) == 0 {
		return errNoNodes
	}
	c.release = c.Dump.Release()
	return nil
}

// chooseRelease chooses the release of a cluster that has no real nodes.
func (c *ClusterCopy) chooseRelease() (err error) {
	if c.options.Release != "" {
		c.release, err = api.ParseRelease(c.options.Release)
		return err
	}
	var needs *manifest.Object
	c.release, needs = manifest.ChooseRelease(c.inputs)
	if needs != nil {
		c.assumptions = append(c.assumptions, fmt.Sprintf("the cluster runs Kubernetes %s, because v1.%d does not serve %s in %s (%s)",
			c.release.MinorVersion(), api.DefaultMinor, needs.Kind, needs.APIVersion, needs.Location()))
	}
	return nil
}

// planManifests plans how the manifests are applied, and returns a *source.Problems if an API server would refuse any.
func (c *ClusterCopy) planManifests() error {
	c.plan = manifest.NewPlan(c.inputs, c.release, c.Dump)
	var problems source.Problems
	for _, refusal := range c.plan.Refusals {
		explainRefusal(refusal, c.release, &problems)
	}
	var applied []api.Object
	for _, result := range c.plan.Results {
		if result.Merged == nil {
			continue
		}
		applied = append(applied, result.Merged)
		if strings.Contains(string(result.Manifest.JSON), "ksim") {
			checkManifestObject(result.Manifest, c.release, &problems, c.checkAnnotations)
		}
	}
	if c.Dump != nil {
		c.Dump = c.Dump.WithoutCaveatsAbout(applied)
	}
	return problems.Err()
}

// checkAnnotations validates the annotations for ksim in a manifest. Those without an effect become notices.
func (c *ClusterCopy) checkAnnotations(m *manifestChecker) {
	m.checkBehaviorAnnotations()
	for _, warning := range m.warnings.warnings() {
		if !slices.Contains(c.plan.NotModelled, warning.Message) {
			c.plan.NotModelled = append(c.plan.NotModelled, warning.Message)
		}
	}
}

// explainRefusal adds a problem at the line of the field for which an API server would refuse an object.
func explainRefusal(refusal manifest.Refusal, release *api.Release, problems *source.Problems) {
	o := refusal.Manifest
	if refusal.Undecodable {
		explained := checkManifestObject(o, release, problems, func(m *manifestChecker) { m.checkDecoding(o.Content()) })
		if explained {
			return
		}
	}
	line, column := o.Line, 1
	if root, _, linesBefore := o.ParseWithPositions(); root != nil && refusal.Field != "" {
		at := root.FindByFieldPath(refusal.Field)
		line, column = linesBefore+at.Line, at.Column
	}
	problems.AddInFile(o.File, line, column, refusal.Message+helmSourceSuffix(o))
}

// checkManifestObject runs check on a single object and adds its errors to problems. It reports whether there were any.
func checkManifestObject(o *manifest.Object, release *api.Release, problems *source.Problems, check func(*manifestChecker)) bool {
	root, text, linesBefore := o.ParseWithPositions()
	if root == nil {
		return false
	}
	m := &manifestChecker{problems: &source.Problems{}, warnings: &warningSet{}, release: release, text: text, document: text, root: root}
	check(m)
	for _, p := range m.problems.List() {
		problems.AddInFile(o.File, linesBefore+p.Line, p.Column, p.Message+helmSourceSuffix(o))
	}
	return m.problems.Err() != nil
}

func helmSourceSuffix(o *manifest.Object) string {
	if o.HelmSource == "" {
		return ""
	}
	return " (from " + o.HelmSource + ")"
}

// workloadKindsNamed returns the kinds of all workloads in the dump or the manifests that have the given namespace and name.
func (c *ClusterCopy) workloadKindsNamed(namespace, name string) []string {
	var kinds []string
	objects := c.Objects()
	for _, resource := range PodControllers() {
		exists := slices.ContainsFunc(objects, func(o ManifestObject) bool {
			return o.Kind == resource.GVK.Kind && o.Namespace == namespace && o.Name == name
		})
		if !exists && c.Dump != nil {
			found, _ := c.Dump.Find(resource, namespace, name)
			exists = found != nil
		}
		if exists {
			kinds = append(kinds, resource.GVK.Kind)
		}
	}
	return kinds
}

// CopyOfDump returns a ClusterCopy without manifests.
func CopyOfDump(d *dump.Dump) *ClusterCopy {
	c := &ClusterCopy{Dump: d, release: d.Release(), plan: &manifest.Plan{}}
	for _, f := range d.Files {
		c.Files = append(c.Files, f.Name)
	}
	return c
}

// WithChange returns the same cluster with more manifests applied on top. The Kubernetes release stays the same, so API versions that it
// does not serve are rejected. Any error is caused by invalid files.
func (c *ClusterCopy) WithChange(files []Source) (*ClusterCopy, error) {
	inputs, err := readInputs(files, manifest.ReadManifests)
	if err != nil {
		return nil, err
	}
	changed := *c
	changed.inputs = slices.Concat(c.inputs, inputs)
	for _, in := range inputs {
		in.IsChange = true
		changed.Files = append(slices.Clip(changed.Files), in.Name)
	}
	if err := changed.planManifests(); err != nil {
		return nil, err
	}
	return &changed, nil
}

// Stages returns the requests that apply the manifests. Each stage is applied when the rollouts of the one before have ended.
func (c *ClusterCopy) Stages() []manifest.Stage { return c.plan.Stages }

// DumpFile returns the name of the first input that describes a running cluster, or "" if there is none.
func (c *ClusterCopy) DumpFile() string {
	for _, in := range c.inputs {
		if in.DescribesCluster {
			return in.Name
		}
	}
	return ""
}

// Objects returns the objects in the manifests. If several files define an object, only its last definition is listed.
func (c *ClusterCopy) Objects() []ManifestObject {
	var all []ManifestObject
	for _, r := range c.plan.Results {
		o := r.Manifest
		all = append(all, ManifestObject{Kind: o.Kind, Namespace: r.Key.Namespace, Name: r.Key.Name, File: o.File, Line: o.Line,
			HelmSource: o.HelmSource, InProposedChange: r.InProposedChange, Object: r.Merged, Previous: r.Previous, WhyNotSimulated: r.WhyNotSimulated})
		if o.Kind == "Service" {
			all[len(all)-1].RequestedClusterIP, _, _ = unstructured.NestedString(o.Content(), "spec", "clusterIP") // "" if the Service sets no clusterIP
		}
	}
	return all
}

// Workloads returns the objects that have a fixed replica count, as they are after the manifests have been applied.
func (c *ClusterCopy) Workloads() []api.Object {
	var all []api.Object
	if c.Dump != nil {
		all = c.Dump.Workloads()
	}
	for _, r := range c.plan.Results {
		if r.Merged == nil || !dump.IsWorkload(r.Merged) {
			continue
		}
		i := slices.IndexFunc(all, func(w api.Object) bool {
			return api.KeyOf(w) == r.Key && api.ResourceOf(w) == api.ResourceOf(r.Merged)
		})
		if i < 0 {
			all = append(all, r.Merged)
		} else {
			all[i] = r.Merged
		}
	}
	return all
}

// NotModelled returns the ways in which the simulated cluster differs from the real one, one sentence each.
func (c *ClusterCopy) NotModelled() []string {
	if c.Dump == nil {
		return c.plan.NotModelled
	}
	return slices.Concat(c.Dump.NotModelled, c.plan.NotModelled)
}

// ManifestWarnings returns a warning for each kind or field of the manifests that has no effect.
func (c *ClusterCopy) ManifestWarnings() []source.Problem { return c.plan.Warnings }

// Automation returns one sentence for each autoscaler or similar tool found in the dump or the manifests. Each sentence says which
// of the tool's behavior is not simulated.
func (c *ClusterCopy) Automation() []string {
	all := append([]string{}, c.automationOfWorkloads...)
	if c.Dump != nil {
		all = append(all, c.Dump.Automation...)
	}
	for _, r := range c.plan.Results {
		kind := schema.FromAPIVersionAndKind(r.Manifest.APIVersion, r.Manifest.Kind).GroupKind()
		if sentence := dump.AutomationOfKind(kind); sentence != "" && !slices.Contains(all, sentence) {
			all = append(all, sentence)
		}
	}
	return all
}

// Assumed returns the assumptions that ksim made about the cluster that the scenario copies, one sentence each. It returns nil if the
// scenario copies none.
func (s *Scenario) Assumed() []string {
	if s.Copy == nil {
		return nil
	}
	assumed := s.Copy.Assumed()
	var own []string
	if len(s.Cluster.Flags) > 0 {
		own = append(own, "flags")
	}
	if s.Cluster.LoadBalancer != nil {
		own = append(own, "load balancer settings")
	}
	if s.Dump != nil && len(assumed) > 0 && len(own) > 0 {
		assumed = append(assumed, "your "+strings.Join(own, " and ")+" take precedence over the copied cluster's, and over the assumptions above")
	}
	return assumed
}

// Assumed returns the assumptions that ksim made where the files lack information, one sentence each.
func (c *ClusterCopy) Assumed() []string {
	var ofDump []string
	// If the dump has only generated nodes, skip its assumptions: c.assumptions already describes their control plane.
	if c.Dump != nil && (c.Nodes == "" || len(c.Dump.Files) > 1) {
		ofDump = c.Dump.Assumed
	}
	return slices.Concat(c.assumptions, ofDump, c.plan.Assumed)
}
