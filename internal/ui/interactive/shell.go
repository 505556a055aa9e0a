package interactive

import (
	"fmt"
	"os"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/report/story"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/prompt"
)

// Shell holds the options of `ksim shell`.
type Shell struct {
	sessionOptions
	At               *time.Duration // nil means the start of the scenario
	Transcript, Save cli.OutputFile
}

// Do opens the prompt of a cluster, or runs a script there.
func (o *Shell) Do(s *cli.Streams, args []string) error {
	in, err := o.LoadOne(scenarioOr(args, "sandbox"))
	if err != nil {
		return err
	}
	if err := o.Save.Check([]cli.Input{in}); err != nil {
		return err
	}
	if err := o.Transcript.Check([]cli.Input{in}); err != nil {
		return err
	}
	s.WarnAboutOmitted(in.Scenario)
	s.WarnAboutSettings(in.Scenario)
	typed, err := o.readSession(s, "", in)
	if err != nil {
		return err
	}
	in.Moment.NonInteractive = typed != nil
	in.Moment.At = ptr.Deref(o.At, in.Moment.At)
	f, err := o.open(in, typed)
	if err != nil {
		return err
	}
	defer f.Close()
	p := &prompt.Prompt{Streams: s, Session: f}
	if o.Transcript.Path != "" {
		file, err := os.Create(o.Transcript.Path)
		if err != nil {
			return fmt.Errorf("--transcript: %v", err)
		}
		defer file.Close()
		p.Transcript = file
	}
	status := 0
	if typed == nil {
		s.Note("%s", story.DescribeCluster(in.Spec))
		s.Note("The cluster is ready. Type help for what to try first; Ctrl-D leaves.")
		if err := p.RunInteractive(); err != nil {
			return err
		}
	} else {
		status = p.RunScript(typed.Lines())
	}
	if o.Save.Path != "" {
		err := f.SaveOver(o.Save.Path)
		if err != nil {
			return fmt.Errorf("--save: %v", err)
		}
		if in.Dump != nil { // the replay command also needs the cluster dump's files
			s.Note("saved; to replay it: %s", f.ReplayCommand(o.Save.Path))
		}
	}
	if status != cli.ExitOK {
		return cli.ExitStatus(status)
	}
	return nil
}
