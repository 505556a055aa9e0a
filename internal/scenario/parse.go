package scenario

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario/condition"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// Source is an unparsed scenario file. Name is used in error messages, and ReadFile reads files from the scenario's
// directory; ReadFile is nil if there is no such directory.
type Source struct {
	Name     string
	Data     []byte
	ReadFile func(path string) ([]byte, error)
	// Manifests holds additional Kubernetes manifests that are applied before those listed in the scenario.
	Manifests []Source
	// Copy holds the contents of the cluster.dump files, if they have already been parsed. A ClusterCopy without nodes is applied to the scenario's
	// own machines.
	Copy *ClusterCopy
	// CopyCache, if set, shares the parsed dump with the other scenarios that are parsed with the same cache.
	CopyCache CopyCache
	// HiddenFromLearner is true for a learner's copy of a drill, whose contents must not be revealed.
	HiddenFromLearner bool
	// SimulationSeed, if set, seeds the simulation in place of the run's seed. It is set in a drill that was sealed for one student,
	// so that the seed shown to the student does not reveal which variant of the instructor's file they got.
	SimulationSeed *uint64
	// TaskFingerprint is a hash of the task and time limit in the instructor's file. It is set in a learner's copy of an exam or incident.
	TaskFingerprint string
	// DefaultKubernetesRelease is the Kubernetes release to use if the file specifies none. Empty means ksim's default.
	DefaultKubernetesRelease string
	// Prevalidated is true for a built-in file that tests have already validated. Parse then skips the expensive checks,
	// unless parameters or the release are overridden.
	Prevalidated bool
	// Builtin is true for a scenario from the built-in library.
	Builtin bool
	// Embedded is true for another scenario that is part of ksim, such as sandbox. Errors do not refer to its lines.
	Embedded bool
	// OverrideMode determines what happens to the title, the lesson and the expectations when settings are overridden.
	OverrideMode OverrideMode

	isGenerated           bool          // ksim generated Data for a dump or manifests, so it has no size limit, and errors name no line
	generatedExpectations []Expectation // for the workloads of manifests or a dump; they have no YAML form
}

// parseYAML parses the file. It returns nil after recording a problem.
func (from *Source) parseYAML(problems *source.Problems) *source.Node {
	if from.isGenerated {
		return source.ParseGenerated(from.Data, problems)
	}
	return source.Parse(from.Data, problems)
}

// Parse parses and validates a scenario, applying the overrides in set. An override names a scenario parameter, a
// cluster field (such as kubernetes or flags.kubelet.v), a component flag, or a setting mentioned in reports (such as
// tolerationSeconds). The error is a *source.Problems that lists every mistake in the file, a *OverrideError, or an
// error about an unknown override.
func Parse(from Source, set ...Param) (*Scenario, error) {
	s, err := parse(from, set, nil)
	if err != nil || s.isPrevalidated() || s.overrideMode() != OverrideKeepAll {
		return s, err
	}
	s.warnInvalidSuggestions()
	return s, s.checkVariedParams()
}

// warnInvalidSuggestions warns about overrides suggested in the "try" section that --set would reject. It skips built-in scenarios, which
// tests cover.
func (s *Scenario) warnInvalidSuggestions() {
	if s.sourceFile.Builtin || len(s.overrides) > 0 {
		return
	}
	for _, suggestion := range s.SuggestedOverrides {
		name, value, _ := strings.Cut(suggestion, "=")
		if _, err := s.Variant(Param{Name: name, Value: value}); err != nil {
			s.Warnings = append(s.Warnings, s.ProblemAtYAMLPath("try", "try: %s would be refused: %s", suggestion, FirstLine(err.Error())))
		}
	}
}

func (s *Scenario) isPrevalidated() bool {
	return s.sourceFile.Prevalidated && len(s.overrides) == 0 && s.sourceFile.DefaultKubernetesRelease == ""
}

// parse implements Parse. seed selects the values of the "vary" parameters; nil means the scenario's own seed.
func parse(from Source, set []Param, seed *uint64) (*Scenario, error) {
	c, err := decodeSource(from, set, seed)
	if err != nil {
		return nil, err
	}
	c.Problems.SuppressCascadingErrors()
	if c.overrideMode() == OverrideKeepAll {
		c.check()
		if err := c.Problems.Err(); err != nil {
			if c.IsChangedBuiltin() || from.Embedded && len(set) > 0 {
				return nil, c.toOverrideError(err)
			}
			return nil, err
		}
		c.warnIfDrillOverridden()
		c.warnIfRecordingOverridden()
		c.Expect = append(c.Expect, from.generatedExpectations...)
		return c.Scenario, nil
	}
	c.stripLessonAndExpectations()
	c.check()
	if err := c.Problems.Err(); err != nil {
		return nil, c.toOverrideError(err)
	}
	c.finalizeOverriddenScenario()
	return c.Scenario, nil
}

// decodeSource substitutes parameters and decodes the file into a Scenario. Decoding problems are collected in the returned
// validator; an error means that the file cannot be validated at all.
func decodeSource(from Source, set []Param, seed *uint64) (*validator, error) {
	c := newValidator(from, set)
	c.Text, c.variedParamsSeed = string(from.Data), seed
	problems := c.Problems
	root := from.parseYAML(problems)
	if root == nil {
		return nil, problems.Err()
	}
	if root.Kind != source.KindMap {
		problems.AddAt(root, "%s, want a map that begins with ksim: 1 and name:", root.Describe())
		return nil, problems.Err()
	}
	if drill := root.Get("drill"); drill != nil && drill.Kind == source.KindScalar {
		problems.AddAt(root, "a session of the drill %s, not a scenario; to replay it: ksim drill %s --session %s", drill.Text,
			drill.Text, from.Name)
		return nil, problems.Err()
	}
	known := func(p source.MapEntry) bool {
		return slices.Contains(source.StructYAMLKeys(reflect.TypeFor[Scenario]()), p.Key.Text)
	}
	if len(root.MapEntries) > 0 && !slices.ContainsFunc(root.MapEntries, known) {
		problems.AddAt(root, "neither a scenario, which begins with ksim: 1 and name:, nor Kubernetes objects, which have "+
			"apiVersion: and kind:")
		return nil, problems.Err()
	}
	if err := c.substituteParams(root, seed); err != nil {
		return nil, err
	}
	expandTopology(root)
	if c.overrideMode() != OverrideKeepAll {
		sortSteps(root.Get("steps"))
	}
	c.Decode(root, c.Scenario)
	c.Params = c.paramValues
	return c, nil
}

// validator validates a decoded scenario and collects all its errors and warnings.
type validator struct {
	*source.Decoder
	*Scenario
	paramValues            []Param     // the effective values of all parameters
	linksPredateTopology   bool        // see clusterEditor
	manifestObjects        []ObjectRef // cached objects of the manifests; nil until first needed
	conditionLanguage      *condition.Language
	machines               []spec.Machine
	manifestWarnings       warningSet        // warnings about settings in manifests and files that have no effect
	services               []*corev1.Service // Services defined in the manifests
	servicesAppliedBySteps []*corev1.Service // Services defined in files that a step may apply
	stepScripts            []string          // scripts of the steps checked so far, which may define shell functions
	runEndTime             time.Duration     // end time of the run; 0 if unknown
	isTopologyFile         bool              // the file is only a topology, not a whole scenario
}

func newValidator(from Source, set []Param) *validator {
	return &validator{Decoder: source.NewDecoder(&source.Problems{File: from.Name, IsGenerated: from.isGenerated}),
		Scenario: &Scenario{sourceFile: from, overrides: set}}
}

// errorf reports an error at the file position of a decoded field, which is identified by a pointer to it.
func (c *validator) errorf(field any, format string, args ...any) {
	c.Problems.AddAt(c.NodeOf(field), format, args...)
}

func joinOrNone(words []string) string {
	if len(words) == 0 {
		return "none"
	}
	return strings.Join(words, ", ")
}

var (
	scenarioNamePattern = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`)
	claimIDPattern      = regexp.MustCompile(`^C[0-9]{2,3}$`)
)

// ValidName reports whether name is a valid scenario name: lowercase letters, digits and dashes.
func ValidName(name string) bool { return scenarioNamePattern.MatchString(name) }

func (c *validator) check() {
	if place := c.NodeOf(&c.FormatVersion); place != nil && c.FormatVersion != 1 && place.Text != "" {
		c.errorf(&c.FormatVersion, "ksim: %s, this ksim reads format 1", c.NodeOf(&c.FormatVersion).Text)
	}
	if _, isIncident := IncidentSeed(c.Name); c.Name != "" && !isIncident && !ValidName(c.Name) {
		c.errorf(&c.Name, "name: %q; only lowercase letters, digits and dashes are allowed", c.Name)
	}
	if strings.Contains(c.Title, "\n") {
		c.errorf(&c.Title, "title: more than one line")
	}
	for i := range c.ClaimIDs {
		if !claimIDPattern.MatchString(c.ClaimIDs[i]) {
			c.errorf(&c.ClaimIDs[i], "claims: %q, want a claim number such as C01", c.ClaimIDs[i])
		}
	}
	if c.Duration != nil && *c.Duration == 0 && strings.HasPrefix(c.NodeOf(c.Duration).Text, "0") {
		c.errorf(c.Duration, "duration: 0, want more than 0")
	}
	for i, change := range c.SuggestedOverrides {
		if name, _, found := strings.Cut(change, "="); !found || name == "" {
			c.errorf(&c.SuggestedOverrides[i], "try: %q, want NAME=VALUE, as --set takes it", change)
		}
	}
	c.rejectExcessiveDuration("duration", c.Duration)
	c.checkCluster()
	c.machines = c.Spec.Machines()
	c.checkManifests()
	c.checkFiles()
	c.Warnings = append(c.Warnings, c.manifestWarnings.warnings()...)
	c.checkTraffic()
	c.checkSteps()
	c.checkRecordedClientTraffic()
	c.checkExpectations()
	if !c.isPrevalidated() {
		c.checkQuestions()
	}
	c.checkStage()
	c.checkDrill()
	c.checkCauses()
	if c.IsHiddenFromLearner() { // A warning might quote a hidden step, and the learner cannot change the file anyway.
		c.Warnings = nil
	}
}

// IsHiddenFromLearner reports whether the scenario is a learner's copy of a drill, whose contents must not be revealed.
func (s *Scenario) IsHiddenFromLearner() bool { return s.sourceFile.HiddenFromLearner }

// IsGenerated reports whether ksim has made the scenario from a dump or from manifests.
func (s *Scenario) IsGenerated() bool { return s.sourceFile.isGenerated }

// SimulationSeed returns the seed that every run must use instead of its own, or nil; see Source.SimulationSeed.
func (s *Scenario) SimulationSeed() *uint64 { return s.sourceFile.SimulationSeed }

// TaskFingerprint returns a hash of the task and time limit in the instructor's file. It is set only in a learner's copy of an exam or
// incident.
func (s *Scenario) TaskFingerprint() string { return s.sourceFile.TaskFingerprint }

// ProblemAtYAMLPath returns a Problem positioned at a path in the scenario file, such as expect[2].name.
func (s *Scenario) ProblemAtYAMLPath(path, format string, args ...any) source.Problem {
	problem := source.Problem{File: s.sourceFile.Name, Line: 1, Column: 1, Message: fmt.Sprintf(format, args...)}
	if n := s.sourceFile.parseYAML(&source.Problems{}).FindByFieldPath(path); n != nil {
		problem.Line, problem.Column = n.Line, n.Column
	}
	return problem
}

// NamesUsableInConditions returns the machine, node and probe names that the scenario's conditions may refer to.
func (s *Scenario) NamesUsableInConditions() condition.DeclaredNames {
	names := condition.DeclaredNames{Machines: []string{}, Nodes: []string{}, TrafficProbes: []string{}, APIServerMachines: []string{}}
	for _, m := range s.Spec.Machines() {
		names.Machines = append(names.Machines, m.Name)
		if m.Zone != "" && !slices.Contains(names.Zones, m.Zone) {
			names.Zones = append(names.Zones, m.Zone)
		}
		if m.HasRole(spec.RoleControlPlane) {
			names.APIServerMachines = append(names.APIServerMachines, m.Name)
		}
		if s.Spec.IsNode(m) {
			names.Nodes = append(names.Nodes, m.Name)
		}
	}
	for _, t := range s.Traffic {
		names.TrafficProbes = append(names.TrafficProbes, t.Name)
	}
	return names
}

// checkUnique reports an error if name is already in seen, and then adds it.
func (c *validator) checkUnique(seen map[string]bool, name *string, what string) {
	if *name == "" {
		return
	}
	if seen[*name] {
		c.errorf(name, "%s %q: the name is already in use; names must be unique", what, *name)
	}
	seen[*name] = true
}

// isEmptyText reports whether a field is given in the file, with an empty string as its value.
func (c *validator) isEmptyText(field any) bool {
	node := c.NodeOf(field)
	return node != nil && node.Kind == source.KindScalar && node.Text == ""
}

// checkMachineName reports an error if a non-empty name does not refer to a machine in the cluster.
func (c *validator) checkMachineName(name *string, what string) {
	names := c.machineNames()
	unread := c.Cluster.startsFromDump() && c.Copy == nil // the failure to read the cluster dump has already been reported
	if *name != "" && !slices.Contains(names, *name) && !unread {
		c.errorf(name, "%s: no machine %q%s; available: %s", what, *name, source.SuggestClosestWord(*name, names), joinTruncatedList(names))
	}
}

func joinTruncatedList(words []string) string {
	if len(words) > 16 {
		return strings.Join(words[:12], ", ") + ", ... " + words[len(words)-1]
	}
	return strings.Join(words, ", ")
}

// warn reports a likely mistake that is nevertheless accepted, at the given offset in a field's text.
func (c *validator) warn(field any, offset int, format string, args ...any) {
	line, column := c.NodeOf(field).Position(offset)
	c.Warnings = append(c.Warnings, c.Problems.New(line, column, fmt.Sprintf(format, args...)))
}

// warnAt reports a warning at a YAML node that has no decoded field, such as a map key.
func (c *validator) warnAt(n *source.Node, format string, args ...any) {
	c.Warnings = append(c.Warnings, c.Problems.New(n.Line, n.Column, fmt.Sprintf(format, args...)))
}

// lookupWorkload reports whether a dump, a manifest, a step or a file on a machine may create the named workload. If not,
// hint suggests a similar name.
func (c *validator) lookupWorkload(name string) (hint string, known bool) {
	namespace, plain, found := strings.Cut(name, "/")
	if !found {
		namespace, plain = "default", name
	}
	var near []string
	if c.manifestObjects == nil {
		c.manifestObjects = c.ManifestObjects()
	}
	for _, o := range c.manifestObjects {
		if !slices.Contains(PodControllers(), o.Resource) {
			continue
		}
		if o.Name == plain && o.Namespace == namespace {
			return "", true
		}
		near = append(near, strings.TrimPrefix(o.Namespace+"/"+o.Name, "default/"))
	}
	if c.Copy != nil && len(c.Copy.workloadKindsNamed(namespace, plain)) > 0 {
		return "", true
	}
	if namespace == "kube-system" { // the cluster's own workloads are not in the manifests
		return "", true
	}
	if slices.Contains(PodControllers(), api.ResourceFor(namespace)) {
		return fmt.Sprintf("; the word before the slash is a namespace, not a kind: did you mean %s?", plain), false
	}
	texts := []string{}
	for _, s := range append(slices.Clone(c.Steps), c.PostDrillSteps...) {
		texts = append(texts, s.Run)
	}
	for _, s := range append(slices.Clone(c.Solutions), c.WrongSolutions...) {
		texts = append(texts, s.Run)
	}
	for _, files := range c.Files { // any order: a match in any file is sufficient
		for _, f := range files { // any order: a match in any file is sufficient
			texts = append(texts, f.Text)
		}
	}
	if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, plain) }) {
		return "", true
	}
	if word := source.ClosestWord(strings.TrimPrefix(name, "default/"), near); word != "" {
		hint = "; did you mean " + word + "?"
	}
	return hint, false
}

// workloadKindsNamed returns the kinds of all workloads in the manifests and the dump that podsOf(name) matches.
func (c *validator) workloadKindsNamed(name string) []string {
	var kinds []string
	if c.Copy != nil {
		namespace, plain, isQualified := strings.Cut(name, "/")
		if !isQualified {
			namespace, plain = "default", name
		}
		kinds = c.Copy.workloadKindsNamed(namespace, plain)
	}
	for _, o := range c.manifestObjects {
		isWorkload := slices.Contains(PodControllers(), o.Resource)
		hasName := o.Namespace+"/"+o.Name == name || o.Namespace == "default" && o.Name == name
		if kind := o.Resource.GVK.Kind; isWorkload && hasName && !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// checkCondition compiles a condition and reports any errors with their positions. It returns nil if the condition is
// empty, invalid or prevalidated.
func (c *validator) checkCondition(text *Condition) *condition.Condition {
	if *text == "" || c.isPrevalidated() {
		return nil
	}
	if c.conditionLanguage == nil {
		c.conditionLanguage = condition.New(c.NamesUsableInConditions())
	}
	cond, issues := c.conditionLanguage.Compile(string(*text))
	for _, issue := range issues {
		c.Problems.AddAtOffset(c.NodeOf(text), issue.Offset, "%s", issue.Message)
	}
	if cond == nil {
		return nil
	}
	for _, warning := range cond.Warnings() {
		c.warn(text, warning.Offset, "%s", warning.Message)
	}
	for _, workload := range cond.MentionedWorkloads {
		if hint, known := c.lookupWorkload(workload.Name); !known {
			c.warn(text, workload.Offset, "podsOf(%q): no workload of that name%s", workload.Name, hint)
		} else if kinds := c.workloadKindsNamed(workload.Name); len(kinds) > 1 {
			c.warn(text, workload.Offset, "podsOf(%q): several workloads have that name (%s), and their pods are counted together",
				workload.Name, strings.Join(kinds, ", "))
		}
	}
	return cond
}
