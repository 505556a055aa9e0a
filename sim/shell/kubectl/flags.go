package kubectl

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/route"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/kubectl/usage"
	"ksim/sim/userland/program"
)

// Models the flags of kubectl's commands, and which releases have them (cli-runtime
// pkg/genericclioptions/config_flags.go, component-base logs, v0.36). Leaves out: the effects of the flags for logging,
// passwords and profiling.

// versionedFlag describes a flag that differs between kubectl releases.
type versionedFlag struct {
	verb, name              string // an empty verb means all commands
	valueType               string // the flag's type, if the flag no longer exists in v0.36
	shorthand, defaultValue string // the flag's one-letter name and default, if any; set only together with valueType
	firstMinor, untilMinor  int    // the range of minor releases that have the flag; untilMinor is 0 if it was never removed
	deprecatedSinceMinor    int    // the first minor release that prints the deprecation notice
	deprecationNotice       string
}

const noEffectDeprecationNotice = "has no effect and will be removed in the future."

var versionedFlags = [...]versionedFlag{
	{name: "record", deprecatedSinceMinor: 22, deprecationNotice: "--record will be removed in the future"},
	{verb: "autoscale", name: "cpu-percent", deprecatedSinceMinor: 34, deprecationNotice: "Use --cpu with percentage or " +
		"resource quantity format (e.g., '70%' for utilization or '500m' for milliCPU)."},
	{verb: "autoscale", name: "cpu", firstMinor: 34},
	{verb: "autoscale", name: "memory", firstMinor: 34},
	{verb: "debug", name: "keep-annotations", firstMinor: 31},
	{verb: "debug", name: "keep-init-containers", firstMinor: 31},
	{verb: "debug", name: "keep-labels", firstMinor: 31},
	{verb: "debug", name: "keep-liveness", firstMinor: 31},
	{verb: "debug", name: "keep-readiness", firstMinor: 31},
	{verb: "debug", name: "keep-startup", firstMinor: 31},
	{verb: "drain", name: "chunk-size", firstMinor: 22},
	{verb: "drain", name: "delete-emptydir-data", firstMinor: 20},
	{verb: "drain", name: "delete-local-data", valueType: "bool", untilMinor: 30, deprecatedSinceMinor: 20,
		deprecationNotice: "This option is deprecated and will be deleted. Use --delete-emptydir-data."},
	{verb: "drain", name: "disable-eviction", firstMinor: 18},
	{verb: "drain", name: "ignore-errors", valueType: "bool", firstMinor: 21, untilMinor: 22},
	{verb: "drain", name: "skip-wait-for-delete-timeout", firstMinor: 18},
	{verb: "version", name: "short", valueType: "bool", untilMinor: 27, deprecatedSinceMinor: 24,
		deprecationNotice: "and will be removed in the future. The --short output will become the default."},
	{verb: "run", name: "replicas", valueType: "int32", shorthand: "r", defaultValue: "1", untilMinor: 20, deprecatedSinceMinor: 18,
		deprecationNotice: noEffectDeprecationNotice},
	{verb: "run", name: "generator", valueType: "string", untilMinor: 20, deprecatedSinceMinor: 18, deprecationNotice: noEffectDeprecationNotice},
	// The following flags have no valueType, so ksim refuses them as not modeled. Source: kubernetes/kubernetes#99732 and #108820.
	{verb: "run", name: "schedule", untilMinor: 20},
	{verb: "run", name: "hostport", untilMinor: 23},
	{verb: "run", name: "limits", untilMinor: 23},
	{verb: "run", name: "requests", untilMinor: 23},
	{verb: "run", name: "serviceaccount", untilMinor: 23},
}

// existsIn reports whether the kubectl of a minor release has the flag.
func (f versionedFlag) existsIn(minor int) bool {
	return minor >= f.firstMinor && (f.untilMinor == 0 || minor <= f.untilMinor)
}

// findVersionedFlag returns the release information of a flag. differs is false if the flag is the same in all
// releases.
func findVersionedFlag(verb, flag string) (of versionedFlag, differs bool) {
	for _, of := range versionedFlags {
		if of.name == flag && (of.verb == "" || of.verb == verb) {
			return of, true
		}
	}
	return of, false
}

// addFlags defines the command's flags and the global flags for this kubectl release. The command's own flags take
// precedence, because --user has a different meaning in some commands.
func (k *kubectl) addFlags(root *usage.Command) {
	flags := k.command.Flags()
	for _, of := range versionedFlags {
		if of.valueType != "" && of.verb == k.verb {
			flags = append(flags, usage.Flag{Name: of.name, Type: of.valueType, Short: of.shorthand, Default: of.defaultValue})
		}
	}
	unmodelled := strings.Fields(unmodeledFlags[k.verb])
	for _, flag := range slices.Concat(flags, root.Flags(), []usage.Flag{{Name: "help", Short: "h", Type: "bool"}}) {
		of, differs := findVersionedFlag(k.verb, flag.Name)
		switch {
		case slices.Contains(unmodelled, flag.Name), k.flags.Lookup(flag.Name) != nil:
		case !differs:
			addFlag(k.flags, flag)
		case of.existsIn(k.clientMinor()):
			added := addFlag(k.flags, flag)
			if k.clientMinor() >= of.deprecatedSinceMinor {
				added.Deprecated = of.deprecationNotice
			}
		}
	}
	k.flags.Usage = func() {}
	k.flags.SetOutput(k.Stderr)
}

func addFlag(set *pflag.FlagSet, flag usage.Flag) *pflag.Flag {
	switch flag.Type {
	case "bool", "tristate":
		set.BoolP(flag.Name, flag.Short, false, "")
	case "int", "Level":
		set.IntP(flag.Name, flag.Short, 0, "")
	case "int32":
		set.Int32P(flag.Name, flag.Short, 0, "")
	case "int64":
		set.Int64P(flag.Name, flag.Short, 0, "")
	case "duration":
		set.DurationP(flag.Name, flag.Short, 0, "")
	case "stringSlice":
		set.StringSliceP(flag.Name, flag.Short, nil, "")
	case "stringToString":
		set.StringToStringP(flag.Name, flag.Short, nil, "")
	case "stringArray":
		set.StringArrayP(flag.Name, flag.Short, nil, "")
	default:
		set.StringP(flag.Name, flag.Short, "", "")
	}
	added := set.Lookup(flag.Name)
	if flag.NoOptDefault != "" {
		added.NoOptDefVal = flag.NoOptDefault
	}
	if flag.Default != "" && flag.Default[0] != '[' { // list defaults are empty or applied by the command itself
		if err := added.Value.Set(flag.Default); err != nil {
			panic(err) // cannot fail: the default comes from the real kubectl
		}
	}
	return added
}

// parseFlags parses the flags and, for --record, reconstructs the command line (parseCommandArguments in
// genericclioptions).
func (k *kubectl) parseFlags(args []string) error {
	given := ""
	err := k.flags.ParseAll(args, func(flag *pflag.Flag, value string) error {
		given += " --" + flag.Name + "=" + value
		return k.flags.Set(flag.Name, value)
	})
	if err == nil && k.hasFlag("record") {
		k.changeCauseCommandLine = "kubectl " + program.JoinArgs(append([]string{k.verb}, k.flags.Args()...)) + given
	}
	return err
}

// reportNewerSyntax gives a notice if the command, or one of the flags that were given, came after this kubectl's release. They are not
// refused, so that a scenario can still set itself up when it is run with an older release.
func (k *kubectl) reportNewerSyntax() {
	if k.hasFlag("field-manager") && k.stringFlag("field-manager") == controlplane.InstallerFieldManager {
		return
	}
	report := func(name string) {
		k.Env.Machine.ReportUnmodeled(fmt.Sprintf("%s does not exist in kubectl v1.%d, but ksim runs it", name, k.clientMinor()), "a real one refuses it")
	}
	if k.command.IsMissingIn(k.clientMinor()) {
		if k.verb != "debug" { // runDebug refuses, as the real kubectl does.
			report(k.command.Path)
		}
		return
	}
	k.flags.Visit(func(flag *pflag.Flag) {
		if k.command.LacksFlagIn(flag.Name, k.clientMinor()) {
			report(k.command.Path + " --" + flag.Name)
		}
	})
}

// checkIneffectiveFlags emits a notice if --match-server-version or --profile is set, because they have no effect in ksim. It returns an
// error if the profile is unknown.
func (k *kubectl) checkIneffectiveFlags() error {
	if k.boolFlag("match-server-version") {
		k.Env.Machine.ReportUnmodeled("kubectl --match-server-version has no effect", "a real one fails if the server has another version")
	}
	if k.verb == "debug" || !k.hasFlag("profile") { // kubectl debug has its own, unrelated --profile flag
		return nil
	}
	switch profile := k.stringFlag("profile"); profile {
	case "none":
	case "allocs", "block", "cpu", "goroutine", "heap", "mutex", "threadcreate", "trace":
		k.Env.Machine.ReportUnmodeled("kubectl --profile has no effect", "a real one writes a profile of itself to a file")
	default:
		return usageErrorf("unknown profile '%s'", profile)
	}
	return nil
}

// reportKuberc gives a notice if a real kubectl would read the user's preferences from a kuberc file.
func (k *kubectl) reportKuberc() {
	setting, _ := k.Env.Getenv("KUBERC")
	if setting == "off" || k.flags.Lookup("kuberc") == nil {
		return
	}
	if setting != "" || k.flags.Changed("kuberc") || k.Env.Machine.Disk().IsFile(k.Env.PathOnMachine("~/.kube/kuberc")) {
		k.Env.Machine.ReportUnmodeled("kubectl does not read a kuberc file", "a real one takes aliases and default flags from it")
	}
}

// connect creates the API client, taking the server and credentials from the flags, the kubeconfig and the defaults.
func (k *kubectl) connect() error {
	var err error
	if k.timeout, err = parseTimeout(k.stringFlag("request-timeout")); err != nil {
		return err
	}
	k.reportKuberc()
	file, err := k.readConfig()
	if err != nil {
		return err
	}
	at, err := file.resolve(k.stringFlag("context"), k.stringFlag("cluster"), k.stringFlag("user"))
	if err != nil {
		return err
	}
	for _, field := range at.unmodeledFields {
		k.Env.Machine.ReportUnmodeled("the field "+field+" in a kubeconfig has no effect", "a real kubectl uses it to connect")
	}
	k.applyInClusterConfig(&at)
	if k.Env.Policy().IgnoreContextNamespace && k.stringFlag("context") == "" {
		at.namespace = metav1.NamespaceDefault
	}
	k.namespace = k.stringFlag("namespace")
	if k.namespace == "" {
		k.namespace = at.namespace
	}
	if server := k.stringFlag("server"); server != "" {
		at.server = server
		if !strings.Contains(server, "://") {
			at.server = "http://" + server
		}
	}
	if at.server == "" {
		at.server = "http://localhost:8080" // clientcmd's default cluster (client_config.go)
	}
	config := controlplane.ClientConfig{Server: at.server, Token: cmp.Or(k.stringFlag("token"), at.token),
		UserAgent: "kubectl/" + k.clientRelease().Version()}
	client, err := k.loadTLS(at.tls)
	if err != nil {
		return err
	}
	config.SetTLS(client)
	if strings.HasPrefix(at.server, "http:") { // the insecure port does not authenticate clients
		config.Token, config.TLS = "", nil
		if strings.HasSuffix(at.server, ":6443") {
			k.Env.Machine.ReportUnmodeled("kubectl may get answers over plain HTTP on port 6443", "a real API server expects HTTPS there")
		}
	}
	groups := k.stringArrayFlag("as-group")
	if k.hasFlag("as-user-extra") {
		return sim.Refusalf("--as-user-extra of kubectl is not modelled by ksim")
	}
	if user := k.stringFlag("as"); user != "" {
		config.Impersonate = &api.Impersonation{User: user, Groups: groups, UID: k.stringFlag("as-uid")}
	} else if len(groups) > 0 || k.hasFlag("as-uid") {
		return fmt.Errorf("requesting uid, groups or user-extra for %s without impersonating a user", config.User)
	}
	k.server = at.server
	k.client = admin.ClusterOf(k.Env).Client(k.process, config)
	return nil
}

// loadTLS applies the flags to the TLS settings of the kubeconfig, and loads the certificates.
func (k *kubectl) loadTLS(s controlplane.TLSSettings) (*hardware.TLSClient, error) {
	file := func(flag string) string {
		if name := k.stringFlag(flag); name != "" && !path.IsAbs(name) {
			return path.Join(k.Env.Dir, name)
		}
		return k.stringFlag(flag)
	}
	if ca, insecure := file("certificate-authority"), k.boolFlag("insecure-skip-tls-verify"); ca != "" || insecure {
		s.CAFile = ca
		s.CAData = nil
		s.Insecure = insecure
	}
	if name := k.stringFlag("tls-server-name"); name != "" || k.stringFlag("server") != "" {
		s.ServerName = name
	}
	if cert := file("client-certificate"); cert != "" {
		s.CertFile, s.CertData = cert, nil
	}
	if key := file("client-key"); key != "" {
		s.KeyFile, s.KeyData = key, nil
	}
	s.ReadFile = func(name string) ([]byte, error) {
		text, err := k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine(name))
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", name, err)
		}
		return text, nil
	}
	client, err := s.Load()
	var invalid controlplane.ValidationError
	switch {
	case !errors.As(err, &invalid):
		return client, err
	case len(invalid) == 1:
		return nil, errors.New(invalid[0])
	}
	return nil, kubeconfigErrorf("\n* %s", strings.Join(invalid, "\n* "))
}

// adaptFlagError rewords an invalid flag value error to match kubectl, whose pflag (v1.0) passes on the errors of
// strconv and time unchanged.
func adaptFlagError(err error) error {
	var invalid *pflag.InvalidValueError
	if !errors.As(err, &invalid) {
		return err
	}
	var why error
	switch kind, value := invalid.GetFlag().Value.Type(), invalid.GetValue(); {
	case strings.HasPrefix(kind, "int"):
		_, why = strconv.ParseInt(value, 0, 64)
	case strings.HasPrefix(kind, "uint"):
		_, why = strconv.ParseUint(value, 0, 64)
	case kind == "bool":
		_, why = strconv.ParseBool(value)
	case kind == "duration":
		_, why = time.ParseDuration(value)
	}
	if why == nil {
		return err
	}
	return errors.New(strings.TrimSuffix(err.Error(), errors.Unwrap(err).Error()) + why.Error())
}

// parseTimeout parses a duration, or a bare number of seconds (ParseTimeout in client-go tools/clientcmd/helpers.go).
func parseTimeout(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	if seconds, err := strconv.Atoi(text); err == nil {
		return time.Duration(seconds) * time.Second, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, errors.New("Invalid timeout value. Timeout must be a single integer in seconds, or an integer followed " +
			"by a corresponding time unit (e.g. 1s | 2m | 3h)")
	}
	return d, nil
}

// sendRequest sends a request and waits for the response.
func (k *kubectl) sendRequest(r *api.Request) (*api.Response, error) {
	if r.Resource != nil && r.Resource.Namespaced && r.Namespace == "" && r.Verb != api.List {
		r.Namespace = k.namespace
	}
	r.Timeout, r.ManagedFields = k.timeout, k.printsManagedFields()
	if m := k.requestedVersionOf(r.Resource); m != nil && r.Subresource == "" {
		if err := route.SetRequestVersion(r, m); err != nil {
			return nil, err
		}
	}
	resp, err := k.client.Do(k.proc, r)
	k.simulateDiscovery(err)
	if err == nil && resp.Release != nil {
		k.setServerRelease(resp.Release)
	}
	var status *apierrors.StatusError
	if err != nil && !errors.As(err, &status) {
		return nil, &connectionError{server: k.server, err: err}
	}
	if err == nil {
		k.warnFromServer(resp.Warnings...)
		if resp.HasWrittenObject() {
			k.warn(admin.ClusterOf(k.Env).Registry().SimulationWarningsFor(resp)...)
			if !r.DryRun {
				containerd.ReportUnsimulatedPrograms(k.Env.Machine, resp)
			}
		}
	}
	return resp, err
}
