package coreutils

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// seq prints a sequence of integers.
func seq(c *programCall) int {
	o := newCommandFlags(c)
	separator := o.StringP("separator", "s", "\n", "")
	wide := o.defineBool("w", "equal-width")
	args := slices.Clone(c.Args[1:])
	var options []string
	for len(args) > 0 && strings.HasPrefix(args[0], "-") && strings.Trim(args[0], "-0123456789") != "" {
		options, args = append(options, args[0]), args[1:]
		if options[len(options)-1] == "-s" && len(args) > 0 {
			options, args = append(options, args[0]), args[1:]
		}
	}
	c.Args = append([]string{c.Args[0]}, options...)
	if _, ok := o.parse(1); !ok {
		return 1
	}
	numbers := []int{1, 1, 1}
	for i, arg := range args {
		n, err := strconv.Atoi(arg)
		switch {
		case i > 2:
			return c.Failf(1, "seq: extra operand '%s'", arg)
		case err != nil:
			return c.Refusef(1, "seq: '%s': only whole numbers are modelled by ksim", arg)
		}
		args[i], numbers[i] = strconv.Itoa(n), n
	}
	first := 1
	step := 1
	last := numbers[0]
	switch len(args) {
	case 0:
		return c.Failf(1, "seq: missing operand")
	case 2:
		first, last = numbers[0], numbers[1]
	case 3:
		first = numbers[0]
		step = numbers[1]
		last = numbers[2]
	}
	if step == 0 {
		return c.Failf(1, "seq: invalid Zero increment value: '0'")
	}
	width := 0
	if *wide {
		width = max(len(strconv.Itoa(first)), len(strconv.Itoa(last)))
	}
	var b strings.Builder
	for n := first; step > 0 && n <= last || step < 0 && n >= last; n += step {
		if n != first {
			b.WriteString(*separator)
		}
		fmt.Fprintf(&b, "%0*d", width, n)
		if b.Len() > 4096 {
			c.Printf("%s", b.String())
			b.Reset()
			c.Proc.Sleep(0) // yield so that the reader of the pipe can run
		}
	}
	if step > 0 && first <= last || step < 0 && first >= last {
		c.Printf("%s\n", b.String())
	}
	return 0
}

func yes(c *programCall) int {
	text := "y"
	if len(c.Args) > 1 {
		text = program.JoinArgs(c.Args[1:])
	}
	if !c.IsStdoutPiped() && !c.IsStdoutFile() {
		if c.Env.Budget.BusyLoopWhenExceeded { // in a container, yes is commonly used to generate CPU load
			c.Env.Budget.BusyLoopUntilKilled(c.Proc)
		}
		return c.Failf(1, "yes: without a pipe it would never end")
	}
	lines := c.Env.NewPipeFromExtents(hardware.Extent{Pattern: text + "\n", Length: program.EndlessLength})
	_, _ = c.Copy(c.Stdout, lines, program.EndlessLength) // ends only on a full disk, which the shell reports
	return 1
}

func basename(c *programCall) int {
	args := c.Args[1:]
	if len(args) == 0 || len(args) > 2 {
		return c.Failf(1, "%s: missing operand, or an extra one", c.Args[0])
	}
	if c.Args[0] == "dirname" {
		c.Printf("%s\n", path.Dir(strings.TrimRight(args[0], "/")))
		return 0
	}
	name := path.Base(args[0])
	if len(args) == 2 && name != args[1] {
		name = strings.TrimSuffix(name, args[1])
	}
	c.Printf("%s\n", name)
	return 0
}

// expr evaluates a single integer operation or comparison.
func expr(c *programCall) int {
	args := c.Args[1:]
	if len(args) != 3 {
		return c.Refusef(exitCodeSeriousError, "expr: only  expr A + B  and its kin are modelled by ksim; use $((...))")
	}
	a, errA := strconv.Atoi(args[0])
	b, errB := strconv.Atoi(args[2])
	if errA != nil || errB != nil {
		return c.Failf(exitCodeSeriousError, "expr: non-integer argument")
	}
	result := 0
	switch args[1] {
	case "+":
		result = a + b
	case "-":
		result = a - b
	case "*":
		result = a * b
	case "/", "%":
		if b == 0 {
			return c.Failf(exitCodeSeriousError, "expr: division by zero")
		}
		result = a / b
		if args[1] == "%" {
			result = a % b
		}
	case "<":
		result = boolToInt(a < b)
	case ">":
		result = boolToInt(a > b)
	case "=":
		result = boolToInt(a == b)
	default:
		return c.Failf(exitCodeSeriousError, "expr: syntax error: unexpected argument '%s'", args[1])
	}
	c.Printf("%d\n", result)
	return boolToInt(result == 0)
}

// boolToInt returns 1 if condition is true and 0 otherwise, which is how expr prints a comparison.
func boolToInt(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

func runBase64(c *programCall) int {
	o := newCommandFlags(c)
	decode := o.defineBool("d", "decode")
	wrap := o.IntP("wrap", "w", 76, "")
	files, ok := o.parse(1)
	if !ok {
		return 1
	}
	if *wrap < 0 {
		return c.Failf(1, "base64: invalid wrap size: '%d'", *wrap)
	}
	text, ok := c.ReadInputs(files)
	if !ok {
		return 1
	}
	if *decode {
		data, isValid := decodeBase64(strings.Join(strings.Fields(text), ""))
		c.Printf("%s", data)
		if !isValid {
			return c.Failf(1, "base64: invalid input")
		}
		return 0
	}
	coded := base64.StdEncoding.EncodeToString([]byte(text))
	if *wrap == 0 {
		c.Printf("%s", coded)
		return 0
	}
	for ; coded != ""; coded = coded[min(*wrap, len(coded)):] {
		c.Printf("%s\n", coded[:min(*wrap, len(coded))])
	}
	return 0
}

var base64DigitsPattern = regexp.MustCompile(`^[A-Za-z0-9+/]*`)

// decodeBase64 decodes as much of a text as GNU base64 does. It accepts several padded values in a row, and also returns the bytes of a
// last group that lacks its padding, as in a JSON web token.
func decodeBase64(text string) (data []byte, isValid bool) {
	const groupLength = 4
	for text != "" {
		group := text[:min(groupLength, len(text))]
		text = text[len(group):]
		decoded, err := base64.StdEncoding.AppendDecode(data, []byte(group))
		if err != nil {
			// Decode as much of the group as possible. The error is ignored, because the input is already known to be invalid.
			data, _ = base64.RawStdEncoding.AppendDecode(data, []byte(base64DigitsPattern.FindString(group)))
			return data, false
		}
		data = decoded
	}
	return data, true
}

// checksum implements sha256sum and md5sum, including their -c option.
func checksum(c *programCall) int {
	o := newCommandFlags(c)
	check := o.defineBool("c", "check")
	files, ok := o.parse(1)
	if !ok {
		return 1
	}
	sum := func(name string) (digest string, found bool) {
		var data *hardware.LargeFile
		if content, isBinary := c.ReadBinaryInput(name); isBinary {
			data = hardware.NewLargeFile(hardware.TextExtent(hardware.Fingerprint(content)))
		} else if from, found := c.OpenInput(name); found {
			data = c.ReadExtents(from)
		} else {
			return "", false
		}
		var h hash.Hash = sha256.New()
		if c.Args[0] == "md5sum" {
			h = md5.New()
		}
		for _, e := range data.Extents {
			if e.Pattern != "" && e.Length <= max(hardware.MaxExpandedExtentBytes, int64(len(e.Pattern))) {
				h.Write([]byte(e.Text(c.Proc.Kernel())))
			} else { // hashing gigabytes would take too long, so hash the extent's length and pattern instead
				fmt.Fprintf(h, "%d bytes of %q", e.Length, e.Pattern)
			}
		}
		return hex.EncodeToString(h.Sum(nil)), true
	}
	if *check {
		return verifyChecksums(c, files, sum)
	}
	if len(files) == 0 {
		files = []string{"-"}
	}
	status := 0
	for _, name := range files {
		digest, found := sum(name)
		if !found {
			status = 1
			continue
		}
		c.Printf("%s  %s\n", digest, name)
	}
	return status
}

// checksumLinePattern matches a line that sha256sum or md5sum has written: a digest, and a name with an optional * for binary mode.
var checksumLinePattern = regexp.MustCompile(`^\s*([0-9a-fA-F]{32}|[0-9a-fA-F]{64})[ \t][ *]?(.+)$`)

// verifyChecksums implements the option -c for the given lists of checksums. sum returns the digest of a file.
func verifyChecksums(c *programCall, lists []string, sum func(name string) (digest string, found bool)) int {
	text, ok := c.ReadInputs(lists)
	digestLength := 2 * sha256.Size
	if c.Args[0] == "md5sum" {
		digestLength = 2 * md5.Size
	}
	checked, failed, malformed := 0, 0, 0
	for _, line := range program.SplitLines(text) {
		match := checksumLinePattern.FindStringSubmatch(line)
		if match == nil || len(match[1]) != digestLength {
			if line != "" && !strings.HasPrefix(line, "#") {
				malformed++
			}
			continue
		}
		checked++
		if digest, found := sum(match[2]); found && strings.EqualFold(digest, match[1]) {
			c.Printf("%s: OK\n", match[2])
		} else {
			c.Printf("%s: FAILED\n", match[2])
			failed++
		}
	}
	if ok && checked == 0 {
		return c.Failf(1, "%s: %s: no properly formatted checksum lines found", c.Args[0], cmp.Or(strings.Join(lists, " "), "'standard input'"))
	}
	if malformed > 0 {
		c.Failf(0, "%s: WARNING: %d line is improperly formatted", c.Args[0], malformed)
	}
	if failed > 0 {
		return c.Failf(1, "%s: WARNING: %d computed checksum did NOT match", c.Args[0], failed)
	}
	if !ok {
		return 1
	}
	return 0
}

// transformLines implements tac, rev, nl and column -t.
func transformLines(c *programCall) int {
	o := newCommandFlags(c)
	table, separator := new(bool), new(string)
	if c.Args[0] == "column" {
		table, separator = o.defineBool("t", "table"), o.StringP("separator", "s", "", "")
	}
	files, ok := o.parse(1)
	if !ok {
		return 1
	}
	text, ok := c.ReadInputs(files)
	lines := program.SplitLines(text)
	switch c.Args[0] {
	case "tac":
		slices.Reverse(lines)
	case "rev":
		for i, line := range lines {
			runes := []rune(line)
			slices.Reverse(runes)
			lines[i] = string(runes)
		}
	case "nl":
		n := 0
		for i, line := range lines {
			if line == "" {
				lines[i] = "       "
				continue
			}
			n++
			lines[i] = fmt.Sprintf("%6d\t%s", n, line)
		}
	case "column":
		if !*table {
			return c.Refusef(1, "column: only column -t is modelled by ksim")
		}
		lines = alignColumns(lines, *separator)
	}
	printLines(c, lines)
	if !ok {
		return 1
	}
	return 0
}

// alignColumns aligns the fields of the lines in columns separated by two spaces. It drops blank lines.
func alignColumns(lines []string, separator string) []string {
	var rows [][]string
	var widths []int
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" })
	for _, line := range lines {
		row := strings.Fields(line)
		if separator != "" {
			row = strings.Split(line, separator)
		}
		for i, field := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], utf8.RuneCountInString(field))
		}
		rows = append(rows, row)
	}
	for n, row := range rows {
		var b bytes.Buffer
		for i, field := range row {
			b.WriteString(field)
			if i < len(row)-1 {
				b.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(field)+2))
			}
		}
		lines[n] = b.String()
	}
	return lines
}

// paste merges corresponding lines of several files or, with -s, joins all lines of each file.
func paste(c *programCall) int {
	o := newCommandFlags(c)
	serial := o.defineBool("s", "serial")
	delimiter := o.StringP("delimiters", "d", "\t", "")
	files, ok := o.parse(1)
	if !ok {
		return 1
	}
	if len(files) == 0 {
		files = []string{"-"}
	}
	inputs := make([]*program.Pipe, len(files))
	for i, name := range files {
		if name == "-" && slices.Index(files, "-") < i { // every "-" takes the next line of the same input
			inputs[i] = inputs[slices.Index(files, "-")]
			continue
		}
		text, found := c.ReadInputs([]string{name})
		if !found {
			return 1
		}
		inputs[i] = program.NewPipeFromText(text)
	}
	delimiters := parsePasteDelimiters(*delimiter)
	if *serial {
		for _, input := range inputs {
			c.Printf("%s\n", joinWithCyclingDelimiters(program.SplitLines(input.ReadAll(c.Proc)), delimiters))
		}
		return 0
	}
	for {
		var row []string
		atEnd := true
		for _, input := range inputs {
			line := input.ReadLine(c.Proc)
			atEnd = atEnd && line == ""
			row = append(row, strings.TrimSuffix(line, "\n"))
		}
		if atEnd {
			return 0
		}
		c.Printf("%s\n", joinWithCyclingDelimiters(row, delimiters))
	}
}

// parsePasteDelimiters splits the value of paste -d into its delimiters. \0 and an empty list stand for an empty delimiter.
func parsePasteDelimiters(list string) []string {
	if list == "" {
		return []string{""}
	}
	var delimiters []string
	for list != "" {
		var delimiter byte
		delimiter, list = cutSetCharacter(list)
		delimiters = append(delimiters, strings.TrimSuffix(string([]byte{delimiter}), "\x00"))
	}
	return delimiters
}

// joinWithCyclingDelimiters joins the items, using the delimiters in turn.
func joinWithCyclingDelimiters(items, delimiters []string) string {
	var b strings.Builder
	for i, item := range items {
		if i > 0 {
			b.WriteString(delimiters[(i-1)%len(delimiters)])
		}
		b.WriteString(item)
	}
	return b.String()
}
