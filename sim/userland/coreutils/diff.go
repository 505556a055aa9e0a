package coreutils

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/pmezard/go-difflib/difflib"

	"ksim/sim/hardware"
)

// Models diff (diffutils 3.10): comparing two files, or two directories with -r, in normal and unified format. Leaves
// out: other formats, and GNU diff's choice among equally short edit scripts.

// diffRun holds the options of one diff invocation.
type diffRun struct {
	*programCall
	unified, brief, recursive, treatAbsentAsEmpty *bool
	ignoreSpace, ignoreCase                       *bool
}

func diff(c *programCall) int {
	o := newCommandFlags(c)
	d := diffRun{programCall: c, unified: o.defineBool("u", "unified"), brief: o.defineBool("q", "brief"),
		recursive: o.defineBool("r", "recursive"), treatAbsentAsEmpty: o.defineBool("N", "new-file"), ignoreSpace: o.defineBool("w", "ignore-all-space"),
		ignoreCase: o.defineBool("i", "ignore-case")}
	o.String("color", "", "") // ignored: output is never colored
	o.Lookup("color").NoOptDefVal = "auto"
	names, ok := o.parse(exitCodeSeriousError)
	switch {
	case !ok:
		return exitCodeSeriousError
	case len(names) < 2:
		return c.Failf(exitCodeSeriousError, "diff: missing operand after '%s'", c.Args[len(c.Args)-1])
	case len(names) > 2:
		return c.Failf(exitCodeSeriousError, "diff: extra operand '%s'", names[2])
	}
	a, b := names[0], names[1]
	dirA, dirB := c.Env.IsDir(c.Env.PathOnMachine(a)), c.Env.IsDir(c.Env.PathOnMachine(b))
	switch {
	case dirA && dirB:
		return d.compareDirs(a, b)
	case dirA:
		a = path.Join(a, path.Base(b))
	case dirB:
		b = path.Join(b, path.Base(a))
	}
	return d.compareFiles(a, b, "")
}

// compareDirs compares the entries of two directories and returns the exit status.
func (d *diffRun) compareDirs(a, b string) int {
	disk := d.Env.Machine.Disk()
	before, after := disk.DirEntries(d.Env.PathOnMachine(a)), disk.DirEntries(d.Env.PathOnMachine(b))
	names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(before, after))))
	status := 0
	for _, name := range names {
		from, to := path.Join(a, name), path.Join(b, name)
		isDir := d.Env.IsDir(d.Env.PathOnMachine(from)) || d.Env.IsDir(d.Env.PathOnMachine(to))
		switch {
		case !slices.Contains(before, name) && !*d.treatAbsentAsEmpty:
			d.Printf("Only in %s: %s\n", b, name)
			status = max(status, 1)
		case !slices.Contains(after, name) && !*d.treatAbsentAsEmpty:
			d.Printf("Only in %s: %s\n", a, name)
			status = max(status, 1)
		case isDir && *d.recursive:
			status = max(status, d.compareDirs(from, to))
		case isDir:
			d.Printf("Common subdirectories: %s and %s\n", from, to)
		default:
			options := ""
			for _, arg := range d.Args[1:] {
				if strings.HasPrefix(arg, "-") {
					options += " " + arg
				}
			}
			status = max(status, d.compareFiles(from, to, fmt.Sprintf("diff%s %s %s\n", options, from, to)))
		}
	}
	return status
}

// readLines returns the lines of a file, including their newlines.
func (d *diffRun) readLines(name string) (lines []string, ok bool) {
	if *d.treatAbsentAsEmpty && !d.Env.Machine.Disk().Exists(d.Env.PathOnMachine(name)) {
		return nil, true
	}
	text, ok := d.ReadInputs([]string{name})
	lines = strings.SplitAfter(text, "\n")
	if lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	} else {
		lines[len(lines)-1] += "\n\\ No newline at end of file\n"
	}
	return lines, ok
}

// compareFiles compares two files and returns the exit status. If they differ, head is printed before the differences.
func (d *diffRun) compareFiles(a, b, head string) int {
	binaryA, isBinaryA := d.ReadBinaryInput(a)
	binaryB, isBinaryB := d.ReadBinaryInput(b)
	var before, after []string
	okA, okB := true, true
	if !isBinaryA {
		before, okA = d.readLines(a)
	}
	if !isBinaryB {
		after, okB = d.readLines(b)
	}
	switch {
	case !okA || !okB:
		return exitCodeSeriousError
	case isBinaryA && isBinaryB && hardware.Fingerprint(binaryA) == hardware.Fingerprint(binaryB):
		return 0
	case (isBinaryA || isBinaryB) && *d.brief:
		d.Printf("Files %s and %s differ\n", a, b)
		return 1
	case isBinaryA || isBinaryB:
		d.Printf("Binary files %s and %s differ\n", a, b)
		return 1
	}
	key := func(lines []string) []string {
		keys := slices.Clone(lines)
		for i, line := range keys {
			if *d.ignoreSpace {
				line = strings.Join(strings.Fields(line), "")
			}
			if *d.ignoreCase {
				line = strings.ToLower(line)
			}
			keys[i] = line
		}
		return keys
	}
	keysA, keysB := diffComparisonKeys(key(before), key(after))
	m := difflib.NewMatcherWithJunk(keysA, keysB, false, nil)
	if !slices.ContainsFunc(m.GetOpCodes(), func(op difflib.OpCode) bool { return op.Tag != 'e' }) {
		return 0
	}
	if *d.brief {
		d.Printf("Files %s and %s differ\n", a, b)
		return 1
	}
	d.Printf("%s", head)
	if !*d.unified {
		for _, op := range m.GetOpCodes() {
			d.printNormalFormat(op, before, after)
		}
		return 1
	}
	d.Printf("--- %s\t%s\n+++ %s\t%s\n", a, d.modTime(a), b, d.modTime(b))
	for _, group := range m.GetGroupedOpCodes(3) {
		first, last := group[0], group[len(group)-1]
		d.Printf("@@ -%s +%s @@\n", formatUnifiedDiffRange(first.I1, last.I2), formatUnifiedDiffRange(first.J1, last.J2))
		for _, op := range group {
			if op.Tag == 'e' {
				d.printLinesWithPrefix(" ", before[op.I1:op.I2])
				continue
			}
			d.printLinesWithPrefix("-", before[op.I1:op.I2])
			d.printLinesWithPrefix("+", after[op.J1:op.J2])
		}
	}
	return 1
}

// maxDiffLinePairs limits the number of pairs of equal lines that diff examines. An estimate of one second of work; not
// measured.
const maxDiffLinePairs = 10_000_000

// diffComparisonKeys returns comparison keys for the lines of two files. The lines of the common prefix and suffix get unique
// keys, which makes them cheap to match. If the middle part has too many equal lines, all of it is treated as changed,
// as with diff --speed-large-files.
func diffComparisonKeys(a, b []string) ([]string, []string) {
	from, most := 0, min(len(a), len(b))
	for from < most && a[from] == b[from] {
		from++
	}
	same := 0 // length of the common suffix
	for same < most-from && a[len(a)-1-same] == b[len(b)-1-same] {
		same++
	}
	counts, pairs := map[string]int{}, 0
	for _, line := range a[from : len(a)-same] {
		counts[line]++
	}
	for _, line := range b[from : len(b)-same] {
		pairs += counts[line]
	}
	name := func(lines []string, between string) []string {
		named := slices.Clone(lines)
		for i := range named {
			switch {
			case i < from:
				named[i] = fmt.Sprint("begin ", i)
			case i >= len(lines)-same:
				named[i] = fmt.Sprint("end ", len(lines)-i)
			case pairs > maxDiffLinePairs:
				named[i] = fmt.Sprint(between, i)
			default:
				named[i] = "line " + named[i]
			}
		}
		return named
	}
	return name(a, "before "), name(b, "after ")
}

func (d *diffRun) printLinesWithPrefix(mark string, list []string) {
	for _, line := range list {
		d.Printf("%s%s", mark, line)
	}
}

// modTime returns a file's modification time as diff -u prints it.
func (d *diffRun) modTime(name string) string {
	at := d.Env.Machine.Datacenter().Kernel().WallClockTime(d.Env.Machine.Disk().ModTime(d.Env.PathOnMachine(name)))
	return at.UTC().Format("2006-01-02 15:04:05.000000000 -0700")
}

func formatUnifiedDiffRange(from, to int) string {
	switch to - from {
	case 0:
		return fmt.Sprintf("%d,0", from)
	case 1:
		return fmt.Sprint(from + 1)
	}
	return fmt.Sprintf("%d,%d", from+1, to-from)
}

// printNormalFormat prints one change in diff's default format.
func (d *diffRun) printNormalFormat(op difflib.OpCode, before, after []string) {
	span := func(from, to int) string {
		if to-from <= 1 {
			return fmt.Sprint(max(from+1, to))
		}
		return fmt.Sprintf("%d,%d", from+1, to)
	}
	switch op.Tag {
	case 'e':
		return
	case 'd':
		d.Printf("%sd%d\n", span(op.I1, op.I2), op.J1)
	case 'i':
		d.Printf("%da%s\n", op.I1, span(op.J1, op.J2))
	default:
		d.Printf("%sc%s\n", span(op.I1, op.I2), span(op.J1, op.J2))
	}
	d.printLinesWithPrefix("< ", before[op.I1:op.I2])
	if op.Tag == 'r' {
		d.Printf("---\n")
	}
	d.printLinesWithPrefix("> ", after[op.J1:op.J2])
}
