package coreutils

import (
	"errors"
	"strconv"
	"strings"

	"ksim/sim"
	"ksim/sim/userland/program"
)

// dd copies blocks (dd(1), coreutils 9.4). Data conversions and flags unrelated to syncing are not modeled.
func dd(c *programCall) int {
	from := ""
	to := ""
	size := int64(512)
	count := int64(-1)
	skip := int64(0)
	quiet := false
	syncs := false
	for _, arg := range c.Args[1:] {
		name, value, _ := strings.Cut(arg, "=")
		var err error
		switch name {
		case "if":
			from = value
		case "of":
			to = value
		case "bs", "ibs", "obs":
			size, err = parseSize(value)
		case "count":
			count, err = parseSize(value)
		case "skip":
			skip, err = parseSize(value)
		case "status":
			quiet = value == "none"
		case "conv", "oflag", "iflag": // only the sync options have an effect; the data is never converted
			syncs = syncs || strings.Contains(value, "fsync") || strings.Contains(value, "fdatasync") ||
				name == "oflag" && strings.Contains(value, "sync")
		default:
			return c.Failf(1, "dd: unrecognized operand '%s'\nTry 'dd --help' for more information.", arg)
		}
		if err != nil || size == 0 {
			return c.Failf(1, "dd: invalid number: '%s'", value)
		}
	}
	input := c.Stdin
	if from != "" {
		input = c.Env.OpenDevice(c.Env.PathOnMachine(from), c.Proc)
		if input == nil {
			if !c.Env.Machine.Disk().Exists(c.Env.PathOnMachine(from)) && from != "/dev/null" {
				return c.Failf(1, "dd: failed to open '%s': No such file or directory", from)
			}
			text, _ := c.ReadFile(from)
			input = program.NewPipeFromText(text)
		}
	}
	for n := int64(0); n < skip && input.ReadN(c.Proc, int(size)) != ""; n++ {
	}
	full := int64(0)
	partial := 0
	written := int64(0)
	var kept strings.Builder
	for ; count < 0 || full < count; full++ {
		block := input.ReadN(c.Proc, int(size))
		written += int64(len(block))
		if to == "" {
			c.Printf("%s", block)
		} else if to != "/dev/null" {
			kept.WriteString(block)
		}
		if int64(len(block)) < size {
			if block != "" {
				partial = 1
			} else {
				partial = 0
			}
			break
		}
	}
	status := 0
	if to != "" && to != "/dev/null" && c.Env.Machine.Disk().WriteFile(c.Env.PathOnMachine(to), []byte(kept.String())) != nil {
		status = c.Failf(1, "dd: error writing '%s': No space left on device", to)
	} else if syncs && to != "" && to != "/dev/null" {
		_ = syncFile(c, to) // cannot fail: the file was just written
	}
	if !quiet {
		c.Failf(0, "%d+%d records in\n%[1]d+%[2]d records out\n%d bytes%s copied, 0.0001 s, %d MB/s", full, partial, written,
			formatByteUnits(written), written/100)
	}
	return status
}

// formatByteUnits returns the suffix that dd prints after a byte count, such as " (1.0 kB, 1.0 KiB)".
func formatByteUnits(n int64) string {
	shown := func(base int64, units []string) string {
		tenths, unit := n*10, 0
		for tenths >= 10*base && unit < len(units)-1 {
			tenths, unit = (tenths+base/2)/base, unit+1
		}
		if tenths < 100 {
			return strconv.FormatInt(tenths/10, 10) + "." + strconv.FormatInt(tenths%10, 10) + " " + units[unit]
		}
		return strconv.FormatInt((tenths+5)/10, 10) + " " + units[unit]
	}
	if n < 1000 {
		return ""
	}
	decimal := shown(1000, []string{"B", "kB", "MB", "GB"})
	if n < 1024 {
		return " (" + decimal + ")"
	}
	return " (" + decimal + ", " + shown(1024, []string{"B", "KiB", "MiB", "GiB"}) + ")"
}

// parseSize parses a number with an optional unit, such as 4k, 1M or 10MB.
func parseSize(text string) (int64, error) {
	digits := strings.TrimRight(text, "cwbkKMGBiP")
	n, err := strconv.ParseInt(digits, 10, 64)
	unit, known := map[string]int64{"": 1, "c": 1, "w": 2, "b": 512, "kB": 1000, "k": 1 << 10, "K": 1 << 10,
		"KiB": 1 << 10, "MB": 1e6, "M": 1 << 20, "MiB": 1 << 20, "GB": 1e9, "G": 1 << 30, "GiB": 1 << 30}[text[len(digits):]]
	switch {
	case err != nil:
		return 0, err
	case !known || n < 0 || n > 1<<40/unit:
		return 0, errors.New("out of range")
	}
	return n * unit, nil
}

// syncFiles implements sync, which flushes cached writes to disk (sync(1), coreutils 9.4).
func syncFiles(c *programCall) int {
	o := newCommandFlags(c)
	data, system := o.defineBool("d", "data"), o.defineBool("f", "file-system")
	files, ok := o.parse(1)
	switch {
	case !ok:
		return 1
	case *data && *system:
		return c.Failf(1, "sync: cannot specify both --data and --file-system")
	case *data && len(files) == 0:
		return c.Failf(1, "sync: --data needs at least one argument")
	}
	status, disk := 0, c.Env.Machine.Disk()
	for _, name := range files {
		var err error
		if !*system {
			err = syncFile(c, name)
		}
		if err != nil || !disk.Exists(c.Env.PathOnMachine(name)) {
			status = c.Failf(1, "sync: error opening '%s': No such file or directory", name)
		}
	}
	if *system && status == 0 || len(files) == 0 {
		done := sim.NewFuture[bool]()
		disk.SyncAllWithLatency(c.Proc.Scope(), func() { done.Resolve(true, nil) })
		_, _ = done.Await(c.Proc, sim.NoTimeout) // cannot fail: there is no deadline
	}
	return status
}

// syncFile blocks until a file has been flushed to disk. It returns an error if the file does not exist.
func syncFile(c *programCall, name string) error {
	done := sim.NewFuture[bool]()
	c.Env.Machine.Disk().Sync(c.Env.PathOnMachine(name), c.Proc.Scope(), func(err error) { done.Resolve(true, err) })
	_, err := done.Await(c.Proc, sim.NoTimeout)
	return err
}
