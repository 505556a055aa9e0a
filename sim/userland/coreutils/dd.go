package coreutils

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// ddOptions are the operands of dd.
type ddOptions struct {
	from, to                     string
	blockSize, count, skip, seek int64 // count is -1 if there is no limit
	quiet, syncs                 bool
	noTruncate, appends          bool // conv=notrunc and oflag=append
}

// isModeledDDFlag reports whether ksim implements a value of the operand conv, iflag or oflag, or the value makes no difference to the data.
func isModeledDDFlag(operand, flag string) bool {
	if operand == "conv" {
		return slices.Contains(strings.Fields("fsync fdatasync notrunc noerror"), flag)
	}
	return slices.Contains(strings.Fields("sync dsync append direct nocache noatime noctty nonblock fullblock"), flag)
}

// parseDDOperands parses the operands of dd. On failure it prints an error and returns false.
func parseDDOperands(c *programCall) (o ddOptions, ok bool) {
	o = ddOptions{blockSize: 512, count: -1}
	for _, arg := range c.Args[1:] {
		name, value, _ := strings.Cut(arg, "=")
		if (name == "if" || name == "of") && value == "" {
			c.Failf(1, "dd: failed to open '': No such file or directory")
			return o, false
		}
		var err error
		switch name {
		case "if":
			o.from = value
		case "of":
			o.to = value
		case "bs", "ibs", "obs":
			o.blockSize, err = parseSize(value)
		case "count":
			o.count, err = parseSize(value)
		case "skip":
			o.skip, err = parseSize(value)
		case "seek":
			o.seek, err = parseSize(value)
		case "status":
			o.quiet = value == "none"
		case "conv", "oflag", "iflag":
			for flag := range strings.SplitSeq(value, ",") {
				if !isModeledDDFlag(name, flag) {
					c.Refusef(1, "dd: %s=%s is invalid or not modelled by ksim", name, flag)
					return o, false
				}
			}
			o.syncs = o.syncs || strings.Contains(value, "fsync") || strings.Contains(value, "fdatasync") ||
				name == "oflag" && strings.Contains(value, "sync")
			o.noTruncate = o.noTruncate || strings.Contains(value, "notrunc")
			o.appends = o.appends || strings.Contains(value, "append")
		default:
			c.Failf(1, "dd: unrecognized operand '%s'\nTry 'dd --help' for more information.", arg)
			return o, false
		}
		if err != nil || o.blockSize == 0 {
			c.Failf(1, "dd: invalid number: '%s'", value)
			return o, false
		}
	}
	return o, true
}

// blocksToBytes converts a block count to bytes. It returns program.EndlessLength if blocks is negative or the size exceeds any disk.
func (o *ddOptions) blocksToBytes(blocks int64) int64 {
	if blocks < 0 || blocks > program.EndlessLength/o.blockSize {
		return program.EndlessLength
	}
	return blocks * o.blockSize
}

// dd copies blocks (dd(1), coreutils 9.4). Data conversions are not modeled.
func dd(c *programCall) int {
	o, ok := parseDDOperands(c)
	if !ok {
		return 1
	}
	disk, input := c.Env.Machine.Disk(), c.Stdin
	if o.from != "" {
		full := c.Env.PathOnMachine(o.from)
		if !disk.Exists(full) && c.Env.OpenExtents(full) == nil && o.from != "/dev/null" {
			return c.Failf(1, "dd: failed to open '%s': No such file or directory", o.from)
		}
		if source, isOpaque := disk.ReadOpaque(full); isOpaque && (o.to == "/dev/null" || o.replacesFileWithInput()) {
			input = c.Env.NewPipeFromExtents(hardware.AsLargeFile(source).Extents...) // only the length matters
		} else {
			input, _ = c.Open(o.from)
		}
	}
	began := c.Proc.Now()
	_, _ = c.Copy(io.Discard, input, o.blocksToBytes(o.skip)) // writing to io.Discard cannot fail
	var written int64
	var err error
	switch o.to {
	case "", "/dev/stdout":
		written, err = c.Copy(c.Stdout, input, o.blocksToBytes(o.count))
	case "/dev/null":
		written, err = c.Copy(io.Discard, input, o.blocksToBytes(o.count))
	default:
		old, problem := openForWriting(c, o.to)
		if problem != "" {
			return c.Failf(1, "dd: failed to open '%s': %s", o.to, problem)
		}
		if o.blocksToBytes(o.seek) > maxFileSize {
			return c.Failf(1, "dd: failed to truncate to %d bytes in output file '%s': File too large", o.blocksToBytes(o.seek), o.to)
		}
		written, err = o.copyToFile(c, input, old)
	}
	status := 0
	if errors.Is(err, hardware.ErrNoSpace) {
		status = c.Failf(1, "dd: error writing '%s': No space left on device", cmp.Or(o.to, "standard output"))
	}
	if !o.quiet {
		micros := max(c.Proc.Now().Sub(began).Microseconds(), 100)
		seconds := strings.TrimRight(fmt.Sprintf("%d.%06d", micros/1e6, micros%1e6), "0")
		speed := fmt.Sprintf("%d MB/s", written/micros)
		if written/micros >= 1000 {
			speed = fmt.Sprintf("%d.%d GB/s", written/micros/1000, written/micros%1000/100)
		}
		c.Failf(0, "%d+%d records in\n%[1]d+%[2]d records out\n%d bytes%s copied, %s s, %s", written/o.blockSize,
			min(written%o.blockSize, 1), written, formatByteUnits(written), strings.TrimSuffix(seconds, "."), speed)
	}
	return status
}

// replacesFileWithInput reports whether dd replaces the content of an ordinary file with the start of its input.
func (o *ddOptions) replacesFileWithInput() bool {
	return o.to != "" && !strings.HasPrefix(o.to, "/dev/") && o.skip == 0 && o.seek == 0 && !o.noTruncate
}

// copyToFile copies the input to the output file and returns the number of bytes written. old is the file's previous content.
func (o *ddOptions) copyToFile(c *programCall, input *program.Pipe, old *hardware.LargeFile) (written int64, err error) {
	disk := c.Env.Machine.Disk()
	full := c.Env.PathOnMachine(o.to)
	start := o.blocksToBytes(o.seek)
	if o.appends && o.noTruncate {
		start = old.Size()
	}
	if source, ok := disk.ReadOpaque(c.Env.PathOnMachine(o.from)); ok && o.skip == 0 && start == 0 {
		written = min(source.Size(), o.blocksToBytes(o.count))
		if !o.noTruncate || written >= old.Size() {
			return written, disk.Write(full, source.Truncated(written))
		}
	}
	if opaque, ok := disk.ReadOpaque(full); ok && (o.noTruncate || start > 0) {
		return o.overwriteOpaque(c, input, opaque, start)
	}
	if err := disk.Write(full, contentFromExtents(c, resizedExtents(old, start))); err != nil {
		return 0, err
	}
	file := &program.FileAppender{Disk: disk, Path: full}
	written, err = c.Copy(file, input, o.blocksToBytes(o.count))
	if err == nil && o.noTruncate {
		_, err = c.Copy(file, c.Env.NewPipeFromExtents(old.Slice(start+written, program.EndlessLength)...), program.EndlessLength)
	}
	if err == nil && o.syncs {
		_ = syncFile(c, o.to) // fails only if the file was removed meanwhile
	}
	return written, err
}

// overwriteOpaque is like copyToFile, but overwrites only part of a file whose bytes are not modeled, such as an etcd database.
func (o *ddOptions) overwriteOpaque(c *programCall, input *program.Pipe, file hardware.OpaqueContent, start int64) (int64, error) {
	disk := c.Env.Machine.Disk()
	written, _ := c.Copy(io.Discard, input, min(o.blocksToBytes(o.count), file.Size()+disk.AvailableBytes())) // writing to io.Discard cannot fail
	var content hardware.FileContent = file
	if written > 0 {
		content = file.Overwritten(start, written)
	}
	if rest, ok := content.(hardware.OpaqueContent); ok && !o.noTruncate {
		content = rest.Truncated(start + written)
	}
	return written, disk.Write(c.Env.PathOnMachine(o.to), content)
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

// parseSize parses a number with an optional unit, such as 4k, 1M, 10MB or 1.5GiB.
func parseSize(text string) (int64, error) {
	number := strings.TrimRight(text, "cwbkKmMgGtTPBi")
	digits, fraction, _ := strings.Cut(number, ".")
	n, err := strconv.ParseUint(digits, 10, 62)
	if err != nil {
		return 0, err
	}
	thousandths, err := strconv.ParseUint((fraction + "000")[:3], 10, 62)
	if err != nil {
		return 0, err
	}
	suffix := text[len(number):]
	unit, known := map[string]int64{"": 1, "c": 1, "w": 2, "b": 512}[suffix]
	if !known {
		power := strings.Index("KMGTP", strings.ToUpper(suffix[:1])) + 1
		base := map[string]int64{"": 1024, "iB": 1024, "B": 1000}[suffix[1:]]
		known = power > 0 && base > 0
		for unit = 1; power > 0; power-- {
			unit *= base
		}
	}
	if !known || unit == 1 && fraction != "" || int64(n) > 1<<52/unit {
		return 0, errors.New("out of range")
	}
	return int64(n)*unit + int64(thousandths)*unit/1000, nil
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
