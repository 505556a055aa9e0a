package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/live/session"
	"ksim/internal/load"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
	"ksim/internal/teach/incident"
)

// FindScenario reads the built-in scenario or file that a command-line argument names.
func FindScenario(word string) (scenario.Source, error) { return load.FindScenario(word) }

// IsKubernetesObjectFile reports whether an argument names a readable file with Kubernetes objects.
func IsKubernetesObjectFile(word string) bool {
	name := ScenarioNameInArg(word)
	if load.IsIncident(name) {
		return false
	}
	from, err := FindScenario(name)
	return err == nil && scenario.IsManifest(from.Data)
}

// IsFileArg reports whether an argument refers to a file rather than a built-in scenario, because the file exists or the
// argument looks like a path.
func IsFileArg(word string) bool { return load.IsFilePath(word) }

// ReadFile reads a file that was named on the command line, or the Kubernetes objects in the files of a folder.
func ReadFile(word, wanted string) (scenario.Source, error) { return load.ReadFile(word, wanted) }

// ScenarioInput is a scenario to run: one named by an argument, or one made from several files with Kubernetes objects.
type ScenarioInput struct {
	*scenario.Scenario
	Word      string   // the argument as typed; the first one, if several files were combined
	Words     []string // all arguments that were combined, as typed
	Source    string   // an argument that selects the scenario with all its parameters
	Files     []string // the files that the scenario was read from; empty for a built-in scenario
	ParsedArg ScenarioArg

	sources                []scenario.Source
	pinnedFiles            *load.PinnedFiles  // in-memory copies of the files that sources[0] refers to; nil without LoadOptions.KeepFilesInMemory
	holdsKubernetesObjects bool               // the sources hold Kubernetes objects instead of a scenario
	setFlagValues          []string           // the values of --set
	parsed                 *scenario.Scenario // the scenario as it was parsed, before any ?do= commands were added as steps
	addedActions           []session.Action   // the ?do= commands of all arguments, which were added to Scenario as steps
}

// IsFromKubernetesObjects reports whether the scenario was generated from files with Kubernetes objects.
func (in *ScenarioInput) IsFromKubernetesObjects() bool { return in.holdsKubernetesObjects }

// File returns the file that the scenario was read from, or "" for a built-in one.
func (in *ScenarioInput) File() string { return slices.Concat(in.Files, []string{""})[0] }

// LoadScenarioArgs finds and parses all named scenarios before anything runs. The error lists every problem. Files with
// Kubernetes objects are combined into one scenario, at the position of the first such file. If they follow the built-in
// scenario "worst-case", they become its workloads instead. set holds param=value pairs.
func LoadScenarioArgs(words []string, set ...string) ([]ScenarioInput, error) {
	return (&LoadOptions{SetFlagValues: set, KeepAllSections: true}).loadAll(words)
}

// loadAll loads the scenarios that the arguments name, and returns the errors of all of them.
func (o *LoadOptions) loadAll(words []string) ([]ScenarioInput, error) {
	var loaded []ScenarioInput
	var errs []error
	for _, word := range words {
		in, err := o.read(word)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		i := slices.IndexFunc(loaded, func(other ScenarioInput) bool {
			return in.holdsKubernetesObjects && (other.holdsKubernetesObjects || other.ParsedArg.ScenarioName == scenario.WorstCaseScenarioName)
		})
		if i < 0 {
			loaded = append(loaded, in)
			continue
		}
		if err := loaded[i].ParsedArg.merge(in.ParsedArg); err != nil {
			errs = append(errs, fmt.Errorf("%s and %s are combined into one scenario, but %w", loaded[i].Word, word, err))
		}
		loaded[i].Words = append(loaded[i].Words, word)
		loaded[i].sources = append(loaded[i].sources, in.sources...)
	}
	for i := range loaded {
		errs = append(errs, loaded[i].parse(o))
	}
	return loaded, errors.Join(errs...)
}

// read reads the file that an argument names, without parsing it.
func (o *LoadOptions) read(word string) (ScenarioInput, error) {
	moment, err := ParseScenarioArg(word)
	if err != nil {
		return ScenarioInput{}, err
	}
	if load.IsIncident(moment.ScenarioName) && len(moment.ParamOverrides) > 0 {
		name, _, _ := strings.Cut(moment.ParamOverrides[0], "=")
		return ScenarioInput{}, fmt.Errorf("%s: an incident has no parameter %q%s; allowed: %s", word, name,
			source.SuggestClosestWord(name, incident.NameQueryKeys()), strings.Join(incident.NameQueryKeys(), ", "))
	}
	find := load.FindScenario
	if o.hasNoArguments {
		find = load.DefaultScenario
	}
	from, err := find(moment.ScenarioName)
	if err != nil {
		return ScenarioInput{}, err
	}
	if err := load.CheckIsScenario(moment.ScenarioName, from.Data); err != nil {
		return ScenarioInput{}, err
	}
	var pinned *load.PinnedFiles
	if o.KeepFilesInMemory {
		pinned = load.PinFiles(&from)
	}
	from.CopyCache = o.ClusterCopyCache
	if from.CopyCache == nil {
		from.CopyCache = load.NewCopyCache()
	}
	from.Prevalidated = o.SkipValidation && slices.Contains(scenario.Builtins(), moment.ScenarioName)
	return ScenarioInput{Word: word, Words: []string{word}, ParsedArg: moment, sources: []scenario.Source{from}, pinnedFiles: pinned,
		holdsKubernetesObjects: scenario.IsManifest(from.Data)}, nil
}

// parse builds the scenario from the files that were read.
func (in *ScenarioInput) parse(r *LoadOptions) error {
	in.setFlagValues = r.SetFlagValues
	settings := slices.Concat(in.ParsedArg.ParamOverrides, r.SetFlagValues)
	parsed, err := load.ParseScenario(in.sources, load.ParseOptions{
		Settings:    settings,
		BuiltinMode: r.builtinOverrideMode(),
		ParallelFor: ParallelFor,
	})
	if err != nil && in.sources[0].HiddenFromLearner && len(settings) > 0 { // The error might quote the steps that cause the failure.
		return fmt.Errorf("%s is sealed for learners, and cannot be opened with %s", in.sources[0].Name, strings.Join(settings, ", "))
	}
	if err != nil {
		return err
	}
	in.Scenario = parsed
	in.parsed = parsed
	in.Scenario.Seed = cmp.Or(in.ParsedArg.ExplicitSeed, in.Scenario.Seed)
	for _, from := range in.sources {
		if from.ReadFile != nil { // only sources on disk have a ReadFile function
			in.Files = append(in.Files, from.Name)
		}
	}
	if in.IsHiddenFromLearner() { // a sealed drill embeds the files that it needs
		return nil
	}
	in.Files = append(in.Files, in.pathsOf(in.ReferencedFiles())...)
	return nil
}

// builtinOverrideMode returns which sections a built-in scenario keeps when its settings are changed.
func (o *LoadOptions) builtinOverrideMode() scenario.OverrideMode {
	switch {
	case o.KeepAllSections:
		return scenario.OverrideKeepAll
	case o.CheckExpectations:
		return scenario.OverrideKeepExpectations
	default:
		return scenario.OverrideDropExpectations
	}
}

// suggestSettingChange returns a command that runs the input with one more setting changed, or "" if none is worth trying.
func (in *ScenarioInput) suggestSettingChange(run *story.RunRecord) string {
	if in.holdsKubernetesObjects || len(in.sources) > 1 || run.Duration == 0 || run.Interruption != "" {
		return ""
	}
	change := in.SuggestedOverride(run.SettingsWorthChanging(), run.ControlPlaneWasInterrupted())
	if change == "" {
		return ""
	}
	command := "ksim run " + printable.ShellQuote(in.Word)
	for _, setting := range append(slices.Clip(in.setFlagValues), change) {
		name, value, _ := strings.Cut(setting, "=")
		command += " --set " + printable.ShellQuote(name) + "=" + printable.ShellQuote(value)
	}
	return command
}

// CheckClusterStarted returns a *scenario.OverrideError if the input is a built-in scenario whose changed settings kept one of
// the runs from starting, because the cluster never became ready or rejected the manifests.
func (in *ScenarioInput) CheckClusterStarted(runs ...*story.RunRecord) error {
	for _, run := range runs {
		if run.Unjudged && run.Result.SetupError != nil {
			return in.StartupError(run.Result.SetupError)
		}
	}
	return nil
}

// Warn writes a scenario's warnings, one per line.
func Warn(w io.Writer, warnings []source.Problem) {
	for _, p := range warnings {
		p.Message = "warning: " + p.Message
		fmt.Fprintln(w, p)
	}
}

// WarnAboutScenario prints a scenario's warnings, such as about ineffective settings, and the notes of SideEffectNotes. The warnings of a
// drill may quote its hidden steps, so they are printed only if the user has changed a setting.
func (s *Streams) WarnAboutScenario(scenario *scenario.Scenario) {
	if len(scenario.Grade) == 0 || scenario.HasOverridesBesidesClock() {
		Warn(s.Err, scenario.WarningsBesidesNotices())
	}
	for _, note := range SideEffectNotes(scenario) {
		s.PrintNote("%s", note)
	}
}

// SideEffectNotes returns a line for each further change that the user's settings have caused, such as the adjustment of a related timeout.
func SideEffectNotes(scenario *scenario.Scenario) []string {
	var notes []string
	for _, remark := range scenario.Remarks {
		notes = append(notes, "note: "+remark)
	}
	return notes
}

// NoteAssumptions prints what ksim assumed when it built a cluster from the user's dump or manifests, and which files it skipped.
func (s *Streams) NoteAssumptions(scenario *scenario.Scenario) {
	for _, note := range AssumptionNotes(scenario) {
		s.PrintNote("%s", note)
	}
}

// AssumptionNotes returns the lines that NoteAssumptions prints.
func AssumptionNotes(scenario *scenario.Scenario) []string {
	var notes []string
	for _, sentence := range scenario.Assumed() {
		notes = append(notes, "assumed: "+sentence)
	}
	if scenario.Dump != nil {
		for _, file := range scenario.Dump.SkippedFiles {
			notes = append(notes, "warning: "+file.String())
		}
	}
	return notes
}

// WarnAboutOmittedObjects prints the notes of NoteAssumptions, and a warning for each object of a dump that could not be simulated.
func (s *Streams) WarnAboutOmittedObjects(scenario *scenario.Scenario) {
	s.NoteAssumptions(scenario)
	if scenario.Dump != nil {
		for _, note := range scenario.Dump.OmittedObjectNotes {
			s.PrintNote("warning: %s", note)
		}
	}
}

// CheckDrill returns an error if the scenario is not a drill.
func (in *ScenarioInput) CheckDrill() error {
	if !drill.IsDrill(in.Scenario) {
		return fmt.Errorf("%s is not a drill, because it has no grade:%s; ksim list --drills shows all", in.Word,
			scenario.SuggestDrills(in.Name))
	}
	return nil
}

// FormatBuiltinDrillTable returns a table of the built-in drills, for use in error messages.
func FormatBuiltinDrillTable() string {
	course, _ := scenario.Summaries() // on error the table is simply empty
	rows := [][]string{{"  NAME", "LEVEL", "TITLE"}}
	for _, s := range course {
		if s.Drill {
			rows = append(rows, []string{"  " + s.Name, s.Level, s.Title})
		}
	}
	var b strings.Builder
	layout.Page{Writer: &b, Width: 100}.Table(rows)
	return "\n" + strings.TrimRight(b.String(), "\n")
}

// LoadTopologies loads the named topologies. The error lists the problems of all of them.
func LoadTopologies(words []string) (all []*scenario.Topology, err error) {
	var errs []error
	for _, word := range words {
		t, err := load.Topology(word)
		all = append(all, t)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return all, nil
}

// AnalyzeTopologies loads the named topologies and analyzes which failures each of them survives.
func AnalyzeTopologies(words []string) (all []*story.Topology, err error) {
	topologies, err := LoadTopologies(words)
	if err != nil {
		return nil, err
	}
	for _, t := range topologies {
		all = append(all, story.TopologyOf(t.Name, t.Title, t.Spec))
	}
	return all, nil
}

// ScenarioArg is a scenario as it is named on the command line: quorum-loss@7:12?seed=3&outage=2m means the scenario
// quorum-loss at 7:12, with seed 3 and the parameter outage set to 2m. Only the name is required.
type ScenarioArg session.ParsedLink

// ScenarioNameInArg returns the scenario name or file in an argument, without its time and parameters. If a file has the whole
// argument as its name, it returns the whole argument.
func ScenarioNameInArg(word string) string { return session.ScenarioNameInLink(word) }

// ParseScenarioArg parses an argument such as quorum-loss@7:12?seed=3.
func ParseScenarioArg(word string) (ScenarioArg, error) {
	moment, err := session.ParseLink(word)
	return ScenarioArg(moment), err
}

// merge adds the settings, commands, seed and time of another argument to a. It fails if they have different seeds or times.
func (a *ScenarioArg) merge(other ScenarioArg) error {
	if a.ExplicitSeed != nil && other.ExplicitSeed != nil && *a.ExplicitSeed != *other.ExplicitSeed {
		return errors.New("they have different seeds; for several seeds, use --runs")
	}
	if a.HasTime && other.HasTime && a.StartAt != other.StartAt {
		return errors.New("they have different times after the @")
	}
	a.ParamOverrides, a.Actions = append(a.ParamOverrides, other.ParamOverrides...), append(a.Actions, other.Actions...)
	a.ExplicitSeed = cmp.Or(other.ExplicitSeed, a.ExplicitSeed)
	if other.HasTime {
		a.StartAt, a.HasTime = other.StartAt, true
	}
	return nil
}

// LoadOptions holds the options for loading scenarios that most commands share.
type LoadOptions struct {
	SetFlagValues []string // the values of --set, as param=value
	Seed          *uint64  // nil means each scenario's own seed
	// CheckExpectations checks the expectations of a built-in scenario even if its settings are changed.
	CheckExpectations bool
	// KeepAllSections keeps a built-in scenario's lesson and expectations, which are normally dropped when its settings are changed.
	// Drills and checks need them.
	KeepAllSections   bool
	AllowSealedDrills bool // allow sealed drills, because the command reveals nothing about them
	// MoreFiles holds the arguments after the first one, for commands that open one scenario: files with Kubernetes objects.
	MoreFiles []string
	// SkipValidation loads built-in scenarios without checking them for mistakes.
	SkipValidation bool
	// KeepFilesInMemory keeps the files that a scenario refers to in memory, so that an edit during the command changes none of its runs.
	KeepFilesInMemory bool
	// ClusterCopyCache shares parsed cluster dumps between several loads. If it is nil, a dump is shared only between the seeds of one scenario.
	ClusterCopyCache scenario.CopyCache

	// EndOfActions, if not nil, replaces the time after the @ as the end of a link's typed commands. It is the value of --until or --at.
	EndOfActions *time.Duration

	hasNoArguments bool // set by FirstArgOrDefault
}

// FirstArgOrDefault returns the first argument, or defaultName if there is none. In that case, o then loads the embedded scenario of that
// name, "sandbox" or "playground", and not a file or folder that happens to have the same name.
func (o *LoadOptions) FirstArgOrDefault(args []string, defaultName string) string {
	o.hasNoArguments = len(args) == 0
	if o.hasNoArguments {
		return defaultName
	}
	return args[0]
}

// Load reads and parses all scenarios, so that mistakes are reported before anything runs. If an argument is a link that
// contains typed commands, they stay in ScenarioInput.ParsedArg and are not added to the scenario's steps.
func (o *LoadOptions) Load(words ...string) ([]ScenarioInput, error) {
	loaded, err := o.loadAll(words)
	if err != nil {
		return nil, err
	}
	for i := range loaded {
		in := &loaded[i]
		if in.IsHiddenFromLearner() && !o.AllowSealedDrills {
			return nil, load.SealedDrillError(in.Word)
		}
		in.Source = session.AppendSettingsToLink(in.Word, o.SetFlagValues)
		in.ParsedArg.Seed = in.DefaultSeed()
		if o.Seed != nil {
			in.ParsedArg.Seed = *o.Seed
		}
	}
	return loaded, nil
}

// LoadOne loads the scenario that word names, combined with the files in MoreFiles. It is an error if they form more than one scenario.
func (o *LoadOptions) LoadOne(word string) (ScenarioInput, error) {
	loaded, err := o.Load(append([]string{word}, o.MoreFiles...)...)
	if err != nil {
		return ScenarioInput{}, err
	}
	if len(loaded) > 1 {
		return ScenarioInput{}, fmt.Errorf("%s and %s cannot be combined; want one scenario, or several files with Kubernetes objects",
			loaded[0].Word, loaded[1].Word)
	}
	return loaded[0], nil
}

// LoadUpToTime loads scenarios for commands that run them up to the time in their argument, such as quorum-loss@7:12.
// Unlike Load, it adds the typed commands that a link contains to the scenario as steps.
func (o *LoadOptions) LoadUpToTime(words ...string) ([]ScenarioInput, error) {
	loaded, err := o.Load(words...)
	if err != nil {
		return nil, err
	}
	for i := range loaded {
		in := &loaded[i]
		if in.ParsedArg.HasTime && in.ParsedArg.StartAt == 0 {
			return nil, fmt.Errorf("%s: nothing has happened at 0:00; want a later time after the @",
				in.ParsedArg.ScenarioName)
		}
		if len(in.ParsedArg.Actions) > 0 {
			options := in.ParsedArg.Options
			options.StartAt = ptr.Deref(o.EndOfActions, options.StartAt)
			in.Scenario, err = session.ScenarioWithActions(in.Scenario, options)
			if err != nil {
				return nil, err
			}
			in.addedActions = in.ParsedArg.Actions
			in.ParsedArg.Actions = nil
		}
	}
	return loaded, nil
}

// HasActions reports whether the scenario was made from a link with typed commands (do=).
func (in *ScenarioInput) HasActions() bool { return len(in.addedActions) > 0 }

// NoteWhatActionsReplace prints a note if a link's typed commands have taken the place of the scenario's own steps, expectations or length.
// It also warns about commands that the run does not reach. end is the value of --until or --at, or nil if there is none.
func (in *ScenarioInput) NoteWhatActionsReplace(s *Streams, end *time.Duration) {
	if !in.HasActions() {
		return
	}
	if end == nil && in.ParsedArg.HasTime {
		end = &in.ParsedArg.StartAt
	}
	for _, action := range in.addedActions {
		if end != nil && !action.Blocking && action.At > *end {
			s.PrintNote("warning: the run ends at %s, so this command is not run: %s %s", story.FormatClock(*end),
				story.FormatClock(action.At), story.FirstLine(action.Run))
		}
	}
	if len(in.parsed.Steps) > 0 || len(in.parsed.Expect) > 0 {
		s.PrintNote("note: with do=, the later steps of %s are canceled as in ksim play, and its expectations are not checked",
			in.ParsedArg.ScenarioName)
	}
	if end == nil {
		s.PrintNote("note: with do=, the run ends at the last command, whatever the scenario's duration; " +
			"to see more, put a later time before the ?, as in NAME@5:00?do=")
	}
}

// LoadIgnoringTime is like Load for commands that always run the whole scenario. It ignores a time in the argument, with a note. It
// refuses typed commands, because they would replace the scenario's steps and expectations.
func (o *LoadOptions) LoadIgnoringTime(s *Streams, words ...string) ([]ScenarioInput, error) {
	stopProgress := s.ShowLoading(words)
	loaded, err := o.Load(words...)
	stopProgress()
	if err != nil {
		return nil, err
	}
	for i := range loaded {
		in := &loaded[i]
		if err := RefuseActions(in.Word, in.ParsedArg); err != nil {
			return nil, err
		}
		if in.ParsedArg.HasTime {
			s.PrintNote("%s: the time after the @ has no effect here", in.Word)
			in.dropTime()
		}
	}
	return loaded, nil
}

// RefuseActions returns an error if the argument word, parsed as arg, has typed commands (do=).
func RefuseActions(word string, arg ScenarioArg) error {
	if len(arg.Actions) > 0 {
		return fmt.Errorf("%s: this command does not take do=; ksim play, shell, run and why do", word)
	}
	return nil
}

// ReplaceTime sets the input's time to the value of a flag, such as --until, if at is not nil. It prints a note if the
// argument had its own time after an @.
func (in *ScenarioInput) ReplaceTime(s *Streams, flag string, at *time.Duration) {
	if at == nil {
		return
	}
	if in.ParsedArg.HasTime {
		s.PrintNote("%s: %s replaces the time after the @", in.Word, flag)
		in.dropTime()
	}
	in.ParsedArg.StartAt = *at
	if in.HasActions() { // Without a time, the commands that a report suggests would end at the last typed command.
		in.Word = session.LinkWithTime(in.Word, scenario.FormatDuration(*at))
		in.Source = session.LinkWithTime(in.Source, scenario.FormatDuration(*at))
	}
}

// WarnIfEndedBefore warns if the user has asked for a time that a run of the input did not reach, because the scenario ends earlier.
func (in *ScenarioInput) WarnIfEndedBefore(s *Streams, at time.Duration, runs ...*story.RunRecord) {
	if in.HasActions() { // The scenario was made to last until the requested time. If it ends a little earlier, nothing happens in between.
		return
	}
	for _, run := range runs {
		if run.Duration > 0 && run.Duration < at && run.Interruption == "" {
			in.WarnAboutTimeAfterEnd(s, at, run.Duration)
			return
		}
	}
}

// WarnAboutTimeAfterEnd prints the warning that the scenario ends before the time at, which the user has asked for.
func (in *ScenarioInput) WarnAboutTimeAfterEnd(s *Streams, at, end time.Duration) {
	s.PrintNote("warning: %s ends at %s, before %s; to see that time, make the scenario longer, as with --set duration=%s",
		in.Name, story.FormatClock(end), story.FormatClock(at), scenario.FormatDuration(at))
}

// dropTime forgets the time after the @, so that the commands which a report suggests do not have it either.
func (in *ScenarioInput) dropTime() {
	in.ParsedArg.StartAt = 0
	in.ParsedArg.HasTime = false
	in.Word = session.LinkWithoutTime(in.Word)
	in.Source = session.LinkWithoutTime(in.Source)
}

// ReadRootCauseFile reads the file that an argument names, and reports whether it defines a root cause for generated incidents.
func ReadRootCauseFile(word string) (file scenario.Source, isCause bool) {
	if !IsFileArg(word) {
		return scenario.Source{}, false
	}
	file, err := FindScenario(word) // Unlike ReadFile, this keeps the content of a pipe for later calls.
	return file, err == nil && incident.IsCause(file.Data)
}
