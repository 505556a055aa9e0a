package kubeadm

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/packages"
	"ksim/sim/cluster/pki"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// Models kubeadm's command line (k8s.io/kubernetes cmd/kubeadm/app/cmd, v1.12 to v1.36). Leaves out: patches, certs
// generate-csr and upgrade diff.

// Program returns the kubeadm command.
func Program() *program.Program {
	return &program.Program{Name: "kubeadm", Usage: "kubeadm init|join|reset|upgrade|token|certs|kubeconfig|config|version ...",
		Help: "create and upgrade the cluster, join and reset nodes", Run: func(c *program.Call) int {
			version := packages.InstalledRelease(c.Env.Machine, "kubeadm")
			if version == nil {
				return c.Failf(127, "bash: kubeadm: command not found")
			}
			return c.RunAsProcess("kubeadm", func(p *hardware.Process, proc *sim.Proc) int {
				return (&invocation{Call: c, proc: proc, process: p, version: version, nodeName: c.Env.Machine.Name,
					certDir: pki.Dir}).main()
			})
		}}
}

// invocation is the state of one run of kubeadm.
type invocation struct {
	*program.Call
	proc         *sim.Proc // the Proc of kubeadm's own process, not the shell's
	process      *hardware.Process
	chosenPhase  string       // the phase to run, such as certs/apiserver, or "" for all
	version      *api.Release // kubeadm's own version
	client       api.Client
	nodeName     string
	flags        *pflag.FlagSet
	command      string              // such as "upgrade node"
	operands     []string            // the positional arguments
	certDir      string              // where certificates are checked and renewed; ends with a slash
	certValidity pki.ValidityPeriods // certificate validity periods from the cluster's configuration
	warnedCerts  []string            // labels of the certificates that have already caused a validity warning
	// the --config of an upgrade, which replaces the cluster's stored configuration
	configOverride *config.ClusterConfiguration
	storedConfig   *config.ClusterConfiguration // the cluster's configuration, once it has been read
	kubeletArgs    []spec.Flag                  // nodeRegistration.kubeletExtraArgs of --config
	wantsNoTaints  bool                         // nodeRegistration.taints of --config is an empty list
	advice         program.Advice               // advice to print after the error message
}

// nodeForPhases returns this machine as a phases.Node. cluster is nil on a worker.
func (r *invocation) nodeForPhases(cluster *config.ClusterConfiguration, release *api.Release) *phases.Node {
	return &phases.Node{Machine: r.Env.Machine, KubeadmRelease: r.version, Release: release, ClusterConfig: cluster, Out: r.Stdout,
		Address: r.stringFlag("apiserver-advertise-address"), BindPort: r.bindPort(), KubeletArgs: r.kubeletArgs,
		Process: r.process, Warn: r.warn}
}

// localNode returns this machine as a phases.Node without a cluster configuration.
func (r *invocation) localNode() *phases.Node { return r.nodeForPhases(nil, r.version) }

// mayBeControlPlane reports whether the cluster spec defines this machine as a kubeadm control plane.
func (r *invocation) mayBeControlPlane() bool {
	s := admin.ClusterOf(r.Env).Spec()
	return s.InstallMethod == spec.InstallKubeadm && slices.ContainsFunc(s.Machines(), func(m spec.Machine) bool {
		return m.Name == r.nodeName && m.HasRole(spec.RoleControlPlane)
	})
}

// statusError is an error with a specific kubeadm exit status (cmd/kubeadm/app/util/error.go).
type statusError struct {
	status int
	error
}

func (e *statusError) Unwrap() error { return e.error }

// Exit statuses for general, preflight and validation errors. Since v1.34, all errors exit with 1.
const (
	exitCodeError      = 1
	exitCodePreflight  = 2
	exitCodeValidation = 3
)

func (r *invocation) main() int {
	verbs := map[string]func() error{"version": r.printVersion, "token create": r.createToken, "token list": r.listTokens,
		"upgrade plan": r.upgradePlan, "upgrade apply": r.upgradeApply, "upgrade node": r.upgradeNode,
		"init": r.runInit, "join": r.join, "reset": r.reset, "token delete": r.deleteTokens, "token generate": r.generateToken,
		"init phase": r.runInitPhaseCommand, "alpha phase": r.alphaPhase, "config images": r.runConfigImages,
		"kubeconfig user": r.printUserKubeconfig, "alpha kubeconfig": r.printAlphaUserKubeconfig,
		"certs": r.runCertsCommand, "alpha certs": r.runAlphaCertsCommand,
		"config print": r.printDefaultConfig, "config validate": r.validateConfig, "config migrate": r.migrateConfig}
	r.flags = newFlagSet()
	err := r.flags.Parse(r.Args[1:])
	words := r.flags.Args() // if parsing failed, these are the positional arguments before the invalid flag
	if len(words) > 0 && words[0] == "certificates" {
		words[0] = "certs"
	}
	if isUnmodeledCommand(words) { // check this before the parse error, because the flags of unmodeled commands are not defined
		return r.refuseCommand(words)
	}
	if err != nil {
		return r.reportError(err)
	}
	for n := min(2, len(words)); n > 0; n-- {
		name := strings.Join(words[:n], " ")
		do := verbs[name]
		if do == nil {
			continue
		}
		r.command, r.operands = name, words[n:]
		if r.boolFlag("help") {
			flags := cmp.Or(strings.Join(r.flagNames(), "\n  --"), "help")
			r.Printf("Usage:\n  kubeadm %s [flags]\n\nFlags:\n  --%s\n", name, flags)
			return 0
		}
		err := r.checkFlags(name)
		if err == nil {
			err = checkOperands(words)
		}
		if err == nil {
			err = do()
		}
		status := r.reportError(err)
		r.PrintAdvice(r.advice)
		return status
	}
	isGroup := len(words) > 0 && slices.Contains([]string{"alpha", "config", "kubeconfig", "token", "upgrade"}, words[0])
	switch {
	case len(words) == 0 || words[0] == "help" || isGroup && len(words) == 1 && r.boolFlag("help"):
		return r.Failf(0, "kubeadm: %s", commandList)
	case !isGroup:
		return r.reportError(fmt.Errorf("unknown command %q for \"kubeadm\"", words[0]))
	// Outside token and upgrade, subcommands vary between releases, so report an unknown one as not modeled instead of invalid.
	case words[0] != "token" && words[0] != "upgrade":
		return r.refuseCommand(words)
	case len(words) == 1:
		return r.reportError(errors.New("subcommand is required"))
	}
	return r.reportError(fmt.Errorf("unknown command %q for \"kubeadm %s\"", words[1], words[0]))
}

// commandsWithoutOperands matches the beginning of a command line whose command takes no operands (cobra.NoArgs). The commands
// with phases check their operands themselves.
var commandsWithoutOperands = regexp.MustCompile(`^(version|token (list|generate)|` +
	`config (validate|migrate|print \S+-defaults|images (list|pull))|(alpha )?certs (check-expiration|certificate-key|renew \S+)) `)

// checkOperands refuses an operand after a command that takes none.
func checkOperands(words []string) error {
	command := strings.Fields(commandsWithoutOperands.FindString(strings.Join(words, " ")))
	if len(command) == 0 || len(command) >= len(words) {
		return nil
	}
	return fmt.Errorf("unknown command %q for \"kubeadm %s\"", words[len(command)], strings.Join(command, " "))
}

// isUnmodeledCommand reports whether words begin with a command of the real kubeadm that ksim lacks.
func isUnmodeledCommand(words []string) bool {
	return slices.ContainsFunc([]string{"completion", "certs generate-csr", "config upload", "upgrade diff"}, func(name string) bool {
		return strings.HasPrefix(strings.Join(words, " ")+" ", name+" ")
	})
}

func (r *invocation) refuseCommand(words []string) int {
	return r.Refusef(exitCodeError, "kubeadm %s is not modelled by ksim; there are: %s", strings.Join(words[:min(2,
		len(words))], " "), commandList)
}

// commandList lists the modeled commands, for help and error messages.
const commandList = "init, init phase, join, reset, upgrade plan, upgrade apply, upgrade node, token create, token " +
	"list, token delete, token generate, certs, kubeconfig user, config images, config print, config migrate, config validate, version"

// reportError prints err as kubeadm does and returns the exit status, which is 0 if err is nil.
func (r *invocation) reportError(err error) int {
	if err == nil {
		return 0
	}
	status := exitCodeError
	prefix := ""
	hint := ""
	if known, ok := errors.AsType[*statusError](err); ok {
		status = known.status
	}
	if r.version.Kubeadm.UniformErrorFormat {
		status, prefix = exitCodeError, "error: "
	}
	if r.version.Kubeadm.StackTraceHint {
		hint = "\nTo see the stack trace of this error execute with --v=5 or higher"
	}
	return r.Failf(status, "%s%v%s", prefix, err, hint)
}

// connect creates an API client from the kubeconfig file at path, or from --kubeconfig if that is set.
func (r *invocation) connect(path string) error {
	if given := r.stringFlag("kubeconfig"); given != "" {
		path = r.Env.PathOnMachine(given)
	}
	if !r.Env.Machine.Disk().Exists(path) {
		return fmt.Errorf("couldn't create a Kubernetes client from file %q: failed to load admin kubeconfig: "+
			"open %s: no such file or directory", path, path)
	}
	config, err := controlplane.ReadKubeconfig(r.process, path)
	if err != nil {
		return fmt.Errorf("couldn't create a Kubernetes client from file %q: %w", path, err)
	}
	config.UserAgent = "kubeadm/" + r.version.Version()
	r.client = admin.ClusterOf(r.Env).Client(r.process, config)
	return nil
}

// Retry interval and timeout of API requests (KubernetesAPICallRetryInterval and KubernetesAPICall in constants.go,
// v1.36).
const (
	apiRetryInterval = 500 * time.Millisecond
	requestTimeout   = 10 * time.Second
)

// pollUntil calls done at the given interval until it returns true or the timeout expires. It reports whether done
// succeeded.
func (r *invocation) pollUntil(timeout, interval time.Duration, done func() bool) bool {
	deadline := r.proc.Now().Add(timeout)
	for !done() {
		if r.proc.Now() >= deadline {
			return false
		}
		r.proc.Sleep(interval)
	}
	return true
}

// getObject reads an object from the API server with a single request.
func (r *invocation) getObject(res *api.Resource, namespace, name string) (api.Object, error) {
	resp, err := r.client.Do(r.proc, &api.Request{Verb: api.Get, Resource: res, Namespace: namespace, Name: name,
		Timeout: requestTimeout})
	if err != nil {
		return nil, err
	}
	return resp.Object, nil
}

// listNodes lists all Nodes, retrying for up to a minute.
func (r *invocation) listNodes() ([]*corev1.Node, error) {
	var nodes []*corev1.Node
	var err error
	r.pollUntil(time.Minute, time.Second, func() bool {
		nodes, _, err = api.ListObjects[*corev1.Node](r.proc, r.client, "", api.ListOptions{})
		return err == nil
	})
	return nodes, err
}

func (r *invocation) printVersion() error {
	switch v := r.version; r.stringFlag("output") {
	case "short":
		r.Printf("%s\n", v.Version())
	case "":
		r.Printf("kubeadm version: &version.Info{Major:\"1\", Minor:\"%d\", GitVersion:%q, GitTreeState:\"clean\", "+
			"Compiler:\"gc\", Platform:\"linux/amd64\"}\n", v.Minor, v.Version())
	case "json":
		r.Printf("{\n  \"clientVersion\": {\n    \"major\": \"1\",\n    \"minor\": \"%d\",\n    \"gitVersion\": %q,\n"+
			"    \"platform\": \"linux/amd64\"\n  }\n}\n", v.Minor, v.Version())
	case "yaml":
		r.Printf("clientVersion:\n  gitVersion: %s\n  major: \"1\"\n  minor: \"%d\"\n  platform: linux/amd64\n\n", v.Version(), v.Minor)
	default:
		return fmt.Errorf("invalid output format: %s", r.stringFlag("output"))
	}
	return nil
}

// confirm asks the user to confirm an irreversible action. It returns an error unless the answer is yes.
func (r *invocation) confirm(question string) error {
	answer := r.Confirm(r.proc, r.Stdout, question+" [y/N]: ")
	if !strings.EqualFold(answer, "y") && !strings.EqualFold(answer, "yes") {
		return errors.New("won't proceed; the user didn't answer (Y|y) in order to continue")
	}
	return nil
}
