package scenario

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/manifest"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// FromKubernetesObjects builds a scenario from files of Kubernetes objects. If they describe the state of a cluster (its
// Nodes or scheduled Pods), or if the parameter nodes is set, the scenario runs their ClusterCopy and expects every workload to
// be ready at the end. Otherwise all files are applied to a new cluster. each is passed on as CopyOptions.ParallelFor.
func FromKubernetesObjects(files []Source, each func(int, func(int)), set ...Param) (*Scenario, error) {
	var in ClusterSection
	for _, p := range set {
		switch p.Name {
		case "kubernetes":
			in.KubernetesVersion = Scalar(p.Value)
		case "nodes":
			in.MadeUpNodes = p.Value
		case "clock":
			in.StartTime.Time, _ = time.Parse(time.RFC3339, p.Value) // Parse reports an invalid value later
		}
	}
	inputs, err := readInputs(files, manifest.Read)
	hasFolder := slices.ContainsFunc(files, func(f Source) bool { return dump.IsConcatenatedFiles(f.Data) })
	if in.MadeUpNodes == "" && !hasFolder && !anyInputDescribesCluster(inputs) {
		return FromManifests(files, set...) // FromManifests reports errors in the files itself, so err is ignored here.
	}
	if err != nil {
		return nil, err
	}
	options := in.copyOptions()
	options.ParallelFor = each
	c, err := files[0].CopyCache.getOrCreate(files, inputs, options)
	if errors.Is(err, errNoNodes) {
		names := namesOf(files, func(f *Source) string { return f.Name })
		return nil, fmt.Errorf("%s: %w, or --set nodes=3x2 to make up two nodes in each of three zones", strings.Join(names, ", "), err)
	}
	if err != nil {
		return nil, err
	}
	return c.scenarioExpectingReady(c.expectedWorkloads(set), set)
}

// expectedWorkloads returns the workloads that must work at the end of a run with the given parameters. The DaemonSets, Jobs, CronJobs and
// bare pods of the manifests count only in a run without a loss or drain, because they need not replace the pods that it takes away.
func (c *ClusterCopy) expectedWorkloads(set []Param) []ObjectRef {
	objects := c.Workloads()
	if !slices.ContainsFunc(set, func(p Param) bool { return p.Name == "lose" || p.Name == "drain" }) {
		others := []*api.Resource{api.DaemonSets, api.Jobs, api.CronJobs, api.Pods}
		for _, o := range c.Objects() {
			if o.Object != nil && slices.Contains(others, api.ResourceOf(o.Object)) {
				objects = append(objects, o.Object)
			}
		}
	}
	var refs []ObjectRef
	for _, o := range objects {
		refs = append(refs, ObjectRef{Resource: api.ResourceOf(o), Namespace: o.GetNamespace(), Name: o.GetName()})
	}
	return refs
}

// startsFromDump reports whether the cluster is a ClusterCopy: it starts from a dump, an etcd snapshot or nodes that ksim generates.
func (in *ClusterSection) startsFromDump() bool {
	return in.EtcdSnapshotFile != "" || len(in.Dump) > 0 || in.MadeUpNodes != ""
}

// copyOptions returns the options for reading the copied cluster's files.
func (in *ClusterSection) copyOptions() CopyOptions {
	options := CopyOptions{Release: string(in.KubernetesVersion), Nodes: in.MadeUpNodes}
	if !in.StartTime.IsZero() {
		// timestamps must precede the time at which the machines are powered on
		options.powerOnTime = in.StartTime.Add(-PowerOnLeadTimes[1])
	}
	return options
}

// givenMachineKeys returns the machine-related keys that are set in the cluster section.
func (c *validator) givenMachineKeys(in *ClusterSection) []string {
	given := map[string]bool{"install": in.InstallMethod != "", "topology": in.Topology != "",
		"controlPlanes": in.ControlPlanes.IsSet, "etcd": in.Etcd.IsSet, "workers": in.Workers.IsSet,
		"machines": c.listsMachines(), "managed": in.Managed, "zones": len(in.Zones) > 0, "addons": in.Addons}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(given)), func(key string) bool { return !given[key] })
}

// checkDump loads the copied cluster's objects as the initial state of the cluster. It reports whether the machines
// also come from the copy.
func (c *validator) checkDump(in *ClusterSection, s *spec.ClusterSpec) (machines bool) {
	place, key := c.NodeOf(&in.Dump), "dump"
	if in.EtcdSnapshotFile != "" {
		place, key = c.NodeOf(&in.EtcdSnapshotFile), "from"
	} else if len(in.Dump) == 0 {
		place, key = c.NodeOf(&in.MadeUpNodes), "nodes"
	}
	copied := c.sourceFile.Copy
	if copied == nil {
		copied = c.readCopy(in, place, key)
	}
	if copied == nil {
		return true // suppress follow-up errors about machines
	}
	d := copied.Dump
	switch {
	case d == nil:
		if in.KubernetesVersion == "" {
			s.KubernetesVersion = copied.release.Name()
		}
	case d.IsSnapshotWithoutNodes():
		d.FillInitialState(s)
		if in.Addons {
			c.Problems.AddAt(place, "%s: the add-ons come from the snapshot; leave out addons", key)
		}
	default:
		machines = true
		for _, what := range c.givenMachineKeys(in) {
			c.Problems.AddAt(place, "%s: the machines come from the Nodes of the copied cluster; leave out %s", key, what)
		}
		if c.NodeOf(&in.Managed) != nil && !in.Managed && d.HasManagedControlPlane() {
			c.errorf(&in.Managed, "managed: false, but the copied cluster has no control plane nodes, so a provider runs its control plane; "+
				"leave out managed")
		}
		if err := d.FillClusterSpec(s); err != nil {
			c.Problems.AddAt(place, "%s: %v", key, err)
			return true
		}
	}
	c.Copy = copied
	c.Dump = d
	s.AssumeContainersWork = true
	if d != nil {
		for _, note := range d.NotModelled {
			c.Warnings = append(c.Warnings, source.Problem{File: d.Files[0].Name, Line: 1, Column: 1, Message: note, IsNotice: true})
		}
	}
	return machines
}

// readCopy reads the files named by cluster.from and cluster.dump. On failure it reports the problem and returns nil.
func (c *validator) readCopy(in *ClusterSection, place *source.Node, key string) *ClusterCopy {
	var files []Source
	complete := true
	read := func(name *string) {
		data, ok := c.readReferencedFile(c.NodeOf(name), *name)
		files = append(files, Source{Name: *name, Data: data})
		complete = complete && ok
	}
	if in.EtcdSnapshotFile != "" {
		read(&in.EtcdSnapshotFile)
		if complete && !dump.IsSnapshot(files[0].Data) {
			c.Problems.AddAt(place, "from: %q is not an etcd snapshot; want a file that etcdctl snapshot save wrote. For the "+
				"output of kubectl get, write dump: [%s]", in.EtcdSnapshotFile, in.EtcdSnapshotFile)
			return nil
		}
	}
	for i := range in.Dump {
		read(&in.Dump[i])
	}
	if !complete {
		return nil
	}
	copied, err := c.buildCopy(in, files)
	var wrong *source.Problems
	switch {
	case errors.As(err, &wrong):
		c.Problems.Merge(wrong)
	case errors.Is(err, errNoNodes):
		c.Problems.AddAt(place, "%s: %v, or nodes: 3x2 to make up two nodes in each of three zones", key, err)
	case err != nil:
		c.Problems.AddAt(place, "%s: %s", key, strings.TrimPrefix(err.Error(), key+": "))
	default:
		return copied
	}
	return nil
}

// buildCopy builds the ClusterCopy for a cluster section. If the files contain no Nodes and the section defines its own machines, the files
// are treated as manifests to apply to those machines.
func (c *validator) buildCopy(in *ClusterSection, files []Source) (*ClusterCopy, error) {
	inputs, err := readInputs(files, manifest.Read)
	if err != nil {
		return nil, err
	}
	options := in.copyOptions()
	if options.Nodes == "" && !anyInputDescribesCluster(inputs) && len(c.givenMachineKeys(in)) > 0 {
		options.WithoutNodes = true
		return NewClusterCopy(files, options)
	}
	return c.sourceFile.CopyCache.getOrCreate(files, inputs, options)
}

// DumpAndSnapshotPaths returns the paths of the dump and snapshot files from which the cluster is copied.
func (s *Scenario) DumpAndSnapshotPaths() (paths []string) {
	if s.Copy == nil {
		return nil
	}
	for _, name := range s.Copy.Files {
		if s.sourceFile.Copy == nil { // the path came from the scenario file and is relative to it
			name = filepath.Join(filepath.Dir(s.sourceFile.Name), name)
		}
		paths = append(paths, name)
	}
	return paths
}

// RenameDumpFiles rewrites the dump and snapshot file names in a scenario's YAML tree. names must be in the same
// order as the result of DumpAndSnapshotPaths.
func (s *Scenario) RenameDumpFiles(document *source.Node, names []string) {
	if len(names) > 0 && s.Cluster.EtcdSnapshotFile != "" {
		document.SetAtPath([]string{"cluster", "from"}, names[0])
		names = names[1:]
	}
	if len(names) > 0 {
		document.SetAtPath([]string{"cluster", "dump"}, asJSON(names))
	}
}

// Scenario builds a scenario that simulates the copied cluster. Time zero comes after the manifests have been applied and their rollouts
// have finished or stalled.
//
// The scenario has five parameters. lose=node/a (or zone/b, control-plane/c) powers off machines after one minute; drain=node/a drains a
// node at that time; for=20m sets how long the run continues afterward; and add=a:2 adds two copies of node a from the start. For pods that
// have no node yet, the scheduler breaks ties in favor of the nodes that will be lost or drained; placeOnly=statefulset/default/db limits
// this to the pods of some controllers, or to single pods. The error is a *source.Problems or describes an invalid parameter.
func (c *ClusterCopy) Scenario(set ...Param) (*Scenario, error) {
	return c.scenarioExpectingReady(nil, set)
}

// fileSettingPattern matches the --set names that select dump or snapshot files. A ClusterCopy rejects them, because it has already read
// its files.
var fileSettingPattern = regexp.MustCompile(`^(cluster\.)?(from|dump)($|[.[])`)

// scenarioExpectingReady builds a scenario that simulates the copied cluster and expects the given workloads to be ready at the end. See
// Scenario for the parameters in set.
func (c *ClusterCopy) scenarioExpectingReady(workloads []ObjectRef, set []Param) (*Scenario, error) {
	if c.Dump == nil {
		return nil, errNoNodes
	}
	enlarged := *c
	for _, p := range set {
		if fileSettingPattern.MatchString(p.Name) {
			return nil, fmt.Errorf("%s: the cluster is copied from %s; leave out %s, and name other files as arguments",
				p.Name, strings.Join(c.Files, ", "), p.Name)
		}
		if p.Name != "add" {
			continue
		}
		var err error
		if enlarged.Dump, err = enlarged.Dump.WithAddedNodes(p.Value); err != nil {
			return nil, fmt.Errorf("add: %w", err)
		}
	}
	faultYAML, placement, set, err := dumpScenarioFaultYAML(enlarged.Dump, set)
	if err != nil {
		return nil, err
	}
	first := filepath.Base(c.Dump.Files[0].Name)
	if len(c.Files) > 0 && c.Nodes != "" {
		first = filepath.Base(c.Files[0])
	}
	name := strings.Trim(invalidNameChars.ReplaceAllString(strings.ToLower(strings.TrimSuffix(first, path.Ext(first))), "-"), "-")
	text := strings.Builder{}
	fmt.Fprintf(&text, "ksim: 1\nname: %q\ntitle: %q\ncluster: %s\n", cmp.Or(name, "cluster"), "The cluster of "+first, c.clusterSection(placement))
	text.WriteString(faultYAML)
	if placement != nil && len(c.Stages()) > 0 {
		text.WriteString("notes: [{at: 0s, text: The new pods have the worst placement that the scheduler can produce by chance.}]\n")
	}
	return Parse(Source{Name: first, Data: []byte(text.String()), Copy: &enlarged, isGenerated: true,
		generatedExpectations: expectWorkloads(workloads)}, set...)
}

// ClusterSection returns a YAML "cluster" section that recreates the copied cluster. The scenario file must be in the same directory as
// c.Files.
func (c *ClusterCopy) ClusterSection() string { return c.clusterSection(nil) }

// clusterSection returns a YAML "cluster" section that recreates c. If placement is not nil, it becomes the section's worstPlacement field.
func (c *ClusterCopy) clusterSection(placement *WorstPlacement) string {
	names := []string{}
	for _, name := range c.Files {
		names = append(names, filepath.Base(name))
	}
	fields := "dump: " + asJSON(names)
	if c.Nodes != "" {
		fields += ", nodes: " + asJSON(c.Nodes)
	}
	if placement != nil {
		fields += fmt.Sprintf(", worstPlacement: {for: %s, only: %s, drain: %t}", asJSON(placement.For), asJSON(placement.Only),
			placement.Drain)
	}
	return "{" + fields + "}"
}

// asJSON encodes a value as JSON so that it can be embedded in YAML.
func asJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return "" // unreachable: only strings are marshaled
	}
	return string(text)
}

// DumpScenarioFaultTime is the scenario time at which the scenario of a ClusterCopy loses or drains machines.
const DumpScenarioFaultTime = time.Minute

// drainTimeoutGracePeriod extends a run past the observation period, so that a drain that timed out can report its error.
const drainTimeoutGracePeriod = 10 * time.Second

// dumpScenarioFaultYAML returns the params, duration and steps sections of a ClusterCopy's scenario, the worst placement for its
// fault, and the parameters that it did not consume. placement is nil if there is no fault.
func dumpScenarioFaultYAML(d *dump.Dump, set []Param) (text string, placement *WorstPlacement, left []Param, err error) {
	values := map[string]string{"lose": "", "drain": "", "add": "", "for": "10m", "placeOnly": ""}
	for _, p := range set {
		if _, own := values[p.Name]; own {
			values[p.Name] = p.Value
		} else {
			left = append(left, p)
		}
	}
	type step struct {
		Name string `json:"name"`
		At   string `json:"at"`
		Run  string `json:"run"`
		Exit string `json:"exit"`
	}
	var steps []step
	placement = &WorstPlacement{Only: strings.Fields(strings.ReplaceAll(values["placeOnly"], ",", " "))}
	if lost := values["lose"]; lost != "" {
		target, err := d.ResolveFaultTarget(lost)
		if err != nil {
			return "", nil, nil, err
		}
		steps = append(steps, step{lost + " is lost", "1m", "fault crash " + target, "0"})
		placement.For = append(placement.For, strings.Fields(target)...)
	}
	if drained := values["drain"]; drained != "" {
		node, err := d.ResolveFaultTarget(drained)
		if err != nil {
			return "", nil, nil, err
		}
		if strings.Contains(" "+node, " zone/") {
			return "", nil, nil, fmt.Errorf("drain: %s; want node/NAME or LABEL=VALUE, such as %s=ZONE", drained, corev1.LabelTopologyZone)
		}
		steps = append(steps, step{drained + " is drained", "1m",
			"kubectl drain " + node + d.DrainFlags() + values["for"], "0"})
		placement.For = append(placement.For, strings.Fields(node)...)
		placement.Drain = values["lose"] == ""
	}
	if len(steps) == 0 && len(placement.Only) > 0 {
		return "", nil, nil, errors.New("placeOnly: requires lose or drain")
	}
	for _, name := range placement.Only {
		if err := checkPlacementEntry(name, placement.Only); err != nil {
			return "", nil, nil, fmt.Errorf("placeOnly: %w", err)
		}
	}
	isSet := func(name string) bool { return slices.ContainsFunc(set, func(p Param) bool { return p.Name == name }) }
	if isSet("for") && !isSet("lose") && !isSet("drain") { // An empty "lose" still counts as set, because a sweep may use it as a baseline.
		return "", nil, nil, errors.New("for: requires lose or drain")
	}
	length, err := time.ParseDuration(values["for"])
	if err != nil || length <= 0 {
		return "", nil, nil, fmt.Errorf("for: %q, want a duration such as 10m", values["for"])
	}
	text = "params: " + asJSON(values) + "\n"
	if len(steps) == 0 {
		return text + "duration: 1m\n", nil, left, nil
	}
	return text + fmt.Sprintf("duration: %s\nsteps: %s\n", DumpScenarioFaultTime+length+drainTimeoutGracePeriod, asJSON(steps)), placement, left, nil
}

// PowerOnLeadTimes lists how long before the scenario's start time the machines are powered on. The first value that gives
// the cluster enough time to become ready is used. A heuristic: most clusters need a minute, and hardly any needs
// more than two hours.
var PowerOnLeadTimes = [...]time.Duration{2 * time.Minute, 10 * time.Minute, 2 * time.Hour}
