package coreutils

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models sed (GNU sed 4.9): the addresses N, $, /re/ and first~step, ranges, !, blocks, and s d p a i c q = y n N G H h g x.
// Leaves out: branches, w and r, and the difference between \< and \>, which in sed and grep both match either end of a word.

// sedOptions holds the parsed command line of sed.
type sedOptions struct {
	quiet, extended, inPlace bool
	backupSuffix             string // suffix of the backup file that -i creates
	scripts, files           []string
	scriptFiles              []string // files given with -f
}

func sed(c *programCall) int {
	o := sedOptions{}
	if err := o.parse(c.Args[1:]); err != nil {
		return c.Failf(1, "sed: %v", err)
	}
	if o.scriptFiles != nil {
		text, ok := c.ReadLineInputs(o.scriptFiles)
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
		return editFilesInPlace(c, o.files, o.backupSuffix, func(text string) string {
			return runSed(c, commands, text, o.quiet)
		})
	}
	ok, read := true, func() string { return c.Stdin.ReadLine(c.Proc) }
	if len(o.files) > 0 {
		var text string
		text, ok = c.ReadLineInputs(o.files)
		read = newLineIterator(text)
	}
	streamSed(c, commands, read, o.quiet, func(s string) { c.Printf("%s", s) })
	if c.Env.Budget.OOMKilled() {
		return program.ExitKilled
	}
	if !ok {
		return exitCodeSeriousError
	}
	return 0
}

// parse parses sed's arguments.
func (o *sedOptions) parse(args []string) error {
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
			o.inPlace, o.backupSuffix = true, value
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
					o.backupSuffix = letters
					letters = ""
				case 'e', 'f':
					if letters == "" {
						i++
						if i == len(args) {
							return fmt.Errorf("option requires an argument -- '%c'", letter)
						}
						letters = args[i]
					}
					if letter == 'f' {
						o.scriptFiles, letters = append(o.scriptFiles, letters), ""
					} else {
						o.scripts, letters = append(o.scripts, letters), ""
					}
				default:
					return sim.Refusalf("the option %s is not modelled by ksim", arg)
				}
			}
		}
	}
	if len(o.scripts)+len(o.scriptFiles) == 0 && len(words) > 0 {
		o.scripts, words = words[:1], words[1:]
	}
	o.files = words
	return nil
}

// editFilesInPlace implements sed -i: it applies edit to each file separately and rewrites the file.
func editFilesInPlace(c *programCall, files []string, suffix string, edit func(string) string) int {
	status, disk := 0, c.Env.Machine.Disk()
	for _, name := range files {
		path := c.Env.PathOnMachine(name)
		if c.Env.IsDir(path) {
			status = c.Failf(4, "sed: couldn't edit %s: not a regular file", name)
			continue
		}
		text, err := disk.ReadFile(path)
		if err != nil {
			status = c.Failf(exitCodeSeriousError, "sed: can't read %s: No such file or directory", name)
			continue
		}
		if err := c.Env.CheckUnlink(name); err != nil {
			status = c.Failf(4, "sed: couldn't open temporary file %s: %v", name, err)
			continue
		}
		edited := edit(string(text))
		if c.Env.Budget.OOMKilled() { // sed replaces the file only at the end, so the original is intact
			return program.ExitKilled
		}
		mode := disk.Mode(path)
		if suffix != "" {
			_ = disk.WriteWithMode(path+suffix, hardware.FileBytes(text), mode) // a full disk is reported by the next write
		}
		if _, isLink := disk.Readlink(path); isLink && !disk.Full() { // sed replaces a link, and leaves its target alone
			disk.Remove(path)
		}
		if disk.WriteWithMode(path, hardware.FileBytes(edited), mode) != nil {
			return c.Failf(4, "sed: couldn't flush %s: No space left on device", name)
		}
	}
	return status
}

// sedCommand is a parsed sed command with its addresses.
type sedCommand struct {
	startAddress, endAddress *sedAddress // nil if the address is absent
	negated                  bool
	inRange                  bool // the current line is inside the address range
	verb                     byte
	text                     string // the text argument of the a, i and c commands
	pattern                  *regexp.Regexp
	replacement              []sedReplacementPart // the replacement of the s command
	matchNumber              int                  // the N of s///N: which match to replace or, with the g flag, the first match to replace
	global                   bool
	print                    bool
	transliteration          map[rune]rune // the character mapping of the y command
	block                    []*sedCommand
}

// sedAddress selects the input lines to which a sed command applies.
type sedAddress struct {
	line, step int // step is the step of first~step, or the N of a +N range end
	isLastLine bool
	relative   bool
	pattern    *regexp.Regexp
}

// sedReplacementPart is a segment of a replacement: literal text, optionally followed by a capture group or a case escape.
type sedReplacementPart struct {
	text       string
	group      int  // index of the capture group, or -1 for none
	caseEscape byte // the letter of \U, \L, \E, \u or \l, or 0 for none
}

// sedRun is the state of sed while it processes one input.
type sedRun struct {
	call           *programCall
	readLine       func() string
	lines          []string // the lines read so far
	atEOF          bool     // all input has been read
	missingNewline bool     // the last line has no trailing newline
	lineIndex      int      // index of the line in the pattern space
	patternSpace   string
	holdSpace      []byte // a byte slice so that H can append in place, since it may collect the whole input
	out            strings.Builder
	pendingAppends []string // text queued by the a command, printed at the end of the cycle
	quiet          bool
	lineDeleted    bool
	quit           bool
	rangeStart     int // the line number at which a +N range started
}

// runSed applies sed commands to text and returns the result.
func runSed(c *programCall, list []*sedCommand, text string, quiet bool) string {
	var all strings.Builder
	streamSed(c, list, newLineIterator(text), quiet, func(s string) { all.WriteString(s) })
	return all.String()
}

// newLineIterator returns a function that yields the next line of text on each call.
func newLineIterator(text string) func() string {
	from := program.NewPipeFromText(text)
	return func() string { return from.ReadLine(nil) }
}

// resetRanges puts the commands in the state that they have before the first line. GNU's range 0,/PATTERN/ has then already begun, so
// that the first line can end it.
func resetRanges(list []*sedCommand) {
	for _, c := range list {
		c.inRange = c.startAddress != nil && *c.startAddress == sedAddress{} && c.endAddress != nil && c.endAddress.pattern != nil
		resetRanges(c.block)
	}
}

// streamSed applies sed commands to the lines returned by read, which returns "" at EOF. It writes each result
// immediately.
func streamSed(c *programCall, list []*sedCommand, read func() string, quiet bool, write func(string)) {
	r := &sedRun{call: c, readLine: read, quiet: quiet}
	resetRanges(list)
	for r.lineIndex = 0; !r.quit && r.hasLine(r.lineIndex); r.lineIndex++ {
		r.patternSpace, r.lineDeleted = r.lines[r.lineIndex], false
		r.run(list)
		if !r.lineDeleted && !quiet {
			r.out.WriteString(r.patternSpace + "\n")
		}
		for _, text := range r.pendingAppends {
			r.out.WriteString(text + "\n")
		}
		out := r.out.String()
		if r.missingNewline && r.lineIndex == len(r.lines)-1 && !r.quit && len(r.pendingAppends) == 0 {
			out = strings.TrimSuffix(out, "\n")
		}
		write(out)
		r.pendingAppends = nil
		r.out.Reset()
	}
}

// hasLine reports whether the input has a line with index i, blocking until that is known.
func (r *sedRun) hasLine(i int) bool {
	for len(r.lines) <= i && !r.atEOF {
		line, whole := strings.CutSuffix(r.readLine(), "\n")
		r.atEOF = !whole
		if whole || line != "" {
			r.lines, r.missingNewline = append(r.lines, line), !whole
		}
	}
	return i < len(r.lines)
}

func (r *sedRun) run(list []*sedCommand) {
	for _, c := range list {
		if r.lineDeleted || r.quit {
			return
		}
		if r.commandSelectsLine(c) != c.negated {
			r.execute(c)
		}
	}
}

func (r *sedRun) matches(a *sedAddress) bool {
	n := r.lineIndex + 1
	switch {
	case a.isLastLine:
		return !r.hasLine(n)
	case a.pattern != nil:
		return a.pattern.MatchString(r.patternSpace)
	case a.step > 0:
		return n >= a.line && (n-a.line)%a.step == 0
	}
	return n == a.line
}

func (r *sedRun) commandSelectsLine(c *sedCommand) bool {
	switch n := r.lineIndex + 1; {
	case c.startAddress == nil:
		return true
	case c.endAddress == nil:
		return r.matches(c.startAddress)
	case c.inRange:
		end := c.endAddress.pattern != nil && r.matches(c.endAddress) || c.endAddress.isLastLine && !r.hasLine(n) || c.endAddress.line > 0 && n >= c.endAddress.line ||
			c.endAddress.relative && n >= r.rangeStart+c.endAddress.step
		c.inRange = !end
		return c.endAddress.line == 0 || n <= c.endAddress.line
	case r.matches(c.startAddress):
		r.rangeStart = n
		c.inRange = !(c.endAddress.line > 0 && c.endAddress.line <= n) && !(c.endAddress.relative && c.endAddress.step == 0)
		return true
	}
	return false
}

func (r *sedRun) execute(c *sedCommand) {
	switch c.verb {
	case '{':
		r.run(c.block)
	case 'd':
		r.lineDeleted = true
	case 'p':
		if r.chargeMemoryBudget(len(r.patternSpace)) {
			r.out.WriteString(r.patternSpace + "\n")
		}
	case '=':
		r.out.WriteString(itoa(r.lineIndex+1) + "\n")
	case 'q':
		r.quit = true
	case 'a':
		r.pendingAppends = append(r.pendingAppends, c.text)
	case 'i':
		r.out.WriteString(c.text + "\n")
	case 'c':
		r.lineDeleted = true
		if !c.inRange || c.negated {
			r.out.WriteString(c.text + "\n")
		}
	case 's':
		if r.substitute(c) && c.print {
			r.out.WriteString(r.patternSpace + "\n")
		}
	case 'y':
		r.patternSpace = strings.Map(func(ch rune) rune {
			if to, ok := c.transliteration[ch]; ok {
				return to
			}
			return ch
		}, r.patternSpace)
	default:
		r.executeNextOrHoldCommand(c.verb)
	}
}

// executeNextOrHoldCommand runs the commands that fetch the next line (n, N) or use the hold space (g, G, h, H, x).
func (r *sedRun) executeNextOrHoldCommand(verb byte) {
	switch verb {
	case 'n':
		if !r.quiet {
			r.out.WriteString(r.patternSpace + "\n")
		}
		if !r.hasLine(r.lineIndex + 1) {
			r.lineDeleted, r.quit = true, true
			return
		}
		r.lineIndex++
		r.patternSpace = r.lines[r.lineIndex]
	case 'N':
		if r.hasLine(r.lineIndex + 1) {
			r.lineIndex++
			r.patternSpace += "\n" + r.lines[r.lineIndex]
		}
	case 'h':
		r.holdSpace = []byte(r.patternSpace)
	case 'H':
		if r.chargeMemoryBudget(len(r.patternSpace)) {
			r.holdSpace = append(append(r.holdSpace, '\n'), r.patternSpace...)
		}
	case 'g':
		r.patternSpace = string(r.holdSpace)
	case 'G':
		if r.chargeMemoryBudget(len(r.holdSpace)) {
			r.patternSpace += "\n" + string(r.holdSpace)
		}
	case 'x':
		r.patternSpace, r.holdSpace = string(r.holdSpace), []byte(r.patternSpace)
	}
}

// Memory thresholds for sed, in bytes. Allocations up to sedMemoryChargeThreshold are not charged to the budget; sedBytesOverMemoryLimit
// is enough to exceed it.
const (
	sedMemoryChargeThreshold = 1 << 20
	sedBytesOverMemoryLimit  = 64<<20 + 1
)

// chargeMemoryBudget charges an allocation of n bytes to the budget. If the budget is exceeded, it makes sed quit and returns
// false.
func (r *sedRun) chargeMemoryBudget(n int) bool {
	if n > sedMemoryChargeThreshold && !r.call.Env.Budget.Spend(r.call.Proc, program.WorkMemory, n) {
		r.lineDeleted, r.quit = true, true
	}
	return !r.quit
}

func (r *sedRun) substitute(c *sedCommand) bool {
	var b strings.Builder
	at, done := 0, false
	matchSize := 24 + 16*(c.pattern.NumSubexp()+1) // bytes needed to store the indexes of one match
	matches := c.pattern.FindAllStringSubmatchIndex(r.patternSpace, sedBytesOverMemoryLimit/matchSize+1)
	if !r.chargeMemoryBudget(len(matches) * matchSize) {
		return false
	}
	for i, m := range matches {
		if b.Len() > sedBytesOverMemoryLimit {
			break
		}
		if i+1 < c.matchNumber || i+1 > c.matchNumber && !c.global {
			continue
		}
		b.WriteString(r.patternSpace[at:m[0]])
		writeReplacement(&b, c.replacement, r.patternSpace, m)
		at, done = m[1], true
	}
	if done && r.chargeMemoryBudget(b.Len()) {
		r.patternSpace = b.String() + r.patternSpace[at:]
	}
	return done
}

// writeReplacement writes the replacement for one match in line. match holds the start and end of each capture group.
func writeReplacement(b *strings.Builder, parts []sedReplacementPart, line string, match []int) {
	var textCase, nextCharacterCase byte
	for _, part := range parts {
		text := part.text
		if part.group >= 0 && match[2*part.group] >= 0 {
			text += line[match[2*part.group]:match[2*part.group+1]]
		}
		if text != "" {
			text = convertCase(text, textCase)
			_, size := utf8.DecodeRuneInString(text)
			b.WriteString(convertCase(text[:size], nextCharacterCase))
			b.WriteString(text[size:])
			nextCharacterCase = 0
		}
		switch part.caseEscape {
		case 'U', 'L', 'E':
			textCase = part.caseEscape
			nextCharacterCase = 0
		case 'u', 'l':
			nextCharacterCase = part.caseEscape
		}
	}
}

// convertCase converts text to upper case for the letters U and u, and to lower case for L and l.
func convertCase(text string, letter byte) string {
	switch letter {
	case 'U', 'u':
		return strings.ToUpper(text)
	case 'L', 'l':
		return strings.ToLower(text)
	}
	return text
}
