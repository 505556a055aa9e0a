package program

import (
	"bytes"
	"errors"
	"io"
	"iter"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Pipe connects a writer and a reader that run concurrently in virtual time. Reads block until data is available. A nil
// Pipe is an unattended terminal, which returns EOF immediately. Unlike a Linux pipe, which holds 64 KiB, a Pipe is
// unbounded and blocks only the writer of a large extent.
type Pipe struct {
	// OnReaderBlocked, if not nil, is called whenever a reader starts to block.
	OnReaderBlocked func()
	// HasConcurrentReader is true if the reader runs concurrently with the writer, as in a pipeline. Only then can the writer of a large
	// extent block until it has been read.
	HasConcurrentReader bool

	tty                   *TTY                            // set if this pipe is the input of a pseudo-terminal
	readKeyboard          func() (line string, more bool) // set if this pipe reads from a user's keyboard
	awaitsInterrupt       bool                            // the user has pressed Ctrl-C instead of typing a line
	unread                []byte
	extents               []hardware.Extent // data that follows unread and has not been turned into bytes
	extentBudget          *WorkBudget       // the budget that is charged when extents are converted to bytes
	backgroundWriterCount int               // number of background jobs that hold the write end, in addition to the original writer
	writeClosed           bool              // all writers have closed the pipe
	readClosed            bool              // the reader has closed the pipe
	changeSignal          sim.Signal
}

// ErrBrokenPipe is returned by a write to a pipe that has no reader. It corresponds to EPIPE, which follows SIGPIPE.
var ErrBrokenPipe = errors.New("broken pipe")

// ExitBrokenPipe is the exit status of a program terminated by SIGPIPE.
const ExitBrokenPipe = 141

// NewPipeFromText returns a pipe that yields text followed by EOF. Programs read files through such a pipe.
func NewPipeFromText(text string) *Pipe { return &Pipe{unread: []byte(text), writeClosed: true} }

// CtrlC is the line that stands for Ctrl-C in the input of a KeyboardPipe.
const CtrlC = "\x03"

// KeyboardPipe returns a pipe that reads from a user's terminal. It calls readLine whenever a program needs a line; virtual
// time is paused during the call. readLine returns more == false for Ctrl-D. If it returns CtrlC, the reader blocks, and the
// caller has to interrupt the command.
func KeyboardPipe(readLine func() (line string, more bool)) *Pipe {
	return &Pipe{readKeyboard: readLine}
}

// isDrained reports whether nothing will follow the unread bytes.
func (p *Pipe) isDrained() bool { return p.writeClosed && len(p.extents) == 0 }

// IsTerminal reports whether the pipe stands for a terminal.
func (p *Pipe) IsTerminal() bool { return p == nil || p.readKeyboard != nil || p.tty != nil }

// fill blocks until more data may be available or all writers have closed the pipe.
func (p *Pipe) fill(proc *sim.Proc) {
	switch {
	case len(p.extents) > 0:
		p.generateText(proc)
		return
	case p.tty != nil && p.tty.deliverNextLine():
		return
	case p.awaitsInterrupt && proc == nil: // This reader cannot block.
		p.writeClosed = true
		return
	case p.readKeyboard == nil || p.awaitsInterrupt:
		if p.OnReaderBlocked != nil {
			p.OnReaderBlocked()
		}
		p.changeSignal.Wait(proc, sim.NoTimeout)
		return
	}
	line, more := p.readKeyboard()
	if line == CtrlC {
		p.awaitsInterrupt = true
		return
	}
	p.unread, p.writeClosed = append(p.unread, line...), !more
}

// Write appends b to the pipe. On a pseudo-terminal, b is processed as keystrokes. Write returns ErrBrokenPipe if the reader
// has closed the pipe.
func (p *Pipe) Write(b []byte) (int, error) {
	if p.readClosed {
		return 0, ErrBrokenPipe
	}
	if p.tty != nil {
		p.tty.handleKeys(b)
	} else {
		p.unread = append(p.unread, b...)
	}
	p.changeSignal.Broadcast()
	return len(b), nil
}

// CloseWrite releases one writer. The pipe reaches EOF when the last writer is released.
func (p *Pipe) CloseWrite() {
	p.backgroundWriterCount--
	if p.backgroundWriterCount < 0 {
		p.writeClosed = p.writeClosed || p.tty == nil // a pseudo-terminal delivers its buffered lines before EOF
		p.changeSignal.Broadcast()
	}
}

// CloseRead closes the read end and discards unread data. Later writes fail with ErrBrokenPipe.
func (p *Pipe) CloseRead() {
	if p != nil {
		p.readClosed, p.unread = true, nil
		p.changeSignal.Broadcast()
	}
}

// waitForData blocks proc until the pipe has data. It returns false at EOF.
func (p *Pipe) waitForData(proc *sim.Proc) bool {
	if p == nil {
		return false
	}
	for len(p.unread) == 0 && !p.isDrained() {
		p.fill(proc)
	}
	return len(p.unread) > 0
}

// ReadLine blocks until a line is available and returns it, including its newline if it has one. It returns "" at EOF.
func (p *Pipe) ReadLine(proc *sim.Proc) string {
	for from := 0; p != nil; {
		if i := bytes.IndexByte(p.unread[from:], '\n'); i >= 0 || p.isDrained() {
			n := len(p.unread)
			if i >= 0 {
				n = from + i + 1
			}
			line := string(p.unread[:n])
			p.unread = p.unread[n:]
			return usedAsBytes(proc, line)
		}
		from = len(p.unread)
		p.fill(proc)
	}
	return ""
}

// ReadAvailable blocks until the pipe has data and returns all of it. It returns "" at EOF.
func (p *Pipe) ReadAvailable(proc *sim.Proc) string {
	if !p.waitForData(proc) {
		return ""
	}
	text := string(p.unread)
	p.unread = nil
	return text
}

// Discard drops the data currently buffered in the pipe.
func (p *Pipe) Discard() {
	if p != nil {
		p.unread = nil
	}
}

// ReadAll blocks until EOF and returns all data in the pipe.
func (p *Pipe) ReadAll(proc *sim.Proc) string { return usedAsBytes(proc, p.ReadAllToForward(proc)) }

// usedAsBytes returns text, with a notice if it stands for a binary file. proc may be nil.
func usedAsBytes(proc *sim.Proc, text string) string {
	if proc != nil {
		ReportIfContentReference(proc.Kernel(), text)
	}
	return text
}

// ReadAllToForward is like ReadAll, for a program that passes the data on unchanged. That works for binary files, too.
func (p *Pipe) ReadAllToForward(proc *sim.Proc) string {
	if p == nil {
		return ""
	}
	for !p.isDrained() {
		p.fill(proc)
	}
	text := string(p.unread)
	p.unread = nil
	return text
}

// Reader returns an io.Reader that reads from the pipe on behalf of proc.
func (p *Pipe) Reader(proc *sim.Proc) io.Reader { return &pipeReader{p, proc} }

type pipeReader struct {
	pipe *Pipe
	proc *sim.Proc
}

// Read implements io.Reader.
func (r *pipeReader) Read(b []byte) (int, error) {
	if !r.pipe.waitForData(r.proc) {
		return 0, io.EOF
	}
	n := copy(b, r.pipe.unread)
	usedAsBytes(r.proc, string(b[:n]))
	r.pipe.unread = r.pipe.unread[n:]
	return n, nil
}

// hookedWriter wraps a program's stdout or stderr with optional callbacks.
type hookedWriter struct {
	io.Writer
	onBrokenPipe      func()                  // if not nil, called when a write fails with ErrBrokenPipe
	holdOpen          func() (release func()) // if not nil, called for each background job that keeps this stream open
	chargeWriteBudget func(n int) bool        // if not nil, charges written bytes to the budget; returns false when it is exceeded
}

// Write implements io.Writer. It returns ErrBrokenPipe if the pipe has no reader or the output budget is exceeded.
func (w *hookedWriter) Write(b []byte) (n int, err error) {
	err = ErrBrokenPipe
	if w.chargeWriteBudget == nil || w.chargeWriteBudget(len(b)) {
		n, err = w.Writer.Write(b)
	}
	if err == ErrBrokenPipe && w.onBrokenPipe != nil {
		w.onBrokenPipe()
	}
	return n, err
}

// wrapOutputs returns a copy of the streams with change applied to the hooks of stdout and stderr.
func (s Streams) wrapOutputs(change func(o hookedWriter) *hookedWriter) Streams {
	wrap := func(w io.Writer) io.Writer {
		if o, wrapped := w.(*hookedWriter); wrapped {
			return change(*o)
		}
		return change(hookedWriter{Writer: w})
	}
	if s.Stdout == s.Stderr {
		s.Stdout = wrap(s.Stdout)
		s.Stderr = s.Stdout
		return s
	}
	s.Stdout, s.Stderr = wrap(s.Stdout), wrap(s.Stderr)
	return s
}

// OnBrokenPipe returns streams that call broken on a write to a pipe without a reader. It replaces any previous
// callback.
func (s Streams) OnBrokenPipe(broken func()) Streams {
	return s.wrapOutputs(func(o hookedWriter) *hookedWriter {
		o.onBrokenPipe = broken
		return &o
	})
}

// WithWriteLimit returns streams that pass the size of each write to spend. If spend returns false, the write fails as
// on a broken pipe.
func (s Streams) WithWriteLimit(spend func(n int) bool) Streams {
	return s.wrapOutputs(func(o hookedWriter) *hookedWriter {
		o.chargeWriteBudget = spend
		return &o
	})
}

// WithoutTerminationHooks returns the streams without the hooks of OnBrokenPipe and WithWriteLimit. A shell that a program starts must
// use it: the hooks terminate that program, but the shell's commands may run in other coroutines.
func (s Streams) WithoutTerminationHooks() Streams {
	_, outWrapped := s.Stdout.(*hookedWriter)
	_, errWrapped := s.Stderr.(*hookedWriter)
	if !outWrapped && !errWrapped {
		return s
	}
	return s.OnBrokenPipe(nil).WithWriteLimit(nil)
}

// WithHoldOpenHook returns streams that call hold for each background job that may write to them, and call the returned release
// function when the job ends.
func (s Streams) WithHoldOpenHook(hold func() (release func())) Streams {
	return s.wrapOutputs(func(o hookedWriter) *hookedWriter {
		outer := o.holdOpen
		o.holdOpen = func() func() {
			release := hold()
			if outer == nil {
				return release
			}
			releaseOuter := outer()
			return func() {
				release()
				releaseOuter()
			}
		}
		return &o
	})
}

// HoldOutputsOpen keeps stdout and stderr open for an additional writer until release is called.
func (s Streams) HoldOutputsOpen() (release func()) {
	var held []func()
	for _, w := range []io.Writer{s.Stdout, s.Stderr} {
		if o, wrapped := w.(*hookedWriter); wrapped && o.holdOpen != nil {
			held = append(held, o.holdOpen())
		}
		if p := pipeOf(w); p != nil {
			p.backgroundWriterCount++
			held = append(held, p.CloseWrite)
		}
	}
	return func() {
		for _, release := range held {
			release()
		}
	}
}

// pipeOf returns the Pipe underlying w, or nil if w is not a pipe.
func pipeOf(w io.Writer) *Pipe {
	if o, wrapped := w.(*hookedWriter); wrapped {
		w = o.Writer
	}
	p, _ := w.(*Pipe)
	return p
}

// IsStdoutPiped reports whether standard output is a pipe.
func (s Streams) IsStdoutPiped() bool { return pipeOf(s.Stdout) != nil }

// ReaderClosed reports whether standard output is a pipe whose reader has closed it. It lets a program detect this
// without writing.
func (s Streams) ReaderClosed() bool {
	p := pipeOf(s.Stdout)
	return p != nil && p.readClosed
}

// IsTerminal reports whether standard output is a terminal.
func (s Streams) IsTerminal() bool {
	w := s.Stdout
	if o, wrapped := w.(*hookedWriter); wrapped {
		w = o.Writer
	}
	_, is := w.(interface{ Terminal() })
	return is
}

// WriteBinaryContent stores non-text content, such as an etcd snapshot, in the file that standard output is redirected to. It returns
// false if standard output is not a file.
func (s Streams) WriteBinaryContent(content hardware.FileContent) bool {
	w := s.Stdout
	if o, wrapped := w.(*hookedWriter); wrapped {
		w = o.Writer
	}
	f, is := w.(interface{ Put(hardware.FileContent) })
	if is {
		f.Put(content)
	}
	return is
}

// ReadN blocks until n bytes are available and returns them. At EOF it returns fewer.
func (p *Pipe) ReadN(proc *sim.Proc, n int) string {
	if p == nil {
		return ""
	}
	for len(p.unread) < n && !p.isDrained() {
		p.fill(proc)
	}
	n = min(n, len(p.unread))
	text := string(p.unread[:n])
	p.unread = p.unread[n:]
	return text
}

// InputLines iterates over the lines of the named files as they arrive, without newlines. "-" or an empty list means
// standard input. *ok is set to false if a file cannot be read.
func (c *Call) InputLines(files []string, ok *bool) iter.Seq[string] {
	*ok = true
	if len(files) == 0 {
		files = []string{"-"}
	}
	return func(yield func(string) bool) {
		for _, name := range files {
			from := c.Stdin
			if name != "-" && name != "/dev/stdin" {
				var found bool
				from, found = c.Open(name)
				*ok = *ok && found
			}
			for line := from.ReadLine(c.Proc); line != ""; line = from.ReadLine(c.Proc) {
				if line[len(line)-1] == '\n' {
					line = line[:len(line)-1]
				}
				if !yield(line) {
					return
				}
			}
		}
	}
}
