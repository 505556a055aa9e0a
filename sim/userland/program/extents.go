package program

import (
	"io"
	"slices"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models the copying of data that is too large to hold in memory, such as the output of /dev/zero. It passes through
// pipes and into files as hardware.Extent values, and is turned into bytes only for a program that looks at them.

// EndlessLength is the length of an input that never ends.
const EndlessLength int64 = 1 << 60

const (
	// copyBytesPerMicrosecond is how fast large extents are copied: 5 GB/s. A heuristic for an NVMe disk.
	copyBytesPerMicrosecond = 5000
	// extentPieceSize is how much is copied at a time, so that others see a disk fill up and the copy can be interrupted.
	extentPieceSize = 1 << 30
	// textPieceSize is how much of an extent is turned into bytes at a time.
	textPieceSize = 4096
)

// ExtentWriter is a file that can take an extent without turning it into bytes.
type ExtentWriter interface {
	// WriteExtent appends e and returns how many bytes fitted on the disk.
	WriteExtent(e hardware.Extent) (int64, error)
}

// NewPipeFromExtents returns a pipe that yields the extents followed by EOF. Bytes that are generated from them count
// against the environment's budget.
func (e *Environment) NewPipeFromExtents(extents ...hardware.Extent) *Pipe {
	return &Pipe{extents: hardware.NewLargeFile(extents...).Extents, extentBudget: e.Budget, writeClosed: true}
}

// generateText turns the beginning of the pipe's extents into bytes. If that exceeds the budget, the extents are dropped.
func (p *Pipe) generateText(proc *sim.Proc) {
	piece := p.takeExtent(textPieceSize)
	if !p.extentBudget.Spend(proc, WorkBytesWritten, int(piece.Length)) {
		p.extents = nil
		p.changeSignal.Broadcast()
		return
	}
	p.unread = append(p.unread, piece.Text(proc.Kernel())...)
}

// takeExtent removes at most limit bytes from the first of the pipe's extents.
func (p *Pipe) takeExtent(limit int64) (first hardware.Extent) {
	first, p.extents[0] = p.extents[0].Split(limit)
	if p.extents[0].Length == 0 {
		p.extents = p.extents[1:]
		p.changeSignal.Broadcast()
	}
	first.Hole = false
	return first
}

// ReadExtent blocks until the pipe has data and returns at most limit bytes of it. The extent is empty at EOF.
func (p *Pipe) ReadExtent(proc *sim.Proc, limit int64) hardware.Extent {
	if p == nil || limit == 0 {
		return hardware.Extent{}
	}
	for len(p.unread) == 0 && len(p.extents) == 0 && !p.writeClosed {
		p.fill(proc)
	}
	if len(p.unread) > 0 || len(p.extents) == 0 {
		return hardware.TextExtent(p.ReadN(proc, int(min(limit, int64(len(p.unread))))))
	}
	if min(limit, p.extents[0].Length) > 2*extentPieceSize {
		limit = extentPieceSize
	}
	return p.takeExtent(limit)
}

// isEndless reports whether the pipe is known never to reach EOF.
func (p *Pipe) isEndless() bool {
	return p != nil && len(p.extents) > 0 && p.extents[0].Length > EndlessLength/2
}

// ReadExtents blocks until EOF and returns everything in the pipe.
func (c *Call) ReadExtents(from *Pipe) *hardware.LargeFile {
	defer c.ChargeBudget(WorkSteps, 0) // terminate the reader too if producing its input exceeded the budget
	if from.isEndless() {
		c.ChargeBudget(WorkBytesWritten, extentPieceSize)
		return hardware.NewLargeFile()
	}
	all := hardware.NewLargeFile()
	var text []byte
	for {
		e := from.ReadExtent(c.Proc, EndlessLength)
		if e.Length > 0 && int64(len(e.Pattern)) == e.Length {
			text = append(text, e.Pattern...)
			continue
		}
		all = hardware.NewLargeFile(append(all.Extents, hardware.TextExtent(string(text)), e)...)
		if e.Length == 0 {
			return all
		}
		text = nil
		c.waitForCopy(e.Length)
	}
}

func (c *Call) waitForCopy(bytes int64) {
	if bytes > hardware.MaxExpandedExtentBytes {
		c.Proc.Sleep(time.Duration(bytes/copyBytesPerMicrosecond) * time.Microsecond)
	}
}

// Copy copies from a pipe until EOF, an error or limit bytes, and returns how many bytes it has written.
func (c *Call) Copy(to io.Writer, from *Pipe, limit int64) (written int64, err error) {
	if from.isEndless() && limit == EndlessLength && underlyingWriter(to) == io.Discard {
		c.Env.Budget.BusyLoopUntilKilled(c.Proc)
	}
	for err == nil {
		e := from.ReadExtent(c.Proc, limit-written)
		if e.Length == 0 {
			break
		}
		if _, isFile := to.(*FileAppender); isFile || limit < EndlessLength || c.IsTerminal() && to == c.Stdout {
			ReportIfContentReference(c.Proc.Kernel(), e.Pattern)
		}
		var n int64
		n, err = c.WriteExtent(to, e)
		written += n
	}
	return written, err
}

// underlyingWriter returns the destination of a program's output.
func underlyingWriter(w io.Writer) io.Writer {
	if o, wrapped := w.(*hookedWriter); wrapped {
		return o.Writer
	}
	return w
}

// IsStdoutFile reports whether standard output is redirected to a file or to /dev/null.
func (s Streams) IsStdoutFile() bool {
	_, isFile := underlyingWriter(s.Stdout).(ExtentWriter)
	return isFile || underlyingWriter(s.Stdout) == io.Discard
}

// WriteExtent writes an extent and returns how many bytes it has written. A large one takes time.
func (c *Call) WriteExtent(to io.Writer, e hardware.Extent) (int64, error) {
	file, isFile := underlyingWriter(to).(ExtentWriter)
	pipe := pipeOf(to)
	switch {
	case isFile && e.Length <= hardware.MaxExpandedExtentBytes && c.Env.Machine.Disk().ShouldKeepAsExtent(e):
		return file.WriteExtent(e)
	case e.Length <= max(hardware.MaxExpandedExtentBytes, int64(len(e.Pattern))):
	case isFile:
		c.waitForCopy(e.Length)
		return file.WriteExtent(e)
	case underlyingWriter(to) == io.Discard:
		c.waitForCopy(e.Length)
		return e.Length, nil
	case pipe != nil && pipe.HasConcurrentReader:
		pipe.extents, pipe.extentBudget = append(pipe.extents, e), c.Env.Budget
		defer func() { pipe.extents = nil }() // if the writer is killed, the rest is never written
		pipe.changeSignal.Broadcast()
		for len(pipe.extents) > 0 && !pipe.readClosed {
			pipe.changeSignal.Wait(c.Proc, sim.NoTimeout)
		}
		if _, err := to.Write(nil); err != nil { // An empty write fails if the reader has closed the pipe or the budget is exceeded.
			return 0, err
		}
		return e.Length, nil
	case !c.Env.Budget.Spend(c.Proc, WorkMemory, int(min(e.Length, extentPieceSize))):
		return 0, ErrBrokenPipe
	}
	n, err := io.WriteString(to, e.Text(c.Proc.Kernel()))
	return int64(n), err
}

// FileAppender appends to a file on a disk.
type FileAppender struct {
	Disk *hardware.Disk
	Path string
	text []byte // the file's content after the last write, kept so that appends can reuse its spare capacity
}

// Write implements io.Writer. It returns hardware.ErrNoSpace if the disk is full.
func (f *FileAppender) Write(b []byte) (int, error) {
	content, _ := f.Disk.Read(f.Path) // nil if the file does not exist yet
	if _, isLarge := content.(*hardware.LargeFile); isLarge {
		n, err := f.WriteExtent(hardware.TextExtent(string(b)))
		return int(n), err
	}
	if now, _ := hardware.FileBytesOf(content); len(now) != len(f.text) || len(now) > 0 && &now[0] != &f.text[0] {
		f.text = slices.Clip(now) // another writer has modified the file
	}
	f.text = append(f.text, b...)
	if err := f.Disk.Append(f.Path, hardware.FileBytes(f.text)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// WriteExtent implements ExtentWriter.
func (f *FileAppender) WriteExtent(e hardware.Extent) (int64, error) { return f.Disk.Extend(f.Path, e) }
