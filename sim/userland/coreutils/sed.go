package coreutils

import (
	"regexp"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models sed 4.9: addresses (numbers, $, /re/, ranges, first~step, !), blocks, and s d p a i c q = y n N G H h g x.
// Leaves out: branches, w and r.

// sedOptions holds the parsed command line of sed.
type sedOptions struct {
	quiet, extended, inPlace bool
	suffix                   string // suffix of the backup file that -i creates
	scripts, files           []string
	scriptFiles              []string // files given with -f
}

func sed(c *call) int {
	o := sedOptions{}
	if problem := o.parse(c.Args[1:]); problem != "" {
		return c.Failf(1, "sed: %s", problem)
	}
	if o.scriptFiles != nil {
		text, ok := c.Input(o.scriptFiles)
		if !ok {
			return 1
		}
		o.scripts = append(o.scripts, strings.TrimSuffix(text, "\n"))
	}
	if len(o.scripts) == 0 {
		return c.Failf(1, "Usage: sed [OPTION]... {script-only-if-no-other-script} [input-file]...")
	}
	commands, err := parseSed(strings.Join(o.scripts, "\n"), o.extended)
	if err != nil {
		return c.Failf(1, "sed: -e expression #1, %v", err)
	}
	switch {
	case o.inPlace && len(o.files) == 0:
		return c.Failf(4, "sed: no input files")
	case o.inPlace:
		return editFiles(c, o.files, o.suffix, func(text string) string {
			return runSed(c, commands, text, o.quiet)
		})
	}
	ok, read := true, func() string { return c.Stdin.Line(c.Proc) }
	if len(o.files) > 0 {
		var text string
		text, ok = c.Input(o.files)
		read = textReader(text)
	}
	streamSed(c, commands, read, o.quiet, func(s string) { c.Printf("%s", s) })
	if c.Env.Budget.Killed() {
		return program.ExitKilled
	}
	if !ok {
		return exitTrouble
	}
	return 0
}

// parse parses sed's arguments. It returns an error message, or "" on success.
func (o *sedOptions) parse(args []string) string {
	var words []string
	for i := 0; i < len(args); i++ {
		arg := args[i]
		long, value, _ := strings.Cut(arg, "=")
		switch {
		case long == "--quiet" || long == "--silent":
			o.quiet = true
		case long == "--regexp-extended":
			o.extended = true
		case long == "--in-place":
			o.inPlace, o.suffix = true, value
		case long == "--expression" && value != "":
			o.scripts = append(o.scripts, value)
		case !strings.HasPrefix(arg, "-") || arg == "-":
			words = append(words, arg)
		default:
			letters := arg[1:]
			for letters != "" {
				letter := letters[0]
				letters = letters[1:]
				switch letter {
				case 'n':
					o.quiet = true
				case 'u': // ignored: output is always unbuffered
				case 'E', 'r':
					o.extended = true
				case 'i':
					o.inPlace = true
					o.suffix = letters
					letters = ""
				case 'e', 'f':
					if letters == "" {
						i++
						if i == len(args) {
							return "option requires an argument -- '" + string(letter) + "'"
						}
						letters = args[i]
					}
					if letter == 'f' {
						o.scriptFiles, letters = append(o.scriptFiles, letters), ""
					} else {
						o.scripts, letters = append(o.scripts, letters), ""
					}
				default:
					return "the option " + arg + " is not modelled by ksim"
				}
			}
		}
	}
	if len(o.scripts)+len(o.scriptFiles) == 0 && len(words) > 0 {
		o.scripts, words = words[:1], words[1:]
	}
	o.files = words
	return ""
}

// editFiles implements sed -i: it applies edit to each file separately and rewrites the file.
func editFiles(c *call, files []string, suffix string, edit func(string) string) int {
	status, disk := 0, c.Env.Machine.Disk()
	for _, name := range files {
		path := c.Env.Path(name)
		if c.Env.IsDir(path) {
			status = c.Failf(4, "sed: couldn't edit %s: not a regular file", name)
			continue
		}
		text, err := disk.ReadFile(path)
		if err != nil {
			status = c.Failf(exitTrouble, "sed: can't read %s: No such file or directory", name)
			continue
		}
		edited := edit(string(text))
		if c.Env.Budget.Killed() { // sed replaces the file only at the end, so the original is intact
			return program.ExitKilled
		}
		if suffix != "" {
			_ = disk.Write(path+suffix, hardware.Bytes(text)) // a full disk is reported by the next write
		}
		if disk.Write(path, hardware.Bytes(edited)) != nil {
			return c.Failf(4, "sed: couldn't flush %s: No space left on device", name)
		}
	}
	return status
}

// sedCommand is a parsed sed command with its addresses.
type sedCommand struct {
	from, to *sedAddress // nil if the address is absent
	negated  bool
	inRange  bool // the current line is inside the address range
	verb     byte
	text     string // the text argument of the a, i and c commands
	re       *regexp.Regexp
	with     []sedPart // the replacement of the s command
	nth      int       // the match that s replaces; if global, the first of those it replaces
	global   bool
	print    bool
	chars    map[rune]rune // the character mapping of the y command
	block    []*sedCommand
}

// sedAddress selects the input lines to which a sed command applies.
type sedAddress struct {
	line, step int // step is the step of first~step, or the N of a +N range end
	last       bool
	relative   bool
	re         *regexp.Regexp
}

// sedPart is a segment of a replacement: literal text, optionally followed by a capture group.
type sedPart struct {
	text  string
	group int // index of the capture group, or -1 for none
}

// sedRun is the state of sed while it processes one input.
type sedRun struct {
	call    *call
	read    func() string
	lines   []string // the lines read so far
	ended   bool     // all input has been read
	open    bool     // the last line has no trailing newline
	at      int      // index of the line in the pattern space
	space   string
	hold    []byte // a byte slice so that H can append in place, since it may collect the whole input
	out     strings.Builder
	after   []string // text queued by the a command, printed at the end of the cycle
	quiet   bool
	deleted bool
	quit    bool
	started int // the line number at which a +N range started
}

// runSed applies sed commands to text and returns the result.
func runSed(c *call, list []*sedCommand, text string, quiet bool) string {
	var all strings.Builder
	streamSed(c, list, textReader(text), quiet, func(s string) { all.WriteString(s) })
	return all.String()
}

// textReader returns a function that yields the next line of text on each call.
func textReader(text string) func() string {
	from := program.Text(text)
	return func() string { return from.Line(nil) }
}

// streamSed applies sed commands to the lines returned by read, which returns "" at EOF. It writes each result
// immediately.
func streamSed(c *call, list []*sedCommand, read func() string, quiet bool, write func(string)) {
	r := &sedRun{call: c, read: read, quiet: quiet}
	for r.at = 0; !r.quit && r.has(r.at); r.at++ {
		r.space, r.deleted = r.lines[r.at], false
		r.run(list)
		if !r.deleted && !quiet {
			r.out.WriteString(r.space + "\n")
		}
		for _, text := range r.after {
			r.out.WriteString(text + "\n")
		}
		out := r.out.String()
		if r.open && r.at == len(r.lines)-1 && !r.quit {
			out = strings.TrimSuffix(out, "\n")
		}
		write(out)
		r.after = nil
		r.out.Reset()
	}
}

// hasLine reports whether the input has a line with index i, blocking until that is known.
func (r *sedRun) has(i int) bool {
	for len(r.lines) <= i && !r.ended {
		line, whole := strings.CutSuffix(r.read(), "\n")
		r.ended = !whole
		if whole || line != "" {
			r.lines, r.open = append(r.lines, line), !whole
		}
	}
	return i < len(r.lines)
}

func (r *sedRun) run(list []*sedCommand) {
	for _, c := range list {
		if r.deleted || r.quit {
			return
		}
		if r.selects(c) != c.negated {
			r.do(c)
		}
	}
}

func (r *sedRun) matches(a *sedAddress) bool {
	n := r.at + 1
	switch {
	case a.last:
		return !r.has(n)
	case a.re != nil:
		return a.re.MatchString(r.space)
	case a.step > 0:
		return n >= a.line && (n-a.line)%a.step == 0
	}
	return n == a.line
}

func (r *sedRun) selects(c *sedCommand) bool {
	switch n := r.at + 1; {
	case c.from == nil:
		return true
	case c.to == nil:
		return r.matches(c.from)
	case c.inRange:
		end := c.to.re != nil && r.matches(c.to) || c.to.last && !r.has(n) || c.to.line > 0 && n >= c.to.line ||
			c.to.relative && n >= r.started+c.to.step
		c.inRange = !end
		return c.to.line == 0 || n <= c.to.line
	case r.matches(c.from):
		r.started = n
		c.inRange = !(c.to.line > 0 && c.to.line <= n) && !(c.to.relative && c.to.step == 0)
		return true
	}
	return false
}

func (r *sedRun) do(c *sedCommand) {
	switch c.verb {
	case '{':
		r.run(c.block)
	case 'd':
		r.deleted = true
	case 'p':
		if r.holds(len(r.space)) {
			r.out.WriteString(r.space + "\n")
		}
	case '=':
		r.out.WriteString(itoa(r.at+1) + "\n")
	case 'q':
		r.quit = true
	case 'a':
		r.after = append(r.after, c.text)
	case 'i':
		r.out.WriteString(c.text + "\n")
	case 'c':
		r.deleted = true
		if !c.inRange || c.negated {
			r.out.WriteString(c.text + "\n")
		}
	case 's':
		if r.substitute(c) && c.print {
			r.out.WriteString(r.space + "\n")
		}
	case 'y':
		r.space = strings.Map(func(ch rune) rune {
			if to, ok := c.chars[ch]; ok {
				return to
			}
			return ch
		}, r.space)
	default:
		r.move(c.verb)
	}
}

// executeBufferCommand runs the commands that fetch the next line (n, N) or use the hold space (g, G, h, H, x).
func (r *sedRun) move(verb byte) {
	switch verb {
	case 'n':
		if !r.quiet {
			r.out.WriteString(r.space + "\n")
		}
		if !r.has(r.at + 1) {
			r.deleted, r.quit = true, true
			return
		}
		r.at++
		r.space = r.lines[r.at]
	case 'N':
		if r.has(r.at + 1) {
			r.at++
			r.space += "\n" + r.lines[r.at]
		}
	case 'h':
		r.hold = []byte(r.space)
	case 'H':
		if r.holds(len(r.space)) {
			r.hold = append(append(r.hold, '\n'), r.space...)
		}
	case 'g':
		r.space = string(r.hold)
	case 'G':
		if r.holds(len(r.hold)) {
			r.space += "\n" + string(r.hold)
		}
	case 'x':
		r.space, r.hold = string(r.hold), []byte(r.space)
	}
}

// Memory thresholds for sed, in bytes. Allocations up to sedChargeThreshold are not charged to the budget; sedTooLarge
// is enough to exceed it.
const (
	sedCounts   = 1 << 20
	sedTooLarge = 64<<20 + 1
)

// chargeMemory charges an allocation of n bytes to the budget. If the budget is exceeded, it makes sed quit and returns
// false.
func (r *sedRun) holds(n int) bool {
	if n > sedCounts && !r.call.Env.Budget.Spend(r.call.Proc, program.Memory, n) {
		r.deleted, r.quit = true, true
	}
	return !r.quit
}

func (r *sedRun) substitute(c *sedCommand) bool {
	var b strings.Builder
	at, done := 0, false
	place := 24 + 16*(c.re.NumSubexp()+1) // bytes needed to store the indexes of one match
	matches := c.re.FindAllStringSubmatchIndex(r.space, sedTooLarge/place+1)
	if !r.holds(len(matches) * place) {
		return false
	}
	for i, m := range matches {
		if b.Len() > sedTooLarge {
			break
		}
		if i+1 < c.nth || i+1 > c.nth && !c.global {
			continue
		}
		b.WriteString(r.space[at:m[0]])
		for _, part := range c.with {
			b.WriteString(part.text)
			if part.group >= 0 && m[2*part.group] >= 0 {
				b.WriteString(r.space[m[2*part.group]:m[2*part.group+1]])
			}
		}
		at, done = m[1], true
	}
	if done && r.holds(b.Len()) {
		r.space = b.String() + r.space[at:]
	}
	return done
}
