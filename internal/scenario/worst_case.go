package scenario

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/manifest"
	"ksim/sim/api"
)

// WorstCaseScenarioName is the name of the built-in scenario that is run to compare how topologies cope with failures.
const WorstCaseScenarioName = "worst-case"

// sampleApplicationPattern matches the sample application in the YAML of the WorstCaseScenarioName scenario: the "manifests" section and
// the probe named "app". WorstCaseWithWorkloads removes both.
var sampleApplicationPattern = regexp.MustCompile(`(?m)^manifests:\n(  .*\n)+|^  - \{name: app, .*\n`)

// WorstCaseWithWorkloads returns the WorstCaseScenarioName scenario with its sample application replaced by the workloads in files, which
// hold manifests or a cluster dump. omitted lists the workloads and dump files that could not be copied. An error always means that the
// files are invalid.
func WorstCaseWithWorkloads(files []Source) (from Source, omitted []dump.OmittedWorkload, err error) {
	from, err = Builtin(WorstCaseScenarioName)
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
		from.Copy, err = NewClusterCopy(files, CopyOptions{WithoutNodes: true})
	}
	return from, omitted, err
}

// copyWorkloads returns a ClusterCopy with a dump's workloads but none of its nodes. Any manifests among the inputs are applied on top.
func copyWorkloads(inputs []*manifest.Input) (*ClusterCopy, []dump.OmittedWorkload, error) {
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
	isInManifests := map[string]bool{}
	for _, in := range manifests {
		dropStorageOfDump(in, d)
		for _, o := range in.Manifests {
			isInManifests[objectID(o.Kind, o.Namespace, o.Name)] = true
		}
	}
	isDefinedElsewhere := func(obj api.Object) bool {
		return isInManifests[objectID(api.ResourceOf(obj).GVK.Kind, obj.GetNamespace(), obj.GetName())]
	}
	// Misspelled keys are kept too, so that they are reported.
	describesWorkload := func(key string) bool { return IntendedAnnotationKey(key) != "" }
	text, err := d.WorkloadManifests(isDefinedElsewhere, describesWorkload)
	if err != nil {
		return nil, nil, err
	}
	name := "the workloads of " + strings.Join(stateNames, ", ")
	workloads, err := manifest.ReadManifests(name, text)
	if err != nil {
		return nil, nil, err
	}
	for _, o := range workloads.Manifests {
		o.Line = 0 // The user never sees the generated text.
	}
	c, err := newClusterCopy(slices.Insert(manifests, 0, workloads), CopyOptions{WithoutNodes: true})
	if err != nil {
		return nil, nil, err
	}
	c.Files = allNames
	c.assumptions = append(c.assumptions, name+" start afresh, with new volumes; its nodes, Jobs and autoscalers and all of kube-system are left out")
	c.assumptions = append(c.assumptions, d.WorkloadNotes()...)
	c.PodEdits = d.PortablePodEdits()
	c.automationOfWorkloads = d.Automation
	c.OmittedAdmissionControls = strings.Join(d.AdmissionControlKinds(), " and ")
	if c.OmittedAdmissionControls != "" {
		c.assumptions = append(c.assumptions, "the "+c.OmittedAdmissionControls+" of the dump are left out")
	}
	omitted := slices.Clone(d.OmittedWorkloads)
	for _, f := range d.SkippedFiles {
		omitted = append(omitted, dump.OmittedWorkload(f))
	}
	return c, omitted, nil
}

// objectID returns a map key for an object. An empty namespace is the same as default.
func objectID(kind, namespace, name string) string {
	return kind + "/" + cmp.Or(namespace, metav1.NamespaceDefault) + "/" + name
}

// dropStorageOfDump removes the manifests of PersistentVolumeClaims and StorageClasses that also exist in the dump. dump.WorkloadManifests
// changes immutable fields of those objects, so the API server would reject the manifests.
func dropStorageOfDump(in *manifest.Input, d *dump.Dump) {
	kept := slices.DeleteFunc(slices.Clone(in.Manifests), func(o *manifest.Object) bool {
		var found api.Object
		var isMadeUp bool
		switch namespace := cmp.Or(o.Namespace, metav1.NamespaceDefault); {
		case o.Kind == "PersistentVolumeClaim" && namespace != metav1.NamespaceSystem:
			found, isMadeUp = d.Find(api.PersistentVolumeClaims, namespace, o.Name)
		case o.Kind == "StorageClass":
			found, isMadeUp = d.Find(api.StorageClasses, "", o.Name)
		}
		return found != nil && !isMadeUp && found.GetDeletionTimestamp() == nil
	})
	if len(kept) < len(in.Manifests) {
		in.Manifests = kept
		in.Notes = append(slices.Clip(in.Notes), "the claims and StorageClasses of "+in.Name+" that exist in the dump are not applied again")
	}
}
