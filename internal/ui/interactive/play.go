package interactive

import (
	"errors"
	"fmt"

	"github.com/gdamore/tcell/v2"

	"ksim/internal/live/serve"
	"ksim/internal/live/session"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
	"ksim/internal/ui/prompt"
)

// Play holds the options of `ksim play`.
type Play struct {
	sessionOptions
	Print  bool   // print one screen instead of using the terminal
	Size   string // size of the printed screen, as COLUMNSxLINES
	Listen bool   // open ports for real clients
	Dir    string // the folder for the clients' kubeconfig
}

// DefaultScreenSize is the default of Play.Size.
const DefaultScreenSize = "80x24"

// Do shows the cluster in the terminal UI, or prints one screen of it.
func (o *Play) Do(s *cli.Streams, args []string) error {
	o.Print = o.Print || o.Size != DefaultScreenSize || o.Output != "text" // --size and --output both imply --print.
	// A heuristic: a smaller screen has no room for the status line, and no terminal is larger.
	const minWidth, minHeight, maxWidth, maxHeight = 40, 10, 500, 200
	var width, height int
	_, err := fmt.Sscanf(o.Size, "%dx%d", &width, &height)
	if err != nil || width < minWidth || width > maxWidth || height < minHeight || height > maxHeight {
		return fmt.Errorf("--size: %q, want COLUMNSxLINES from %dx%d to %dx%d, such as 80x24",
			o.Size, minWidth, minHeight, maxWidth,
			maxHeight)
	}
	if !o.Print && (!s.InTerm || !s.OutTerm) {
		return errors.New("ksim play needs a terminal. Without one, --print prints a screen, and ksim shell runs a script.")
	}
	word := scenarioOr(args, "playground")
	if o.Listen || o.Dir != "" {
		return o.listen(s, word)
	}
	f, err := o.OpenMoment(word)
	if err != nil {
		return err
	}
	defer f.Close()
	s.WarnAboutOmitted(f.Scenario)
	s.WarnAboutSettings(f.Scenario)
	if o.Print && o.Output == "json" {
		return cli.WriteJSON(s.Out, cockpit.Summarize(f))
	}
	if o.Print {
		fmt.Fprint(s.Out, cockpit.Print(f, width, height))
		return nil
	}
	defer SaveUnfinishedDrill(s, f)
	return ShowOnTerminal(s, f, cockpit.OptionsFor(f, true))
}

// ShowOnTerminal shows a session in the terminal UI until the user quits.
func ShowOnTerminal(s *cli.Streams, f *session.Session, reader *cockpit.Options) error {
	screen, err := tcell.NewScreen()
	if err != nil {
		return fmt.Errorf("ksim cannot draw on this terminal (TERM=%s): %v. TERM=xterm fits most terminals.",
			s.Getenv("TERM"), err)
	}
	reader.History = prompt.History()
	_, release := s.Interrupts.Claim() // claim Ctrl-C, so that the terminal is restored before ksim exits
	err = cockpit.RunOnScreen(f, screen, reader)
	release()
	prompt.SaveHistory(reader.History)
	if errors.Is(err, cockpit.ErrInterrupted) {
		return cli.StatusErrorf(cli.ExitInterrupted, "%v", err)
	}
	return cli.InternalError(err)
}

// SaveUnfinishedDrill saves the commands of a drill that the user left without typing done, and says how to grade them.
func SaveUnfinishedDrill(s *cli.Streams, f *session.Session) {
	if d := f.Drill; d != nil && !d.Over && len(f.Actions) > 0 {
		if file := f.SaveDrill(); file != "" {
			s.Note("You have not typed done. To grade what you typed so far:  %s", f.ReplayCommand(file))
		}
	}
}

// listen shows a session on the screen while real clients use it.
func (o *Play) listen(s *cli.Streams, word string) error {
	if o.Print || o.Student != "" {
		return errors.New("--listen cannot be combined with --print or --student")
	}
	in, err := o.LoadForClients(word, true)
	if err != nil {
		return err
	}
	f, err := o.Open(in)
	if err != nil {
		return err
	}
	defer f.Close()
	server, err := serve.Listen(f, o.Dir)
	if err != nil {
		return err
	}
	defer server.Close()
	server.CallerDrivesCommands = true
	clients := &cockpit.Clients{Serve: server.Run, EnvLines: server.ClientConfig.ShortExportLines()}
	return ShowOnTerminal(s, f, &cockpit.Options{Clients: clients})
}
