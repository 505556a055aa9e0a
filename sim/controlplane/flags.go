package controlplane

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim/controlplane/flagtable"
	"ksim/sim/hardware"
)

// Models how a Kubernetes component reads its command line and environment (component-base/cli, v0.36). Leaves out: the
// text of --help.

// Flags holds the command-line flags of a component in one release. A flag that is bound with the methods of
// pflag.FlagSet is modeled. Every other flag of the real program, as package flagtable lists them, is parsed by its real
// type, and causes a notice (a sim.Notice, which warns the user) if its value is not the one that ksim assumes.
type Flags struct {
	*pflag.FlagSet
	program          string
	minor            int
	givenValues      map[string]string // the canonical value of each flag on the command line
	assumedValues    map[string][]string
	pairedFlag       map[string]string
	isElementModeled map[string]func(element string) bool
	rules            []Rule
	fileFlags        []FileFlag
	schema           *ConfigSchema // nil unless flags set the fields of a configuration file
	validators       []flagValidator
}

// flagValidator validates a combination of flag values.
type flagValidator struct {
	check func() error
	flags []string
}

// NewFlags returns the flags of a program in a minor release, none of which is modeled yet.
func NewFlags(program string, minor int) *Flags {
	set := pflag.NewFlagSet(program, pflag.ContinueOnError)
	set.Usage = func() {}
	set.SortFlags = true
	return &Flags{FlagSet: set, program: program, minor: minor, givenValues: map[string]string{},
		assumedValues: map[string][]string{}, pairedFlag: map[string]string{}, isElementModeled: map[string]func(string) bool{}}
}

// AssumeValues declares which values of an unmodeled flag match ksim's behavior; without it, only the flag's default does. Any other value
// causes a warning (a sim.Notice). So does omitting the flag, if its default is not among values.
func (f *Flags) AssumeValues(name string, values ...string) { f.assumedValues[name] = values }

// AssumeTrueIfOtherGiven declares that ksim assumes the unbound boolean flag name to be true if and only if the flag other is given.
func (f *Flags) AssumeTrueIfOtherGiven(name, other string) {
	f.assumedValues[name] = nil
	f.pairedFlag[name] = other
}

// RestrictModeledValues declares that only some values of a bound flag, or some elements of its list, are modeled.
func (f *Flags) RestrictModeledValues(name string, isModeled func(element string) bool) {
	f.isElementModeled[name] = isModeled
}

// AddRules registers checks that the real program makes of its flags, whether they are modeled or not.
func (f *Flags) AddRules(rules ...Rule) { f.rules = append(f.rules, rules...) }

// AddValidator registers a check of the given flags. Unlike a Rule, it runs only in ReportValidationErrors, before a simulation. During a
// simulation, the component reports a bad value when it uses the value.
func (f *Flags) AddValidator(check func() error, flags ...string) {
	f.validators = append(f.validators, flagValidator{check, flags})
}

// lookupUpstreamFlag returns a flag of the real program, if the release has it.
func (f *Flags) lookupUpstreamFlag(name string) (flagtable.Flag, bool) {
	flag, ok := flagtable.Lookup(f.program, name)
	return flag, ok && flag.ExistsIn(f.minor)
}

func (f *Flags) isModeled(name string) bool {
	flag := f.Lookup(name)
	if flag == nil {
		return false
	}
	_, unbound := flag.Value.(unmodeledFlagValue)
	return !unbound
}

// unmodeledFlagValue is the pflag.Value of a flag that is not modeled.
type unmodeledFlagValue struct{}

func (unmodeledFlagValue) String() string   { return "" }
func (unmodeledFlagValue) Set(string) error { return nil }
func (unmodeledFlagValue) Type() string     { return "string" }

// Parse parses argv. Of the hundreds of unbound flags, only those that appear in argv are registered with pflag.
func (f *Flags) Parse(argv []string) error {
	for _, arg := range argv {
		name, _, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		if strings.Contains(name, "_") { // the programs read an underscore as a dash
			f.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
				return pflag.NormalizedName(strings.ReplaceAll(name, "_", "-"))
			})
			name = strings.ReplaceAll(name, "_", "-")
		}
		shorthand := ""
		switch {
		case name == "v" || strings.HasPrefix(arg, "-v"):
			name, shorthand = "v", "v"
		case name == "help" || arg == "-h":
			name, shorthand = "help", "h"
		}
		if real, ok := f.lookupUpstreamFlag(name); ok && f.Lookup(name) == nil {
			flag := f.VarPF(unmodeledFlagValue{}, name, shorthand, "")
			if real.IsBool() {
				flag.NoOptDefVal = "true"
			}
		}
	}
	return f.ParseAll(argv, f.setFlag)
}

// setFlag parses a value by the real flag's type, and then hands it to the flag's binding.
func (f *Flags) setFlag(flag *pflag.Flag, text string) error {
	real, known := flagtable.Lookup(f.program, flag.Name)
	if known && !real.ExistsIn(f.minor) { // ksim models the flag, but this release does not have it
		return errors.New("unknown flag: --" + flag.Name)
	}
	value, err := real.Parse(text)
	if err != nil {
		name := "--" + flag.Name
		if flag.Shorthand != "" {
			name = "-" + flag.Shorthand + ", " + name
		}
		return fmt.Errorf("invalid argument %q for %q flag: %w", text, name, err)
	}
	if earlier := f.givenValues[flag.Name]; earlier != "" && real.IsList() {
		value = earlier + "," + value
	}
	f.givenValues[flag.Name] = value
	if f.isNegativeDuration(flag.Name) {
		text = "0s"
	}
	if f.isTooShortPeriod(flag.Name) {
		text = MinPeriod.String()
	}
	return f.Set(flag.Name, text)
}

// isNegativeDuration reports whether a flag holds a negative duration. The simulated components cannot handle one, so they get zero
// instead.
func (f *Flags) isNegativeDuration(name string) bool {
	real, _ := f.lookupUpstreamFlag(name)
	return real.Type == "duration" && strings.HasPrefix(f.givenValues[name], "-")
}

// MinPeriod is the shortest period of a component's loop. A real loop is slowed down by the work that it does, but a
// simulated one would keep the simulation from advancing.
const MinPeriod = 10 * time.Millisecond

// periodFlagPattern matches the flags that set the period of a loop.
var periodFlagPattern = regexp.MustCompile(`(retry-period|monitor-period|(autoscaler|quota)-sync-period|-interval|-frequency)$`)

// isTooShortPeriod reports whether a modeled flag sets a period below MinPeriod. The component uses MinPeriod instead.
func (f *Flags) isTooShortPeriod(name string) bool {
	if real, _ := f.lookupUpstreamFlag(name); real.Type != "duration" || !f.isModeled(name) {
		return false
	}
	period, _ := time.ParseDuration(f.givenValues[name]) // 0 if the flag is not given
	return 0 < period && period < MinPeriod && periodFlagPattern.MatchString(name)
}

// ClampToMinPeriod raises a positive period to MinPeriod if it is shorter, and returns the notice for that, if any.
func ClampToMinPeriod(setting string, period *time.Duration) []UnmodeledSetting {
	if *period <= 0 || *period >= MinPeriod {
		return nil
	}
	*period = MinPeriod
	return []UnmodeledSetting{clampedPeriodNotice(setting)}
}

func clampedPeriodNotice(setting string) UnmodeledSetting {
	return UnmodeledSetting{What: setting + " is raised to " + MinPeriod.String(), RealEffect: "a real component loops as fast as it can"}
}

// Value returns the value of a flag, whether it is modeled or not, or its real default. f.Value can be used as a Settings.
func (f *Flags) Value(name string) string {
	if value, ok := f.givenValues[name]; ok {
		return value
	}
	real, _ := f.lookupUpstreamFlag(name)
	return real.Default
}

// Names returns the sorted names of the modeled flags and of the release's other flags.
func (f *Flags) Names() (modelled, accepted []string) {
	f.VisitAll(func(flag *pflag.Flag) {
		if f.isModeled(flag.Name) {
			modelled = append(modelled, flag.Name)
		}
	})
	return modelled, slices.DeleteFunc(flagtable.Names(f.program, f.minor), f.isModeled)
}

// Validate returns the error with which the real program refuses the parsed command line, without looking at files.
func (f *Flags) Validate() error {
	if _, err := flagtable.ChangedGates(f.Value("feature-gates"), f.minor); err != nil {
		return err
	}
	return checkRules(f.rules, f.givenValues, f.Value)
}

// ReportValidationErrors validates flags that will be added to a command line, and calls report with each error and the
// flags that may have caused it.
func (f *Flags) ReportValidationErrors(report func(err error, flags []string)) {
	if _, err := flagtable.ChangedGates(f.Value("feature-gates"), f.minor); err != nil {
		report(err, []string{"feature-gates"})
	}
	for _, rule := range f.rules {
		if !rule.appliesTo(f.givenValues) {
			continue
		}
		if err := rule.Check(f.Value); err != nil {
			report(err, rule.Names)
		}
	}
	if f.schema != nil {
		c := f.asConfig()
		for _, rule := range f.schema.Rules {
			if err := c.Check([]Rule{rule}); err != nil {
				var flags []string
				for _, field := range rule.Names {
					flags = append(flags, c.flagByField[field])
				}
				report(err, flags)
			}
		}
	}
	for _, c := range f.validators {
		if err := c.check(); err != nil {
			report(err, c.flags)
		}
	}
}

// UseSchema is for programs whose flags are another way to set the fields of their configuration file. After this call, Unmodeled and
// ReportValidationErrors check a flag by the schema's rules for the corresponding field.
func (f *Flags) UseSchema(schema *ConfigSchema) { f.schema = schema }

// asConfig returns the fields that the flags set.
func (f *Flags) asConfig() *Config {
	c := f.schema.emptyConfig()
	c.ApplyFlags(f)
	return c
}

// Unmodeled returns the flags whose values, or whose absence, the simulated program ignores.
func (f *Flags) Unmodeled() []UnmodeledSetting {
	if f.schema != nil {
		return f.asConfig().Unmodeled(f)
	}
	return f.unmodeledFlags()
}

func (f *Flags) unmodeledFlags() []UnmodeledSetting {
	var all []UnmodeledSetting
	add := func(name, what, element string) {
		_, isGiven := f.givenValues[name]
		all = append(all, UnmodeledSetting{Flag: name, Element: element, OmittedByUser: !isGiven, What: what + " has no effect",
			RealEffect: flagtable.DescribeEffectOnRealCluster(f.program, name)})
	}
	names := slices.Concat(slices.Sorted(maps.Keys(f.givenValues)), slices.Sorted(maps.Keys(f.assumedValues)))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		real, exists := f.lookupUpstreamFlag(name)
		assumed, ok := f.assumedValues[name]
		if other := f.pairedFlag[name]; other != "" {
			assumed = []string{strconv.FormatBool(f.givenValues[other] != "")}
		} else if !ok {
			assumed = []string{real.Default}
		}
		_, isGiven := f.givenValues[name]
		flag := f.program + " --" + name
		switch {
		case f.isNegativeDuration(name):
			add(name, flag+"="+f.givenValues[name], f.givenValues[name])
		case f.isTooShortPeriod(name):
			raised := clampedPeriodNotice(flag)
			raised.Flag, raised.Element = name, f.givenValues[name]
			all = append(all, raised)
		case name == "feature-gates" || f.isElementModeled[name] != nil:
			for _, element := range f.unmodeledElements(name) {
				add(name, flag+"="+element, element)
			}
		case !exists || f.isModeled(name) || slices.Contains(assumed, f.Value(name)):
		case isGiven:
			add(name, flag, "")
		default:
			add(name, "leaving out "+flag, "")
		}
	}
	return all
}

func (f *Flags) unmodeledElements(name string) []string {
	elements := Settings(func(name string) string { return f.givenValues[name] }).List(name)
	if name == "feature-gates" {
		elements, _ = flagtable.ChangedGates(f.Value(name), f.minor) // Validate reports the error
	}
	return slices.DeleteFunc(elements, func(element string) bool {
		return element == "" || f.isElementModeled[name] != nil && f.isElementModeled[name](element)
	})
}

// ParseOrExit parses and validates the arguments of process p, excluding the program name, and gives notices for the flags
// and environment variables that have no effect. If the real program would not start, the process exits with that
// program's status and message, and ParseOrExit returns false.
func (f *Flags) ParseOrExit(p *hardware.Process, argv []string) bool {
	if !f.ParseQuietlyOrExit(p, argv) {
		return false
	}
	ReportUnmodeled(p, f.Unmodeled())
	return true
}

// ParseQuietlyOrExit is like ParseOrExit, but does not report unmodeled flags. The caller reports those with Config.Unmodeled.
func (f *Flags) ParseQuietlyOrExit(p *hardware.Process, argv []string) bool {
	if !CheckEnvironment(p, f.program) {
		return false
	}
	err := f.Parse(argv)
	if err == nil {
		err = f.checkArguments()
	}
	switch {
	case err != nil:
		p.Exit(1, "Error: "+err.Error())
		return false
	case f.WantsHelpOrVersion():
		p.Exit(0, "printed its help or version")
		return false
	}
	err = f.Validate()
	if err == nil {
		err = f.checkFiles(p)
	}
	if err != nil {
		p.Exit(1, err.Error())
	}
	return err == nil
}

// WantsHelpOrVersion reports whether the program is asked for its help or version, after which it exits.
func (f *Flags) WantsHelpOrVersion() bool {
	return f.Value("help") == "true" || f.Value("version") == "true" || f.Value("version") == "raw"
}

// checkArguments refuses positional arguments. Empty ones are allowed, because unset variables in a systemd unit expand to them.
func (f *Flags) checkArguments() error {
	if slices.ContainsFunc(f.Args(), func(arg string) bool { return arg != "" }) {
		return fmt.Errorf("%q does not take any arguments, got %q", f.program, f.Args())
	}
	return nil
}

// FileFlag is a flag that names a file without which the real program does not start.
type FileFlag struct {
	Name  string
	Needs string // if set, the name of another flag that must also be given for the file to be read
	// Check returns the real program's error for the file at a path, as process p sees it.
	Check func(p *hardware.Process, path string) error
}

// AddFileFlags registers flags whose files are checked at the start, as the process sees them through its mounts.
func (f *Flags) AddFileFlags(files ...FileFlag) { f.fileFlags = append(f.fileFlags, files...) }

func (f *Flags) checkFiles(p *hardware.Process) error {
	for _, file := range f.fileFlags {
		path := f.givenValues[file.Name]
		if path == "" || file.Needs != "" && f.givenValues[file.Needs] == "" {
			continue
		}
		if path == f.givenValues["kubeconfig"] && f.givenValues["config"] == "" {
			continue // the program reads its own kubeconfig first, and reports errors in it with a different message
		}
		if err := file.Check(p, path); err != nil {
			return err
		}
	}
	return nil
}

// NewFileCheck returns a FileFlag.Check that reads a file and passes it to decode, which may be nil. missing is the error message if
// reading fails, and invalid if decoding fails. In both, {} stands for the path and {error} for the cause.
func NewFileCheck(missing, invalid string, decode func(text []byte) error) func(*hardware.Process, string) error {
	return func(p *hardware.Process, path string) error {
		text, err := p.ReadFile(path)
		if err != nil || decode == nil {
			return fileError(missing, path, err)
		}
		return fileError(invalid, path, decode(text))
	}
}

// NewKubeconfigCheck returns a FileFlag.Check for a kubeconfig. message is as for NewFileCheck.
func NewKubeconfigCheck(message string) func(*hardware.Process, string) error {
	return func(p *hardware.Process, path string) error {
		_, err := ReadKubeconfig(p, path)
		return fileError(message, path, err)
	}
}

func fileError(message, path string, cause error) error {
	if cause == nil {
		return nil
	}
	return errors.New(strings.NewReplacer("{}", path, "{error}", cause.Error()).Replace(message))
}

// environmentEffects describes the effect of each environment variable read by the real components, their libraries or the Go runtime
// (v1.36).
var environmentEffects = []struct {
	names  *regexp.Regexp
	effect string
}{
	{regexp.MustCompile(`^(HTTPS?_PROXY|https?_proxy)$`), "sends connections through a proxy, unless NO_PROXY lists their address"},
	{regexp.MustCompile(`^GO(GC|MEMLIMIT|MAXPROCS|DEBUG|TRACEBACK)$`), "changes the Go runtime, such as its use of memory and CPU"},
	{regexp.MustCompile(`^(DISABLE_HTTP2|HTTP2_(PING|READ_IDLE)_TIMEOUT_SECONDS)$`), "changes when a dead connection is noticed"},
	{regexp.MustCompile(`^KUBE_CLIENT_BACKOFF_(BASE|DURATION)$`), "delays requests after errors"},
	{regexp.MustCompile(`^KUBE_FEATURE_`), "turns a feature of client-go on or off"},
	{regexp.MustCompile(`^SSL_CERT_(FILE|DIR)$`), "changes which public CAs are trusted"},
	{regexp.MustCompile(`^KUBERNETES_MASTER$`), "names the API server if no kubeconfig does"},
	{regexp.MustCompile(`^(ETCD_CLIENT_DEBUG|GRPC_GO_LOG_\w+|TZ)$`), "changes what is logged"},
	{regexp.MustCompile(`^KUBE_(\w+_DETECTOR|PANIC_WATCH_DECODE_ERROR|WATCHCACHE_CONSISTENCY_CHECKER|PROXY_NFTABLES_\w+_CHECK)$`),
		"turns a check on or off"},
	{regexp.MustCompile(`^KUBE_APISERVER_(AVOID_NOOP|SERVE_REMOVED|STRICT_REMOVED)_`), "changes how the API is served"},
}

var validMemoryLimit = regexp.MustCompile(`^(off|\d+(B|[KMGT]iB)?)$`)

// CheckEnvironment warns about each environment variable of p that the real program would act on but ksim ignores. If the real program
// would not start, the process exits and CheckEnvironment returns false.
func CheckEnvironment(p *hardware.Process, program string) bool {
	for _, variable := range p.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if value == "" {
			continue
		}
		if name == "GOMEMLIMIT" && !validMemoryLimit.MatchString(value) {
			p.Exit(2, "fatal error: malformed GOMEMLIMIT; see `go doc runtime/debug.SetMemoryLimit`")
			return false
		}
		for _, known := range environmentEffects {
			if known.names.MatchString(name) {
				p.ReportUnmodeled(name+" in the environment of "+program+" has no effect", "on a real cluster it "+known.effect)
			}
		}
	}
	return true
}
