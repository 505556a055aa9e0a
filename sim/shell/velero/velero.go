package velero

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/shell/kubectl"
	"ksim/sim/userland/program"
)

// Models the velero command (pkg/cmd/cli, v1.17): backups and restores of API objects, with a store outside the cluster.
// Leaves out: volume snapshots, file system backup, hooks, schedules, plugins, and Velero's own pod and custom resources.

const (
	version   = "v1.17.0"
	gitCommit = "3172d9f99c3d501aad9ddfac8176d783f7692dce"
	// installNamespace and storageLocation are the defaults of velero install.
	installNamespace = "velero"
	storageLocation  = "default"
	// startupDelay is the time that the command takes to start. An estimate; not measured.
	startupDelay = 100 * time.Millisecond
	// discoveryTimeout is client-go's default for discovery, which is the command's first request.
	discoveryTimeout = 32 * time.Second
)

// Program returns the velero command.
func Program() *program.Program {
	return &program.Program{
		Name:  "velero",
		Usage: "velero backup|restore create|get|describe|logs|delete [NAME] ...",
		Help:  "back up API objects to a store outside the cluster, and restore them",
		Run: func(c *program.Call) int {
			return c.RunAsProcess("velero", func(p *hardware.Process, proc *sim.Proc) int {
				proc.Sleep(startupDelay)
				v := &invocation{Call: c, process: p, proc: proc, store: storeOf(p.Kernel())}
				if err := v.run(); err != nil && !errors.Is(err, pflag.ErrHelp) {
					return c.Failf(1, "An error occurred: %v", err)
				}
				return 0
			})
		},
	}
}

// invocation is the state of one run of the command.
type invocation struct {
	*program.Call
	process *hardware.Process
	proc    *sim.Proc
	store   *store
	command subcommand
	flags   *pflag.FlagSet
	args    []string // the arguments without the subcommand's name; after parseFlags, also without the flags

	kubeconfig, context, namespace string
	clusterID                      string // the UID of the kube-system namespace, which changes when the cluster is rebuilt
}

type subcommand struct {
	name, operands, help string
	run                  func(*invocation) error
	// unmodeledFlags lists the real command's flags that ksim refuses.
	unmodeledFlags string
}

func subcommands() []subcommand {
	const download = "cacert insecure-skip-tls-verify timeout"
	const printing = "output label-columns show-labels"
	return []subcommand{
		{"backup create", "NAME", "Create a backup", (*invocation).createBackup, printing + " annotations or-selector from-schedule " +
			"include-cluster-scoped-resources exclude-cluster-scoped-resources include-namespace-scoped-resources " +
			"exclude-namespace-scoped-resources ordered-resources item-operation-timeout resource-policies-configmap " +
			"volume-snapshot-locations csi-snapshot-timeout data-mover parallel-files-upload"},
		{"backup get", "[NAME...]", "Get backups", (*invocation).getBackups, printing},
		{"backup describe", "[NAME...]", "Describe backups", (*invocation).describeBackups, download + " output"},
		{"backup logs", "NAME", "Get backup logs", (*invocation).backupLogs, download},
		{"backup delete", "[NAME...]", "Delete backups", (*invocation).deleteBackups, ""},
		{"backup-location get", "", "Get backup storage locations", (*invocation).getLocations, printing + " default selector"},
		{"restore create", "[NAME] --from-backup BACKUP", "Create a restore", (*invocation).createRestore, printing +
			" annotations or-selector from-schedule allow-partially-failed status-include-resources status-exclude-resources " +
			"item-operation-timeout resource-modifier-configmap restore-volumes write-sparse-files parallel-files-download"},
		{"restore get", "[NAME...]", "Get restores", (*invocation).getRestores, printing},
		{"restore describe", "[NAME...]", "Describe restores", (*invocation).describeRestores, download},
		{"restore logs", "NAME", "Get restore logs", (*invocation).restoreLogs, download},
		{"restore delete", "[NAME...]", "Delete restores", (*invocation).deleteRestores, ""},
		{"schedule get", "", "Get schedules", (*invocation).getSchedules, printing + " selector"},
		{"version", "", "Print the velero version", (*invocation).printVersion, "timeout"},
	}
}

// unmodeledCommands lists the real commands that ksim refuses.
var unmodeledCommands = [...]string{"backup download", "backup-location create", "backup-location delete", "backup-location set",
	"bug", "client", "completion", "debug", "install", "plugin", "repo", "schedule create", "schedule delete", "schedule describe",
	"run-plugins", "server", "schedule pause", "schedule unpause", "snapshot-location", "uninstall"}

// splitCommand separates the name of the subcommand, such as "backup get", from the other arguments. It also accepts
// the form "get backups".
func splitCommand(args []string) (name string, rest []string) {
	var words []string
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case slices.Contains([]string{"-n", "--namespace", "--kubeconfig", "--kubecontext"}, arg) && i+1 < len(args):
			rest = append(rest, arg, args[i+1])
			i++
		case strings.HasPrefix(arg, "-") || len(words) == 2:
			rest = append(rest, arg)
		case arg == "help" && len(words) == 0:
			rest = append(rest, "--help")
		default:
			words = append(words, arg)
		}
	}
	if len(words) == 2 && slices.Contains([]string{"create", "get", "describe", "delete"}, words[0]) {
		words = []string{strings.TrimSuffix(words[1], "s"), words[0]}
	}
	return strings.Join(words, " "), rest
}

// unmodeledGlobalFlags lists the global flags that ksim refuses. Most are klog flags.
const unmodeledGlobalFlags = `add_dir_header alsologtostderr colorized features log_backtrace_at log_dir log_file log_file_max_size
	logtostderr one_output skip_headers skip_log_headers stderrthreshold v vmodule`

func (v *invocation) run() error {
	for _, arg := range v.Args[1:] { // Reject unmodeled global flags first, because splitCommand would mistake their values for a subcommand.
		flag, _, _ := strings.Cut(arg, "=")
		if flag == "-v" || strings.HasPrefix(flag, "--") && slices.Contains(strings.Fields(unmodeledGlobalFlags), flag[2:]) {
			return sim.Refusalf("%s of velero is not modelled by ksim", flag)
		}
	}
	name, rest := splitCommand(v.Args[1:])
	var below []subcommand
	for _, command := range subcommands() {
		if command.name == name {
			v.command, v.args = command, rest
			v.flags = pflag.NewFlagSet("velero", pflag.ContinueOnError)
			return command.run(v)
		}
		if name == "" || strings.HasPrefix(command.name, name+" ") || strings.HasSuffix(command.name, " "+name) {
			below = append(below, command)
		}
	}
	first, _, _ := strings.Cut(name, " ")
	switch {
	case below != nil:
		v.Printf("Velero backs up and restores the resources of a Kubernetes cluster.\n\nAvailable Commands:\n")
		for _, command := range below {
			v.Printf("  %-21s%s\n", command.name, command.help)
		}
		v.Printf("\nUse \"velero [command] --help\" for more information about a command.\n")
		return nil
	case first == "install":
		return sim.Refusalf("velero install is not modelled by ksim: Velero is already installed in every cluster, also in a rebuilt one")
	case first == "snapshot-location":
		return volumeDataError("velero snapshot-location", "volume snapshots")
	case slices.Contains(unmodeledCommands[:], first):
		return sim.Refusalf("velero %s is not modelled by ksim", first)
	case slices.Contains(unmodeledCommands[:], name):
		return sim.Refusalf("velero %s is not modelled by ksim", name)
	}
	return fmt.Errorf("unknown command %q for \"velero\"", name)
}

func volumeDataError(what, feature string) error {
	return sim.Refusalf("%s is not modelled by ksim: there are no %s, so a backup holds API objects but not the data in volumes",
		what, feature)
}

// parseFlags parses the subcommand's flags and the global ones. After printing help, it returns pflag.ErrHelp.
func (v *invocation) parseFlags() error {
	v.flags.StringVar(&v.kubeconfig, "kubeconfig", "", "path to the kubeconfig file")
	v.flags.StringVar(&v.context, "kubecontext", "", "the context of the kubeconfig to use")
	v.flags.StringVarP(&v.namespace, "namespace", "n", installNamespace, "the namespace in which Velero is installed")
	v.flags.SetOutput(io.Discard)
	v.flags.Usage = func() {}
	err := v.flags.Parse(v.args)
	if errors.Is(err, pflag.ErrHelp) {
		v.Printf("%s\n\nUsage:\n  velero %s [flags]\n\nFlags:\n%s", v.command.help,
			strings.TrimSpace(v.command.name+" "+v.command.operands), v.flags.FlagUsages())
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := unknown.GetSpecifiedName()
		if long, known := map[string]string{"o": "output", "L": "label-columns"}[name]; known {
			name = long
		}
		if slices.Contains(strings.Fields(v.command.unmodeledFlags+" v"), name) {
			return sim.Refusalf("--%s of velero %s is not modelled by ksim", name, v.command.name)
		}
	}
	v.args = v.flags.Args()
	return err
}

// requireArgs checks the number of operands.
func (v *invocation) requireArgs(least, most int) error {
	switch n := len(v.args); {
	case n >= least && n <= most:
		return nil
	case least == most:
		return fmt.Errorf("accepts %d arg(s), received %d", most, n)
	default:
		return fmt.Errorf("accepts at most %d arg(s), received %d", most, n)
	}
}

// connect fails unless the API serves requests. The real command keeps all its state in custom resources, so none of its
// subcommands works without the API.
func (v *invocation) connect() error {
	if v.namespace != installNamespace {
		return sim.Refusalf("an installation of Velero in the namespace %q is not modelled by ksim; -n does not select what is "+
			"backed up, --include-namespaces does", v.namespace)
	}
	client, err := kubectl.NewClient(v.Call, v.process, v.kubeconfig, v.context)
	if err != nil {
		return fmt.Errorf("error finding Kubernetes API server config in --kubeconfig, $KUBECONFIG, or in-cluster configuration: %w", err)
	}
	resp, err := client.Do(v.proc, &api.Request{Verb: api.Get, Resource: api.Namespaces, Name: metav1.NamespaceSystem,
		Timeout: discoveryTimeout})
	switch {
	case apierrors.IsForbidden(err):
		return fmt.Errorf("the user may not use Velero, which needs the rights of an administrator: %w", err)
	case err != nil:
		return fmt.Errorf("failed to get server groups: %w", err)
	}
	if system, ok := resp.Object.(*corev1.Namespace); ok {
		v.clusterID = string(system.UID)
	}
	v.store.deleteExpired(v.now())
	return nil
}

func (v *invocation) now() time.Time { return machineTimeOf(v.process) }

// machineTimeOf returns the time on a process's machine, at the precision of the API's timestamps.
func machineTimeOf(p *hardware.Process) time.Time {
	return p.Machine().Clock().Now().UTC().Truncate(time.Second)
}

func (v *invocation) printVersion() error {
	clientOnly := v.flags.Bool("client-only", false, "do not ask the server for its version")
	if err := v.parseFlags(); err != nil {
		return err
	}
	v.Printf("Client:\n\tVersion: %s\n\tGit commit: %s\n", version, gitCommit)
	if *clientOnly {
		return nil
	}
	if err := v.connect(); err != nil {
		v.Printf("<error getting server version: %v>\n", err)
		return nil
	}
	v.Printf("Server:\n\tVersion: %s\n", version)
	return nil
}
