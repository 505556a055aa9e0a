package scenario

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// FromObjects makes the scenario of files with Kubernetes objects. Where some of them are the state of a cluster, with
// its nodes or where its pods run, a copy of that cluster is built, and files that no API server has printed are
// applied to it; otherwise all are applied to a new cluster. each is that of dump.Options.
func FromObjects(files []Source, each func(int, func(int)), set ...Param) (*Scenario, error) {
	if !slices.ContainsFunc(files, func(f Source) bool { return dump.IsState(f.Data) }) {
		return FromManifests(files, set...)
	}
	var state []dump.File
	var wanted []Source
	for _, f := range files {
		if dump.IsStored(f.Data) {
			state = append(state, dump.File{Name: f.Name, Data: f.Data})
		} else {
			wanted = append(wanted, f)
		}
	}
	var in Cluster
	for _, p := range set {
		switch p.Name {
		case "kubernetes":
			in.Kubernetes = Scalar(p.Value)
		case "clock":
			in.Clock.Time, _ = time.Parse(time.RFC3339, p.Value) // Parse reports a wrong one
		}
	}
	options := in.dumpOptions()
	options.Each = each
	d, err := dump.Read(state, options)
	if err != nil {
		return nil, err
	}
	return FromDump(d, wanted, set...)
}

// isCopy reports whether the cluster begins with the state of another one.
func (in *Cluster) isCopy() bool { return in.From != "" || len(in.Dump) > 0 }

// dumpOptions says how the files of a copy are read.
func (in *Cluster) dumpOptions() dump.Options {
	options := dump.Options{Release: string(in.Kubernetes)}
	if !in.Clock.IsZero() {
		options.Latest = in.Clock.Add(-BootLeadTimes[1]) // before the machines are switched on
	}
	return options
}

// checkDump starts the cluster with the objects of another one, instead of new ones. It reports whether the machines
// come from that cluster, too.
func (c *checker) checkDump(in *Cluster, s *spec.Cluster) (machines bool) {
	place, key := c.Place(&in.Dump), "dump"
	if in.From != "" {
		place, key = c.Place(&in.From), "from"
	}
	d := c.origin.Dump
	if d == nil {
		d = c.readDump(in, place, key)
	}
	switch {
	case d == nil:
		return true // so that nothing more is said about machines
	case d.NeedsMachines():
		if d.FillState(s); in.Addons {
			c.Problems.At(place, "%s: the add-ons come from the snapshot; leave out addons", key)
		}
	default:
		machines = true
		// any order: problems are sorted
		for what, given := range map[string]bool{"install": in.Install != "", "topology": in.Topology != "",
			"controlPlanes": in.ControlPlanes.Given, "etcd": in.Etcd.Given, "workers": in.Workers.Given,
			"zones": len(in.Zones) > 0, "addons": in.Addons} {
			if given {
				c.Problems.At(place, "%s: the machines come from the Nodes of the copied cluster; leave out %s", key, what)
			}
		}
		if err := d.Fill(s); err != nil {
			c.Problems.At(place, "%s: %v", key, err)
			return true
		}
	}
	c.Dump = d
	for _, note := range d.NotModelled {
		c.Warnings = append(c.Warnings, source.Problem{File: d.Files[0].Name, Line: 1, Column: 1, Message: note})
	}
	return machines
}

// readDump reads the files of from and dump. If that fails, it reports why and returns nil.
func (c *checker) readDump(in *Cluster, place *source.Node, key string) *dump.Dump {
	var files []dump.File
	complete := true
	read := func(name *string) {
		data, ok := c.readBeside(c.Place(name), *name)
		files, complete = append(files, dump.File{Name: *name, Data: data}), complete && ok
	}
	if in.From != "" {
		if read(&in.From); complete && !dump.IsSnapshot(files[0].Data) {
			c.Problems.At(place, "from: %q is not an etcd snapshot; want a file that etcdctl snapshot save wrote. For the "+
				"output of kubectl get, write dump: [%s]", in.From, in.From)
			return nil
		}
	}
	for i := range in.Dump {
		read(&in.Dump[i])
	}
	if !complete {
		return nil
	}
	d, err := dump.Read(files, in.dumpOptions())
	var wrong *source.Problems
	switch {
	case errors.As(err, &wrong):
		c.Problems.Merge(wrong)
	case err != nil:
		c.Problems.At(place, "%s: %v", key, err)
	default:
		return d
	}
	return nil
}

// CopiedFrom returns the paths of the files that the cluster is a copy of.
func (s *Scenario) CopiedFrom() (paths []string) {
	if s.Dump == nil {
		return nil
	}
	for _, f := range s.Dump.Files {
		if s.origin.Dump == nil { // the scenario has named it
			f.Name = filepath.Join(filepath.Dir(s.origin.Name), f.Name)
		}
		paths = append(paths, f.Name)
	}
	return paths
}

// RenameCopiedFiles gives the files of CopiedFrom other names in a scenario's document.
func (s *Scenario) RenameCopiedFiles(document *source.Node, names []string) {
	if len(names) > 0 && s.Cluster.From != "" {
		document.Put([]string{"cluster", "from"}, names[0])
		names = names[1:]
	}
	if len(names) > 0 {
		document.Put([]string{"cluster", "dump"}, asJSON(names))
	}
}

// FromDump makes the scenario of a cluster that was printed with kubectl get, to which manifests are applied. Its
// parameters: lose=node/a, zone/b or control-plane/c switches machines off after a minute, drain=node/a drains a node
// then, for=20m is how long the run goes on after that, add=a:2 gives the cluster two copies of the node a from the
// start. All workloads are to have their pods in the end. Its error is a *source.Problems, or says which parameter is
// wrong.
func FromDump(d *dump.Dump, manifests []Source, set ...Param) (*Scenario, error) {
	var names []string
	for _, f := range d.Files {
		names = append(names, filepath.Base(f.Name))
	}
	first := names[0]
	name := strings.Trim(notInName.ReplaceAllString(strings.ToLower(strings.TrimSuffix(first, path.Ext(first))), "-"), "-")
	for _, p := range set {
		if p.Name != "add" {
			continue
		}
		var err error
		if d, err = d.With(p.Value); err != nil {
			return nil, fmt.Errorf("add: %w", err)
		}
	}
	happens, set, err := happening(d, set)
	if err != nil {
		return nil, err
	}
	text := strings.Builder{}
	fmt.Fprintf(&text, "ksim: 1\nname: %q\ntitle: %q\ncluster: {dump: %s}\n", cmp.Or(name, "cluster"),
		"The cluster of "+first, asJSON(names))
	text.WriteString(happens)
	text.WriteString("expect:\n")
	for _, w := range d.Workloads() {
		resource := api.ResourceOf(w)
		fmt.Fprintf(&text, "  - %s\n", asJSON(map[string]string{
			"name":    fmt.Sprintf("%s %s is up", strings.ToLower(resource.GVK.Kind), api.KeyOf(w)),
			"finally": comesUp(resource.Plural, w.GetNamespace(), w.GetName())}))
	}
	return Parse(Source{Name: first, Data: []byte(text.String()), Manifests: manifests, Dump: d}, set...)
}

// asJSON writes a value so that it can stand in YAML.
func asJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return "" // cannot be: there is only text in it
	}
	return string(text)
}

// LostAt is when something happens to the cluster of a dump.
const LostAt = time.Minute

// lookLonger is how long the run goes on after the look, so that a drain that has given up can say so.
const lookLonger = 10 * time.Second

// happening writes the steps and the length of a dump's scenario, and returns the parameters that are left.
func happening(d *dump.Dump, set []Param) (text string, left []Param, err error) {
	values := map[string]string{"lose": "", "drain": "", "add": "", "for": "10m"}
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
	if lost := values["lose"]; lost != "" {
		target, err := d.Target(lost)
		if err != nil {
			return "", nil, err
		}
		steps = append(steps, step{lost + " is lost", "1m", "fault crash " + target, "0"})
	}
	if drained := values["drain"]; drained != "" {
		node, err := d.Target(drained)
		if err != nil {
			return "", nil, err
		}
		steps = append(steps, step{drained + " is drained", "1m",
			"kubectl drain " + node + d.DrainFlags() + values["for"], "0"})
	}
	text = "params: " + asJSON(values) + "\n"
	if len(steps) == 0 {
		return text + "duration: 1m\n", left, nil
	}
	length, err := time.ParseDuration(values["for"])
	if err != nil || length <= 0 {
		return "", nil, fmt.Errorf("for: %q, want a length of time, as 10m", values["for"])
	}
	return text + fmt.Sprintf("duration: %s\nsteps: %s\n", LostAt+length+lookLonger, asJSON(steps)), left, nil
}

// BootLeadTimes are how long before the scenario's clock the machines are switched on. The first in which the cluster gets
// ready is taken. chosen: most need a minute, and in two hours each limit of Prepare has passed.
var BootLeadTimes = [...]time.Duration{2 * time.Minute, 10 * time.Minute, 2 * time.Hour}
