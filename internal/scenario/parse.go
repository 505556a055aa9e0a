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
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/source"
	"ksim/sim/cluster/spec"
)

// Source is a scenario file: its name for messages, its bytes, and how to read a file beside it (nil: there is none).
type Source struct {
	Name string
	Data []byte
	Open func(path string) ([]byte, error)
	// Manifests are files with Kubernetes objects that are applied before those that the scenario names.
	Manifests []Source
	// Dump is what the files in cluster.dump hold, if that is known already.
	Dump *dump.Dump
	// Sealed is set for a learner's copy of a drill: nothing may tell what is in it.
	Sealed bool
	// Release is the Kubernetes release if the file names none; "": the default.
	Release string
	// Vetted is set for a built-in file, in which tests have looked for mistakes. Parse then leaves out the costly
	// checks, unless parameters or the release are changed.
	Vetted bool
	// Builtin is set for a scenario of the library.
	Builtin bool
	// Mode says what becomes of the title, the lesson and the expectations if settings are changed.
	Mode Mode
}

// Parse reads and checks a scenario, with the changes in set. Each names a parameter of the scenario, a field of its
// cluster (kubernetes, flags.kubelet.v), a flag of a component, or a setting that reports name (tolerationSeconds).
// The error is a *source.Problems with every mistake of the file, a *VariantError, or says which name is unknown.
func Parse(from Source, set ...Param) (*Scenario, error) {
	s, err := parse(from, set, nil)
	if err != nil || s.vetted() || s.mode() != AsWritten {
		return s, err
	}
	return s, s.checkVaried()
}

func (s *Scenario) vetted() bool { return s.origin.Vetted && len(s.set) == 0 && s.origin.Release == "" }

// parse does the work of Parse. seed picks the values of what varies; nil: the scenario's own.
func parse(from Source, set []Param, seed *uint64) (*Scenario, error) {
	c, err := read(from, set, seed)
	if err != nil {
		return nil, err
	}
	c.Problems.Settle()
	if c.mode() == AsWritten {
		c.check()
		if err := c.Problems.Err(); err != nil {
			return nil, err
		}
		c.warnOfChangedDrill()
		return c.Scenario, nil
	}
	c.dropStatements()
	c.check()
	if err := c.Problems.Err(); err != nil {
		return nil, c.variantError(err)
	}
	c.finishVariant()
	return c.Scenario, nil
}

// read puts in the parameters and fills a Scenario. What does not fit is among the checker's problems; an error means
// that there is nothing to check.
func read(from Source, set []Param, seed *uint64) (*checker, error) {
	c := newChecker(from, set)
	c.Text, c.seed = string(from.Data), seed
	problems := c.Problems
	root := source.Parse(from.Data, problems)
	if root == nil {
		return nil, problems.Err()
	}
	if root.Kind != source.Map {
		problems.At(root, "%s, want a map that begins with ksim: 1 and name:", root.Describe())
		return nil, problems.Err()
	}
	if drill := root.Get("drill"); drill != nil && drill.Kind == source.Scalar {
		problems.At(root, "a session of the drill %s, and no scenario; to replay it: ksim drill %s --session %s", drill.Text,
			drill.Text, from.Name)
		return nil, problems.Err()
	}
	known := func(p source.Pair) bool {
		return slices.Contains(source.Keys(reflect.TypeFor[Scenario]()), p.Key.Text)
	}
	if len(root.Pairs) > 0 && !slices.ContainsFunc(root.Pairs, known) {
		problems.At(root, "neither a scenario, which begins with ksim: 1 and name:, nor Kubernetes objects, which have "+
			"apiVersion: and kind:")
		return nil, problems.Err()
	}
	if err := c.parameters(root, seed); err != nil {
		return nil, err
	}
	fillTopology(root)
	if c.mode() != AsWritten {
		sortSteps(root.Get("steps"))
	}
	c.Decode(root, c.Scenario)
	c.Params = c.values
	return c, nil
}

// checker looks for everything that is wrong with a scenario.
type checker struct {
	*source.Decoder
	*Scenario
	values   []Param     // the current values of all parameters
	bundled  []ObjectRef // objects of the manifests; nil: not read yet
	language *condition.Language
	machines []spec.Machine
	notes    notes             // of what manifests and files ask for, and nothing does
	services []*corev1.Service // of the manifests
	later    []*corev1.Service // of files, which a step may apply
	typed    []string          // scripts of the steps so far, which may define functions
	end      time.Duration     // 0: not known
}

func newChecker(from Source, set []Param) *checker {
	return &checker{Decoder: source.NewDecoder(&source.Problems{File: from.Name}),
		Scenario: &Scenario{origin: from, set: set}}
}

// wrong reports a mistake of the field behind a pointer.
func (c *checker) wrong(field any, format string, args ...any) {
	c.Problems.At(c.Place(field), format, args...)
}

func listed(words []string) string {
	if len(words) == 0 {
		return "none"
	}
	return strings.Join(words, ", ")
}

var (
	scenarioName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`)
	claimNumber  = regexp.MustCompile(`^C[0-9]{2,3}$`)
)

// ValidName reports whether a scenario may have that name.
func ValidName(name string) bool { return scenarioName.MatchString(name) }

func (c *checker) check() {
	if place := c.Place(&c.Format); place != nil && c.Format != 1 && place.Text != "" {
		c.wrong(&c.Format, "ksim: %s, this ksim reads format 1", c.Place(&c.Format).Text)
	}
	if c.Name != "" && !scenarioName.MatchString(c.Name) {
		c.wrong(&c.Name, "name: %q; allowed are lower-case letters, digits and dashes", c.Name)
	}
	if strings.Contains(c.Title, "\n") {
		c.wrong(&c.Title, "title: more than one line")
	}
	for i := range c.Claims {
		if !claimNumber.MatchString(c.Claims[i]) {
			c.wrong(&c.Claims[i], "claims: %q, want a number as C01", c.Claims[i])
		}
	}
	if c.Duration != nil && *c.Duration == 0 && strings.HasPrefix(c.Place(c.Duration).Text, "0") {
		c.wrong(c.Duration, "duration: 0, want more than 0")
	}
	for i, change := range c.Try {
		if name, _, found := strings.Cut(change, "="); !found || name == "" {
			c.wrong(&c.Try[i], "try: %q, want NAME=VALUE, as --set takes it", change)
		}
	}
	c.checkLength("duration", c.Duration)
	c.checkCluster()
	c.machines = c.Spec.Machines()
	c.checkManifests()
	c.checkFiles()
	c.Warnings = append(c.Warnings, c.notes.warnings()...)
	c.checkTraffic()
	c.checkSteps()
	c.checkClients()
	c.checkExpectations()
	if !c.vetted() {
		c.checkQuestions()
	}
	c.checkDrill()
}

// Sealed reports whether the scenario is a learner's copy of a drill, whose contents nothing may tell.
func (s *Scenario) Sealed() bool { return s.origin.Sealed }

// Problem returns something that was found wrong with what stands at a path of the file, as expect[2].name.
func (s *Scenario) Problem(path, format string, args ...any) source.Problem {
	problem := source.Problem{File: s.origin.Name, Line: 1, Column: 1, Message: fmt.Sprintf(format, args...)}
	if n := source.Parse(s.origin.Data, &source.Problems{}).Find(path); n != nil {
		problem.Line, problem.Column = n.Line, n.Column
	}
	return problem
}

// ConditionNames returns the names that conditions of this scenario may use.
func (s *Scenario) ConditionNames() condition.Names {
	names := condition.Names{Machines: []string{}, Nodes: []string{}, Traffic: []string{}, Servers: []string{}}
	for _, m := range s.Spec.Machines() {
		names.Machines = append(names.Machines, m.Name)
		if m.Role == spec.RoleControlPlane {
			names.Servers = append(names.Servers, m.Name)
		}
		if s.isNode(m) {
			names.Nodes = append(names.Nodes, m.Name)
		}
	}
	for _, t := range s.Traffic {
		names.Traffic = append(names.Traffic, t.Name)
	}
	return names
}

// isNode reports whether a machine is a Node: it runs containers and a kube-proxy.
func (s *Scenario) isNode(m spec.Machine) bool {
	return m.Role == spec.RoleWorker || m.Role == spec.RoleControlPlane && s.Spec.Install == spec.Kubeadm
}

// unique reports the second and later of equal names.
func (c *checker) unique(seen map[string]bool, name *string, what string) {
	if *name == "" {
		return
	}
	if seen[*name] {
		c.wrong(name, "%s %q: the name is taken; each needs one of its own", what, *name)
	}
	seen[*name] = true
}

// machine reports a name that no machine has.
func (c *checker) machine(name *string, what string) {
	names := c.machineNames()
	unread := c.Cluster.isCopy() && c.Dump == nil // which is reported already
	if *name != "" && !slices.Contains(names, *name) && !unread {
		c.wrong(name, "%s: no machine %q%s; there are: %s", what, *name, source.Suggest(*name, names), shortList(names))
	}
}

func shortList(words []string) string {
	if len(words) > 16 {
		return strings.Join(words[:12], ", ") + ", ... " + words[len(words)-1]
	}
	return strings.Join(words, ", ")
}

// warn reports something at an offset of a field's text that is accepted but probably a mistake.
func (c *checker) warn(field any, offset int, format string, args ...any) {
	line, column := c.Place(field).Place(offset)
	c.Warnings = append(c.Warnings, source.Problem{File: c.origin.Name, Line: line, Column: column,
		Message: fmt.Sprintf(format, args...)})
}

// workload reports whether a manifest, a step or a file on a machine may create a workload of that name. If not, hint
// suggests a similar name.
func (c *checker) workload(name string) (hint string, known bool) {
	namespace, plain, found := strings.Cut(name, "/")
	if !found {
		namespace, plain = "default", name
	}
	var near []string
	if c.bundled == nil {
		c.bundled = c.ManifestObjects()
	}
	for _, o := range c.bundled {
		if comesUp(o.Resource.Plural, "", "") == "" {
			continue
		}
		if o.Name == plain && o.Namespace == namespace {
			return "", true
		}
		near = append(near, strings.TrimPrefix(o.Namespace+"/"+o.Name, "default/"))
	}
	if namespace == "kube-system" { // of the cluster itself
		return "", true
	}
	texts := []string{}
	for _, s := range append(slices.Clone(c.Steps), c.Then...) {
		texts = append(texts, s.Run)
	}
	for _, s := range append(slices.Clone(c.Solutions), c.Wrong...) {
		texts = append(texts, s.Run)
	}
	for _, files := range c.Files { // any order: one is enough
		for _, f := range files { // any order: one is enough
			texts = append(texts, f.Text)
		}
	}
	if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, plain) }) {
		return "", true
	}
	if hint = source.Suggest(strings.TrimPrefix(name, "default/"), near); hint != "" {
		hint = "; did you mean " + strings.Trim(strings.TrimPrefix(hint, " (did you mean "), `"?)`) + "?"
	}
	return hint, false
}

// checkCondition compiles a condition and reports its mistakes with their places. It returns nil if there are any.
func (c *checker) checkCondition(text *Condition) *condition.Condition {
	if *text == "" || c.vetted() {
		return nil
	}
	if c.language == nil {
		c.language = condition.New(c.ConditionNames())
	}
	cond, issues := c.language.Compile(string(*text))
	for _, issue := range issues {
		c.Problems.Within(c.Place(text), issue.Offset, "%s", issue.Message)
	}
	if cond == nil {
		return nil
	}
	for _, workload := range cond.Workloads {
		if hint, known := c.workload(workload.Name); !known {
			c.warn(text, workload.Offset, "podsOf(%q): no workload of that name%s", workload.Name, hint)
		}
	}
	return cond
}
