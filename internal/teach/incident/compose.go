package incident

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// commonIncidentYAML holds what all incidents share: the application, the task, and the examiner's checks of the whole cluster.
//
//go:embed common.yaml
var commonIncidentYAML []byte // read-only

// The names of the grade entries that all incidents have.
const (
	everythingWorksCriterion = "everything else works, too"
	survivesRebootCriterion  = "all that survives a reboot of every machine"
)

// The points awarded per root cause. Most are for fixing the reported symptom, but reaching passMark requires all three kinds of points.
const (
	pointsForComplaint       = 6
	pointsForEverythingWorks = 2
	pointsForSurvivingReboot = 2
	passMark                 = "90%"
)

// drillComposer assembles the sections of a candidate's drill from the files of its causes and complaints.
type drillComposer struct {
	*candidateIncident
	commonYAML     *source.Node
	resolvedCauses []resolvedCause // in the order in which they are injected
}

// resolvedCause holds the YAML of a root cause and of its symptom, with their variables substituted.
type resolvedCause struct {
	chosenCause
	causeFile, complaintFile *source.Node
}

// compose renders the candidate incident as the YAML file of an ordinary drill.
func (c *candidateIncident) compose() (scenario.Source, error) {
	w := drillComposer{candidateIncident: c, commonYAML: libraryFile{data: commonIncidentYAML}.resolve(c.healthyCluster.variables)}
	for _, drawn := range c.causes {
		w.resolvedCauses = append(w.resolvedCauses, resolvedCause{drawn, drawn.file.resolve(drawn.values), drawn.complaint.file.resolve(drawn.values)})
	}
	then, grade := w.gradingStepsAndCriteria()
	file := yaml.MapSlice{
		{Key: "ksim", Value: 1},
		{Key: "name", Value: c.request.Name()},
		{Key: "title", Value: fmt.Sprintf("Incident %d", c.request.Seed)},
		{Key: "level", Value: c.level},
		{Key: "seed", Value: c.request.Seed},
		{Key: "cluster", Value: w.cluster()},
		{Key: "manifests", Value: w.manifests()},
		{Key: "files", Value: w.files()},
		{Key: "traffic", Value: w.commonYAML.Get("traffic")},
		{Key: "steps", Value: w.steps()},
		{Key: "task", Value: w.task()},
		{Key: "hints", Value: w.hints()},
		{Key: "then", Value: then},
		{Key: "grade", Value: grade},
		{Key: "harm", Value: w.harmCriteria()},
		{Key: "pass", Value: passMark},
		{Key: "causes", Value: w.rootCauses()},
		{Key: "solutions", Value: w.solutions()},
		{Key: "wrong", Value: w.wrongSolutions()},
	}
	data, err := source.MarshalYAMLFile(file)
	return scenario.Source{Name: c.request.Name(), Data: data}, err
}

// itemsOf returns the elements of the list under a key, or nil if the key is missing.
func itemsOf(file *source.Node, key string) []*source.Node {
	if list := file.Get(key); list != nil {
		return list.Items
	}
	return nil
}

// entriesOf returns the entries of the map under a key, or nil if the key is missing.
func entriesOf(file *source.Node, key string) []source.MapEntry {
	if section := file.Get(key); section != nil {
		return section.MapEntries
	}
	return nil
}

// textOf returns the text under a key without surrounding white space, or "" if the key is missing.
func textOf(file *source.Node, key string) string {
	if value := file.Get(key); value != nil {
		return strings.TrimSpace(value.Text)
	}
	return ""
}

// inRepairOrder returns the causes in the order in which a learner can find and repair them.
func (c *drillComposer) inRepairOrder() []resolvedCause {
	parts := slices.Clone(c.resolvedCauses)
	slices.Reverse(parts)
	return parts
}

func (c *drillComposer) cluster() yaml.MapSlice {
	section := c.healthyCluster.clusterSection()
	for _, part := range c.resolvedCauses {
		for _, entry := range entriesOf(part.causeFile, "cluster") {
			section = append(section, yaml.MapItem{Key: entry.Key.Text, Value: entry.Value})
		}
	}
	return section
}

func (c *drillComposer) manifests() []*source.Node {
	all := itemsOf(c.commonYAML, "manifests")
	for _, part := range c.resolvedCauses {
		all = slices.Concat(all, itemsOf(part.complaintFile, "manifests"), itemsOf(part.causeFile, "manifests"))
	}
	return all
}

// files merges the files sections. A cause's file replaces a complaint's file of the same name.
func (c *drillComposer) files() map[string]map[string]*source.Node {
	all := map[string]map[string]*source.Node{}
	for _, part := range c.resolvedCauses {
		for _, machine := range slices.Concat(entriesOf(part.complaintFile, "files"), entriesOf(part.causeFile, "files")) {
			if all[machine.Key.Text] == nil {
				all[machine.Key.Text] = map[string]*source.Node{}
			}
			for _, file := range machine.Value.MapEntries {
				all[machine.Key.Text][file.Key.Text] = file.Value
			}
		}
	}
	return all
}

// stepList collects steps from several files, and keeps their names unique.
type stepList struct {
	steps []yaml.MapSlice
	names []string
}

// add appends steps, with prefix before each name. It returns the names that the steps got.
func (l *stepList) add(prefix string, steps []*source.Node) []string {
	first := len(l.names)
	for _, step := range steps {
		base := textOf(step, "name")
		if base == "" {
			base = scenario.FirstLine(textOf(step, "run"))
		}
		name := prefix + base
		for n := 2; slices.Contains(l.names, name); n++ {
			name = fmt.Sprintf("%s%s (%d)", prefix, base, n)
		}
		fields := yaml.MapSlice{{Key: "name", Value: name}}
		for _, entry := range step.MapEntries {
			if entry.Key.Text != "name" {
				fields = append(fields, yaml.MapItem{Key: entry.Key.Text, Value: entry.Value})
			}
		}
		l.steps = append(l.steps, fields)
		l.names = append(l.names, name)
	}
	return slices.Clone(l.names[first:])
}

// steps returns the setup steps that cause the incident. Each cause's symptom is checked right after its steps, before the next cause can
// mask it.
func (c *drillComposer) steps() []yaml.MapSlice {
	var list stepList
	list.add("", itemsOf(c.commonYAML, "setup"))
	for _, part := range c.resolvedCauses {
		list.add("", itemsOf(part.complaintFile, "setup"))
	}
	for _, part := range c.resolvedCauses {
		list.add("", itemsOf(part.causeFile, "steps"))
		list.add("", itemsOf(part.complaintFile, "symptom"))
	}
	return list.steps
}

func (c *drillComposer) task() string {
	introduction := strings.ReplaceAll(textOf(c.commonYAML, "introduction"), "${machineDescription}", c.healthyCluster.describeMachines())
	heading := "This was reported:"
	if len(c.resolvedCauses) > 1 {
		heading = "These reports came in, one after the other:"
	}
	var reports, context []string
	for _, part := range c.resolvedCauses {
		report := pick(c.healthyCluster.chooser, "report "+part.Complaint, itemsOf(part.complaintFile, "reports"))
		reports = append(reports, "- "+strings.TrimSpace(report.Text))
		if text := textOf(part.complaintFile, "context"); text != "" {
			context = append(context, text)
		}
	}
	paragraphs := slices.Concat([]string{introduction, heading, strings.Join(reports, "\n")}, context, []string{textOf(c.commonYAML, "goal")})
	return strings.Join(paragraphs, "\n\n") + "\n"
}

// skippedHintsIntroduction is the hint that comes before those about a cause whose symptom has ended.
const skippedHintsIntroduction = "A reported symptom has ended. Check that its repair is complete and survives a reboot. " +
	"Any further hints are about such repairs."

// hints returns the hints of all causes, in repair order. With several causes, the hints about a symptom that has ended come last: they are
// probably not needed, but its repair may be incomplete. Such a hint is listed twice, and the drill gives no text a second time.
func (c *drillComposer) hints() []any {
	var all, skipped []any
	var hasEnded []string
	hintIf := func(condition string, text any) yaml.MapSlice {
		return yaml.MapSlice{{Key: "when", Value: condition}, {Key: "say", Value: text}}
	}
	for _, part := range c.inRepairOrder() {
		open := textOf(part.complaintFile, "open")
		hints := itemsOf(part.causeFile, "hints")
		if open == "" || len(c.resolvedCauses) == 1 {
			for _, hint := range hints {
				all = append(all, hint)
			}
			continue
		}
		ended := "!(" + strings.TrimSpace(open) + "\n)" // The line break ends a comment in the condition.
		hasEnded = append(hasEnded, ended)
		for _, hint := range hints {
			all = append(all, hintIf(open, hint))
			skipped = append(skipped, hintIf(ended, hint))
		}
	}
	if len(skipped) > 0 {
		all = append(all, hintIf(strings.Join(hasEnded, " || "), skippedHintsIntroduction))
	}
	return append(all, skipped...)
}

// gradingStepsAndCriteria returns the drill's grading steps and grading criteria. Each symptom gets one criterion. Two more check that
// everything else works and that the repair survives a reboot. These two also require all earlier steps to succeed, so they earn nothing
// while a root cause remains.
func (c *drillComposer) gradingStepsAndCriteria() (then, grade []yaml.MapSlice) {
	var list stepList
	entry := func(name string, points int, steps []string) {
		grade = append(grade, yaml.MapSlice{{Key: "name", Value: name}, {Key: "points", Value: points}, {Key: "steps", Value: steps}})
	}
	for _, part := range c.inRepairOrder() {
		entry(textOf(part.complaintFile, "goal"), pointsForComplaint, list.add("", itemsOf(part.complaintFile, "check")))
	}
	list.add("", itemsOf(c.commonYAML, "check"))
	list.add("", c.causeChecks())
	entry(everythingWorksCriterion, pointsForEverythingWorks*len(c.resolvedCauses), slices.Clone(list.names))

	const prefix = "after the reboot: "
	list.add("", itemsOf(c.commonYAML, "reboot"))
	list.add(prefix, itemsOf(c.commonYAML, "check"))
	for _, part := range c.inRepairOrder() {
		list.add(prefix, itemsOf(part.complaintFile, "check"))
	}
	list.add(prefix, c.causeChecks())
	entry(survivesRebootCriterion, pointsForSurvivingReboot*len(c.resolvedCauses), list.names)
	return list.steps, grade
}

// causeChecks returns the grading steps from the "check" section of each root cause, in repair order. They run in addition to the checks
// for the symptoms.
func (c *drillComposer) causeChecks() []*source.Node {
	var steps []*source.Node
	for _, part := range c.inRepairOrder() {
		steps = append(steps, itemsOf(part.causeFile, "check")...)
	}
	return steps
}

func (c *drillComposer) harmCriteria() []*source.Node {
	harm := itemsOf(c.commonYAML, "harm")
	if !slices.ContainsFunc(c.resolvedCauses, func(part resolvedCause) bool { return part.Disruptive || part.complaint.AffectsUsers }) {
		harm = slices.Concat(harm, itemsOf(c.commonYAML, "harmToUsers"))
	}
	return harm
}

func (c *drillComposer) rootCauses() []yaml.MapSlice {
	var all []yaml.MapSlice
	for _, part := range c.inRepairOrder() {
		explanation := textOf(part.causeFile, "explanation")
		if part.Source != "" {
			explanation += "\n\nRead more: " + part.Source
		}
		all = append(all, yaml.MapSlice{
			{Key: "name", Value: part.Name},
			{Key: "title", Value: part.causeFile.Get("title")},
			{Key: "explanation", Value: explanation + "\n"},
			{Key: "evidence", Value: part.causeFile.Get("evidence")},
			{Key: "repair", Value: part.causeFile.Get("repair")},
		})
	}
	return all
}

func (c *drillComposer) solutions() []yaml.MapSlice {
	var script string
	for _, part := range c.inRepairOrder() {
		script += textOf(part.causeFile, "repair") + "\n"
	}
	return []yaml.MapSlice{{{Key: "name", Value: "the reference repair"}, {Key: "run", Value: script}}}
}

// wrongSolutions returns the wrong repairs that the incident's cause lists, or nil if the incident has several causes.
func (c *drillComposer) wrongSolutions() []yaml.MapSlice {
	if len(c.resolvedCauses) > 1 {
		return nil
	}
	var all []yaml.MapSlice
	for _, wrong := range itemsOf(c.resolvedCauses[0].causeFile, "wrong") {
		all = append(all, yaml.MapSlice{
			{Key: "name", Value: wrong.Get("name")},
			{Key: "run", Value: wrong.Get("run")},
			{Key: "fails", Value: survivesRebootCriterion}, // this grade entry fails whenever any other does
		})
	}
	return all
}
