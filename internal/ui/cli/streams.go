package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"ksim/internal/host/files"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario/source"
)

// Streams holds a command's input and output. Results go to Out, and progress and notes go to Err.
type Streams struct {
	In            io.Reader
	Out, Err      io.Writer
	InIsTerminal  bool // In is a terminal
	OutIsTerminal bool // Out is a terminal
	ErrIsTerminal bool
	Width         int // terminal width in columns; 0 if there is no terminal
	Getenv        func(string) string
	Interrupts    *InterruptRouter
	Command       *cobra.Command // the command being executed
	Stdout        *errorTrackingWriter

	errWidth int // the width of Err in columns; 0 if it is unknown
	// progress holds the function that describes the work in progress. It is nil except in the SystemStreams.
	progress *atomic.Pointer[func() string]
	// abortNote holds the function that was passed to SetAbortNote. It is nil except in the SystemStreams.
	abortNote *atomic.Pointer[func() string]
}

// errorTrackingWriter wraps standard output and records the first write error.
type errorTrackingWriter struct {
	underlying io.Writer
	Err        error
}

func (w *errorTrackingWriter) Write(p []byte) (int, error) {
	n, err := w.underlying.Write(p)
	w.Err = cmp.Or(w.Err, err)
	return n, err
}

// SystemStreams returns the standard streams of the process.
func SystemStreams() *Streams {
	out := &errorTrackingWriter{underlying: os.Stdout}
	s := &Streams{In: os.Stdin, Out: &printable.Writer{Destination: out}, Err: &printable.Writer{Destination: os.Stderr},
		Getenv: os.Getenv, Stdout: out}
	s.InIsTerminal = term.IsTerminal(int(os.Stdin.Fd()))
	s.OutIsTerminal = term.IsTerminal(int(os.Stdout.Fd()))
	s.ErrIsTerminal = term.IsTerminal(int(os.Stderr.Fd()))
	s.Width, _, _ = term.GetSize(int(os.Stdout.Fd()))
	s.progress = &atomic.Pointer[func() string]{}
	s.abortNote = &atomic.Pointer[func() string]{}
	s.errWidth, _, _ = term.GetSize(int(os.Stderr.Fd()))
	return s
}

// RawWriter returns a writer that bypasses sanitizing, for output that must arrive unchanged, such as a printed file or
// output that a script reads. Output to a terminal is still sanitized.
func RawWriter(w io.Writer, terminal bool) io.Writer {
	if safe, ok := w.(*printable.Writer); ok && !terminal {
		return safe.Destination
	}
	return w
}

// Style returns the output style. The width comes from COLUMNS, then the terminal, and defaults to 80. With "auto",
// color is used only on a terminal whose TERM is not "dumb", and only if NO_COLOR is unset.
func (s *Streams) Style(color EnumFlagValue) story.Style {
	style := story.Style{Width: 80}
	if s.OutIsTerminal && s.Width > 0 {
		style.Width = min(s.Width, 140) // A heuristic: longer lines are hard to read.
	}
	if columns, err := strconv.Atoi(s.Getenv("COLUMNS")); err == nil && columns > 0 {
		style.Width = columns
	}
	style.Width = max(style.Width, 40)
	style.Color = color == "always" ||
		color == "auto" && s.OutIsTerminal && s.Getenv("NO_COLOR") == "" && s.Getenv("TERM") != "dumb"
	return style
}

// PrintNote writes a formatted line to standard error.
func (s *Streams) PrintNote(format string, args ...any) {
	if s.describeProgress() != "" {
		s.EraseProgress()
	}
	fmt.Fprintf(s.Err, format+"\n", args...)
}

// StdinDisplayName is the name of standard input in messages.
const StdinDisplayName = "standard input"

// ReadText reads a file that was named on the command line; "" and "-" mean standard input. It also returns the name
// to use in messages.
func (s *Streams) ReadText(file string) (name string, text []byte, err error) {
	if file == "" || file == "-" {
		file = StdinDisplayName
		text, err = files.ReadText(s.In, source.MaxFileBytes)
	} else {
		text, err = files.Read(file, source.MaxFileBytes)
	}
	if err != nil {
		return "", nil, fmt.Errorf("%s: %s", file, files.ErrorTextWithoutPath(err))
	}
	return file, text, nil
}

// OutputFile is the value of a flag that names an additional output file. Path is empty if the flag is not given.
type OutputFile struct{ Flag, Path string }

// CheckSafeToWrite returns an error if the file cannot be written, or would overwrite one of the inputs or a file that is read
// from an input folder. Call it before anything runs.
func (f OutputFile) CheckSafeToWrite(read []ScenarioInput) error {
	if f.Path == "" {
		return nil
	}
	if f.Path == "-" {
		return fmt.Errorf("--%s: want a file name, not -; for standard output, use /dev/stdout", f.Flag)
	}
	if err := files.CheckOutputPath(f.Path); err != nil {
		return fmt.Errorf("--%s: %w", f.Flag, err)
	}
	for _, in := range read {
		inputs := in.Files
		if in.Scenario != nil {
			inputs = in.AllFiles(in.DefaultSeed())
		}
		if file := files.FindOverwrittenInput(f.Path, inputs); file != "" {
			return fmt.Errorf("--%s: the scenario is read from %s, which must not be overwritten", f.Flag, file)
		}
	}
	return nil
}

// CheckReplacesNoYAML returns an error if the file is an existing YAML file, such as a scenario that became the flag's value because the
// real one was forgotten. isEarlierOutput recognizes the files that may be replaced even so; it may be nil.
func (f OutputFile) CheckReplacesNoYAML(isEarlierOutput func(text []byte) bool) error {
	info, err := os.Stat(f.Path)
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 || !slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(f.Path)) {
		return nil
	}
	if text, err := files.Read(f.Path, source.MaxFileBytes); err == nil && isEarlierOutput != nil && isEarlierOutput(text) {
		return nil
	}
	return fmt.Errorf("--%s: %s may be a scenario or a manifest, and would be overwritten; name another file, or delete it first", f.Flag, f.Path)
}

// IsSameAs reports whether both flags are given and name the same file, which need not exist yet.
func (f OutputFile) IsSameAs(other OutputFile) bool {
	if f.Path == "" || other.Path == "" {
		return false
	}
	if info, err := os.Stat(f.Path); err == nil && info.Mode().IsRegular() && files.FindOverwrittenFile(f.Path, []string{other.Path}) != "" {
		return true
	}
	return files.CanonicalPath(f.Path) == files.CanonicalPath(other.Path)
}

// CheckStdin returns an error if standard input is redirected from the file.
func (f OutputFile) CheckStdin(s *Streams) error {
	stdin, isFile := s.In.(*os.File)
	if !isFile {
		return nil
	}
	input, err := stdin.Stat()
	if err != nil || !input.Mode().IsRegular() {
		return nil
	}
	if output, err := os.Stat(f.Path); err == nil && os.SameFile(input, output) {
		return fmt.Errorf("--%s: standard input is read from %s, which must not be overwritten", f.Flag, f.Path)
	}
	return nil
}

// Write replaces the file's content. It does nothing if the flag is not given.
func (f OutputFile) Write(data []byte) error {
	if f.Path == "" {
		return nil
	}
	if err := files.Replace(f.Path, data); err != nil {
		return fmt.Errorf("--%s: %s: %s", f.Flag, f.Path, files.ErrorTextWithoutPath(err))
	}
	return nil
}

// reportMarkers are substrings that identify a report written by "ksim run": JUnit XML, an HTML page or an SVG animation.
var reportMarkers = []string{`<testsuites name="ksim"`, " - ksim</title>", ` class="stage-picture" viewBox=`} // read-only

// DiscardEarlierReport empties the file if it holds a report of ksim, so that a command that ends early does not leave an
// earlier result in place of its own. Any other file is left alone, because it may turn out to be an input.
func (f OutputFile) DiscardEarlierReport() {
	info, err := os.Stat(f.Path)
	if err != nil || !info.Mode().IsRegular() {
		return
	}
	text, err := os.ReadFile(f.Path)
	if err != nil || !bytes.HasPrefix(text, []byte("<")) {
		return
	}
	if slices.ContainsFunc(reportMarkers, func(marker string) bool { return bytes.Contains(text, []byte(marker)) }) {
		_ = os.Truncate(f.Path, 0) // If the file is not writable, Write reports that.
	}
}
