package coreutils

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

func cat(c *programCall) int {
	o := newCommandFlags(c)
	numbers := o.defineBool("n", "number")
	all := o.defineBool("A", "show-all")
	tabs := o.defineBool("T", "show-tabs")
	ends := o.defineBool("E", "show-ends")
	files, ok := o.parse(1)
	switch {
	case !ok:
		return 1
	case *numbers || *all || *tabs || *ends:
		n := 0
		for line := range c.InputLines(files, &ok) {
			n++
			if *all {
				line = showNonPrinting(line)
			}
			if *all || *tabs {
				line = strings.ReplaceAll(line, "\t", "^I")
			}
			if *all || *ends {
				line += "$"
			}
			if *numbers {
				c.Printf("%6d\t", n)
			}
			c.Printf("%s\n", line)
		}
	case len(files) == 1 && copyBinaryContent(c, files[0]):
	default:
		if len(files) == 0 {
			files = []string{"-"}
		}
		for _, name := range files {
			from, found := c.OpenInput(name)
			if _, err := c.Copy(c.Stdout, from, program.EndlessLength); err != nil {
				return 1 // the shell reports a full disk when it closes the file
			}
			ok = ok && found
		}
	}
	if !ok {
		return 1
	}
	return 0
}

// showNonPrinting writes control characters other than tabs as ^X, and bytes above 127 as M-X, like cat -v.
func showNonPrinting(line string) string {
	var shown strings.Builder
	for _, b := range []byte(line) {
		isTab := b == '\t'
		if b >= 128 {
			shown.WriteString("M-")
			b -= 128
		}
		if b < ' ' && !isTab || b == 127 {
			shown.WriteByte('^')
			b ^= 64
		}
		shown.WriteByte(b)
	}
	return shown.String()
}

// copyBinaryContent copies a non-text file to the file or pipe that stdout is redirected to. It reports whether it did so.
func copyBinaryContent(c *programCall, name string) bool {
	content, err := c.Env.Machine.Disk().Read(c.Env.PathOnMachine(name))
	if err != nil {
		return false
	}
	if !hardware.IsBinary(content) {
		return false
	}
	if c.IsStdoutPiped() {
		c.WriteContent(content)
		return true
	}
	return c.WriteBinaryContent(content) || c.IsStdoutFile() // the latter for /dev/null
}

// headTailOptions holds the options of head and tail.
type headTailOptions struct {
	amount      int // the value of -n or -c
	countsBytes bool
	fromStart   bool // the count was +N, so tail starts at line N
	follow      bool
	retry       bool // wait for missing files to appear
	quiet       bool // never print headers with file names
	verbose     bool // always print headers with file names
}

// headTailLongOptions maps the long options of head and tail that take no value to their short forms.
var headTailLongOptions = map[string]string{"--follow": "-f", "--quiet": "-q", "--silent": "-q", "--verbose": "-v"}

// cutSwitches applies the letters f, F, q and v at the start of an option such as -fn1, and returns the rest of it.
func (o *headTailOptions) cutSwitches(option string) string {
	for i, letter := range option[1:] {
		switch letter {
		case 'f', 'F':
			o.follow = true
			o.retry = o.retry || letter == 'F'
		case 'q', 'v':
			o.quiet = letter == 'q'
			o.verbose = letter == 'v'
		default:
			return "-" + option[1+i:]
		}
	}
	return ""
}

// parseHeadTailArgs parses the arguments of head and tail: -n N, -N, +N, -c N, -f, -F, -q, -v and the files.
func parseHeadTailArgs(c *programCall) (part headTailOptions, files []string, ok bool) {
	part.amount = 10
	args := slices.Clone(c.Args[1:])
	if c.Args[0] == "tail" && len(args) > 0 && len(args) <= 2 && strings.HasPrefix(args[0], "+") {
		args[0] = "-n" + args[0] // the traditional form "tail +N", which allows only one file
	}
	for ; len(args) > 0; args = args[1:] {
		if !strings.HasPrefix(args[0], "-") || args[0] == "-" {
			files = append(files, args[0])
			continue
		}
		arg := part.cutSwitches(cmp.Or(headTailLongOptions[args[0]], args[0]))
		if arg == "" {
			continue
		}
		part.countsBytes = strings.HasPrefix(arg, "-c") || strings.HasPrefix(arg, "--bytes")
		value := strings.TrimLeft(arg, "-")
		value = strings.TrimPrefix(strings.TrimPrefix(value, "lines="), "bytes=")
		value = strings.TrimPrefix(strings.TrimPrefix(value, "n"), "c")
		if value == "" && len(args) > 1 {
			args = args[1:]
			value = args[0]
		}
		part.fromStart = strings.HasPrefix(value, "+")
		var err error
		if size, sizeErr := parseSize(value); sizeErr == nil {
			part.amount = int(size)
		} else if part.amount, err = strconv.Atoi(value); err != nil {
			what := "lines"
			if part.countsBytes {
				what = "bytes"
			}
			c.Failf(1, "%s: invalid number of %s: '%s'", c.Args[0], what, value)
			return part, nil, false
		}
	}
	return part, files, true
}

// eachFile calls show for each input, printing a header with the file name if there are several.
func eachFile(c *programCall, o headTailOptions, files []string, show func(name string, from *program.Pipe)) int {
	if len(files) == 0 {
		files = []string{"-"}
	}
	status := 0
	for i, name := range files {
		from := c.Stdin
		if name != "-" {
			var ok bool
			from, ok = c.Open(name)
			if !ok {
				status = 1
				continue
			}
		}
		if o.verbose || len(files) > 1 && !o.quiet {
			separator := ""
			if i > 0 {
				separator = "\n"
			}
			c.Printf("%s==> %s <==\n", separator, inputTitle(name))
		}
		show(name, from)
	}
	return status
}

// inputTitle returns the name under which head and tail show an input in a header.
func inputTitle(name string) string {
	if name == "-" {
		return "standard input"
	}
	return name
}

func head(c *programCall) int {
	part, files, ok := parseHeadTailArgs(c)
	if !ok {
		return 1
	}
	if len(files) == 1 && part.countsBytes {
		if file, ok := c.Env.Machine.Disk().ReadOpaque(c.Env.PathOnMachine(files[0])); ok {
			size := min(int64(part.amount), file.Size())
			if size < 0 {
				size = max(file.Size()+size, 0)
			}
			if c.WriteBinaryContent(file.Truncated(size)) {
				return 0
			}
		}
	}
	return eachFile(c, part, files, func(_ string, from *program.Pipe) {
		switch {
		case part.countsBytes && part.amount < 0:
			text := from.ReadAll(c.Proc)
			c.Printf("%s", text[:max(len(text)+part.amount, 0)])
		case part.countsBytes:
			_, _ = c.Copy(c.Stdout, from, int64(part.amount)) // the shell reports a full disk when it closes the file
		case part.amount < 0:
			all := program.SplitLines(from.ReadAll(c.Proc))
			printLines(c, all[:max(len(all)+part.amount, 0)])
		default: // head exits as soon as it has read enough lines
			for n := part.amount; n > 0; n-- {
				line := from.ReadLine(c.Proc)
				if line == "" {
					return
				}
				c.Printf("%s", line)
			}
		}
	})
}

func tail(c *programCall) int {
	part, files, ok := parseHeadTailArgs(c)
	if !ok {
		return 1
	}
	last := func(text string) string {
		n := max(part.amount, -part.amount)
		if part.countsBytes && part.fromStart {
			return text[min(max(n-1, 0), len(text)):]
		}
		if part.countsBytes {
			return text[max(len(text)-n, 0):]
		}
		lines := strings.SplitAfter(text, "\n")
		if lines[len(lines)-1] == "" {
			lines = lines[:len(lines)-1]
		}
		if part.fromStart {
			return strings.Join(lines[min(max(n-1, 0), len(lines)):], "")
		}
		return strings.Join(lines[max(len(lines)-n, 0):], "")
	}
	seen := map[string]int{}
	status := eachFile(c, part, files, func(name string, from *program.Pipe) {
		var content hardware.FileContent
		if name != "-" {
			content, _ = c.Env.Machine.Disk().Read(c.Env.PathOnMachine(name)) // nil for /dev/stdin
		}
		if large, ok := content.(*hardware.LargeFile); ok && !part.fromStart {
			if part.countsBytes {
				end := large.Slice(large.Size()-int64(part.amount), large.Size())
				_, _ = c.Copy(c.Stdout, c.Env.NewPipeFromExtents(end...), program.EndlessLength) // the shell reports a full disk
				return
			}
			from = c.Env.NewPipeFromExtents(large.Slice(large.Size()-hardware.MaxExpandedExtentBytes, large.Size())...)
		}
		text := from.ReadAll(c.Proc)
		seen[name] = len(text)
		c.Printf("%s", last(text))
	})
	if part.follow && (len(seen) > 0 || part.retry) && len(files) > 0 {
		followFiles(c, files, seen, part)
	}
	return status
}

// followFiles implements tail -f: it prints data appended to the files until the command is terminated or its reader
// exits. The real tail uses inotify; as an approximation, this one polls every 100ms.
func followFiles(c *programCall, files []string, seen map[string]int, o headTailOptions) {
	shown := files[len(files)-1]
	for !c.ReaderClosed() {
		c.Proc.Sleep(100 * time.Millisecond)
		for _, name := range files {
			text, err := c.Env.Machine.Disk().ReadFile(c.Env.PathOnMachine(name))
			if _, isOpen := seen[name]; o.retry && !isOpen && err == nil {
				seen[name] = 0
				reportAppearedFile(c, name)
			}
			if err != nil || len(text) == seen[name] {
				continue
			}
			if len(text) < seen[name] {
				c.Failf(0, "tail: %s: file truncated", name)
				seen[name] = 0
			}
			if shown != name && !o.quiet {
				c.Printf("\n==> %s <==\n", name)
				shown = name
			}
			c.Printf("%s", text[seen[name]:])
			seen[name] = len(text)
		}
	}
}

// reportAppearedFile prints the message of tail -F for a file that was missing.
func reportAppearedFile(c *programCall, name string) {
	if c.Env.UsesBusyBox {
		c.Failf(0, "tail: %s has appeared; following end of new file", name)
	} else {
		c.Failf(0, "tail: '%s' has appeared;  following new file", name)
	}
}

func wc(c *programCall) int {
	o := newCommandFlags(c)
	flags := []*bool{o.defineBool("l", "lines"), o.defineBool("w", "words"), o.defineBool("c", "bytes")}
	files, ok := o.parse(1)
	if !ok {
		return 1
	}
	all := !*flags[0] && !*flags[1] && !*flags[2]
	width := 1
	if len(files) > 1 || len(files) == 0 && all {
		width = 7
	}
	var total [3]int
	show := func(counts [3]int, name string) {
		var shown []string
		for i, count := range counts {
			total[i] += count
			if all || *flags[i] {
				shown = append(shown, fmt.Sprintf("%*d", width, count))
			}
		}
		c.Printf("%s\n", strings.TrimSuffix(strings.Join(append(shown, name), " "), " "))
	}
	count := func(name, title string) {
		if content, isBinary := c.ReadBinaryInput(name); isBinary {
			show(countLinesWordsBytes(hardware.AsLargeFile(content)), title)
		} else if from, found := c.OpenInput(name); found {
			show(countLinesWordsBytes(c.ReadExtents(from)), title)
		} else {
			ok = false
		}
	}
	if len(files) == 0 {
		count("-", "")
	}
	for _, name := range files {
		count(name, name)
	}
	if len(files) > 1 {
		show(total, "total")
	}
	if !ok {
		return 1
	}
	return 0
}

// countLinesWordsBytes returns the counts that wc prints. For random data, it returns the statistically expected counts.
func countLinesWordsBytes(file *hardware.LargeFile) (counts [3]int) {
	inWord := false
	count := func(text string, times int) {
		counts[0] += strings.Count(text, "\n") * times
		for _, r := range text {
			if !unicode.IsSpace(r) && !inWord {
				counts[1] += times
			}
			inWord = !unicode.IsSpace(r)
		}
	}
	for _, e := range file.Extents {
		length := int(e.Length)
		counts[2] += length
		if e.Pattern == "" {
			counts[0] += length / 256
			counts[1] += length / 44
			continue
		}
		whole := length / len(e.Pattern)
		if whole > 0 {
			count(e.Pattern, 1) // Count the first repetition separately, because it may continue the previous extent's last word.
			count(e.Pattern, whole-1)
		}
		count(e.Pattern[:length%len(e.Pattern)], 1)
	}
	return counts
}

func tee(c *programCall) int {
	o := newCommandFlags(c)
	appends := o.defineBool("a", "append")
	files, ok := o.parse(1)
	if !ok {
		return 1
	}
	status, disk := 0, c.Env.Machine.Disk()
	var outputs []*program.FileAppender
	var streams []io.Writer
	for _, name := range files {
		full := c.Env.PathOnMachine(name)
		switch {
		case full == "/dev/null":
			continue
		case full == "/dev/stdout":
			streams = append(streams, c.Stdout)
			continue
		case full == "/dev/stderr":
			streams = append(streams, c.Stderr)
			continue
		case c.Env.IsDir(full):
			status = c.Failf(1, "tee: %s: Is a directory", name)
			continue
		case !c.Env.IsDir(path.Dir(full)):
			status = c.Failf(1, "tee: %s: No such file or directory", name)
			continue
		}
		if err := c.Env.CheckWrite(name); err != nil {
			status = c.Failf(1, "tee: %s: %v", name, err)
			continue
		}
		outputs = append(outputs, &program.FileAppender{Disk: disk, Path: full})
	}
	if content, isBinary := c.ReadBinaryInput("-"); isBinary {
		if len(streams) > 0 {
			return c.Refusef(1, "tee: writing a binary file to /dev/stdout or /dev/stderr is not modelled by ksim")
		}
		return max(status, teeBinary(c, content, outputs, *appends))
	}
	for first := true; ; first = false {
		data := c.Stdin.ReadExtent(c.Proc, program.EndlessLength)
		program.ReportIfContentReference(c.Proc.Kernel(), data.Pattern)
		if data.Length == 0 && !first {
			return status
		}
		// An extent without a pattern is random data. Generate it once, so that every output gets the same bytes.
		if data.Pattern == "" && data.Length <= hardware.MaxExpandedExtentBytes {
			data = hardware.TextExtent(data.Text(c.Proc.Kernel()))
		}
		outputs = slices.DeleteFunc(outputs, func(file *program.FileAppender) bool {
			var err error
			if first && !*appends && disk.Exists(file.Path) {
				err = disk.WriteFile(file.Path, nil)
			}
			if err == nil {
				_, err = c.WriteExtent(file, data)
			}
			if err != nil {
				status = c.Failf(1, "tee: %s: No space left on device", file.Path)
			}
			return err != nil
		})
		if status != 0 && len(outputs) == 0 && data.Length > hardware.MaxExpandedExtentBytes {
			return status // No output file is left and the remaining input could be endless, so stop.
		}
		for _, stream := range append(streams, c.Stdout) {
			if _, err := c.WriteExtent(stream, data); err != nil {
				return 1
			}
		}
	}
}

// teeBinary writes a binary file, such as an etcd snapshot, to the outputs of tee and to standard output. It returns the exit status.
func teeBinary(c *programCall, content hardware.FileContent, outputs []*program.FileAppender, appends bool) (status int) {
	for _, file := range outputs {
		if appends && file.Disk.Size(file.Path) > 0 {
			status = c.Refusef(1, "tee: appending a binary file to %s is not modelled by ksim", file.Path)
		} else if err := file.Disk.Write(file.Path, content); err != nil {
			status = c.Failf(1, "tee: %s: No space left on device", file.Path)
		}
	}
	if !c.IsTerminal() {
		c.WriteContent(content)
	}
	return status
}

func uniq(c *programCall) int {
	o := newCommandFlags(c)
	count, repeated := o.defineBool("c", "count"), o.defineBool("d", "repeated")
	single := o.defineBool("u", "unique")
	files, ok := o.parse(1)
	if !ok {
		return 1
	}
	show := func(line string, n int) {
		switch {
		case n == 0, *repeated && n == 1, *single && n > 1:
		case *count:
			c.Printf("%7d %s\n", n, line)
		default:
			c.Printf("%s\n", line)
		}
	}
	before, n := "", 0
	for line := range c.InputLines(files, &ok) {
		if line != before || n == 0 {
			show(before, n)
			before, n = line, 0
		}
		n++
	}
	show(before, n)
	if !ok {
		return 1
	}
	return 0
}

func cut(c *programCall) int {
	o := newCommandFlags(c)
	delimiter, fields := o.StringP("delimiter", "d", "\t", ""), o.StringP("fields", "f", "", "")
	characters := o.StringP("characters", "c", "", "")
	files, ok := o.parse(1)
	if !ok {
		return 1
	}
	list, by := *fields, *delimiter
	if list == "" {
		list, by = *characters, ""
	}
	if list == "" {
		return c.Failf(1, "cut: you must specify a list of bytes, characters, or fields")
	}
	wanted, ok := parseRanges(list)
	if !ok {
		return c.Failf(1, "cut: invalid field range: '%s'", list)
	}
	for line := range c.InputLines(files, &ok) {
		parts := strings.Split(line, by)
		if by != "" && len(parts) == 1 {
			c.Printf("%s\n", line)
			continue
		}
		var chosen []string
		for i, part := range parts {
			if wanted(i + 1) {
				chosen = append(chosen, part)
			}
		}
		c.Printf("%s\n", strings.Join(chosen, by))
	}
	if !ok {
		return 1
	}
	return 0
}

// parseRanges parses a list such as 1,3-5,7- and returns a predicate for the selected numbers.
func parseRanges(list string) (wanted func(n int) bool, ok bool) {
	var spans [][2]int
	for item := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(item, "-")
		span := [2]int{1, 1 << 30}
		var err error
		if from != "" {
			if span[0], err = strconv.Atoi(from); err != nil || span[0] < 1 {
				return nil, false
			}
		}
		if !isRange {
			span[1] = span[0]
		} else if to != "" {
			if span[1], err = strconv.Atoi(to); err != nil {
				return nil, false
			}
		}
		spans = append(spans, span)
	}
	return func(n int) bool {
		return slices.ContainsFunc(spans, func(s [2]int) bool { return s[0] <= n && n <= s[1] })
	}, true
}
