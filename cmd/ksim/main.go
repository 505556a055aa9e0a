// Command ksim simulates Kubernetes clusters under failure.
package main

import (
	"compress/gzip"
	"embed"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"ksim/internal/host/fence"
	"ksim/internal/host/files"
	_ "ksim/internal/host/memory/tuned" // tunes the garbage collector
	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/grading"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/site"
	"ksim/internal/ui/studies"
	"ksim/sim/api/validation"
	"ksim/sim/shell"
	"ksim/sim/userland/program"
)

func main() {
	fence.Enter()
	os.Exit(Main(os.Args[1:], cli.SystemStreams()))
}

// Main runs one command line and returns the exit status.
func Main(args []string, s *cli.Streams) (status int) {
	defer func() {
		if r := recover(); r != nil {
			s.Note("ksim failed: %v\n%s", r, debug.Stack())
			status = cli.ExitInternal
		}
	}()
	s.Keys = &cli.Keys{}
	s.Keys.Watch(func() {
		s.Note("interrupted")
		os.Exit(cli.ExitInterrupted)
	})
	root := newRootCmd(s)
	root.SetArgs(args)
	err := root.Execute()
	if s.Stdout != nil && s.Stdout.Lost != nil {
		s.Note("ksim: the output is not complete: %s", files.Reason(s.Stdout.Lost))
		return cli.ExitInternal
	}
	if err != nil && err.Error() != "" {
		s.Note("%v", err)
	}
	return cli.StatusOf(err)
}

func newRootCmd(s *cli.Streams) *cobra.Command {
	root := &cobra.Command{
		Use:           "ksim",
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       session.Version(),
	}
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.Err)
	root.AddGroup(&cobra.Group{ID: "learn", Title: "Learn:"}, &cobra.Group{ID: "run", Title: "Run scenarios:"},
		&cobra.Group{ID: "write", Title: "Write scenarios:"})
	in := func(group string, commands ...*cobra.Command) {
		for _, c := range commands {
			c.GroupID = group
			root.AddCommand(c)
		}
	}
	command := func(use string, what cli.Doer) *cobra.Command { return newCommand(s, use, what) }
	topology := command("topology", nil)
	cli.Group(topology)
	topology.AddCommand(command("topology-list", &topologyList{}), command("topology-show [topology]...", &topologyShow{}),
		command("topology-compare <topology>...", studies.NewTopologies()))
	in("learn", command("list [term]...", &listOptions{}), command("learn [scenario]", &learnOptions{}),
		command("drill <scenario>", &drillOptions{}),
		command("grade <scenario> <file|folder>...", &grading.Request{Seeds: 1}))
	in("run", command("run <scenario>...", &studies.Run{Runs: 1}), command("shell [scenario]", &shellOptions{}),
		command("play [scenario]", &playOptions{Size: screenSize}), command("why <scenario> <object>", &whyOptions{}),
		topology, command("whatif", &studies.Whatif{For: studies.LookFor}), command("sweep <scenario>", &studies.Sweep{}),
		command("merge <file>...", &mergeOptions{}),
		command("verify <expected> [file]...", &studies.Verify{}))
	in("run", command("serve [scenario]", &serveOptions{clientOptions: clientOptions{Speed: 1}}),
		command("test [scenario] -- [command]...", &testOptions{clientOptions{Speed: 1}}))
	in("write", command("new <name>", &newOptions{}), command("show <scenario>", &showOptions{}),
		command("lint <scenario>...", &lintOptions{}), command("check <scenario>...", &studies.Check{Seeds: 5}),
		command("shrink <scenario>", &studies.Shrink{}), command("schema", cli.Func(schema)),
		command("seal <scenario>", cli.Func(seal)),
		command("site [folder] [scenario|folder]...", &site.Site{Engine: true}))
	worker := cli.Command(s, grading.Worker, cli.Func(grading.Work))
	worker.Hidden = true
	root.AddCommand(command("version", &versionOptions{}), worker)
	root.PersistentPreRunE = func(c *cobra.Command, args []string) error { return fenced(s, c, args) }
	explain(root, "commands/ksim.txt")
	root.AddCommand(newTopics()...)
	strictHelp(root)
	return root
}

// strictHelp makes cobra's own commands refuse what they do not know: they would show their help and succeed.
func strictHelp(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	help, _, _ := root.Find([]string{"help"}) // it is there, and so is the other
	help.Args = func(_ *cobra.Command, args []string) error {
		if _, _, err := root.Find(args); err != nil {
			return fmt.Errorf("no help topic %q; see ksim --help", strings.Join(args, " "))
		}
		return nil
	}
	completion, _, _ := root.Find([]string{"completion"})
	cli.Group(completion)
}

// pages are the help texts. commands/topology-list.txt is for `ksim topology list --help`, topics/limits.txt for
// `ksim help limits`. Their first line is the title; examples follow a line "Examples:".
//
//go:embed commands/*.txt topics/*.txt
var pages embed.FS // never written to

// newCommand makes a command with its help text and its flags. A name as topology-list is that of ksim topology list.
func newCommand(s *cli.Streams, use string, what cli.Doer) *cobra.Command {
	name, _, _ := strings.Cut(use, " ")
	c := cli.Command(s, use[strings.LastIndexByte(name, '-')+1:], what)
	cli.Flags(c, what, explain(c, "commands/"+name+".txt"))
	return c
}

// explain gives a command its help text, and returns the part about its flags.
func explain(c *cobra.Command, file string) (flags string) {
	text, err := pages.ReadFile(file)
	if err != nil {
		panic(err) // a command without help: a mistake in this program
	}
	says := strings.TrimSpace(string(text))
	if strings.Contains(says, "{") {
		says = values().Replace(says)
	}
	c.Short, c.Long, _ = strings.Cut(says, "\n\n")
	c.Long, flags, _ = strings.Cut(c.Long, "\n\nFlags:\n")
	c.Long, c.Example, _ = strings.Cut(c.Long, "\n\nExamples:\n")
	return flags
}

// values are what help texts have in braces.
var values = sync.OnceValue(func() *strings.Replacer {
	size := func(bytes int64) string { return fmt.Sprintf("%d MiB", bytes>>20) }
	child := func(l fence.Limits) string {
		return scenario.Duration(l.Time) + " of processor time, " + size(l.Memory) + " of memory"
	}
	shards, _ := pages.ReadFile("commands/shards.txt") // it is embedded
	return strings.NewReplacer("{faults}", shell.FaultList(), "{text}", size(source.MaxBytes),
		"{grown}", size(source.MaxGrown), "{values}", fmt.Sprint(source.MaxValues), "{depth}", fmt.Sprint(source.MaxLevels),
		"{file}", size(files.Most), "{folder}", size(files.MostInAll), "{ratio}", fmt.Sprint(files.Ratio),
		"{snapshot}", size(files.MostOfSnapshot),
		"{days}", fmt.Sprint(scenario.MaxLength.Hours()/24), "{requests}", fmt.Sprint(scenario.MaxRequests),
		"{pods}", fmt.Sprint(validation.MaxPods),
		"{commands}", strings.Join(program.Limits(), "\n"+strings.Repeat(" ", 37)), "{command list}", shell.CommandList(),
		"{session}", child(fence.Limits{Time: grading.SessionTime, Memory: grading.SessionMemory}),
		"{command}", child(commandLimits()),
		"{themes}", strings.Join(scenario.Themes(), ", "), "{levels}", strings.Join(scenario.Levels(), ", "),
		"{shards}", string(shards),
		"{seed}", "random seed (default: the scenario's)",
		"{set}", "change a setting, as `name=value` (see ksim help settings); may be repeated",
		"{expect}", "judge the expectations of a built-in scenario even if --set changes it")
})

// newTopics makes the help pages that are about no command.
func newTopics() (all []*cobra.Command) {
	files, _ := pages.ReadDir("topics") // it is embedded
	for _, file := range files {
		topic := &cobra.Command{Use: strings.TrimSuffix(file.Name(), ".txt")}
		explain(topic, "topics/"+file.Name())
		all = append(all, topic)
	}
	return all
}

type versionOptions struct{ Licenses bool }

// licenses has the notices of everything that ksim contains, compressed: each text once, under the names of all modules
// that it belongs to. TestLicensesAreComplete checks it, and writes it with -update.
//
//go:embed licenses.txt.gz
var licenses string

// Do prints the version, or the license texts, copyright lines and notices of Go and of each module that is linked in.
func (o *versionOptions) Do(s *cli.Streams, _ []string) error {
	if !o.Licenses {
		fmt.Fprintf(s.Out, "ksim %s, %s %s/%s\n", session.Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
		return nil
	}
	text, err := gzip.NewReader(strings.NewReader(licenses))
	if err != nil {
		return err
	}
	_, err = io.Copy(s.Out, text)
	return err
}

// commandLimits are what a command may use that reads files: so much memory, more for each processor, and at most three
// quarters of what is installed.
func commandLimits() fence.Limits {
	memory := int64(1<<30 + runtime.GOMAXPROCS(0)*512<<20)
	if installed := fence.Installed(); installed > 0 {
		memory = min(memory, installed/4*3)
	}
	return fence.Limits{Memory: memory, Time: 10 * time.Minute}
}

// fenced runs a command in a child process within limits if it reads files, which strangers may have written. Built-in
// scenarios need none, grade has processes of its own, and a person at a prompt can end what takes too long.
func fenced(s *cli.Streams, c *cobra.Command, args []string) error {
	unfenced := []string{grading.Worker, "grade", "play", "serve", "test"}
	if s.Stdout == nil || fence.Inside() || slices.Contains(unfenced, c.Name()) {
		return nil
	}
	files := filesOf(s, c, args)
	if len(files) == 0 {
		return nil
	}
	limits := commandLimits()
	if long(c) {
		limits.Time = 0
	}
	child, err := fence.Start(os.Args[1:], limits, fence.Share)
	if err != nil { // where there are no child processes, the command runs without limits
		return nil
	}
	err = child.Wait()
	var over *fence.OverError
	if errors.As(err, &over) {
		return fmt.Errorf("%s: ended, because %v. If the file is not to blame, see ksim help limits",
			strings.Join(files, ", "), over)
	}
	if err != nil {
		return cli.InternalError(err)
	}
	return cli.ExitStatus(child.Status())
}

// filesOf returns the files that a command line names, and standard input if it is a script.
func filesOf(s *cli.Streams, c *cobra.Command, args []string) (files []string) {
	if slices.Contains([]string{"shell", "drill", "learn"}, c.Name()) && !c.Flags().Changed("session") {
		if s.InTerm {
			return nil
		}
		files = append(files, cli.StandardInput)
	}
	words := slices.Clone(args)
	for _, flag := range cli.Given(c) {
		_, value, _ := strings.Cut(flag, "=")
		words = append(words, value)
	}
	for _, word := range words {
		file := cli.ScenarioIn(word)
		if _, err := os.Stat(file); err == nil && cli.IsFile(file) {
			files = append(files, file)
		}
	}
	return files
}

// long reports whether a command is meant to take long: it repeats runs until somebody has seen enough.
func long(c *cobra.Command) bool {
	given := func(flag string) bool { return c.Flags().Changed(flag) }
	is := func(name string) bool { return slices.Contains(strings.Fields(c.CommandPath()), name) }
	return slices.ContainsFunc([]string{"runs", "seeds", "budget", "experiment"}, given) ||
		slices.ContainsFunc([]string{"sweep", "merge", "shrink", "topology", "whatif"}, is)
}
