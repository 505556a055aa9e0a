package hostctl

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/node/containerd"
	"ksim/sim/shell/admin"
)

// Models crictl (cri-tools v1.36, cmd/crictl) against the container runtime of its machine. Leaves out: attach,
// port-forward, stats, create, run, output formats other than tables and IDs, and most fields in the JSON of inspect and info.

// crictlRun is the state of one crictl invocation.
type crictlRun struct {
	*programCall
	runtime *containerd.Runtime
	flags   *pflag.FlagSet
}

func crictl(c *programCall) int {
	k := &crictlRun{programCall: c, runtime: admin.ClusterOf(c.Env).Containerd(c.Env.Machine.Name),
		flags: pflag.NewFlagSet("crictl", pflag.ContinueOnError)}
	args := c.Args[1:]
	endpoint, _ := c.Env.Getenv("CONTAINER_RUNTIME_ENDPOINT")
	for len(args) > 1 && (args[0] == "-r" || args[0] == "--runtime-endpoint" || strings.HasPrefix(args[0], "--runtime-")) {
		var isJoined bool
		_, endpoint, isJoined = strings.Cut(args[0], "=")
		args = args[1:]
		if !isJoined {
			endpoint, args = args[0], args[1:]
		}
	}
	if endpoint != "" && !config.IsContainerdSocket(endpoint) {
		return c.Failf(1, "FATA[0000] validate service connection: validate CRI v1 runtime API for endpoint %q: rpc error: code = "+
			"Unavailable desc = connection error: dial unix %s: connect: no such file or directory", endpoint,
			strings.TrimPrefix(endpoint, "unix://"))
	}
	if len(args) == 0 {
		return c.Failf(0, "crictl - client for CRI; verbs: ps, pods, logs, inspect, stop, rm, images")
	}
	if k.runtime == nil {
		return c.Failf(1, "bash: crictl: command not found")
	}
	verb := args[0]
	command, isModelled := crictlVerbs[verb]
	if !isModelled && !strings.HasPrefix(verb, "-") && !slices.Contains(strings.Fields(unmodeledCrictlVerbs), verb) {
		return c.Failf(3, "No help topic for '%s'", verb)
	}
	if up, _ := k.runtime.Up(); !up {
		return c.Failf(1, "FATA[0000] validate service connection: validate CRI v1 runtime API for endpoint "+
			"\"unix:///run/containerd/containerd.sock\": %v", k.runtime.UnavailableError())
	}
	if !isModelled {
		return c.Refusef(1, "crictl: the verb %s is not modelled by ksim; there are ps, pods, logs, inspect, exec, stop, rm, "+
			"stopp, rmp, images, info, version", verb)
	}
	known := crictlFlags(verb)
	for _, name := range command.flags {
		k.flags.AddFlag(known.Lookup(name))
	}
	k.flags.SetInterspersed(verb != "exec") // arguments after the container ID belong to the executed command
	if err := k.flags.Parse(args[1:]); err != nil {
		return c.Refusef(1, "crictl: %v (or not modelled by ksim)", err)
	}
	if !command.takesArguments && k.flags.NArg() > 0 {
		return c.Refusef(1, "crictl: %s with the argument %q is not modelled by ksim", verb, k.flags.Arg(0))
	}
	format := "table"
	if verb == "inspect" || verb == "info" {
		format = "json"
	}
	if wanted := k.stringFlag("output"); wanted != "" && wanted != format {
		return c.Refusef(1, "crictl: %s --output %s is not modelled by ksim; there is only %s", verb, wanted, format)
	}
	return command.run(k)
}

// unmodeledCrictlVerbs are the verbs of the real crictl that ksim lacks, including aliases.
const unmodeledCrictlVerbs = `attach checkpoint completion config create event events h help image imagefsinfo img inspecti inspectp
	metricdescs metricsp port-forward pull rmi run runp runtime-config start stats statsp update update-runtime-config`

// crictlFlags returns the flags of all verbs. The letters f and t stand for different flags in different verbs.
func crictlFlags(verb string) *pflag.FlagSet {
	flags := pflag.NewFlagSet("crictl", pflag.ContinueOnError)
	flags.BoolP("all", "a", false, "")
	flags.BoolP("quiet", "q", false, "")
	flags.String("name", "", "")
	flags.String("namespace", "", "")
	flags.StringP("state", "s", "", "")
	flags.StringP("pod", "p", "", "")
	flags.BoolP("interactive", "i", false, "")
	flags.Int("tail", -1, "")
	flags.StringP("output", "o", "", "")
	if verb == "logs" {
		flags.BoolP("follow", "f", false, "")
	} else {
		flags.BoolP("force", "f", false, "")
	}
	if verb == "exec" {
		flags.BoolP("tty", "t", false, "")
		flags.Int64("timeout", 0, "")
	} else {
		flags.Int64P("timeout", "t", 0, "")
	}
	return flags
}

func (r *crictlRun) boolFlag(name string) bool {
	value, _ := r.flags.GetBool(name) // false if the verb has no such flag
	return value
}

func (r *crictlRun) stringFlag(name string) string {
	value, _ := r.flags.GetString(name) // empty if the verb has no such flag
	return value
}

func shortID(id string) string { return id[:min(13, len(id))] }

// matchesFilterFlag reports whether value matches the regular expression in the given flag. An invalid expression matches nothing
// (matchesRegex in cri-tools cmd/crictl/util.go).
func (r *crictlRun) matchesFilterFlag(flag, value string) bool {
	found, err := regexp.MatchString(r.stringFlag(flag), value)
	return err == nil && found
}

// imageID returns the ID of an image. Real IDs are content hashes; ksim hashes the name instead.
func imageID(name string) string {
	sum := sha256.Sum256([]byte(containerd.FullImageName(name)))
	return hex.EncodeToString(sum[:])
}

var containerStateNames = [...]string{containerd.ContainerCreated: "Created", containerd.ContainerRunning: "Running", containerd.ContainerExited: "Exited"}

// printTable prints a table as crictl does (cmd/crictl/display.go).
func (r *crictlRun) printTable(rows [][]string) int {
	w := tabwriter.NewWriter(r.Stdout, 20, 1, 3, ' ', 0)
	for _, row := range rows {
		fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	_ = w.Flush() // write errors on the shell's streams can be ignored
	return 0
}

func (r *crictlRun) ps() int {
	if !slices.Contains([]string{"", "created", "running", "exited", "unknown"}, strings.ToLower(r.stringFlag("state"))) {
		return r.Failf(1, "FATA[0000] --state should be one of created, running, exited or unknown")
	}
	rows := [][]string{{"CONTAINER", "IMAGE", "CREATED", "STATE", "NAME", "ATTEMPT", "POD ID", "POD", "NAMESPACE"}}
	list := r.runtime.AllContainers()
	slices.SortStableFunc(list, func(a, b *containerd.Container) int { return b.CreatedAt.Compare(a.CreatedAt) })
	for _, c := range list {
		state := containerStateNames[c.State]
		switch wanted := r.stringFlag("state"); {
		case !r.boolFlag("all") && wanted == "" && c.State != containerd.ContainerRunning,
			wanted != "" && !strings.EqualFold(wanted, state),
			!r.matchesFilterFlag("name", c.Name), !r.matchesFilterFlag("namespace", c.Namespace),
			!strings.HasPrefix(c.SandboxID, r.stringFlag("pod")):
			continue
		}
		if r.boolFlag("quiet") {
			r.Printf("%s\n", c.ID)
			continue
		}
		rows = append(rows, []string{shortID(c.ID), shortID(imageID(c.Image)), r.formatAge(c.CreatedAt), state, c.Name,
			itoa(c.Attempt), shortID(c.SandboxID), c.Pod, c.Namespace})
	}
	if r.boolFlag("quiet") {
		return 0
	}
	return r.printTable(rows)
}

func (r *crictlRun) pods() int {
	if !slices.Contains([]string{"", "ready", "notready"}, strings.ToLower(r.stringFlag("state"))) {
		return r.Failf(1, "FATA[0000] --state should be ready or notready")
	}
	rows := [][]string{{"POD ID", "CREATED", "STATE", "NAME", "NAMESPACE", "ATTEMPT", "RUNTIME"}}
	list := r.runtime.Sandboxes()
	slices.SortStableFunc(list, func(a, b *containerd.Sandbox) int { return b.CreatedAt.Compare(a.CreatedAt) })
	for _, s := range list {
		state := "NotReady"
		if s.Ready {
			state = "Ready"
		}
		switch {
		case !r.matchesFilterFlag("name", s.Name), !r.matchesFilterFlag("namespace", s.Namespace),
			r.stringFlag("state") != "" && !strings.EqualFold(r.stringFlag("state"), state):
			continue
		}
		if r.boolFlag("quiet") {
			r.Printf("%s\n", s.ID)
			continue
		}
		rows = append(rows, []string{shortID(s.ID), r.formatAge(s.CreatedAt), state, s.Name, s.Namespace, itoa(s.Attempt),
			"(default)"})
	}
	if r.boolFlag("quiet") {
		return 0
	}
	return r.printTable(rows)
}

func (r *crictlRun) images() int {
	rows := [][]string{{"IMAGE", "TAG", "IMAGE ID"}}
	for _, image := range r.runtime.Images() {
		repository, tag, digest := containerd.SplitImage(image)
		if digest != "" {
			tag = "<none>"
		}
		rows = append(rows, []string{repository, tag, shortID(imageID(image))})
	}
	return r.printTable(rows)
}

// forEachContainer calls do for each container named by an ID prefix in the arguments, or for all containers with --all. what names
// the action in error messages.
func (r *crictlRun) forEachContainer(what string, do func(c *containerd.Container) error) int {
	notFound := func(id string) error {
		return fmt.Errorf("rpc error: code = NotFound desc = an error occurred when try to find container %q: not found", id)
	}
	return forEachID(r, what+" the container", r.runtime.AllContainers, containerID, notFound, do)
}

// forEachID calls do for each listed item whose ID starts with an argument, or with --all for every item. It returns the exit status.
func forEachID[T any](k *crictlRun, what string, list func() []T, idOf func(T) string, notFound func(string) error, do func(T) error) int {
	ids := k.flags.Args()
	if k.boolFlag("all") {
		ids = nil
		for _, item := range list() {
			ids = append(ids, idOf(item))
		}
	} else if len(ids) == 0 || slices.Contains(ids, "") {
		return k.Failf(1, "FATA[0000] ID cannot be empty")
	}
	status := 0
	for _, id := range ids {
		item, err := findByIDPrefix(list(), id, idOf)
		if errors.Is(err, errNoSuchID) {
			err = notFound(id)
		} else if err == nil {
			err = do(item)
		}
		if err != nil {
			status = k.Failf(1, "FATA[0000] %s %q: %v", what, id, err)
		}
	}
	return status
}

var errNoSuchID = errors.New("not found")

// findByIDPrefix returns the item whose ID starts with prefix. It returns errNoSuchID if there is none, and containerd's error if there
// are several (internal/truncindex, v2.1).
func findByIDPrefix[T any](items []T, prefix string, idOf func(T) string) (found T, err error) {
	matches := slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !strings.HasPrefix(idOf(item), prefix) })
	switch len(matches) {
	case 0:
		return found, errNoSuchID
	case 1:
		return matches[0], nil
	}
	return found, fmt.Errorf("rpc error: code = Unknown desc = Multiple IDs found with provided prefix: %s", prefix)
}

func containerID(c *containerd.Container) string { return c.ID }

func (r *crictlRun) stop() int {
	seconds, _ := r.flags.GetInt64("timeout") // cannot fail: the verb has this flag
	return r.forEachContainer("stopping", func(c *containerd.Container) error {
		err := r.runtime.StopContainer(r.Proc, c, time.Duration(seconds)*time.Second)
		if err == nil {
			r.Printf("%s\n", c.ID)
		}
		return err
	})
}

func (r *crictlRun) remove() int {
	return r.forEachContainer("removing", func(c *containerd.Container) error {
		if r.boolFlag("force") && c.State == containerd.ContainerRunning {
			if err := r.runtime.StopContainer(r.Proc, c, 0); err != nil {
				return err
			}
		}
		if c.State == containerd.ContainerRunning {
			return fmt.Errorf("container %q is running, please stop it first", c.ID)
		}
		err := r.runtime.RemoveContainer(r.Proc, c)
		if err == nil {
			r.Printf("%s\n", c.ID)
		}
		return err
	})
}

func (r *crictlRun) logs() int {
	tail, _ := r.flags.GetInt("tail") // cannot fail: the verb has this flag
	return r.forEachContainer("getting logs of", func(c *containerd.Container) error {
		c.ReportIfLogFileChanged()
		print := func(after time.Time, tail int) {
			lines := slices.Clone(c.LogLines())
			lines = slices.DeleteFunc(lines, func(l containerd.LogLine) bool { return !l.At.After(after) })
			if tail >= 0 {
				lines = lines[max(len(lines)-tail, 0):]
			}
			for _, l := range lines {
				r.Printf("%s\n", l.Text)
			}
		}
		print(time.Time{}, tail)
		for seen := r.Env.Machine.Clock().Now(); r.boolFlag("follow") && c.State == containerd.ContainerRunning; {
			r.Proc.Sleep(time.Second)
			now := r.Env.Machine.Clock().Now()
			print(seen, -1)
			seen = now
		}
		return nil
	})
}

// exec runs a command in a container. Unlike kubectl exec, it needs no API server.
func (r *crictlRun) exec() int {
	args := r.flags.Args()
	if len(args) < 2 {
		return r.Failf(1, "FATA[0000] execing command in container: non-empty container id and command are required")
	}
	container, err := findByIDPrefix(r.runtime.AllContainers(), args[0], containerID)
	if err != nil && !errors.Is(err, errNoSuchID) {
		return r.Failf(1, "FATA[0000] execing command in container: %v", err)
	}
	if err != nil || container.State != containerd.ContainerRunning {
		return r.Failf(1, "FATA[0000] execing command in container: rpc error: code = NotFound desc = an error occurred "+
			"when try to find container %q: not found", args[0])
	}
	if err := container.CheckExecutable(args[1]); err != nil {
		return r.Failf(1, "FATA[0000] execing command in container: Internal error occurred: error executing command in "+
			"container: failed to exec in container: OCI runtime exec failed: exec failed: unable to start container "+
			"process: %v", err)
	}
	if r.flags.Changed("timeout") {
		r.Env.Machine.ReportUnmodeled("crictl exec --timeout has no effect", "the real crictl may end the command after that time")
	}
	stdin := ""
	if r.boolFlag("interactive") && !r.Stdin.IsTerminal() {
		stdin = r.Stdin.ReadAllToForward(r.Proc)
	}
	e := container.Exec(r.Proc, args[1:], stdin, func() {})
	r.Printf("%s", e.Stdout)
	fmt.Fprint(r.Stderr, e.Stderr)
	if e.Status != 0 {
		return r.Failf(1, "FATA[0000] execing command in container: command terminated with exit code %d", e.Status)
	}
	return 0
}

func (r *crictlRun) version() int {
	r.Printf("Version:  0.1.0\nRuntimeName:  containerd\nRuntimeVersion:  v%s\nRuntimeApiVersion:  v1\n",
		containerd.Version)
	return 0
}

func (r *crictlRun) info() int {
	reason := ""
	message, _ := r.runtime.NetworkError()
	if message != "" {
		reason = "NetworkPluginNotReady"
	}
	r.Printf(`{
  "config": {
    "containerd": {
      "defaultRuntimeName": "runc",
      "runtimes": {
        "runc": {
          "options": {
            "SystemdCgroup": %t
          },
          "runtimeType": "io.containerd.runc.v2"
        }
      }
    }
  },
  "status": {
    "conditions": [
      {"type": "RuntimeReady", "status": true, "reason": "", "message": ""},
      {"type": "NetworkReady", "status": %t, "reason": %q, "message": %q}
    ]
  }
}
`, r.runtime.UsesSystemdCgroup(), message == "", reason, message)
	return 0
}

// runContainerdCommand implements the uses of containerd that do not start the daemon.
func runContainerdCommand(c *programCall) int {
	if admin.ClusterOf(c.Env).Containerd(c.Env.Machine.Name) == nil {
		return c.Failf(127, "bash: containerd: command not found")
	}
	switch words := strings.Join(c.Args[1:], " "); words {
	case "config default":
		c.Printf("%s", containerd.DefaultConfig)
	case "--version", "-v":
		c.Printf("containerd github.com/containerd/containerd/v2 v%s\n", containerd.Version)
	default:
		return c.Refusef(1, "containerd %s is not modelled by ksim; there are containerd config default and systemctl start containerd",
			words)
	}
	return 0
}

// forEachPod is like forEachContainer for pod sandboxes.
func (r *crictlRun) forEachPod(what string, do func(s *containerd.Sandbox) error) int {
	if r.flags.NArg() == 0 && !r.boolFlag("all") { // crictl prints its help, and succeeds
		return r.Failf(0, "USAGE: crictl stopp|rmp POD-ID [POD-ID...]")
	}
	notFound := func(string) error { return errors.New("not found") }
	return forEachID(r, what+" the pod sandbox", r.runtime.Sandboxes, func(s *containerd.Sandbox) string { return s.ID }, notFound, do)
}

// stopPods implements stopp. The kubelet then gives each pod a new sandbox and new containers.
func (r *crictlRun) stopPods() int { return r.forEachPod("stopping", r.stopSandbox) }

func (r *crictlRun) stopSandbox(s *containerd.Sandbox) error {
	if err := r.runtime.StopPodSandbox(r.Proc, s.ID); err != nil {
		return err
	}
	r.Printf("Stopped sandbox %s\n", s.ID)
	return nil
}

// removePods implements rmp. A running sandbox is only removed with --force.
func (r *crictlRun) removePods() int {
	return r.forEachPod("removing", func(s *containerd.Sandbox) error {
		if s.Ready && !r.boolFlag("force") {
			return fmt.Errorf("pod sandbox %q is running, please stop it first", s.ID)
		}
		if s.Ready {
			if err := r.stopSandbox(s); err != nil {
				return err
			}
		}
		if err := r.runtime.RemovePodSandbox(r.Proc, s.ID); err != nil {
			return err
		}
		r.Printf("Removed sandbox %s\n", s.ID)
		return nil
	})
}

func (r *crictlRun) inspect() int {
	type object = map[string]any
	return r.forEachContainer("getting the status of", func(c *containerd.Container) error {
		status := object{"id": c.ID, "metadata": object{"name": c.Name, "attempt": c.Attempt},
			"state":     "CONTAINER_" + strings.ToUpper(containerStateNames[c.State]),
			"createdAt": c.CreatedAt.UTC().Format(time.RFC3339Nano), "image": object{"image": c.Image},
			"imageRef": "sha256:" + imageID(c.Image), "exitCode": c.ExitCode, "reason": c.Reason,
			"labels": object{"io.kubernetes.container.name": c.Name, "io.kubernetes.pod.name": c.Pod,
				"io.kubernetes.pod.namespace": c.Namespace, "io.kubernetes.pod.uid": string(c.PodUID)}}
		mounts := []object{}
		for _, m := range c.Mounts {
			mounts = append(mounts, object{"containerPath": m.Path, "hostPath": m.HostPath, "readonly": m.ReadOnly})
		}
		status["mounts"], status["logPath"], status["message"] = mounts, c.LogPath(), c.Message
		if !c.StartedAt.IsZero() {
			status["startedAt"] = c.StartedAt.UTC().Format(time.RFC3339Nano)
		}
		if !c.FinishedAt.IsZero() {
			status["finishedAt"] = c.FinishedAt.UTC().Format(time.RFC3339Nano)
		}
		info := object{"sandboxID": c.SandboxID, "config": object{"command": c.Argv}}
		if p := c.Process(); p != nil && c.State == containerd.ContainerRunning {
			info["pid"] = p.PID
		}
		result := object{"status": status, "info": info}
		if r.boolFlag("quiet") {
			delete(result, "info")
		}
		text, err := json.MarshalIndent(result, "", "  ")
		r.Printf("%s\n", text)
		return err
	})
}

// formatAge formats the time elapsed since at, as crictl does (HumanDuration in docker/go-units).
func (r *crictlRun) formatAge(at time.Time) string {
	d := r.Env.Machine.Clock().Now().Sub(at)
	seconds := int(d / time.Second)
	minutes := int(d / time.Minute)
	hours := int((d + 30*time.Minute) / time.Hour)
	switch {
	case seconds < 1:
		return "Less than a second ago"
	case seconds == 1:
		return "1 second ago"
	case seconds < 60:
		return fmt.Sprintf("%d seconds ago", seconds)
	case minutes == 1:
		return "About a minute ago"
	case minutes < 60:
		return fmt.Sprintf("%d minutes ago", minutes)
	case hours == 1:
		return "About an hour ago"
	case hours < 48:
		return fmt.Sprintf("%d hours ago", hours)
	}
	return fmt.Sprintf("%d days ago", hours/24)
}

// crictlVerb describes a subcommand of crictl.
type crictlVerb struct {
	run            func(*crictlRun) int // returns the exit status
	flags          []string             // the names of its modelled flags; see crictlFlags
	takesArguments bool
}

// crictlVerbs holds the modelled subcommands by name.
var crictlVerbs = map[string]crictlVerb{
	"ps":      {run: (*crictlRun).ps, flags: []string{"all", "quiet", "name", "namespace", "state", "pod", "output"}},
	"pods":    {run: (*crictlRun).pods, flags: []string{"quiet", "name", "namespace", "state", "output"}},
	"images":  {run: (*crictlRun).images, flags: []string{"output"}},
	"info":    {run: (*crictlRun).info, flags: []string{"output", "quiet"}},
	"version": {run: (*crictlRun).version},
	"logs":    {run: (*crictlRun).logs, flags: []string{"follow", "tail"}, takesArguments: true},
	"inspect": {run: (*crictlRun).inspect, flags: []string{"output", "quiet"}, takesArguments: true},
	"exec":    {run: (*crictlRun).exec, flags: []string{"interactive", "tty", "timeout"}, takesArguments: true},
	"stop":    {run: (*crictlRun).stop, flags: []string{"all", "timeout"}, takesArguments: true},
	"rm":      {run: (*crictlRun).remove, flags: []string{"all", "force"}, takesArguments: true},
	"stopp":   {run: (*crictlRun).stopPods, takesArguments: true},
	"rmp":     {run: (*crictlRun).removePods, flags: []string{"all", "force"}, takesArguments: true},
}
