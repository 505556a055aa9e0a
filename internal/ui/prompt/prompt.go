// Package prompt feeds commands into a session line by line, from a user at a terminal or from a script.
//
// Virtual time is paused at the prompt and advances while a command runs. It normally runs at full speed, and slows
// down for commands that watch for changes or do not finish. A saved session therefore replays exactly.
//
// In addition to cluster commands, the prompt has built-in commands such as why and save, and those of a drill. Input
// that a command reads from the terminal and changes made in an editor are recorded in the session.
//
// Start reading at Prompt.
package prompt

import (
	_ "embed"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/peterh/liner"
	"github.com/spf13/pflag"

	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/cli"
	"ksim/sim/shell"
	"ksim/sim/userland/program"
)

// Prompt reads commands and runs them in a session.
type Prompt struct {
	*cli.Streams
	Session    *session.Session
	Transcript io.Writer // receives a copy of all input and output; may be nil
	// ExamClock, if not nil, returns a line about the real time that is left in an exam. The status command prints it first.
	ExamClock func() string

	userInput       Terminal // reads the user's input; nil if the commands come from a script
	lastExitStatus  int      // exit status of the latest command
	aborted         bool     // Ctrl-C was pressed while a command was reading from the terminal
	warnedAboutExit bool     // the user was warned that exiting the shell ends the drill
}

// Terminal is where a user types: the terminal of this process, or one on a web page.
type Terminal interface {
	// ReadLine reads a line. The prompt is "" if the line is input for a running command. It returns io.EOF for Ctrl-D
	// and ErrAborted for Ctrl-C.
	ReadLine(prompt string) (string, error)
	// Edit lets the user edit text as a file with the given name, and returns the result. program is the editor that the user asked for.
	Edit(program, name, text string) (string, error)
	// CaptureInterrupts is called when a command starts, and release when it has ended. In between, pressed is called
	// after each event, and reports whether Ctrl-C was pressed.
	CaptureInterrupts() (pressed func() bool, release func())
}

// ErrAborted means that Ctrl-C was pressed while a line was being read.
var ErrAborted = liner.ErrPromptAborted

// ErrTerminalClosed means that the terminal has gone away. Unlike Ctrl-D, that does not end a drill.
var ErrTerminalClosed = errors.New("the terminal was closed")

// ContinuationPrompt is the prompt for the further lines of an incomplete command.
const ContinuationPrompt = "> "

// RunInteractive reads commands from the terminal until the user exits or the drill is over. It fails if the terminal
// cannot be set up, or is closed before that.
func (p *Prompt) RunInteractive() error {
	terminal, err := newTerminal(p.Session, p.Interrupts)
	if err != nil {
		return err
	}
	_, release := p.Interrupts.Capture() // in a narrow terminal, Ctrl-C arrives as a signal
	defer func() {
		_ = terminal.Close() // nothing can be done if restoring the terminal fails
		release()
	}()
	p.RunOn(terminal)
	if terminal.closed {
		return cli.StatusErrorf(cli.ExitInterrupted, "%v", ErrTerminalClosed)
	}
	return nil
}

// RunOn reads commands from a terminal until the user exits, the drill is over, or reading fails. The session's
// journal is up to date before each prompt.
func (p *Prompt) RunOn(input Terminal) {
	p.userInput = input
	p.attachToSession(p.readInput)
	for partial := ""; !p.Session.PromptClosed(); {
		prompt := p.promptText()
		if partial != "" {
			prompt = ContinuationPrompt
		}
		line, err := input.ReadLine(prompt)
		switch {
		case errors.Is(err, ErrAborted):
			partial = ""
			continue
		case errors.Is(err, io.EOF) && partial != "":
			p.PrintNote("bash: syntax error: unexpected end of file")
			partial = ""
			continue
		case errors.Is(err, io.EOF) && p.Session.Shell().HasNestedShell(): // Ctrl-D exits the innermost shell
			line = "exit"
		case errors.Is(err, io.EOF) && !p.confirmExit():
			continue
		// record "done", so that the saved session is recognizably complete
		case errors.Is(err, io.EOF) && p.Session.Drill != nil:
			fmt.Fprintln(p.Out)
			line = "done"
		case err != nil:
			fmt.Fprintln(p.Out)
			return
		}
		commands, rest := shell.SplitCommands(partial + line + "\n")
		partial = rest
		for _, command := range commands {
			p.runLine(runner.RecordedCommand{Run: command})
			p.Session.UpdateJournal()
			p.printNotices()
		}
	}
}

// RunScript runs the lines of a script and returns the exit status of the last command.
func (p *Prompt) RunScript(script []runner.RecordedCommand) (status int) {
	p.attachToSession(nil)
	for i, line := range script {
		if d := p.Session.Drill; d != nil && p.Session.PromptClosed() {
			if skipped := d.Attempt.DescribeSkipped(script[i:]); skipped != "" {
				p.PrintNote("warning: %s", printable.EscapeLine(skipped))
			}
			break
		}
		p.runLine(line)
	}
	if p.Session.Shell().HasExitTrap() {
		p.PrintNote(`warning: the EXIT trap has not run; end the commands with "exit" to run it`)
	}
	if p.Session.Drill != nil { // add "done" automatically, so that the saved session is recognizably complete
		p.Session.RunBlockingCommand(runner.RecordedCommand{Run: "done"}, nil)
	}
	return p.lastExitStatus
}

func (p *Prompt) attachToSession(readLine func() (string, bool)) {
	if p.Transcript == nil {
		p.Transcript = io.Discard
	}
	p.Session.Terminal = &shell.LiveIO{Stdout: p.teeTranscript(cli.RawWriter(p.Out, p.OutIsTerminal)),
		Stderr: p.teeTranscript(cli.RawWriter(p.Err, p.ErrIsTerminal)), ReadLine: readLine}
	p.printNotices()
}

// PrintFinalNotices prints the notices that are left when the session ends.
func (p *Prompt) PrintFinalNotices() {
	for _, line := range p.Session.TakeFinalNotices() {
		fmt.Fprintln(p.teeTranscript(p.Err), line)
	}
}

// NoteIfTimeIsUsedUp tells the user if a drill has ended because of its time limit.
func NoteIfTimeIsUsedUp(streams *cli.Streams, s *session.Session) {
	if limit := s.Drill.Attempt.TimeLimit(); s.Now() >= limit {
		streams.PrintNote("The cluster's time of %s is used up.", scenario.FormatScenarioTime(limit))
	}
}

// printNotices prints the new notices about inputs that are not modelled, and messages about the journal.
func (p *Prompt) printNotices() {
	for _, line := range p.Session.TakeNotices() {
		fmt.Fprintln(p.teeTranscript(p.Err), line)
	}
}

// teeTranscript returns a writer that writes to both w and the transcript.
func (p *Prompt) teeTranscript(w io.Writer) io.Writer {
	return io.MultiWriter(infallibleWriter{w}, infallibleWriter{p.Transcript})
}

// infallibleWriter hides the errors of one of the host's streams, which would make a simulated command fail. The stream's owner reports them.
type infallibleWriter struct{ stream io.Writer }

func (w infallibleWriter) Write(text []byte) (int, error) {
	_, _ = w.stream.Write(text)
	return len(text), nil
}

// promptText returns the prompt, which shows the time, the machine and the directory.
func (p *Prompt) promptText() string {
	clock := scenario.FormatScenarioTime(p.Session.Now())
	if d := p.Session.Drill; d != nil {
		clock = scenario.FormatScenarioTime(p.Session.Now().Truncate(time.Second)) + " of " + scenario.FormatScenarioTime(d.Attempt.TimeLimit())
	}
	machine, dir := p.Session.Shell().CurrentMachineAndDir()
	return printable.EscapeLine(fmt.Sprintf("%s root@%s:%s# ", clock, machine, dir))
}

// readInput reads a line of standard input for the running command.
func (p *Prompt) readInput() (line string, more bool) {
	p.Session.UpdateJournal()
	line, err := p.userInput.ReadLine("")
	p.aborted = errors.Is(err, ErrAborted) || errors.Is(err, ErrTerminalClosed)
	if p.aborted {
		return program.CtrlC, true
	}
	if err != nil {
		return "", false
	}
	fmt.Fprintln(p.Transcript, line)
	return line + "\n", true
}

// confirmExit reports whether the user may exit the shell. The first time that this would end a drill, it prints a
// warning and returns false.
func (p *Prompt) confirmExit() bool {
	if p.Session.Drill == nil || p.Session.Shell().HasNestedShell() || p.warnedAboutExit {
		return true
	}
	p.warnedAboutExit = true
	p.PrintNote("\nThat ends the drill, like done. To end it, press Ctrl-D again.")
	return false
}

// runLine runs a line and waits for its command to finish. Lines are ignored once the session is over.
func (p *Prompt) runLine(line runner.RecordedCommand) {
	if p.Session.PromptClosed() {
		return
	}
	// Show a line of a saved drill at its own time, after the output of earlier commands.
	if d := p.Session.Drill; d != nil && line.At != nil && *line.At < d.Attempt.TimeLimit() {
		p.Session.Advance(*line.At, p.Session.PromptClosed)
	}
	shown := p.promptText() + line.Run
	fmt.Fprintln(p.Transcript, shown)
	if p.userInput == nil && p.Session.Drill != nil {
		fmt.Fprintln(p.Out, shown)
	}
	if p.runBuiltin(line.Run) {
		return
	}
	capture := p.Interrupts.Capture
	if p.userInput != nil {
		capture = p.userInput.CaptureInterrupts
	}
	if p.userInput != nil {
		_, release := capture() // Ctrl-C in the editor must not end ksim, nor the command that saves the text.
		typed, message := p.Session.RunEditorForCommand(p.Session.Now(), line.Run, p.userInput.Edit)
		release()
		if typed == "" {
			p.PrintNote("%s", message)
			return
		}
		line.Run = typed
	}
	interrupted, release := capture()
	defer release()
	tooLong := p.throttleVirtualTime(line.Run)
	p.Session.RunBlockingCommand(line, func() bool {
		p.Session.UpdateJournal()
		p.printNotices()
		if interrupted() {
			p.PrintNote("") // start a new line after the ^C that the terminal echoes
			return true
		}
		aborted := p.aborted
		p.aborted = false
		return aborted || tooLong()
	})
	p.printNotices()
	p.lastExitStatus = p.Session.ExitStatus()
	if hint := p.Session.TakeOutput(); hint != "" {
		story.WriteMarkdown(p.Out, p.Style("auto"), hint)
	}
}

// helpText is the output of "help" at the prompt. It fits a terminal of 80 columns and 24 lines.
//
//go:embed help.txt
var helpText string

// errUsage is returned by a built-in command for invalid arguments. The prompt then shows the command's help.
var errUsage = errors.New("wrong arguments")

// builtinCommand is a command of the prompt itself, which scenario steps cannot use. It takes no virtual time.
type builtinCommand struct {
	help            string // usage and description
	interactiveOnly bool   // the command is not available in scripts
	run             func(p *Prompt, args []string) (output string, err error)
}

var builtinCommands = map[string]builtinCommand{
	"save": {`usage: save FILE     such as: save mine.yaml
  write this session as a scenario that replays it`, false, (*Prompt).runSaveCommand},
	"why": {`usage: why OBJECT [--at TIME] [-v] [--sequence]     such as: why node/worker-1 --at 3m
  explain what has happened to an object, and why`, false, (*Prompt).runWhyCommand},
	"undo": {`usage: undo
  go back to before the last command; redo does it again`, true, (*Prompt).undo},
	"redo": {`usage: redo
  reapply the command that undo reverted`, true, (*Prompt).redo},
}

// runBuiltin runs a built-in command of the prompt or drill, and reports whether command was one.
func (p *Prompt) runBuiltin(command string) bool {
	fields := strings.Fields(command)
	if len(fields) == 0 {
		return true
	}
	name := fields[0]
	args := fields[1:]
	command = strings.Join(fields, " ")
	if name == "exit" && p.userInput != nil && !p.confirmExit() {
		return true
	}
	p.warnedAboutExit = p.warnedAboutExit && name == "exit"
	text, answered := p.Session.AnswerDrillQuery(command)
	own, known := builtinCommands[name]
	var err error
	switch {
	case answered && name == "task":
		story.WriteMarkdown(p.teeTranscript(p.Out), p.Style("auto"), text)
		return true
	case answered && name == "status" && p.ExamClock != nil:
		text = p.ExamClock() + text
	case answered:
	case command == "help":
		text = helpText
	case name == "help" && builtinCommands[strings.Join(args, " ")].help != "":
		text = builtinCommands[args[0]].help + "\n"
	case command == "clear" && p.userInput != nil && p.OutIsTerminal:
		fmt.Fprint(cli.RawWriter(p.Out, false), "\x1b[H\x1b[2J\x1b[3J")
	case !known || own.interactiveOnly && p.userInput == nil:
		return false
	default:
		text, err = own.run(p, args)
	}
	fmt.Fprint(p.teeTranscript(p.Out), text)
	switch p.lastExitStatus = cli.ExitOK; {
	case err == nil:
	case errors.Is(err, errUsage):
		p.PrintNote("%s", own.help)
		p.lastExitStatus = cli.ExitUsage
	default:
		p.PrintNote("%s: %v", name, err)
		p.lastExitStatus = cli.ExitFailed
	}
	return true
}

func (p *Prompt) runSaveCommand(args []string) (string, error) {
	path := strings.Join(args, " ")
	if len(args) != 1 && session.Unquote(path) == path || strings.HasPrefix(path, "-") {
		return "", errUsage
	}
	if p.userInput == nil {
		return "", errors.New("works only at an interactive prompt: a script cannot write files here " +
			"(see ksim shell --save)")
	}
	replay, err := p.Session.SaveAs(path)
	if err != nil {
		return "", err
	}
	return "saved" + p.Session.DescribePartialSave() + "; to replay it: " + replay + "\n", nil
}

// runWhyCommand explains what has happened to an object up to now.
func (p *Prompt) runWhyCommand(args []string) (string, error) {
	flags := pflag.NewFlagSet("why", pflag.ContinueOnError)
	flags.Usage = func() {}
	at := flags.Duration("at", p.Session.Now(), "")
	verbose := flags.BoolP("verbose", "v", false, "")
	asSequence := flags.Bool("sequence", false, "")
	if flags.Parse(args) != nil || flags.NArg() != 1 {
		return "", errUsage
	}
	explain := p.Session.Why
	if *asSequence {
		explain = p.Session.WhySequence
	}
	return explain(flags.Arg(0), min(max(*at, 0), p.Session.Now()), *verbose, p.Style("auto"))
}

func (p *Prompt) undo(args []string) (string, error) {
	if len(args) > 0 {
		return "", errUsage
	}
	command := p.Session.Undo()
	if command == "" {
		return "", errors.New("there is no command to undo")
	}
	return "undone: " + story.FirstLine(command) + "\n", nil
}

func (p *Prompt) redo(args []string) (string, error) {
	if len(args) > 0 {
		return "", errUsage
	}
	if !p.Session.Redo() {
		return "", errors.New("nothing was undone since the last command")
	}
	return "", nil
}

const (
	// commandFullSpeedDuration is how long a command runs at full speed, in addition to the durations in its arguments. A heuristic:
	// longer than most commands take, and a small part of a drill's time limit.
	commandFullSpeedDuration = time.Minute
	// throttledRealTimeFactor is the multiple of real time at which a command runs after commandFullSpeedDuration. A heuristic: ten virtual
	// minutes take one real minute.
	throttledRealTimeFactor = 10
	// scriptCommandTimeout is how long a script's command may run, in addition to the durations in its arguments.
	scriptCommandTimeout = 12 * time.Hour
)

// throttleVirtualTime throttles virtual time while a command runs, so that the user can follow and interrupt it. Otherwise a drain
// blocked by a PDB would use up a drill's time limit before anyone could press Ctrl-C. The returned function is called
// after each event, and returns true if a script's command has timed out.
func (p *Prompt) throttleVirtualTime(command string) func() bool {
	named, began := sumDurations(command), p.Session.Now()
	fast := commandFullSpeedDuration + named // how long the command runs at full speed
	switch {
	case p.userInput == nil:
		fast = scriptCommandTimeout + named
	case !p.OutIsTerminal || strings.HasPrefix(command, "wait "):
		fast = story.NeverTime
	case session.IsWatch(command):
		fast = 0
	}
	var since time.Time // wall-clock time at which throttling began
	return func() bool {
		more := p.Session.Now() - began - fast
		if more < 0 {
			return false
		} else if p.userInput == nil {
			p.PrintNote("ended after %s, because a script cannot press Ctrl-C", fast)
			fast = story.NeverTime
			return true
		}
		if since.IsZero() {
			since = time.Now()
			if fast > 0 {
				p.PrintNote("still running after %s of virtual time; Ctrl-C stops it", scenario.FormatDuration(fast))
			}
		}
		if ahead := more/throttledRealTimeFactor - time.Since(since); ahead > time.Millisecond {
			time.Sleep(min(ahead, 100*time.Millisecond)) // sleep briefly, so that Ctrl-C stays responsive
		}
		return false
	}
}

var (
	durationPattern     = regexp.MustCompile(`\b(?:\d+[dhms])+\b|(?:\bsleep|--timeout|--grace-period)[ =]\d+\b`)
	durationPartPattern = regexp.MustCompile(`(\d+)([dhms]?)`)
)

// sumDurations returns the sum of the durations in a command, such as 5m in "wait 5m" and 30s in "sleep 30". A command
// that takes much longer is most likely waiting for something that never happens.
func sumDurations(command string) time.Duration {
	const most = 100 * 365 * 24 * time.Hour
	units := map[string]float64{"d": 24 * 60 * 60, "h": 60 * 60, "m": 60, "s": 1, "": 1}
	seconds := 0.0
	for _, found := range durationPattern.FindAllString(command, -1) {
		for _, number := range durationPartPattern.FindAllStringSubmatch(found, -1) {
			n, _ := strconv.ParseFloat(number[1], 64) // on overflow the result is +Inf, which is capped below
			seconds += n * units[number[2]]
		}
	}
	return time.Duration(min(seconds, most.Seconds())) * time.Second
}
