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

// PlayOptions holds the options of `ksim play`.
type PlayOptions struct {
	sessionOptions
	PrintOneScreen   bool   // print one screen instead of using the terminal
	ScreenSize       string // size of the printed screen, as COLUMNSxLINES
	ListenForClients bool   // open ports for real clients
	KubeconfigDir    string // the folder for the clients' kubeconfig
	StartNewAttempt  bool   // begin a new attempt at a drill even if an unfinished one could be resumed
}

// DefaultScreenSize is the default of PlayOptions.ScreenSize.
const DefaultScreenSize = "80x24"

// Do shows the cluster in the terminal UI, or prints one screen of it.
func (o *PlayOptions) Do(s *cli.Streams, args []string) error {
	// --size and --output both imply --print.
	o.PrintOneScreen = o.PrintOneScreen || s.Command.Flags().Changed("size") || o.Output != "text"
	// The allowed range of --size. A heuristic: a smaller screen has no room for the status line, and no terminal is larger.
	const minWidth, minHeight, maxWidth, maxHeight = 40, 10, 500, 200
	var width, height int
	_, err := fmt.Sscanf(o.ScreenSize, "%dx%d", &width, &height)
	if err != nil || width < minWidth || width > maxWidth || height < minHeight || height > maxHeight {
		return fmt.Errorf("--size: %q, want COLUMNSxLINES from %dx%d to %dx%d, such as 80x24",
			o.ScreenSize, minWidth, minHeight, maxWidth,
			maxHeight)
	}
	if !o.PrintOneScreen && (!s.InIsTerminal || !s.OutIsTerminal) {
		return errors.New("ksim play needs a terminal. Without one, --print prints a screen, and ksim shell runs a script.")
	}
	word := o.FirstArgOrDefault(args, "playground")
	o.MoreFiles = args[min(1, len(args)):]
	if o.ListenForClients || o.KubeconfigDir != "" {
		return o.showWithRealClients(s, word)
	}
	f, err := o.OpenScenarioAtTime(word)
	if err != nil {
		return err
	}
	defer f.Close()
	s.WarnAboutOmittedObjects(f.Scenario)
	s.WarnAboutScenario(f.Scenario)
	if o.PrintOneScreen {
		s.PrintNotices(f.Scenario.Name, f.Notices())
		if o.Output == "json" {
			return cli.WriteJSON(s.Out, cockpit.Summarize(f))
		}
		fmt.Fprint(s.Out, cockpit.RenderPlainText(f, width, height))
		return nil
	}
	if f.Drill == nil {
		return showWithJournal(s, f, cockpit.OptionsFor(f, true))
	}
	if err := KeepDrillJournal(s, f, o.StartNewAttempt, freshHint); err != nil {
		return err
	}
	defer SaveUnfinishedDrill(s, f)
	return ShowOnTerminal(s, f, cockpit.OptionsFor(f, true))
}

// showWithJournal is like ShowOnTerminal, but also keeps a journal. It is for sessions that are not drills.
func showWithJournal(s *cli.Streams, f *session.Session, options *cockpit.Options) error {
	journal := keepScenarioJournal(s, f, "play", "")
	defer journal.close()
	if journal.previousEndedAbnormally { // The terminal UI hides the note that keepScenarioJournal printed, so show a reminder.
		f.AddMessage("Your last session was cut off. Quit (q) to see how to continue it.")
	}
	err := ShowOnTerminal(s, f, options)
	journal.endedAbnormally = err != nil
	return err
}

// ShowOnTerminal shows a session in the terminal UI until the user quits.
func ShowOnTerminal(s *cli.Streams, f *session.Session, options *cockpit.Options) error {
	screen, err := tcell.NewScreen()
	if err != nil {
		return fmt.Errorf("ksim cannot draw on this terminal (TERM=%s): %v. TERM=xterm works for most terminals.",
			s.Getenv("TERM"), err)
	}
	defer saveOnPanic(s, f)
	options.History = prompt.LoadHistory()
	_, release := s.Interrupts.Capture() // claim Ctrl-C, so that the terminal is restored before ksim exits
	err = cockpit.RunOnScreen(f, screen, options)
	release()
	prompt.SaveHistory(options.History)
	if errors.Is(err, cockpit.ErrInterrupted) {
		return cli.StatusErrorf(cli.ExitInterrupted, "%v", err)
	}
	return cli.InternalError(err)
}

// showWithRealClients shows a session on the screen while real clients use it.
func (o *PlayOptions) showWithRealClients(s *cli.Streams, word string) error {
	if o.PrintOneScreen || o.Student != "" {
		if !o.ListenForClients {
			return errors.New("--dir implies --listen, which cannot be combined with --print or --student")
		}
		return errors.New("--listen cannot be combined with --print or --student")
	}
	in, err := o.LoadForRealClients(word, true)
	if err != nil {
		return err
	}
	s.WarnAboutOmittedObjects(in.Scenario)
	s.WarnAboutScenario(in.Scenario)
	f, err := o.Open(in)
	if err != nil {
		return err
	}
	defer f.Close()
	server, err := serve.Listen(f, o.KubeconfigDir)
	if err != nil {
		return err
	}
	defer server.Close()
	server.CallerDrivesTypedCommands = true
	clients := &cockpit.RealClientBridge{Serve: server.Run, ShellEnvCommands: server.ClientConfig.ShortExportLines()}
	return showWithJournal(s, f, &cockpit.Options{Clients: clients})
}
