package coreutils

import (
	"slices"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// comm prints three columns: lines only in the first file, lines only in the second, and lines in both.
func comm(c *programCall) int {
	o := newCommandFlags(c)
	hidden := [3]*bool{o.defineBool("1", "first"), o.defineBool("2", "second"), o.defineBool("3", "both")}
	names, ok := o.parse(1)
	if !ok {
		return 1
	}
	if len(names) != 2 {
		return c.Failf(1, "comm: missing operand\nTry 'comm --help' for more information.")
	}
	var files [2][]string
	for i := range files {
		text, ok := c.ReadInputs(names[i : i+1])
		if !ok {
			return 1
		}
		files[i] = program.SplitLines(text)
	}
	show := func(column int, line string) {
		if *hidden[column] {
			return
		}
		for _, before := range hidden[:column] {
			if !*before {
				line = "\t" + line
			}
		}
		c.Printf("%s\n", line)
	}
	for a, b := files[0], files[1]; len(a)+len(b) > 0; {
		switch {
		case len(b) == 0 || len(a) > 0 && a[0] < b[0]:
			show(0, a[0])
			a = a[1:]
		case len(a) == 0 || b[0] < a[0]:
			show(1, b[0])
			b = b[1:]
		default:
			show(2, a[0])
			a, b = a[1:], b[1:]
		}
	}
	if slices.Equal(files[0], files[1]) || slices.IsSorted(files[0]) && slices.IsSorted(files[1]) {
		return 0
	}
	for i := range files {
		if !slices.IsSorted(files[i]) {
			c.Failf(1, "comm: file %d is not in sorted order", i+1)
		}
	}
	return c.Failf(1, "comm: input is not in sorted order")
}

// runStringsCommand implements the strings command (binutils 2.42).
func runStringsCommand(c *programCall) int {
	o := newCommandFlags(c)
	least := o.IntP("bytes", "n", 4, "")
	o.defineBool("a", "all")
	names, ok := o.parse(1)
	if !ok {
		return 1
	}
	for _, name := range names {
		switch content, _ := c.Env.Machine.Disk().Read(c.Env.PathOnMachine(name)); content.(type) {
		case nil, hardware.FileBytes, *hardware.LazyFileText:
		default:
			return c.Refusef(1, "strings: the bytes of %s are not modelled by ksim: it is a program or a database", name)
		}
	}
	text, ok := c.ReadInputs(names)
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return r != '\t' && (r < ' ' || r > '~') }) {
		if len(word) >= *least {
			c.Printf("%s\n", word)
		}
	}
	if !ok {
		return 1
	}
	return 0
}

func uname(c *programCall) int {
	name := c.Env.Machine.Name
	if c.Env.ContainerToHostPath != nil { // a container has its own host name but shares the machine's kernel
		name = c.Env.VarValue("HOSTNAME")
	}
	facts := [][3]string{{"s", "kernel-name", "Linux"}, {"n", "nodename", name},
		{"r", "kernel-release", hardware.KernelVersion}, {"v", "kernel-version", "#91-Ubuntu SMP PREEMPT_DYNAMIC"},
		{"m", "machine", "x86_64"}, {"p", "processor", "x86_64"}, {"i", "hardware-platform", "x86_64"},
		{"o", "operating-system", "GNU/Linux"}}
	o := newCommandFlags(c)
	all := o.defineBool("a", "all")
	for _, fact := range facts {
		o.defineBool(fact[0], fact[1])
	}
	extra, ok := o.parse(1)
	if !ok {
		return 1
	}
	if len(extra) > 0 {
		return c.Failf(1, "uname: extra operand '%s'", extra[0])
	}
	var shown []string
	for i, fact := range facts {
		if *all || o.Changed(fact[1]) || i == 0 && o.NFlag() == 0 {
			shown = append(shown, fact[2])
		}
	}
	c.Printf("%s\n", strings.Join(shown, " "))
	return 0
}
