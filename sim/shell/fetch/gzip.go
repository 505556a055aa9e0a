package fetch

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models gzip, gunzip and zcat (gzip 1.12). Ordinary files get the real format. Leaves out: names and times in the header,
// listing, and recursion.

// compressedContent is the result of compressing content that ksim does not store as bytes, such as an etcd snapshot.
type compressedContent struct{ original hardware.FileContent }

// Size returns the size in bytes. A heuristic: etcd's files and logs shrink to about a fifth.
func (c *compressedContent) Size() int64 { return c.original.Size() / 5 }

// Fingerprint returns the text that stands for the file in checksums and comparisons.
func (c *compressedContent) Fingerprint() string { return "gzip " + hardware.Fingerprint(c.original) }

var errNotGzip = errors.New("not in gzip format")

func compress(content hardware.FileContent, level int) hardware.FileContent {
	data, ok := hardware.FileBytesOf(content)
	if !ok {
		return &compressedContent{content}
	}
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, level) // cannot fail: the level is valid, and the output is in memory
	_, _ = w.Write(data)
	_ = w.Close()
	return hardware.FileBytes(out.Bytes())
}

func decompress(content hardware.FileContent) (hardware.FileContent, error) {
	switch z := content.(type) {
	case *compressedContent:
		return z.original, nil
	case *archive:
		if !z.uncompressed {
			return &archive{members: z.members, uncompressed: true}, nil
		}
	}
	data, ok := hardware.FileBytesOf(content)
	if !ok || len(data) > 0 && !bytes.HasPrefix(data, []byte{0x1f, 0x8b}) {
		return nil, errNotGzip
	}
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(r, maxArchiveSize+1))
	}
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return nil, errors.New("unexpected end of file")
	case errors.Is(err, gzip.ErrChecksum):
		return nil, errors.New("invalid compressed data--crc error")
	case err != nil:
		return nil, errors.New("invalid compressed data--format violated")
	case len(data) > maxArchiveSize:
		return nil, fmt.Errorf("files of more than %d MiB are %w", maxArchiveSize>>20, errNotModeled)
	}
	return hardware.FileBytes(data), nil
}

// gzipRun holds the options of one invocation of gzip.
type gzipRun struct {
	*programCall
	decompress, toStdout, keep, force, test, verbose, quiet bool
	suffix                                                  string
	level                                                   int
}

// Exit statuses of gzip(1).
const (
	gzipExitError   = 1
	gzipExitWarning = 2
)

func runGzip(c *programCall) int {
	g := &gzipRun{programCall: c, level: gzip.DefaultCompression}
	f := pflag.NewFlagSet("gzip", pflag.ContinueOnError)
	f.BoolVarP(&g.decompress, "decompress", "d", !strings.HasSuffix(c.Args[0], "gzip"), "")
	f.BoolVarP(&g.toStdout, "stdout", "c", strings.HasSuffix(c.Args[0], "zcat"), "")
	f.BoolVarP(&g.keep, "keep", "k", false, "")
	f.BoolVarP(&g.force, "force", "f", false, "")
	f.BoolVarP(&g.test, "test", "t", false, "")
	f.BoolVarP(&g.verbose, "verbose", "v", false, "")
	f.BoolVarP(&g.quiet, "quiet", "q", false, "")
	f.StringVarP(&g.suffix, "suffix", "S", ".gz", "")
	f.BoolP("no-name", "n", false, "") // ignored: ksim never stores a file name in the gzip header
	for i, name := range []string{"fast", "2", "3", "4", "5", "6", "7", "8", "best"} {
		f.BoolFuncP(name, strconv.Itoa(i+1), "", func(string) error {
			g.level = i + 1
			return nil
		})
	}
	if !c.ParseFlags(f, c.Args[1:]) {
		return gzipExitError
	}
	if g.suffix == "" {
		return c.Failf(gzipExitError, "gzip: invalid suffix ''")
	}
	g.decompress = g.decompress || g.test
	names := f.Args()
	if len(names) == 0 {
		names = []string{"-"}
	}
	status := 0
	for _, name := range names {
		if s := g.process(name); s != 0 && status != gzipExitError {
			status = s
		}
	}
	return status
}

func (g *gzipRun) warn(status int, format string, args ...any) int {
	if g.quiet {
		return status
	}
	return g.Failf(status, "gzip: "+format, args...)
}

// process compresses or decompresses one file, or standard input if name is "-".
func (g *gzipRun) process(name string) int {
	if (name == "-" || g.toStdout) && !g.decompress && !g.force && g.IsTerminal() {
		return g.Failf(gzipExitError, "gzip: compressed data not written to a terminal. Use -f to force compression.\n"+
			"For help, type: gzip -h")
	}
	if name == "-" {
		return g.convert("stdin", g.ReadContent(), "")
	}
	disk := g.Env.Machine.Disk()
	if g.decompress && !strings.HasSuffix(name, g.suffix) && !disk.Exists(g.Env.PathOnMachine(name)) {
		name += g.suffix
	}
	full := g.Env.PathOnMachine(name)
	content, err := disk.Read(full)
	_, isLink := disk.Readlink(full)
	switch {
	case isLink && !g.force && !g.toStdout && !g.test:
		return g.Failf(gzipExitError, "gzip: %s: Too many levels of symbolic links", name)
	case g.Env.IsDir(full):
		return g.warn(gzipExitWarning, "%s is a directory -- ignored", name)
	case disk.HasLog(full):
		return g.Failf(gzipExitError, "gzip: %s: compressing a write-ahead log is %v", name, errNotModeled)
	case err != nil:
		return g.Failf(gzipExitError, "gzip: %s: No such file or directory", name)
	case g.toStdout || g.test:
		return g.convert(name, content, "")
	}
	base, hasSuffix := strings.CutSuffix(name, g.suffix)
	target := name + g.suffix
	switch {
	case !g.decompress && hasSuffix && !g.force:
		return g.warn(0, "%s already has %s suffix -- unchanged", name, g.suffix)
	case !g.decompress:
	case hasSuffix:
		target = base
	case strings.HasSuffix(name, ".tgz"):
		target = strings.TrimSuffix(name, ".tgz") + ".tar"
	default:
		return g.warn(gzipExitWarning, "%s: unknown suffix -- ignored", name)
	}
	switch into := g.Env.PathOnMachine(target); {
	case g.Env.IsDir(into):
		return g.Failf(gzipExitError, "gzip: %s: Is a directory", target)
	case disk.Exists(into) && !g.force:
		return g.Failf(gzipExitWarning, "gzip: %s already exists;\tnot overwritten", target)
	}
	return g.convert(name, content, target)
}

// convert replaces the named file with the target file, or writes to standard output if target is "".
func (g *gzipRun) convert(name string, content hardware.FileContent, target string) int {
	var result hardware.FileContent
	var err error
	if g.decompress {
		result, err = decompress(content)
	} else {
		result = compress(content, g.level)
	}
	if errors.Is(err, errNotGzip) && g.force && target == "" && !g.test { // as in zcat -f
		result, err = content, nil
	}
	if err != nil {
		return g.Failf(gzipExitError, "\ngzip: %s: %v", name, err)
	}
	if data, ok := result.(hardware.FileBytes); ok {
		g.ChargeBudget(program.WorkMemory, len(data))
	}
	outcome := ""
	disk := g.Env.Machine.Disk()
	from, to := g.Env.PathOnMachine(name), g.Env.PathOnMachine(target)
	switch {
	case g.test:
	case target == "":
		g.WriteContent(result)
	case g.Env.CheckWrite(target) != nil:
		return g.Failf(gzipExitError, "gzip: %s: %v", target, program.ErrReadOnly)
	case disk.Write(to, result) != nil:
		return g.Failf(gzipExitError, "\ngzip: %s: No space left on device", target)
	default:
		disk.SetMode(to, disk.Mode(from))
		outcome = " -- created " + target
		if !g.keep {
			disk.Remove(from)
			outcome = " -- replaced with " + target
		}
	}
	switch large, small := max(content.Size(), result.Size(), 1), min(content.Size(), result.Size()); {
	case g.verbose && g.test:
		g.Failf(0, "%s:\t OK", name)
	case g.verbose:
		perMille := 1000 - small*1000/large
		g.Failf(0, "%s:\t%3d.%d%%%s", name, perMille/10, perMille%10, outcome)
	}
	return 0
}
