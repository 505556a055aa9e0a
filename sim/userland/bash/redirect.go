package bash

import (
	"io"
	"path"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// outputFile is the target of an output redirection. Writes are buffered until the end of the current virtual instant
// or of the command. Unlike in bash, > leaves the old content in place until then, unless the command names the file; see
// truncateIfAlsoInput.
type outputFile struct {
	machine    *hardware.Machine
	path       string
	appender   program.FileAppender
	buffered   []byte // data not yet flushed to the file
	opened     bool   // the file has been created or truncated, or already existed for appending
	flushTimer sim.Timer
	err        error
}

// Write implements io.Writer. A full disk is reported when the file is closed.
func (f *outputFile) Write(b []byte) (int, error) {
	f.buffered = append(f.buffered, b...)
	if !f.flushTimer.Pending() {
		f.flushTimer = f.machine.Scope().After(0, "write", f.flush)
	}
	return len(b), nil
}

// Put replaces the file's content, including any output that other commands have written to it.
func (f *outputFile) Put(content hardware.FileContent) {
	f.flushTimer.Stop()
	f.opened = true
	f.buffered = nil
	if err := f.machine.Disk().Write(f.path, content); err != nil && f.err == nil {
		f.err = err
	}
}

// WriteExtent implements program.ExtentWriter.
func (f *outputFile) WriteExtent(e hardware.Extent) (int64, error) {
	if err := f.close(); err != nil {
		return 0, err
	}
	if !f.machine.Disk().Exists(f.path) { // the file has been removed, so discard the output
		return e.Length, nil
	}
	n, err := f.appender.WriteExtent(e)
	f.err = err
	return n, err
}

func (f *outputFile) flush() {
	disk := f.machine.Disk()
	var err error
	switch {
	case !f.opened:
		err = disk.Write(f.path, program.DecodeContent(f.machine.Datacenter().Kernel(), f.buffered))
		f.opened = err == nil
	case disk.Exists(f.path): // if the file has been removed, the output is discarded
		program.ReportIfContentReference(f.machine.Datacenter().Kernel(), string(f.buffered))
		_, err = f.appender.Write(f.buffered)
	}
	f.buffered = nil
	if f.err == nil {
		f.err = err
	}
}

func (f *outputFile) close() error {
	if f.flushTimer.Stop() || !f.opened {
		f.flush()
	}
	return f.err
}

// fullDevice is /dev/full. It discards what is written, and makes closing the file fail as on a full disk.
type fullDevice struct{ file *outputFile }

// Write implements io.Writer.
func (d fullDevice) Write(b []byte) (int, error) {
	if len(b) > 0 {
		d.file.err = hardware.ErrNoSpace
	}
	return len(b), nil
}

// redirect applies redirections and returns the new streams and the files that the caller must close after the command.
// On failure it prints an error and returns false.
func (r *runner) redirect(list []*syntax.Redirect, streams program.Streams) (program.Streams, []*outputFile, bool) {
	var files []*outputFile
	inputName := "" // the file that standard input is redirected from
	for _, redir := range list {
		word, ok := r.expandRedirectWord(redir, streams)
		if !ok {
			return streams, nil, false
		}
		number := ""
		if redir.N != nil {
			number = redir.N.Value
		}
		if strings.Trim(number, "012") != "" {
			r.refuse(streams, program.ExitUsage, "%s%s: descriptors above 2 are not modelled by ksim", number, redir.Op)
			return streams, nil, false
		}
		op := redir.Op
		if op == syntax.DplOut && number != "2" && strings.Trim(word, "0123456789-") != "" { // >&FILE is the same as &>FILE
			op = syntax.RdrAll
		}
		switch op {
		case syntax.RdrOut, syntax.RdrClob, syntax.AppOut, syntax.RdrAll, syntax.AppAll:
			var to io.Writer
			to, ok = r.openOutput(word, op == syntax.AppOut || op == syntax.AppAll, streams)
			switch to := to.(type) {
			case *outputFile:
				files = append(files, to)
			case fullDevice:
				files = append(files, to.file)
			}
			if ok {
				all := op == syntax.RdrAll || op == syntax.AppAll
				streams = redirectOutputs(streams, to, number != "2", number == "2" || all)
			}
		case syntax.DplOut:
			streams, ok = r.duplicateDescriptor(streams, number, word)
		default:
			streams.Stdin, ok = r.openInput(redir, word, streams)
			inputName = ""
			if op == syntax.RdrIn {
				inputName = word
			}
		}
		if !ok {
			return streams, files, false
		}
	}
	if inputName != "" && r.truncateIfAlsoInput(streams.Stdout, inputName) {
		streams.Stdin = program.NewPipeFromText("")
	}
	return streams, files, true
}

// expandRedirectWord returns the target of a redirection, or the text of a here-string. On failure it prints an error and returns false.
func (r *runner) expandRedirectWord(redir *syntax.Redirect, streams program.Streams) (string, bool) {
	switch redir.Op {
	case syntax.Hdoc, syntax.DashHdoc:
		return "", true
	case syntax.WordHdoc:
		return r.expandLiteral(redir.Word, streams)
	}
	words, ok := r.expandFields(streams, redir.Word)
	if !ok || len(words) != 1 {
		r.fail(streams, 1, "ambiguous redirect")
		return "", false
	}
	return words[0], true
}

func redirectOutputs(s program.Streams, to io.Writer, out, errs bool) program.Streams {
	if out {
		s.Stdout = to
	}
	if errs {
		s.Stderr = to
	}
	return s
}

// duplicateDescriptor implements the redirections 2>&1, >&2 and 2>&-.
func (r *runner) duplicateDescriptor(s program.Streams, number, word string) (program.Streams, bool) {
	to := map[string]io.Writer{"1": s.Stdout, "2": s.Stderr, "-": io.Discard}[word]
	if to == nil {
		r.fail(s, 1, "%s: Bad file descriptor", word)
		return s, false
	}
	return redirectOutputs(s, to, number != "2", number == "2"), true
}

// openInput returns the pipe for an input redirection: <, a here-document or a here-string.
func (r *runner) openInput(redir *syntax.Redirect, word string, streams program.Streams) (*program.Pipe, bool) {
	switch redir.Op {
	case syntax.RdrIn:
		path := r.PathOnMachine(word)
		if path == "/dev/null" {
			return program.NewPipeFromText(""), true
		}
		if device := r.OpenExtents(path); device != nil {
			return device, true
		}
		var data []byte
		content, err := r.Machine.Disk().Read(path)
		switch {
		case err != nil && r.IsDir(path):
			r.fail(streams, 1, "%s: Is a directory", word)
		case err != nil:
			r.fail(streams, 1, "%s: No such file or directory", word)
		case content.Size() > 0:
			data = program.EncodeContent(r.proc.Kernel(), content)
		}
		return program.NewPipeFromText(string(data)), err == nil
	case syntax.Hdoc, syntax.DashHdoc:
		if redir.Hdoc != nil && !r.chargeWorkBudget(program.WorkMemory, r.estimateReplacementSize(redir.Hdoc), streams) {
			return nil, false
		}
		text, err := expandWord(r, redir.Hdoc, streams, expand.Document)
		if isQuotedDelimiter(redir.Word) && redir.Hdoc != nil {
			text = redir.Hdoc.Lit()
		}
		if err != nil {
			r.reportExpansionError(streams, err)
			return nil, false
		}
		if redir.Op == syntax.DashHdoc {
			lines := strings.SplitAfter(text, "\n")
			for i, line := range lines {
				lines[i] = strings.TrimLeft(line, "\t")
			}
			text = strings.Join(lines, "")
		}
		return program.NewPipeFromText(text), true
	case syntax.WordHdoc:
		return program.NewPipeFromText(word + "\n"), true
	}
	r.refuse(streams, program.ExitUsage, "the redirection %s is not modelled by ksim", redir.Op)
	return nil, false
}

// isQuotedDelimiter reports whether a here-document's delimiter is quoted, which disables expansion in the document.
func isQuotedDelimiter(end *syntax.Word) bool {
	_, plain := end.Parts[0].(*syntax.Lit)
	return !plain || strings.Contains(end.Lit(), `\`)
}

// openOutput opens the target of an output redirection.
func (r *runner) openOutput(word string, appends bool, streams program.Streams) (io.Writer, bool) {
	name := r.Machine.Disk().Resolve(r.PathOnMachine(word))
	switch {
	case name == "/dev/null":
		return io.Discard, true
	case r.Abs(word) == "/dev/full":
		return fullDevice{&outputFile{path: name, opened: true}}, true
	case name == "/dev/stdout":
		return streams.Stdout, true
	case name == "/dev/stderr":
		return streams.Stderr, true
	case r.IsDir(name):
		r.fail(streams, 1, "%s: Is a directory", word)
		return nil, false
	case !r.IsDir(path.Dir(name)):
		r.fail(streams, 1, "%s: No such file or directory", word)
		return nil, false
	}
	if err := r.CheckWrite(word); err != nil {
		r.fail(streams, 1, "%s: %v", word, err)
		return nil, false
	}
	return r.newOutputFile(name, appends), true
}

func (r *runner) newOutputFile(name string, appends bool) *outputFile {
	return &outputFile{machine: r.Machine, path: name, opened: appends && r.Machine.Disk().Exists(name),
		appender: program.FileAppender{Disk: r.Machine.Disk(), Path: name}}
}
