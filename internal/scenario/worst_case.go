package scenario

import (
	"regexp"
	"slices"
	"strings"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/manifest"
)

// WorstCase is the name of the built-in scenario whose runs fill the matrix of a topology comparison.
const WorstCase = "worst-case"

// sampleApplicationPattern matches the sample application in the YAML of the WorstCase scenario: the "manifests" section and the probe
// named "app". WorstCaseWith removes both.
var sampleApplicationPattern = regexp.MustCompile(`(?m)^manifests:\n(  .*\n)+|^  - \{name: app, .*\n`)

// WorstCaseWith returns the scenario WorstCase with the workloads of the files in place of its own application. The files have
// manifests or a dump of a cluster. omitted lists the workloads and the files of a dump that could not be copied. Every error
// is a mistake in the files.
func WorstCaseWith(files []Source) (from Source, omitted []dump.OmittedWorkload, err error) {
	from, err = Builtin(WorstCase)
	if err != nil {
		return Source{}, nil, err
	}
	from.Data = sampleApplicationPattern.ReplaceAll(from.Data, nil)
	inputs, err := readInputs(files, manifest.Read)
	if err != nil {
		return Source{}, nil, err
	}
	if anyInputDescribesCluster(inputs) {
		from.Copy, omitted, err = copyWorkloads(inputs)
	} else {
		from.Copy, err = NewCopy(files, CopyOptions{WithoutNodes: true})
	}
	return from, omitted, err
}

// copyWorkloads returns a Copy without nodes that has the workloads of a dump, and any manifests on top of them.
func copyWorkloads(inputs []*manifest.Input) (*Copy, []dump.OmittedWorkload, error) {
	var state []dump.File
	var stateNames, allNames []string
	var manifests []*manifest.Input
	for _, in := range inputs {
		allNames = append(allNames, in.Name)
		if in.State != nil {
			state = append(state, dump.File{Name: in.Name, Data: in.State})
			stateNames = append(stateNames, in.Name)
		}
		manifests = append(manifests, &manifest.Input{Name: in.Name, Manifests: in.Manifests, Notes: in.Notes, UnreadFiles: in.UnreadFiles})
	}
	d, err := dump.Read(state, dump.Options{})
	if err != nil {
		return nil, nil, err
	}
	text, err := d.WorkloadManifests()
	if err != nil {
		return nil, nil, err
	}
	name := "the workloads of " + strings.Join(stateNames, ", ")
	workloads, err := manifest.ReadManifests(name, text)
	if err != nil {
		return nil, nil, err
	}
	c, err := newCopy(slices.Insert(manifests, 0, workloads), CopyOptions{WithoutNodes: true})
	if err != nil {
		return nil, nil, err
	}
	c.Files = allNames
	c.assumed = append(c.assumed, name+" start afresh, with new volumes; its nodes, Jobs and autoscalers and all of kube-system are left out")
	c.assumed = append(c.assumed, d.WorkloadNotes()...)
	c.PodEdits = d.PortablePodEdits()
	c.OmittedAdmission = strings.Join(d.AdmissionControls(), " and ")
	if c.OmittedAdmission != "" {
		c.assumed = append(c.assumed, "the "+c.OmittedAdmission+" of the dump are left out")
	}
	omitted := slices.Clone(d.OmittedWorkloads)
	for _, f := range d.SkippedFiles {
		omitted = append(omitted, dump.OmittedWorkload(f))
	}
	return c, omitted, nil
}
