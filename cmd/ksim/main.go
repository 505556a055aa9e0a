// Command ksim simulates Kubernetes clusters under failure.
package main

import (
	"compress/gzip"
	"embed"
	_ "embed"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"ksim/internal/host/fence"
	"ksim/internal/host/files"
	_ "ksim/internal/host/memory/tuned" // tunes the garbage collector
	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/grading"
	"ksim/internal/ui/authoring"
	"ksim/internal/ui/catalog"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/course"
	"ksim/internal/ui/interactive"
	"ksim/internal/ui/limits"
	"ksim/internal/ui/site"
	"ksim/internal/ui/studies"
	"ksim/sim/api/validation"
	"ksim/sim/shell"
	"ksim/sim/userland/program"
)

// Kubernetes' libraries would log some malformed objects of clients to the terminal, and so into the cockpit.
func init() { utilruntime.ErrorHandlers = nil }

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
	topology.AddCommand(command("topology-list", &catalog.TopologyList{}), command("topology-show [topology]...", &catalog.TopologyShow{}),
		command("topology-compare <topology>...", studies.NewTopologies()))
	in("learn", command("list [term]...", &catalog.List{}), command("learn [scenario]", &course.Learn{}),
		command("drill <scenario>", &interactive.Drill{}),
		command("grade <scenario> <file|folder>...", &grading.Request{Seeds: 1}))
	in("run", command("run <scenario>...", &studies.Run{Runs: 1}), command("shell [scenario]", &interactive.Shell{}),
		command("play [scenario]", &interactive.Play{Size: interactive.DefaultScreenSize}), command("why <scenario> <object>", &studies.Why{}),
		topology, command("whatif", &studies.Whatif{For: studies.LookFor}), command("sweep <scenario>", &studies.Sweep{}),
		command("merge <file>...", &mergeOptions{}),
		command("verify <expected> [file]...", &studies.Verify{}))
	serve, test := &interactive.Serve{}, &interactive.Test{}
	serve.Speed, test.Speed = 1, 1
	in("run", command("serve [scenario]", serve),
		command("test [scenario] -- [command]...", test))
	in("write", command("new <name>", &authoring.New{}), command("show <scenario>", &authoring.Show{}),
		command("lint <scenario>...", &authoring.Lint{}), command("check <scenario>...", &studies.Check{Seeds: 5}),
		command("shrink <scenario>", &studies.Shrink{}), command("schema", cli.Func(schema)),
		command("seal <scenario>", cli.Func(authoring.Seal)),
		command("site [folder] [scenario|folder]...", &site.Site{Engine: true}))
	worker := cli.Command(s, grading.Worker, cli.Func(grading.Work))
	worker.Hidden = true
	root.AddCommand(command("version", &versionOptions{}), worker)
	root.PersistentPreRunE = func(c *cobra.Command, args []string) error { return limits.Enforce(s, c, args) }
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
		"{command}", child(limits.ForCommand()),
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

type mergeOptions struct{ Output string }

// Do tells what the shards of a command have found.
func (o *mergeOptions) Do(s *cli.Streams, files []string) error {
	return studies.Merge(newRootCmd(s), files, o.Output)
}

func schema(s *cli.Streams, _ []string) error { return cli.WriteJSON(s.Out, scenario.Schema()) }
