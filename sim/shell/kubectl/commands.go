package kubectl

import (
	"maps"
	"slices"
	"strings"

	"ksim/sim/shell/kubectl/usage"
)

type commandFunc func(k *kubectl, args []string) error

// commands returns the modeled kubectl commands by name. If a command's subcommands are not listed, it receives their
// names as arguments.
func commands() map[string]commandFunc {
	all := regularCommandFuncs()
	for name, run := range configCommands() { // any order: each iteration sets a different map key
		all["config "+name] = func(k *kubectl, args []string) error {
			c, err := k.readConfigForCommand(name)
			if err != nil {
				return err
			}
			return run(k, c, args)
		}
	}
	for name, m := range createGenerators() { // any order: each iteration sets a different map key
		all["create "+name] = m.run
	}
	return all
}

// regularCommandFuncs returns all commands except the subcommands of config and the generators of create.
func regularCommandFuncs() map[string]commandFunc {
	return map[string]commandFunc{
		"annotate":                func(k *kubectl, args []string) error { return k.runLabelOrAnnotate(args, "annotation") },
		"api-resources":           runAPIResources,
		"api-versions":            runAPIVersions,
		"apply":                   runApply,
		"apply edit-last-applied": runEditLastApplied,
		"apply set-last-applied":  runSetLastApplied,
		"apply view-last-applied": runViewLastApplied,
		"attach":                  runAttach,
		"auth":                    runParentCommand,
		"auth can-i":              runCanI,
		"auth whoami":             runWhoAmI,
		"autoscale":               runAutoscale,
		"certificate":             runParentCommand,
		"certificate approve":     runCertificateApprove,
		"certificate deny":        runCertificateDeny,
		"cluster-info":            runClusterInfo,
		"cluster-info dump":       runClusterInfoDump,
		"config":                  runParentCommand,
		"cordon":                  func(k *kubectl, args []string) error { return k.runCordon("cordon", args) },
		"cp":                      runCp,
		"create":                  runCreate,
		"create secret":           runParentCommand,
		"create service":          runParentCommand,
		"create token":            runCreateToken,
		"debug":                   runDebug,
		"delete":                  runDelete,
		"describe":                runDescribe,
		"diff":                    runDiff,
		"drain":                   runDrain,
		"edit":                    runEdit,
		"events":                  runEvents,
		"exec":                    runExec,
		"explain":                 runExplain,
		"expose":                  runExpose,
		"get":                     runGet,
		"kustomize":               runKustomize,
		"label":                   func(k *kubectl, args []string) error { return k.runLabelOrAnnotate(args, "label") },
		"logs":                    runLogs,
		"patch":                   runPatch,
		"port-forward":            runPortForward,
		"proxy":                   runProxy,
		"replace":                 runReplace,
		"rollout":                 runRollout,
		"run":                     runRun,
		"scale":                   runScale,
		"set":                     runParentCommand,
		"set env":                 setSubcommand((*setCommand).env),
		"set image":               setSubcommand((*setCommand).image),
		"set resources":           setSubcommand((*setCommand).resources),
		"set selector":            setSubcommand((*setCommand).selector),
		"set serviceaccount":      setSubcommand((*setCommand).serviceAccount),
		"set subject":             setSubcommand((*setCommand).subject),
		"taint":                   runTaint,
		"top":                     runTop,
		"uncordon":                func(k *kubectl, args []string) error { return k.runCordon("uncordon", args) },
		"version":                 runVersion,
		"wait":                    runWait,
	}
}

// Verbs returns the names of all modeled top-level commands, sorted.
func Verbs() []string {
	names := slices.Sorted(maps.Keys(commands()))
	return slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, " ") })
}

// commandFuncFor returns the function that implements a command, and the subcommand names to pass to it as arguments.
// run is nil if the command is not modeled.
func commandFuncFor(command *usage.Command) (run commandFunc, words []string) {
	all, name := commands(), strings.Fields(command.Path)[1:]
	for i := len(name); i > 0; i-- {
		if run := all[strings.Join(name[:i], " ")]; run != nil {
			return run, name[i:]
		}
	}
	return nil, nil
}

// isOfflineCommand reports whether a command needs neither a server nor a valid kubeconfig.
func isOfflineCommand(verb string) bool {
	return strings.HasPrefix(verb+" ", "config ") || verb == "kustomize"
}

// unmodeledFlags lists, for each command, the real kubectl's flags that ksim does not support.
var unmodeledFlags = map[string]string{
	"api-resources":           "show-managed-fields",
	"apply":                   "subresource",
	"apply edit-last-applied": "record validate windows-line-endings",
	"config set-credentials": "auth-provider auth-provider-arg exec-api-version exec-arg exec-command exec-env " +
		"exec-interactive-mode exec-provide-cluster-info",
	"create":                        "windows-line-endings",
	"create secret docker-registry": "from-file",
	"cp":                            "retries",
	"debug":                         "custom filename",
	"delete":                        "interactive raw",
	"edit":                          "output-patch save-config subresource validate windows-line-endings",
	"kustomize": "as-current-user enable-alpha-plugins enable-helm enable-managedby-label env helm-api-versions helm-command " +
		"helm-debug helm-kube-version load-restrictor mount network network-name reorder",
	"logs": "insecure-skip-tls-verify-backend",
	"proxy": "accept-hosts accept-paths api-prefix append-server-path disable-filter keepalive reject-methods " +
		"reject-paths unix-socket www www-prefix",
	"replace": "raw",
	"run": "cascade detach-keys filename force grace-period kustomize pod-running-timeout " +
		"recursive timeout wait",
	"top node": "show-swap",
	"top pod":  "show-swap",
}
