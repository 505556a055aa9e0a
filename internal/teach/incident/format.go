package incident

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// cause is the file of a root cause: how to break a cluster, and how to find and repair that.
type cause struct {
	Format      int                     `yaml:"ksim" must:"be there" doc:"format version: 1"`
	Name        string                  `yaml:"cause" must:"be there" doc:"its name: letters, digits, dashes"`
	Title       string                  `yaml:"title" must:"be there" doc:"what is wrong, in one line"`
	Topics      []string                `yaml:"topics" must:"be there" doc:"the topics under which it is drawn"`
	Level       string                  `yaml:"level" must:"be there" oneof:"beginner|intermediate|advanced" doc:"how difficult it is"`
	Source      string                  `yaml:"source" doc:"the address of a report or document that describes it"`
	Complaint   string                  `yaml:"complaint" must:"be there" doc:"the name of the complaint that it leads to"`
	Clusters    []string                `yaml:"clusters" doc:"the kinds of cluster in which it can occur; default: all"`
	Touches     []string                `yaml:"touches" doc:"what it breaks; causes that touch the same thing never occur together"`
	Disruptive  bool                    `yaml:"disruptive" doc:"true: even a good repair interrupts users"`
	Vary        scenario.VariedParams   `yaml:"vary" doc:"variables for which each incident draws one value"`
	Cluster     scenario.ClusterSection `yaml:"cluster" doc:"additions to the cluster section"`
	Manifests   []string                `yaml:"manifests" doc:"further Kubernetes objects, as text"`
	Files       scenario.Files          `yaml:"files" doc:"further files on machines"`
	Steps       []scenario.Step         `yaml:"steps" must:"be there" doc:"the steps that cause it"`
	Evidence    []scenario.Evidence     `yaml:"evidence" must:"be there" doc:"the commands that lead from the complaint to the cause"`
	Hints       []string                `yaml:"hints" must:"be there" doc:"hints, from vague to exact"`
	Repair      string                  `yaml:"repair" must:"be there" doc:"the reference repair, as it is typed at the prompt"`
	Check       []scenario.Step         `yaml:"check" doc:"further steps of the examiner, which succeed after every real repair"`
	Explanation string                  `yaml:"explanation" must:"be there" doc:"the mechanism, in a few sentences of Markdown"`
	Wrong       []wrongRepair           `yaml:"wrong" doc:"tempting sessions that must not pass"`

	file libraryFile
	// overwrites names the keys of the cluster section and the files that the cause sets. An incident can have only one value for each.
	overwrites []string
}

// wrongRepair is a session that seems to repair a cause, but does not.
type wrongRepair struct {
	Name string `yaml:"name" must:"be there" doc:"what is done, in a few words"`
	Run  string `yaml:"run" must:"be there" doc:"what is typed"`
}

// complaint is the file of a symptom that several causes share. The task and the names of the grade entries come from here and not from the
// cause, so they cannot give the cause away.
type complaint struct {
	Format       int                `yaml:"ksim" must:"be there" doc:"format version: 1"`
	Name         string             `yaml:"complaint" must:"be there" doc:"its name: letters, digits, dashes"`
	Reports      []string           `yaml:"reports" must:"be there" doc:"how people report it; each incident draws one"`
	Goal         string             `yaml:"goal" must:"be there" doc:"the name of the graded entry"`
	Stage        string             `yaml:"stage" must:"be there" oneof:"applications|nodes|control-plane|api" doc:"what is affected"`
	AffectsUsers bool               `yaml:"affectsUsers" doc:"true: users already get errors when the drill begins"`
	Open         scenario.Condition `yaml:"open" doc:"a condition that holds while the complaint persists"`
	Context      string             `yaml:"context" doc:"what the learner needs to know, for the task"`
	Manifests    []string           `yaml:"manifests" doc:"further Kubernetes objects, as text"`
	Files        scenario.Files     `yaml:"files" doc:"further files on machines"`
	Setup        []scenario.Step    `yaml:"setup" doc:"steps that run while the cluster is still healthy"`
	Symptom      []scenario.Step    `yaml:"symptom" must:"be there" doc:"steps that succeed only if the complaint is true"`
	Check        []scenario.Step    `yaml:"check" must:"be there" doc:"the examiner's steps, which succeed only after a repair"`

	file libraryFile
}

// stageInjectionOrder lists the layers of a cluster in the order in which root causes are injected into them. A complaint file names its
// layer in the "stage" field. A later cause can mask the earlier ones, so causes are repaired in reverse.
func stageInjectionOrder() []string { return []string{"applications", "nodes", "control-plane", "api"} }

// libraryFile is the text of a cause or a complaint, with the name that errors use for it.
type libraryFile struct {
	name string
	data []byte
}

// IsCause reports whether data is the file of a root cause.
func IsCause(data []byte) bool { return source.HasTopLevelKey(data, "cause") }

// IsComplaint reports whether data is a complaint file, which defines a symptom that several root causes can share.
func IsComplaint(data []byte) bool { return source.HasTopLevelKey(data, "complaint") && !IsCause(data) }

// fileChecker reports mistakes at their positions in a decoded file.
type fileChecker struct{ *source.Decoder }

// decode decodes the file into the struct that target points to. The error is a *source.Problems.
func (f libraryFile) decode(target any) (fileChecker, error) {
	problems := &source.Problems{File: f.name}
	checker := fileChecker{source.NewDecoder(problems)}
	if root := source.Parse(f.data, problems); root != nil {
		checker.Decode(root, target)
	}
	return checker, problems.Err()
}

// require reports a mistake at a field unless holds is true. field is a pointer to the decoded field.
func (c fileChecker) require(holds bool, field any, format string, args ...any) {
	if !holds {
		c.Problems.AddAt(c.NodeOf(field), format, args...)
	}
}

func (c fileChecker) requireHeader(format *int, name *string) {
	c.require(*format == 1, format, "ksim: %d, want 1, the format version", *format)
	c.require(scenario.ValidName(*name), name, "%q, want a name of lower-case letters, digits and dashes", *name)
}

func (c fileChecker) requireAllowed(what string, values, allowed []string) {
	for i, value := range values {
		c.require(slices.Contains(allowed, value), &values[i], "%v", unknownValueError(what, value, allowed))
	}
}

// requireRelativeTimes refuses steps with a fixed time, because the steps of other files may come before them.
func (c fileChecker) requireRelativeTimes(steps []scenario.Step) {
	for _, step := range steps {
		c.require(step.At == nil, step.At, "at: other steps may come before this one; use after or when")
	}
}

// parseCause parses and validates the file of a cause. complaints lists the names of the known complaints.
func parseCause(file libraryFile, complaints []string) (*cause, error) {
	c := &cause{file: file}
	check, err := file.decode(c)
	if err != nil {
		return nil, err
	}
	check.requireHeader(&c.Format, &c.Name)
	check.require(len(c.Topics) > 0, &c.Topics, "topics: want at least one")
	check.requireAllowed("topic", c.Topics, Topics())
	check.requireAllowed("kind of cluster", c.Clusters, clusterKinds())
	check.require(slices.Contains(complaints, c.Complaint), &c.Complaint, "%v", unknownValueError("complaint", c.Complaint, complaints))
	check.require(len(c.Evidence) > 0, &c.Evidence, "evidence: want at least one command")
	check.require(len(c.Hints) > 0, &c.Hints, "hints: want at least one")
	check.requireRelativeTimes(slices.Concat(c.Steps, c.Check))
	if section := check.NodeOf(&c.Cluster); section != nil {
		for _, entry := range section.MapEntries {
			c.overwrites = append(c.overwrites, "cluster."+entry.Key.Text)
		}
		for _, key := range reservedClusterKeys() {
			if section.Get(key) != nil {
				check.Problems.AddAt(section.Key(key), "%s: the incident decides this; select a kind of cluster with clusters", key)
			}
		}
	}
	for _, machine := range slices.Sorted(maps.Keys(c.Files)) {
		for _, path := range slices.Sorted(maps.Keys(c.Files[machine])) {
			c.overwrites = append(c.overwrites, machine+":"+path)
		}
	}
	if len(c.Clusters) == 0 {
		c.Clusters = clusterKinds()
	}
	if check.Problems.Err() == nil {
		check.requireKnownVariables(c)
	}
	return c, check.Problems.Err()
}

var variablePattern = regexp.MustCompile(`\$\{(\w+)\}`)

// requireKnownVariables refuses a ${name} that would not be replaced in a text of the cause that no shell reads. A hint or the explanation
// may quote a shell's variable, so there a name is refused only if it resembles a variable of incidents.
func (c fileChecker) requireKnownVariables(of *cause) {
	valuesByKind := map[string]variables{}
	var known []string
	for _, kind := range clusterKinds() {
		valuesByKind[kind] = newHealthyCluster(seededChooser{}, kind).variablesFor(of, 0)
		known = append(known, slices.Sorted(maps.Keys(valuesByKind[kind]))...)
	}
	check := func(text *string, mayQuoteShell bool) {
		for _, match := range variablePattern.FindAllStringSubmatch(*text, -1) {
			name := match[1]
			if !slices.Contains(known, name) {
				c.refuseUnknownVariable(name, known, text, mayQuoteShell)
				continue
			}
			for _, kind := range of.Clusters {
				_, exists := valuesByKind[kind][name]
				c.require(exists, text, "${%s} does not exist in a cluster of the kind %s; leave that kind out of clusters", name, kind)
			}
		}
	}
	check(&of.Title, false)
	for i := range of.Touches {
		check(&of.Touches[i], false)
	}
	for i := range of.Hints {
		check(&of.Hints[i], true)
	}
	check(&of.Explanation, true)
	for i, param := range of.Vary {
		for _, match := range variablePattern.FindAllStringSubmatch(strings.Join(param.Values, " "), -1) {
			name := match[1]
			isDrawnLater := slices.ContainsFunc(of.Vary[i:], func(other scenario.VariedParam) bool { return other.Name == name })
			c.require(!isDrawnLater, &of.Vary, "vary: %s uses ${%s}, which has no value yet; want only variables that are listed before it",
				param.Name, name)
			if !slices.Contains(known, name) {
				c.refuseUnknownVariable(name, known, &of.Vary, true)
			}
		}
	}
}

// refuseUnknownVariable reports that a field uses a name which is not among the known variables. If the field may quote a shell's variable,
// it reports only a name that resembles a known one.
func (c fileChecker) refuseUnknownVariable(name string, known []string, field any, mayQuoteShell bool) {
	isTypo := slices.ContainsFunc(known, func(variable string) bool { return source.IsLikelyTypo(name, variable) })
	c.require(mayQuoteShell && (!isTypo || name == strings.ToUpper(name)), field, "no variable %q%s; docs/incidents.md lists them",
		name, source.SuggestClosestWord(name, known))
}

// refuseMistypedVariables refuses a ${name} that resembles a variable of incidents in the texts of a complaint that learners read.
func (c fileChecker) refuseMistypedVariables(of *complaint) {
	var known []string
	for _, kind := range clusterKinds() {
		known = append(known, slices.Sorted(maps.Keys(newHealthyCluster(seededChooser{}, kind).variablesFor(&cause{}, 0)))...)
	}
	texts := []*string{&of.Goal, &of.Context}
	for i := range of.Reports {
		texts = append(texts, &of.Reports[i])
	}
	for _, text := range texts {
		for _, match := range variablePattern.FindAllStringSubmatch(*text, -1) {
			if !slices.Contains(known, match[1]) {
				c.refuseUnknownVariable(match[1], known, text, true)
			}
		}
	}
}

// parseComplaint parses and validates a complaint file, which defines a symptom that several root causes can share.
func parseComplaint(file libraryFile) (*complaint, error) {
	c := &complaint{file: file}
	check, err := file.decode(c)
	if err != nil {
		return nil, err
	}
	check.requireHeader(&c.Format, &c.Name)
	check.require(len(c.Reports) > 0, &c.Reports, "reports: want at least one")
	check.require(len(c.Symptom) > 0, &c.Symptom, "symptom: want at least one step")
	check.require(len(c.Check) > 0, &c.Check, "check: want at least one step")
	check.requireRelativeTimes(slices.Concat(c.Setup, c.Symptom, c.Check))
	check.refuseMistypedVariables(c)
	return c, check.Problems.Err()
}

// resolve returns the file's YAML tree with the given variables substituted. Other ${names} are left for the shell.
func (f libraryFile) resolve(values variables) *source.Node {
	root := source.Parse(f.data, &source.Problems{})
	root.Substitute(&source.ParamResolver{Lookup: func(name string) (source.ParamValue, bool) {
		value, ok := values[name]
		return source.ParamValue{Text: value}, ok
	}})
	return copyAsLiterals(root)
}

// copyAsLiterals returns a copy of a tree without the record of its substitutions, so that a quoted "${port}" stays a string.
func copyAsLiterals(n *source.Node) *source.Node {
	copied := &source.Node{Kind: n.Kind, Text: n.Text, Style: n.Style}
	for _, item := range n.Items {
		copied.Items = append(copied.Items, copyAsLiterals(item))
	}
	for _, entry := range n.MapEntries {
		copied.MapEntries = append(copied.MapEntries, source.MapEntry{Key: copyAsLiterals(entry.Key), Value: copyAsLiterals(entry.Value)})
	}
	return copied
}
