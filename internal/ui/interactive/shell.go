package interactive

import (
	"cmp"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/prompt"
)

// ShellOptions holds the options of `ksim shell`.
type ShellOptions struct {
	sessionOptions
	cli.StrictOption
	StartTime            *time.Duration // nil means the start of the scenario
	Transcript, SaveFile cli.OutputFile
}

// Do opens the prompt of a cluster, or runs a script there.
func (o *ShellOptions) Do(s *cli.Streams, args []string) error {
	o.MoreFiles = args[min(1, len(args)):]
	in, err := o.LoadOne(o.FirstArgOrDefault(args, "sandbox"))
	if err != nil {
		return err
	}
	if err := o.checkFiles(s, in); err != nil {
		return err
	}
	s.WarnAboutOmittedObjects(in.Scenario)
	s.WarnAboutScenario(in.Scenario)
	typed, err := o.readSession(s, "", in)
	if err != nil {
		return err
	}
	in.ParsedArg.NonInteractive = typed != nil
	in.ReplaceTime(s, "--at", o.StartTime)
	f, err := o.open(in, typed)
	if err != nil {
		return err
	}
	defer f.Close()
	defer saveOnPanic(s, f)
	if f.PromptClosed() {
		return fmt.Errorf("%s: the session has already ended at that time; want an earlier time, or a link without exit", in.Word)
	}
	p := &prompt.Prompt{Streams: s, Session: f}
	transcript := &transcriptWriter{}
	if o.Transcript.Path != "" {
		if transcript.file, err = os.Create(o.Transcript.Path); err != nil {
			return fmt.Errorf("--transcript: %v", err)
		}
		defer transcript.file.Close()
		p.Transcript = transcript
	}
	status := 0
	if typed == nil {
		journal := keepScenarioJournal(s, f, "shell", o.SaveFile.Path)
		defer journal.close()
		s.PrintNote("%s", story.DescribeCluster(in.Spec))
		s.PrintNote("The cluster is ready. Type help for what to try first; Ctrl-D exits.")
		if err := p.RunInteractive(); err != nil {
			journal.endedAbnormally = true
			return err
		}
	} else {
		if o.SaveFile.Path != "" || o.Transcript.Path != "" {
			signal.Ignore(syscall.SIGPIPE) // Finish the files even if a program such as head stops reading the output.
		}
		status = p.RunScript(typed.RecordedCommands())
	}
	p.PrintFinalNotices()
	saved, err := saveAtEnd(s, f, o.SaveFile.Path)
	if err != nil {
		return err
	}
	if partial := f.DescribePartialSave(); saved && (partial != "" || in.Copy != nil) { // With a dump, the replay also needs its files.
		s.PrintNote("saved%s; to replay it: %s", partial, f.ReplayCommand(o.SaveFile.Path))
	}
	if transcript.err != nil {
		return fmt.Errorf("--transcript: the file is incomplete: %v", transcript.err)
	}
	if status != cli.ExitOK {
		return cli.ExitStatus(status)
	}
	return o.CheckNotices(f.Notices())
}

// transcriptWriter writes the file of --transcript. It keeps the first error, and writes nothing after it.
type transcriptWriter struct {
	file *os.File
	err  error
}

func (w *transcriptWriter) Write(text []byte) (int, error) {
	if w.err == nil {
		_, w.err = w.file.Write(text)
	}
	return len(text), w.err
}

// checkFiles checks that the files of --save and --transcript can be written, and overwrite neither an input nor each other.
func (o *ShellOptions) checkFiles(s *cli.Streams, in cli.ScenarioInput) error {
	for _, file := range []cli.OutputFile{o.SaveFile, o.Transcript} {
		if err := file.CheckSafeToWrite([]cli.ScenarioInput{in}); err != nil {
			return err
		}
		if err := file.CheckStdin(s); err != nil {
			return err
		}
	}
	if err := cmp.Or(o.SaveFile.CheckReplacesNoYAML(scenario.IsSavedSession), o.Transcript.CheckReplacesNoYAML(nil)); err != nil {
		return err
	}
	if o.SaveFile.IsSameAs(o.Transcript) {
		return fmt.Errorf("--save and --transcript: both write %s", o.SaveFile.Path)
	}
	return nil
}
