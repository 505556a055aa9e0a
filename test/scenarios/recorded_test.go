package scenarios_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/diff"
	"github.com/stretchr/testify/require"

	"ksim/internal/knowndiff"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
)

// commandsToDiffFlag selects the commands for which to print the differences between the recorded real output and the
// simulated output:
//
//	go test ./test/scenarios -v -run RecordedCommands/kubectl -recorded 100-136
var commandsToDiffFlag = flag.String("recorded", "", "show how the commands of this range differ: 112, 100-136, all")

// shellRecording is a shell session recorded with the real programs. index.tsv lists the commands in order, some with a time
// of day, and a file next to it holds each command's output if that was kept. files/ holds the contents of the home
// directory.
type shellRecording struct {
	description          string // a human-readable description of the recording
	dir                  string // the recording's directory, or a single file that holds all of it
	homeFilesDir         string // the directory with the home directory's files; "" means files/ in dir
	cluster              string
	seed                 uint64
	setupScript          string                // a script that makes the simulated cluster match the recorded one
	delaysBeforeCommands map[int]time.Duration // extra delays before commands, by command number
	extraCommands        map[int]string        // unrecorded commands that must run first, by command number
	excludedCommands     *regexp.Regexp        // matches commands whose output cannot be the same on a full cluster
}

// recordedCommand is one command of a recording, with its output.
type recordedCommand struct {
	number        int
	at            time.Duration // the time since midnight; 0 if it was not recorded
	file, command string
	output        string // the normalized output and exit status; "" if the output was not kept
}

func kubectlRecording() shellRecording {
	return shellRecording{
		description: "kubectl v1.36 with a whole cluster",
		dir:         "testdata/recorded/kubectl",
		seed:        31, // with this seed, the bare pods land on the same nodes as in the recording
		cluster: "{topology: single, zones: [a, b, c], workers: [{name: worker-1, memory: 8Gi}, " +
			"{name: worker-2, memory: 8Gi}, {name: worker-3, memory: 8Gi}, {name: worker-4, memory: 8Gi}]}",
		// The recording used stub kubelets that emitted no Events of their own.
		setupScript: "kubectl delete events --all",
		// The recorded stub kubelets terminated pods immediately. These pauses allow for the time that a real kubelet
		// takes.
		delaysBeforeCommands: map[int]time.Duration{
			1: 4 * time.Minute, 10: time.Minute, 303: 2 * time.Second, 451: 15 * time.Second, 454: 4 * time.Second,
			458: 4 * time.Second, 463: 30 * time.Second, 477: 10 * time.Second, 480: 30 * time.Second,
		},
		extraCommands: map[int]string{
			211: "kubectl create configmap plain --from-literal=a=1",
			399: "kubectl delete pods -l app=legacy --wait=false; kubectl delete job one; kubectl delete cronjob cj; " +
				"kubectl delete hpa web; kubectl apply -f manifests.yaml; sleep 8",
			426: "kubectl uncordon worker-1",
			430: "kubectl uncordon worker-1",
			// In the recording, worker-3 had a pod of legacy and none of db.
			437: "kubectl uncordon -l kubernetes.io/os=linux; kubectl cordon worker-3; " +
				"kubectl delete pods -l app=db --field-selector spec.nodeName=worker-3; sleep 5; " +
				"kubectl cordon -l kubernetes.io/os=linux; kubectl uncordon worker-3; " +
				"kubectl delete $(kubectl get pods -l app=legacy -o name | head -1); sleep 5; " +
				"kubectl uncordon -l kubernetes.io/os=linux; " +
				"kubectl patch pdb web -p '{\"spec\":{\"minAvailable\":4}}'; sleep 1",
			// If a status update of the kubelet falls between this and the next drain, command 447 shows an extra Event.
			440: "sleep 1; kubectl uncordon worker-3",
			// The node stays uncordoned only briefly, so that its kubelet is unlikely to notice, as in the recording.
			443: "kubectl patch pdb web -p '{\"spec\":{\"minAvailable\":3}}'; sleep 1; kubectl uncordon worker-3",
			456: "kubectl apply -f manifests.yaml; sleep 8",
			// In the recording, the pod named in ev.json was no longer the first one.
			468: `kubectl delete deployment big; sleep 5; sed -i 's/"name":"[^"]*"/"name":"gone"/' ev.json`,
			474: "kubectl delete pdb web2",
			477: "sleep 10; kubectl delete events --all",
			492: "kubectl apply -f manifests.yaml; sleep 20",
		},
		// The recorded control plane ran outside the cluster, so kube-system was empty. Pod placement among equal nodes is
		// also arbitrary.
		excludedCommands: regexp.MustCompile(`-n kube-system$|get pods -A$|describe node cp-1|field-selector spec.nodeName=worker-1$`),
	}
}

// deadNodeRecording returns the recording of kubectl while worker-4 is down, after it returns, and when worker-3 is
// deleted.
func deadNodeRecording() shellRecording {
	r := kubectlRecording()
	r.description, r.dir = "kubectl v1.36 while a worker is dead", "testdata/recorded/kubectl-dead-node"
	r.seed = 74 // with this seed, pods with at most one feasible node are placed as in the recording
	r.setupScript = "kubectl apply -f manifests.yaml; sleep 45"
	// Compared with the recording, a dead node is detected a few seconds later and a machine takes longer to boot.
	r.delaysBeforeCommands = map[int]time.Duration{36: 10 * time.Second, 70: 40 * time.Second}
	r.extraCommands = map[int]string{
		5:  "fault crash worker-4",
		70: "fault start worker-4",
		76: "fault crash worker-3",
		79: "kubectl uncordon worker-4",
	}
	return r
}

// offlineKubectlRecording returns the recording of kubectl v1.33 without a server, which covers how it parses and validates
// flags and files.
func offlineKubectlRecording() shellRecording {
	r := kubectlRecording()
	r.description, r.dir = "kubectl v1.33 without a server", "testdata/recorded/kubectl-offline.txt"
	r.homeFilesDir = "testdata/recorded/kubectl-offline"
	r.cluster = "{topology: single, workers: 1}"
	// The recorded kubeconfig had a token and no certificates.
	r.setupScript = "sed -i '/-data: /d' ~/.kube/config; kubectl config set-credentials kubernetes-admin --token=abc"
	r.delaysBeforeCommands, r.extraCommands = nil, nil
	r.excludedCommands = regexp.MustCompile("^$")
	return r
}

// knownDifferences returns the path of the list of commands whose simulated output is known to differ.
func (r shellRecording) knownDifferences() string {
	return strings.TrimSuffix(r.dir, ".txt") + ".differences"
}

// simulationWarning matches the warnings that only ksim prints: that an object is only stored, or that a command is not
// simulated.
var simulationWarning = regexp.MustCompile(`(?m)^Warning: ksim (only stores|does not run) .*\n`)

// The simulated programs must produce the same stdout, stderr and exit status as the recorded real ones, apart from
// names, ages, addresses, IDs and sizes.
func TestRecordedCommandsPrintWhatTheRealOnesDid(t *testing.T) {
	for _, r := range []shellRecording{kubectlRecording(), deadNodeRecording(), offlineKubectlRecording()} {
		t.Run(filepath.Base(r.dir), func(t *testing.T) {
			var differ []string
			output := r.replay(t)
			for i, c := range r.read(t) {
				if c.output == "" || r.excludedCommands.MatchString(c.command) {
					continue
				}
				output[i] = simulationWarning.ReplaceAllString(output[i], "")
				if output[i] == c.output {
					continue
				}
				differ = append(differ, c.file+": "+c.command)
				if shouldShowCommandDiff(c.number) {
					t.Logf("%s\n%s", c.command, diff.Diff("recorded", []byte(c.output), "simulated", []byte(output[i])))
				}
			}
			knowndiff.Check(t, r.knownDifferences(), differ)
		})
	}
}

func shouldShowCommandDiff(n int) bool {
	if *commandsToDiffFlag == "all" {
		return true
	}
	from, to, isRange := strings.Cut(*commandsToDiffFlag, "-")
	first, err := strconv.Atoi(from)
	last, lastErr := strconv.Atoi(to)
	if !isRange || lastErr != nil {
		last = first
	}
	return err == nil && first <= n && n <= last
}

func (r shellRecording) read(t *testing.T) []recordedCommand {
	if strings.HasSuffix(r.dir, ".txt") {
		return readRecordedSession(t, r.dir)
	}
	index, err := os.ReadFile(filepath.Join(r.dir, "index.tsv"))
	require.NoError(t, err)
	var all []recordedCommand
	for i, line := range strings.Split(strings.TrimSpace(string(index)), "\n") {
		c := recordedCommand{number: i + 1}
		if clock, rest, _ := strings.Cut(line, "\t"); strings.Contains(clock, ":") {
			at, err := time.Parse(time.TimeOnly, clock)
			require.NoError(t, err)
			c.at, line = at.Sub(at.Truncate(24*time.Hour)), rest
		}
		columns := strings.SplitN(line, "\t", 4)
		c.file, c.command = columns[0], columns[3]
		if text, err := os.ReadFile(filepath.Join(r.dir, c.file)); err == nil {
			_, output, _ := strings.Cut(string(text), "\n")
			c.setOutput(output)
		}
		all = append(all, c)
	}
	return all
}

// readRecordedSession parses a single-file recording, in which each command starts with "$ " and is followed by its output.
func readRecordedSession(t *testing.T, file string) []recordedCommand {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	var all []recordedCommand
	for i, part := range strings.Split("\n"+string(text), "\n$ ")[1:] {
		command, output, _ := strings.Cut(part, "\n")
		c := recordedCommand{number: i + 1, file: fmt.Sprint(i + 1), command: command}
		c.setOutput(output)
		all = append(all, c)
	}
	return all
}

// setOutput parses the recorded stdout, stderr and exit status, and stores them in normalized form.
func (c *recordedCommand) setOutput(text string) {
	output, exit, _ := strings.Cut(text, "--- exit ")
	stdout, stderr, _ := strings.Cut(output, "--- stderr\n")
	c.output = normalizeCommandOutput(c.command, stdout, stderr, strings.TrimSpace(exit))
}

// replay runs the recorded commands on a simulated cluster, and returns the normalized output of each.
func (r shellRecording) replay(t *testing.T) []string {
	text := "ksim: 1\nname: recorded\nduration: 1h\ncluster: " + r.cluster +
		fmt.Sprintf("\nseed: %d", max(r.seed, 1))
	s, err := scenario.Parse(scenario.Source{Name: "recorded.yaml", Data: []byte(text)})
	require.NoError(t, err)
	run, err := runner.NewRun(s, runner.Options{OmitEvents: true})
	require.NoError(t, err)
	defer run.Kernel.Close()
	files, err := filepath.Glob(filepath.Join(cmp.Or(r.homeFilesDir, r.dir+"/files"), "*"))
	require.NoError(t, err)
	for _, file := range append(files, "testdata/recorded/kubectl/manifests.yaml") {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		disk := run.Cluster.Machine(spec.AdminMachineName).Disk()
		require.NoError(t, disk.WriteFileSync(shell.HomeDir+"/"+filepath.Base(file), text))
	}
	require.NoError(t, run.Prepare())
	readLine := &commandRunner{run: run, session: run.NewShellSession(spec.AdminMachineName)}
	_, err = readLine.runCommand(r.setupScript, 0)
	require.NoError(t, err)
	var output []string
	commands, start := r.read(t), run.Kernel.Now()
	for _, c := range commands {
		if before := r.extraCommands[c.number]; before != "" {
			_, err := readLine.runCommand(before, 0)
			require.NoError(t, err, before)
		}
		command := strings.ReplaceAll(c.command, "127.0.0.1:27143", "cp-1:6443")
		pause := cmp.Or(r.delaysBeforeCommands[c.number], 200*time.Millisecond)
		if c.at > 0 { // run the command at its recorded time, shifted by all pauses so far
			start = start.Add(r.delaysBeforeCommands[c.number])
			pause = max(start.Add(c.at-commands[0].at).Sub(run.Kernel.Now()), 0)
		}
		result, err := readLine.runCommand(command, pause)
		require.NoError(t, err, c.command)
		output = append(output, normalizeCommandOutput(c.command, result.Stdout, stripAdviceLines(result.Stderr), strconv.Itoa(result.ExitStatus)))
	}
	return output
}

// commandRunner runs commands in a shell, one after another.
type commandRunner struct {
	run     *runner.ScenarioRun
	session *shell.Session
}

// runCommand waits for pause, runs a command and returns its result. A command that is still running after a minute is
// abandoned, and a new shell is opened.
func (r *commandRunner) runCommand(command string, pause time.Duration) (shell.Result, error) {
	kernel := r.run.Kernel
	if err := kernel.RunUntil(kernel.Now().Add(pause)); err != nil {
		return shell.Result{}, err
	}
	var result *shell.Result
	kernel.RunExternalAction(func() {
		r.session.Run(command).Then(r.run.Kernel.Root(), func(done shell.Result, _ error) { result = &done })
	})
	for deadline := kernel.Now().Add(time.Minute); result == nil; {
		if _, err := kernel.Step(); err != nil {
			return shell.Result{}, err
		}
		if kernel.Now() > deadline {
			r.session = r.run.NewShellSession(spec.AdminMachineName)
			return shell.Result{ExitStatus: -1, Stderr: "had not ended after a minute\n"}, nil
		}
	}
	return *result, nil
}

// outputNormalizations replace the parts of an output that differ between clusters. They are applied in order.
var outputNormalizations = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{9} \+0000`), "TIME"},
	{regexp.MustCompile(`\b(LIVE|MERGED)-\d+`), "$1-N"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z|\w{3}, \d\d \w{3} \d{4} [\d:]+ \+0000`), "TIME"},
	{regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}|\b[0-9a-f]{32}\b`), "UID"},
	{regexp.MustCompile(`\b\d+\.\d+\.\d+\.\d+\b`), "ADDRESS"},
	{regexp.MustCompile(`\b(ADDRESS|cp-1):(27[13]43|6443)\b`), "SERVER"},
	{regexp.MustCompile(`(IPv4  +|targetPort: )(27[13]43|6443)\b`), "${1}PORT"},
	{regexp.MustCompile(`((containerID|imageID|Container ID|Image ID)"?: +)\S+`), "${1}ID"},
	{regexp.MustCompile(`\.[0-9a-f]{16}\b`), ".ID"},
	{regexp.MustCompile(`([EW])\d{4} [\d:.]+ +\d+ `), "${1}TIME PID "},
	{regexp.MustCompile(`\n\\ no newline at end`), ""},
	// The recorded stub kubelets left the PodScheduled condition first, where the scheduler put it. The real kubelet
	// writes it last.
	{regexp.MustCompile(`(?m)^  PodScheduled  +True \n| *- lastProbeTime: null\n.*\n( *observedGeneration: \d+\n)?` +
		` *status: "True"\n *type: PodScheduled\n`), ""},
	{regexp.MustCompile(`(?m)^ *\{\n *"lastProbeTime": null,\n.*\n( *"observedGeneration": \d+,\n)?` +
		` *"status": "True",\n *"type": "PodScheduled"\n *\},?\n`), ""},
	{regexp.MustCompile(`(?m)^( *\}),(\n *\],\n *"containerStatuses)`), "$1$2"},
	{regexp.MustCompile(`(ephemeral-storage"?: +)\S+`), "${1}SIZE"},
	{regexp.MustCompile(`([zZ]one[=:] *)[abc]\b`), "${1}Z"},
	{regexp.MustCompile(`(esourceVersion"?: )"\d+"`), `${1}"N"`},
	{regexp.MustCompile(`(-[bcdfghjklmnpqrstvwxz2456789]{8,10})?-[bcdfghjklmnpqrstvwxz2456789]{5}\b`), "-X"},
	{regexp.MustCompile(`-[bcdfghjklmnpqrstvwxz2456789]{8,10}\b`), "-HASH"},
	{regexp.MustCompile(`=[bcdfghjklmnpqrstvwxz2456789]{8,10}\b`), "=HASH"},
	{regexp.MustCompile(`\b\d+(y|d|h|m|s|ms)(\d+[dhms])?\b`), "AGE"},
	{regexp.MustCompile(`worker-[1-4]`), "worker-N"},
	{regexp.MustCompile(`\b(vm|cp-1)(_UID)|(default-scheduler-)(vm|cp-1)\b`), "$2$3"},
	{regexp.MustCompile(`[ \t]+\n`), "\n"},
	{regexp.MustCompile(`(\S) {2,}`), "$1  "},
	{regexp.MustCompile(`-{4,}`), "----"},
	// The recorded cluster had an external control plane and nothing in kube-system.
	{regexp.MustCompile(`(?m)^ *kube-system .*\n`), ""},
	// A node's resource requests also depend on the scheduler's arbitrary choices.
	{regexp.MustCompile(`(?m)^  (default|shop)  .*%\).*AGE\n|^  (cpu|memory)  .*%\)\n`), ""},
	{regexp.MustCompile(`\(\d+ in total\)`), "(N in total)"},
}

// sortDelimitedText sorts the parts of a text that separator delimits. If separator is a space, it sorts the words within each
// line.
func sortDelimitedText(text, separator string) string {
	if separator == " " {
		lines := strings.Split(text, "\n")
		for i, line := range lines {
			words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" ,;:[]", r) })
			slices.Sort(words)
			lines[i] = strings.Join(words, " ")
		}
		return strings.Join(lines, "\n")
	}
	lines := strings.SplitAfter(text, separator)
	slices.Sort(lines)
	return strings.Join(lines, "")
}

var generatedPodName = regexp.MustCompile(`^(\S+  )?\S+-X `)

// sortPodRowsPerWorkload sorts the table rows of each workload's pods, whose names, and therefore order, are random.
func sortPodRowsPerWorkload(table string) string {
	lines := strings.SplitAfter(table, "\n")
	for from := 0; from < len(lines); {
		to, workload := from+1, generatedPodName.FindString(lines[from])
		for workload != "" && to < len(lines) && generatedPodName.FindString(lines[to]) == workload {
			to++
		}
		slices.Sort(lines[from:to])
		from = to
	}
	return strings.Join(lines, "")
}

// normalizeCommandOutput makes a command's output comparable with its output on another cluster.
func normalizeCommandOutput(command, stdout, stderr, exit string) string {
	if stdout != "" && !strings.HasSuffix(stdout, "\n") {
		stdout += "\n"
	}
	const item = "- apiVersion:"
	if parts := strings.Split(stdout, "\n"+item); len(parts) > 1 {
		parts = slices.DeleteFunc(parts, func(part string) bool {
			return strings.Contains(part, "\n    namespace: kube-system\n") && !strings.Contains(part, "\nkind: List")
		})
		stdout = strings.Join(parts, "\n"+item)
	}
	for _, d := range outputNormalizations {
		stdout, stderr = d.pattern.ReplaceAllString(stdout, d.replacement), d.pattern.ReplaceAllString(stderr, d.replacement)
	}
	if strings.Contains(command, "events") { // Events within the same second can appear in any order
		stdout = sortDelimitedText(stdout, "\n")
	}
	if strings.Contains(command, "kubectl drain") { // drain's output order depends on goroutines and map iteration
		stdout, stderr = sortDelimitedText(stdout, "\n"), sortDelimitedText(sortDelimitedText(stderr, " "), "\n")
	}
	if strings.Contains(command, " get ") && !strings.Contains(command, "--sort-by") {
		stdout = sortPodRowsPerWorkload(stdout)
	}
	return stdout + "--- stderr\n" + stderr + "--- exit " + exit + "\n"
}
