// Package prompt has somebody type commands into a session, line by line: a person on a terminal, or a script.
//
// Time stands still at the prompt. It passes while a command runs: at full speed, but slowly enough to follow where the
// command prints changes as they happen, or does not end. So a saved session replays exactly.
//
// Besides the commands of the cluster there are some of its own, such as why and save, and those of a drill. What a
// command reads from the terminal, and what a person changes in their editor, becomes part of the session.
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

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/cli"
	"ksim/sim/shell"
)

// Prompt is where commands are typed into a session.
type Prompt struct {
	*cli.Streams
	Session    *session.Session
	Transcript io.Writer // gets all input and output, too; nil: nothing does

	person  reader // nil: a script brings the commands
	status  int    // of the latest command
	aborted bool   // Ctrl-C was pressed while a command read from the terminal
	warned  bool   // that leaving the shell ends the drill
}

// reader reads the lines that a person types. Its errors are io.EOF for Ctrl-D, and liner.ErrPromptAborted for Ctrl-C.
type reader interface {
	line(prompt string) (string, error)
}

// Talk reads commands from the terminal until the user leaves or the drill is over. It fails if the terminal cannot be
// set up.
func (p *Prompt) Talk() error {
	terminal, err := newTerminal(p.Session)
	if err != nil {
		return err
	}
	_, release := p.Keys.Take() // in a narrow terminal, Ctrl-C is a signal
	defer func() {
		SaveHistory(terminal.past)
		_ = terminal.Close() // it is gone, or as it was
		release()
	}()
	p.talk(terminal)
	return nil
}

func (p *Prompt) talk(person reader) {
	p.person = person
	p.attach(p.answer)
	for begun := ""; !p.Session.Over(); {
		prompt := p.prompt()
		if begun != "" {
			prompt = "> "
		}
		line, err := person.line(prompt)
		switch {
		case errors.Is(err, liner.ErrPromptAborted):
			begun = ""
			continue
		case errors.Is(err, io.EOF) && begun != "":
			p.Note("bash: syntax error: unexpected end of file")
			begun = ""
			continue
		case errors.Is(err, io.EOF) && p.Session.Shell().Nested(): // Ctrl-D leaves the innermost shell
			line = "exit"
		case errors.Is(err, io.EOF) && !p.leaves():
			continue
		case errors.Is(err, io.EOF) && p.Session.Drill != nil: // so that whoever reads the session knows that it is whole
			fmt.Fprintln(p.Out)
			line = "done"
		case err != nil:
			fmt.Fprintln(p.Out)
			return
		}
		commands, rest := shell.Commands(begun + line + "\n")
		begun = rest
		for _, command := range commands {
			p.enter(runner.Line{Run: command})
		}
	}
}

// Play types the lines of a script, and returns the exit status of the last command.
func (p *Prompt) Play(script []runner.Line) (status int) {
	p.attach(nil)
	for _, line := range script {
		p.enter(line)
	}
	if p.Session.Drill != nil { // it comes by itself, and whoever reads the saved session knows that this is whole
		p.Session.Enter(runner.Line{Run: "done"}, nil)
	}
	return p.status
}

func (p *Prompt) attach(typist func() (string, bool)) {
	if p.Transcript == nil {
		p.Transcript = io.Discard
	}
	p.Session.Terminal = &shell.Live{Stdout: p.also(cli.Exact(p.Out, p.OutTerm)),
		Stderr: p.also(cli.Exact(p.Err, p.ErrTerm)), Typist: typist}
}

// also returns a writer that writes to the transcript, too.
func (p *Prompt) also(w io.Writer) io.Writer { return io.MultiWriter(w, p.Transcript) }

// prompt shows the time, the machine and the directory.
func (p *Prompt) prompt() string {
	clock := scenario.Clock(p.Session.Now())
	if d := p.Session.Drill; d != nil {
		clock = scenario.Clock(p.Session.Now().Truncate(time.Second)) + " of " + scenario.Clock(d.Played.Limit())
	}
	machine, dir := p.Session.Shell().At()
	return printable.Line(fmt.Sprintf("%s root@%s:%s# ", clock, machine, dir))
}

// answer reads a line for the running command.
func (p *Prompt) answer() (line string, more bool) {
	line, err := p.person.line("")
	if p.aborted = errors.Is(err, liner.ErrPromptAborted); err != nil {
		return "", false
	}
	fmt.Fprintln(p.Transcript, line)
	return line + "\n", true
}

// leaves reports whether a person may leave the shell. The first time that this would end their drill, they are told.
func (p *Prompt) leaves() bool {
	if p.Session.Drill == nil || p.Session.Shell().Nested() || p.warned {
		return true
	}
	p.warned = true
	p.Note("\nThat ends the drill, like done. To end it, press Ctrl-D again.")
	return false
}

// enter types a line, and waits until its command has ended. When the session is over, nobody types any more.
func (p *Prompt) enter(line runner.Line) {
	if p.Session.Over() {
		return
	}
	shown := p.prompt() + line.Run
	fmt.Fprintln(p.Transcript, shown)
	if p.person == nil && p.Session.Drill != nil {
		fmt.Fprintln(p.Out, shown)
	}
	if p.answers(line.Run) {
		return
	}
	interrupted, release := p.Keys.Take()
	defer release()
	if p.person != nil {
		typed, said := p.Session.Edited(p.Session.Now(), line.Run, files.Edit)
		if typed == "" {
			p.Note("%s", said)
			return
		}
		line.Run = typed
	}
	tooLong := p.pace(line.Run)
	p.Session.Enter(line, func() bool {
		if interrupted() {
			p.Note("") // behind the ^C that the terminal shows
			return true
		}
		aborted := p.aborted
		p.aborted = false
		return aborted || tooLong()
	})
	p.status = p.Session.Exit()
	if hint := p.Session.Said(); hint != "" {
		story.Markdown(p.Out, p.Style("auto"), hint)
	}
}

// firstHelp is what help prints at the prompt. It fits a terminal of 80 columns and 24 lines.
//
//go:embed help.txt
var firstHelp string

// errUsage is returned by a word whose arguments are wrong. The prompt then shows its help.
var errUsage = errors.New("wrong arguments")

// word is a command of the prompt itself, which the steps of a scenario cannot use. It takes no virtual time.
type word struct {
	help     string // its usage, and what it does
	personal bool   // for a script, there is no such command
	run      func(p *Prompt, args []string) (output string, err error)
}

var words = map[string]word{
	"save": {`usage: save FILE     such as: save mine.yaml
  write this session as a scenario that replays it`, false, (*Prompt).save},
	"why": {`usage: why OBJECT [--at TIME] [-v]     such as: why node/worker-1 --at 3m
  explain what has happened to an object, and why`, false, (*Prompt).why},
	"undo": {`usage: undo
  go back to before the last command; redo does it again`, true, (*Prompt).undo},
	"redo": {`usage: redo
  do again what undo has taken back`, true, (*Prompt).redo},
}

// answers answers the commands that are ksim's own, and reports whether it did.
func (p *Prompt) answers(command string) bool {
	fields := strings.Fields(command)
	if len(fields) == 0 {
		return true
	}
	name, args, command := fields[0], fields[1:], strings.Join(fields, " ")
	if name == "exit" && p.person != nil && !p.leaves() {
		return true
	}
	p.warned = p.warned && name == "exit"
	text, answered := p.Session.Answer(command)
	own, known := words[name]
	var err error
	switch {
	case answered && name == "task":
		story.Markdown(p.also(p.Out), p.Style("auto"), text)
		return true
	case answered:
	case command == "help":
		text = firstHelp
	case name == "help" && words[strings.Join(args, " ")].help != "":
		text = words[args[0]].help + "\n"
	case command == "clear" && p.person != nil && p.OutTerm:
		fmt.Fprint(cli.Exact(p.Out, false), "\x1b[H\x1b[2J\x1b[3J")
	case !known || own.personal && p.person == nil:
		return false
	default:
		text, err = own.run(p, args)
	}
	fmt.Fprint(p.also(p.Out), text)
	switch p.status = cli.ExitOK; {
	case err == nil:
	case errors.Is(err, errUsage):
		p.Note("%s", own.help)
		p.status = cli.ExitUsage
	default:
		p.Note("%s: %v", name, err)
		p.status = cli.ExitFailed
	}
	return true
}

func (p *Prompt) save(args []string) (string, error) {
	if len(args) != 1 || strings.HasPrefix(args[0], "-") {
		return "", errUsage
	}
	if p.person == nil {
		return "", errors.New("works only for a person at the prompt: what is played from a file writes no files here " +
			"(see ksim shell --save)")
	}
	replay, err := p.Session.SaveAs(args[0])
	if err != nil {
		return "", err
	}
	return "saved; to replay it: " + replay + "\n", nil
}

// why explains what has happened to an object up to now.
func (p *Prompt) why(args []string) (string, error) {
	flags := pflag.NewFlagSet("why", pflag.ContinueOnError)
	flags.Usage = func() {}
	at, verbose := flags.Duration("at", p.Session.Now(), ""), flags.BoolP("verbose", "v", false, "")
	if flags.Parse(args) != nil || flags.NArg() != 1 {
		return "", errUsage
	}
	return p.Session.Why(flags.Arg(0), min(max(*at, 0), p.Session.Now()), *verbose, p.Style("auto"))
}

func (p *Prompt) undo(args []string) (string, error) {
	if len(args) > 0 {
		return "", errUsage
	}
	command := p.Session.Undo()
	if command == "" {
		return "", errors.New("there is no command to take back")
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
	// patience is how long a command runs at full speed, in addition to the times that it names. chosen: longer than
	// most commands take, and a small part of a drill's time limit.
	patience = time.Minute
	// slow is how much faster than real time it runs after that. chosen: ten minutes pass in one.
	slow = 10
	// longest is how long a command of a script runs, in addition to the times that it names.
	longest = 12 * time.Hour
)

// pace lets time pass while a command runs, so that a person can follow it, and stop it. Without this, a drain that a
// budget blocks would use up the whole time limit of a drill before anybody could press Ctrl-C. The function that it
// returns is called after each event. true: the command has run too long, and nobody is there to stop it.
func (p *Prompt) pace(command string) func() bool {
	named, began := timesIn(command), p.Session.Now()
	fast := patience + named // how long the command runs at full speed
	switch {
	case p.person == nil:
		fast = longest + named
	case !p.OutTerm || strings.HasPrefix(command, "wait "):
		fast = story.Never
	case session.Watches(command):
		fast = 0
	}
	var since time.Time // when that was over
	return func() bool {
		more := p.Session.Now() - began - fast
		if more < 0 {
			return false
		} else if p.person == nil {
			p.Note("ended after %s, because a script cannot press Ctrl-C", fast)
			fast = story.Never
			return true
		}
		if since.IsZero() {
			if since = time.Now(); fast > 0 {
				p.Note("still running after %s of the cluster's time; Ctrl-C stops it", scenario.Duration(fast))
			}
		}
		if ahead := more/slow - time.Since(since); ahead > time.Millisecond {
			time.Sleep(min(ahead, 100*time.Millisecond)) // short sleeps, so that Ctrl-C still works
		}
		return false
	}
}

var (
	lengths = regexp.MustCompile(`\b(?:\d+[dhms])+\b|(?:\bsleep|--timeout|--grace-period)[ =]\d+\b`)
	numbers = regexp.MustCompile(`(\d+)([dhms]?)`)
)

// timesIn returns the sum of the times that a command names, such as 5m in "wait 5m" and 30 s in "sleep 30". A command
// that takes much longer is most likely waiting for something that never happens.
func timesIn(command string) time.Duration {
	const most = 100 * 365 * 24 * time.Hour
	units := map[string]float64{"d": 24 * 60 * 60, "h": 60 * 60, "m": 60, "s": 1, "": 1}
	seconds := 0.0
	for _, found := range lengths.FindAllString(command, -1) {
		for _, number := range numbers.FindAllStringSubmatch(found, -1) {
			n, _ := strconv.ParseFloat(number[1], 64) // a number that is too large is infinite
			seconds += n * units[number[2]]
		}
	}
	return time.Duration(min(seconds, most.Seconds())) * time.Second
}
