package program

import (
	"bytes"
	"errors"
	"io"
	"iter"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Pipe joins a program that writes with one that reads, side by side in virtual time: who reads waits for what is
// written. A nil Pipe is a terminal where nobody sits: it ends at once. Leaves out: that a pipe of Linux holds 64 KiB,
// so that who writes more has to wait.
type Pipe struct {
	// OnWait is called whenever a reader begins to wait; nil: nothing is.
	OnWait func()

	tty     *TTY                            // of a pseudo-terminal; nil: this is none
	typist  func() (line string, more bool) // of a terminal where somebody sits; nil: this is none
	device  func() string                   // of a device without end; nil: this is none
	unread  []byte
	held    int  // by how many jobs that write, besides who will say End
	ended   bool // nobody writes any more
	left    bool // nobody reads any more
	changed sim.Signal
}

// ErrPipe is what who writes to a pipe without a reader gets, after the signal SIGPIPE (EPIPE).
var ErrPipe = errors.New("broken pipe")

// ExitPipe is the exit status of a program that SIGPIPE has ended.
const ExitPipe = 141

// Text returns a pipe that holds a text and that nobody writes to any more: what programs read of a file.
func Text(text string) *Pipe { return &Pipe{unread: []byte(text), ended: true} }

// Keyboard returns the terminal of a person: typist is asked for a line when a program wants one, while time stands
// still; more is false for Ctrl-D.
func Keyboard(typist func() (line string, more bool)) *Pipe { return &Pipe{typist: typist} }

// Endless returns what is read of a device that never ends: more gives the next piece, "" that it is enough.
func Endless(more func() string) *Pipe { return &Pipe{device: more} }

// Terminal reports whether this is no pipe, but a terminal.
func (p *Pipe) Terminal() bool { return p == nil || p.typist != nil || p.tty != nil }

// await waits until there is more to read, or nobody writes any more.
func (p *Pipe) await(proc *sim.Proc) {
	switch {
	case p.device != nil:
		piece := p.device()
		p.unread, p.ended = append(p.unread, piece...), piece == ""
		return
	case p.tty != nil && p.tty.deliver():
		return
	case p.typist == nil:
		if p.OnWait != nil {
			p.OnWait()
		}
		p.changed.Wait(proc, sim.Forever)
		return
	}
	line, more := p.typist()
	p.unread, p.ended = append(p.unread, line...), !more
}

// Write appends to what can be read; on a pseudo-terminal, it types. Errors: ErrPipe.
func (p *Pipe) Write(b []byte) (int, error) {
	if p.left {
		return 0, ErrPipe
	}
	if p.tty != nil {
		p.tty.press(b)
	} else {
		p.unread = append(p.unread, b...)
	}
	p.changed.Broadcast()
	return len(b), nil
}

// End says that one who writes does not any more; the last one ends the pipe.
func (p *Pipe) End() {
	p.held--
	if p.held < 0 {
		p.ended = p.ended || p.tty == nil // a pseudo-terminal delivers its lines first
		p.changed.Broadcast()
	}
}

// Leave says that nobody reads any more.
func (p *Pipe) Leave() {
	if p != nil {
		p.left, p.unread = true, nil
		p.changed.Broadcast()
	}
}

// wait has a process wait until there is something to read; false: the end has come.
func (p *Pipe) wait(proc *sim.Proc) bool {
	if p == nil {
		return false
	}
	for len(p.unread) == 0 && !p.ended {
		p.await(proc)
	}
	return len(p.unread) > 0
}

// Line takes the next line out, with its newline if it has one, waiting for it; "" at the end.
func (p *Pipe) Line(proc *sim.Proc) string {
	for from := 0; p != nil; {
		if i := bytes.IndexByte(p.unread[from:], '\n'); i >= 0 || p.ended {
			n := len(p.unread)
			if i >= 0 {
				n = from + i + 1
			}
			line := string(p.unread[:n])
			p.unread = p.unread[n:]
			return line
		}
		from = len(p.unread)
		p.await(proc)
	}
	return ""
}

// Some takes out what there is, waiting until there is something; "" at the end.
func (p *Pipe) Some(proc *sim.Proc) string {
	if !p.wait(proc) {
		return ""
	}
	text := string(p.unread)
	p.unread = nil
	return text
}

// Skip drops what there is to read.
func (p *Pipe) Skip() {
	if p != nil {
		p.unread = nil
	}
}

// All takes out what there is until the end, waiting for that.
func (p *Pipe) All(proc *sim.Proc) string {
	if p == nil {
		return ""
	}
	for !p.ended {
		p.await(proc)
	}
	text := string(p.unread)
	p.unread = nil
	return text
}

// Reader shows the pipe as process proc reads it, for libraries.
func (p *Pipe) Reader(proc *sim.Proc) io.Reader { return &reader{p, proc} }

type reader struct {
	pipe *Pipe
	proc *sim.Proc
}

// Read implements io.Reader.
func (r *reader) Read(b []byte) (int, error) {
	if !r.pipe.wait(r.proc) {
		return 0, io.EOF
	}
	n := copy(b, r.pipe.unread)
	r.pipe.unread = r.pipe.unread[n:]
	return n, nil
}

// output is where a program writes.
type output struct {
	io.Writer
	broken func()                  // nil, or called when this is a pipe that nobody reads any more
	hold   func() (release func()) // nil, or for who waits until nobody can write here any more
	spend  func(n int) bool        // nil, or what counts the bytes; false: they are too many
}

// Write implements io.Writer. Errors: ErrPipe, also for who has written too much.
func (o *output) Write(b []byte) (n int, err error) {
	err = ErrPipe
	if o.spend == nil || o.spend(len(b)) {
		n, err = o.Writer.Write(b)
	}
	if err == ErrPipe && o.broken != nil {
		o.broken()
	}
	return n, err
}

// each returns streams whose outputs are changed.
func (s Streams) each(change func(o output) *output) Streams {
	wrap := func(w io.Writer) io.Writer {
		if o, wrapped := w.(*output); wrapped {
			return change(*o)
		}
		return change(output{Writer: w})
	}
	if s.Stdout == s.Stderr {
		s.Stdout = wrap(s.Stdout)
		s.Stderr = s.Stdout
		return s
	}
	s.Stdout, s.Stderr = wrap(s.Stdout), wrap(s.Stderr)
	return s
}

// OnPipe returns streams that call broken when something is written to a pipe that nobody reads any more, in place of
// what they would call otherwise.
func (s Streams) OnPipe(broken func()) Streams {
	return s.each(func(o output) *output {
		o.broken = broken
		return &o
	})
}

// Counted returns streams whose bytes spend counts; where it says that they are too many, the outputs are broken.
func (s Streams) Counted(spend func(n int) bool) Streams {
	return s.each(func(o output) *output {
		o.spend = spend
		return &o
	})
}

// OnHold returns streams that call hold for each job that may write to them, and release at its end.
func (s Streams) OnHold(hold func() (release func())) Streams {
	return s.each(func(o output) *output {
		outer := o.hold
		o.hold = func() func() {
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

// Hold keeps the outputs open for one more who writes there, until release is called.
func (s Streams) Hold() (release func()) {
	var held []func()
	for _, w := range []io.Writer{s.Stdout, s.Stderr} {
		if o, wrapped := w.(*output); wrapped && o.hold != nil {
			held = append(held, o.hold())
		}
		if p := pipeOf(w); p != nil {
			p.held++
			held = append(held, p.End)
		}
	}
	return func() {
		for _, release := range held {
			release()
		}
	}
}

// pipeOf returns the pipe that an output is, nil if it is none.
func pipeOf(w io.Writer) *Pipe {
	if o, wrapped := w.(*output); wrapped {
		w = o.Writer
	}
	p, _ := w.(*Pipe)
	return p
}

// Piped reports whether standard output is a pipe.
func (s Streams) Piped() bool { return pipeOf(s.Stdout) != nil }

// Unread reports whether nobody reads standard output any more, for programs that look after that without writing.
func (s Streams) Unread() bool {
	p := pipeOf(s.Stdout)
	return p != nil && p.left
}

// Terminal reports whether a person reads standard output.
func (s Streams) Terminal() bool {
	w := s.Stdout
	if o, wrapped := w.(*output); wrapped {
		w = o.Writer
	}
	_, is := w.(interface{ Terminal() })
	return is
}

// Put gives the file that standard output is redirected to a content that is no text, such as a snapshot of etcd. It
// reports whether there is such a file.
func (s Streams) Put(content hardware.Content) bool {
	w := s.Stdout
	if o, wrapped := w.(*output); wrapped {
		w = o.Writer
	}
	f, is := w.(interface{ Put(hardware.Content) })
	if is {
		f.Put(content)
	}
	return is
}

// Bytes takes out the next n bytes, or what there is until the end, waiting for them.
func (p *Pipe) Bytes(proc *sim.Proc, n int) string {
	if p == nil {
		return ""
	}
	for len(p.unread) < n && !p.ended {
		p.await(proc)
	}
	n = min(n, len(p.unread))
	text := string(p.unread[:n])
	p.unread = p.unread[n:]
	return text
}

// Lines goes through the lines of the files named as they come, without their ends; "-", and none named, is standard
// input. ok becomes false if a file cannot be read.
func (c *Call) Lines(files []string, ok *bool) iter.Seq[string] {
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
			for line := from.Line(c.Proc); line != ""; line = from.Line(c.Proc) {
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
