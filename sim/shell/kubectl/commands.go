package kubectl

import (
	"maps"
	"slices"
	"strings"

	"ksim/sim/shell/kubectl/usage"
)

type action func(k *kubectl, args []string) error

// commands are the commands of kubectl that ksim has. One whose subcommands are not here takes their names as
// arguments.
func commands() map[string]action {
	all := plainCommands()
	for name, run := range configCommands() { // any order: into a map
		all["config "+name] = func(k *kubectl, args []string) error {
			c, err := k.readConfig()
			if err != nil {
				return err
			}
			return run(k, c, args)
		}
	}
	for name, m := range makings() { // any order: into a map
		all["create "+name] = m.run
	}
	return all
}

// plainCommands are the commands apart from the subcommands of config and the generators of create.
func plainCommands() map[string]action {
	return map[string]action{
		"annotate":                func(k *kubectl, args []string) error { return k.tag(args, "annotation") },
		"api-resources":           runAPIResources,
		"api-versions":            runAPIVersions,
		"apply":                   runApply,
		"apply edit-last-applied": runEditLastApplied,
		"apply set-last-applied":  runSetLastApplied,
		"apply view-last-applied": runViewLastApplied,
		"attach":                  runAttach,
		"auth":                    needsSubcommand,
		"auth can-i":              runCanI,
		"auth whoami":             runWhoAmI,
		"autoscale":               runAutoscale,
		"certificate":             needsSubcommand,
		"certificate approve":     approve,
		"certificate deny":        deny,
		"cluster-info":            runClusterInfo,
		"cluster-info dump":       runDump,
		"config":                  needsSubcommand,
		"cordon":                  func(k *kubectl, args []string) error { return k.runCordon("cordon", args) },
		"cp":                      runCp,
		"create":                  runCreate,
		"create secret":           needsSubcommand,
		"create service":          needsSubcommand,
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
		"label":                   func(k *kubectl, args []string) error { return k.tag(args, "label") },
		"logs":                    runLogs,
		"patch":                   runPatch,
		"port-forward":            runPortForward,
		"proxy":                   runProxy,
		"replace":                 runReplace,
		"rollout":                 runRollout,
		"run":                     runRun,
		"scale":                   runScale,
		"set":                     needsSubcommand,
		"set env":                 setting((*setter).env),
		"set image":               setting((*setter).image),
		"set resources":           setting((*setter).resources),
		"set selector":            setting((*setter).selector),
		"set serviceaccount":      setting((*setter).serviceAccount),
		"set subject":             setting((*setter).subject),
		"taint":                   runTaint,
		"top":                     runTop,
		"uncordon":                func(k *kubectl, args []string) error { return k.runCordon("uncordon", args) },
		"version":                 runVersion,
		"wait":                    runWait,
	}
}

// Verbs returns the names of all verbs that there are, in the alphabet's order.
func Verbs() []string {
	names := slices.Sorted(maps.Keys(commands()))
	return slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, " ") })
}

// actionOf returns what a command does, and the words of its name that it takes as arguments; nil: ksim has it not.
func actionOf(command *usage.Command) (run action, words []string) {
	all, name := commands(), strings.Fields(command.Path)[1:]
	for i := len(name); i > 0; i-- {
		if run := all[strings.Join(name[:i], " ")]; run != nil {
			return run, name[i:]
		}
	}
	return nil, nil
}

// asksNobody reports whether a command wants no server, and no valid kubeconfig.
func asksNobody(verb string) bool {
	return strings.HasPrefix(verb+" ", "config ")
}

// unmodelledFlags are the flags of kubectl's commands that ksim has not.
var unmodelledFlags = map[string]string{
	"api-resources":           "show-managed-fields",
	"apply":                   "subresource",
	"apply edit-last-applied": "record validate windows-line-endings",
	"config set-credentials": "auth-provider auth-provider-arg exec-api-version exec-arg exec-command exec-env " +
		"exec-interactive-mode exec-provide-cluster-info",
	"config view":                   "merge",
	"create":                        "windows-line-endings",
	"create secret docker-registry": "from-file",
	"cp":                            "retries",
	"debug":                         "custom filename",
	"delete":                        "interactive raw",
	"edit":                          "output-patch save-config subresource validate windows-line-endings",
	"logs":                          "insecure-skip-tls-verify-backend",
	"proxy": "accept-hosts accept-paths api-prefix append-server-path disable-filter keepalive reject-methods " +
		"reject-paths unix-socket www www-prefix",
	"replace": "raw",
	"run": "cascade detach-keys filename force grace-period kustomize pod-running-timeout " +
		"recursive timeout wait",
}
