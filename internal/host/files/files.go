// Package files reads untrusted files, directories and archives, optionally gzip-compressed and encoded in UTF-8 or
// UTF-16. It extracts the Kubernetes objects from etcd snapshots. It also writes files safely.
//
// A small file is always cheap to read: every read has a size limit, and a compressed file that expands far more than
// text would is rejected after a few MiB. A file is either written completely or keeps its previous content, unless
// its directory is read-only.
//
// Start reading at Read and Replace.
package files

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"

	"golang.org/x/text/encoding/unicode"

	"ksim/internal/scenario/source"
	"ksim/sim/raft/dbfile"
)

// Replace writes text to the file at path. If writing fails, for example because the disk is full, an existing file is left unchanged. The
// same holds if the process is killed or the power fails. A device, a pipe or a file in a read-only directory is written in place, without
// that protection.
func Replace(path string, text []byte) error { return replace(path, text, fs.ModePerm) }

// ReplacePrivate is like Replace, but only the owner can access the file afterward.
func ReplacePrivate(path string, text []byte) error { return replace(path, text, privateMode) }

// privateMode gives access only to the owner.
const privateMode fs.FileMode = 0o600

// replace implements Replace. The file has no permissions beyond those in allowed.
func replace(path string, text []byte, allowed fs.FileMode) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	mode := 0o644 & allowed
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm() & allowed
		if !info.Mode().IsRegular() { // a pipe or device cannot be replaced by a rename
			return os.WriteFile(path, text, mode)
		}
		old, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil { // the file is not writable
			return err
		}
		_ = old.Close() // nothing was written, so a close error does not matter
		// Restrict the permissions now, because the fallback of writing in place would keep the old ones.
		if mode != info.Mode().Perm() {
			if err := os.Chmod(path, mode); err != nil {
				return err
			}
		}
	}
	// The temporary file is hidden, so that ksim grade ignores it if a killed process leaves it behind.
	part := filepath.Join(filepath.Dir(path), fmt.Sprintf(".%s.%d.part", filepath.Base(path), os.Getpid()))
	_ = os.Remove(part) // A killed process with the same PID may have left this temporary file behind.
	err := createFile(part, text, mode)
	if err == nil {
		if err = os.Rename(part, path); err != nil {
			_ = os.Remove(part) // Best-effort cleanup: the rename error is the one to report.
		}
	}
	if errors.Is(err, fs.ErrPermission) { // the file is writable, but its directory is not
		return os.WriteFile(path, text, mode)
	}
	return err
}

// WriteNew writes a new file, and returns fs.ErrExist if the file already exists. If writing fails, the partial file is
// removed.
func WriteNew(path string, text []byte) error { return createFile(path, text, 0o644) }

// WriteNewPrivate is like WriteNew, but only the owner can access the file.
func WriteNewPrivate(path string, text []byte) error { return createFile(path, text, privateMode) }

func createFile(path string, text []byte, mode fs.FileMode) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(path) // do not leave a partial file behind
	}
	return err
}

// ErrorTextWithoutPath returns the text of a file error without the path, for use in messages that already name the file.
func ErrorTextWithoutPath(err error) string {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err.Error()
	}
	return fmt.Sprint(err)
}

// EditInUserEditor opens text in the user's editor on this terminal and returns the result. It uses KUBE_EDITOR, EDITOR, program or
// vi, in that order of preference. The temporary file has the same extension as name.
func EditInUserEditor(program, name, text string) (string, error) {
	file, err := os.CreateTemp("", "ksim-*-"+filepath.Base(name))
	if err != nil {
		return "", err
	}
	defer os.Remove(file.Name())
	_, err = file.WriteString(text)
	if err = errors.Join(err, file.Close()); err != nil {
		return "", err
	}
	if _, err := exec.LookPath(program); err != nil {
		program = "vi"
	}
	program = cmp.Or(os.Getenv("KUBE_EDITOR"), os.Getenv("EDITOR"), program)
	// The trap keeps the shell alive after a Ctrl-C that was meant for the editor.
	run := exec.Command("sh", "-c", "trap : INT; "+program+` "$1"`, "sh", file.Name())
	run.Stdin = os.Stdin
	run.Stdout = os.Stdout
	run.Stderr = os.Stderr
	if err := run.Run(); err != nil {
		return "", fmt.Errorf("editor %q: %w; set EDITOR to use another one", program, err)
	}
	after, err := os.ReadFile(file.Name())
	return string(after), err
}

const (
	// MaxFileSize is the size limit for one file after decompression, in bytes, on any machine. See SizeLimit.
	MaxFileSize = source.MaxReferencedFileBytes
	// MaxTotalSize is the limit on the combined size of the files read from a directory or archive, in bytes. A
	// heuristic: support bundles of large clusters contain less YAML and JSON than this.
	MaxTotalSize = 1 << 30
	// MaxSnapshotSize is the size limit for an etcd snapshot. It equals the largest quota that etcd's documentation
	// suggests. Most of such a file is history and free pages, which are not kept in memory.
	MaxSnapshotSize = 8 << 30
	// MaxCompressionRatio is the highest accepted ratio of decompressed to compressed size. A heuristic: cluster dumps
	// stay below 100 because names and UIDs differ, whereas gzip compresses repeated bytes by a factor of about 1000.
	MaxCompressionRatio = 250
	// compressionCheckThreshold is how many bytes may be decompressed before the compression ratio is checked. A heuristic:
	// this much data is cheap to process.
	compressionCheckThreshold = 4 << 20
)

// memoryLimit is the limit set by SetMemoryLimit, in bytes.
var memoryLimit atomic.Int64

// SetMemoryLimit sets how many bytes of memory this process may use. SizeLimit is derived from it.
func SetMemoryLimit(bytes int64) { memoryLimit.Store(bytes) }

// SizeLimit returns the size limit for a user's own file after decompression, in bytes: an eighth of the memory that the
// process may use, and at least MaxFileSize. A heuristic: parsing a file takes several times its size.
func SizeLimit() int64 { return max(MaxFileSize, memoryLimit.Load()/8) }

// Read reads a file of at most maxBytes, or the Kubernetes objects in the files of a directory. Its errors do not
// include the path.
func Read(file string, maxBytes int64) ([]byte, error) {
	// other irregular files are rejected because they might never reach EOF
	if file == "/dev/stdin" || strings.HasPrefix(file, "/dev/fd/") {
		from, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer from.Close()
		return ReadText(from, maxBytes)
	}
	file, err := filepath.Abs(file)
	if err != nil {
		return nil, err
	}
	return ReadFS(os.DirFS(filepath.Dir(file)), filepath.Base(file), maxBytes)
}

// ReadFS is like Read, but reads the named file or directory from an fs.FS.
func ReadFS(folder fs.FS, name string, maxBytes int64) ([]byte, error) {
	info, err := fs.Stat(folder, name)
	if err != nil {
		return nil, err
	}
	switch {
	case info.IsDir():
		inside, err := fs.Sub(folder, name)
		if err != nil {
			return nil, err
		}
		return readDirectory(subfolder{FS: inside, parent: folder, name: name})
	case !info.Mode().IsRegular():
		return nil, errors.New("not an ordinary file")
	}
	from, err := folder.Open(name)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	if file, ok := from.(io.ReaderAt); ok && dbfile.IsDatabase(file) {
		return fromSnapshot(file, info.Size(), maxBytes)
	}
	if info.Size() > maxBytes {
		return nil, tooLargeError(info.Size(), maxBytes)
	}
	return ReadText(from, maxBytes)
}

// subfolder adds Stat to the result of fs.Sub. Without it, fs.Stat opens the file, which blocks for a named pipe.
type subfolder struct {
	fs.FS
	parent fs.FS
	name   string
}

// Stat implements fs.StatFS.
func (s subfolder) Stat(name string) (fs.FileInfo, error) {
	return fs.Stat(s.parent, path.Join(s.name, name))
}

func tooLargeError(size, maxBytes int64) error {
	return fmt.Errorf("the file has %d bytes; at most %d are read", size, maxBytes)
}

// unsupportedArchives maps the magic bytes of unsupported archive formats to their names.
var unsupportedArchives = map[string]string{"PK\x03\x04": "zip", "\xfd7zXZ": "xz", "BZh": "bzip2", "\x28\xb5\x2f\xfd": "zstd"}

// ReadText reads at most maxBytes of text, decompressing gzip if necessary. For a tar archive it returns the files that
// contain Kubernetes objects, and for an etcd snapshot it returns the stored objects.
func ReadText(from io.Reader, maxBytes int64) ([]byte, error) {
	text, err := decompress(from)
	if err != nil {
		return nil, err
	}
	if isTar(text) {
		return readTar(text)
	}
	begin, _ := text.Peek(8)                       // Peek returns fewer bytes if the input is shorter
	for magic, name := range unsupportedArchives { // any order: at most one magic number can match
		if bytes.HasPrefix(begin, []byte(magic)) {
			return nil, fmt.Errorf("packed with %s; unpack it first", name)
		}
	}
	data, err := readLimited(text, maxBytes)
	if err != nil {
		return nil, err
	}
	if file := bytes.NewReader(data); dbfile.IsDatabase(file) {
		return fromSnapshot(file, file.Size(), maxBytes)
	}
	return fromUTF16(data)
}

// decompress returns a reader of the input, which decompresses it if it is in the gzip format.
func decompress(from io.Reader) (*bufio.Reader, error) {
	text := bufio.NewReader(from)
	if begin, _ := text.Peek(2); string(begin) != "\x1f\x8b" { // the gzip magic number
		return text, nil
	}
	packed := &countingReader{Reader: text}
	inside, err := gzip.NewReader(packed)
	if err != nil {
		return nil, err
	}
	return bufio.NewReader(&countingReader{Reader: inside, compressedInput: packed}), nil
}

// isTar reports whether a tar header comes next.
func isTar(text *bufio.Reader) bool {
	begin, _ := text.Peek(262) // Peek returns fewer bytes if the input is shorter
	return bytes.HasSuffix(begin, []byte("ustar"))
}

// fromUTF16 converts text to UTF-8 if it starts with the byte order mark of UTF-16, in which PowerShell writes redirected
// command output.
func fromUTF16(data []byte) ([]byte, error) {
	if bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff")) {
		return unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(data)
	}
	return data, nil
}

// readLimited reads all input, and returns an error if it is longer than maxBytes.
func readLimited(text io.Reader, maxBytes int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(text, maxBytes+1))
	if err == nil && int64(len(data)) > maxBytes {
		return nil, fmt.Errorf("it has more than %d bytes, which is the limit", maxBytes)
	}
	return data, err
}

// countingReader counts the bytes read, and fails once the decompressed size exceeds MaxCompressionRatio times the
// compressed size.
type countingReader struct {
	io.Reader
	bytesRead       int64
	compressedInput *countingReader // counts the compressed input; nil if this reader does not decompress
}

func (c *countingReader) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.bytesRead += int64(n)
	if c.compressedInput != nil && c.bytesRead > compressionCheckThreshold && c.bytesRead > MaxCompressionRatio*c.compressedInput.bytesRead {
		return 0, fmt.Errorf("it unpacks to more than %d times its size, as no text does", MaxCompressionRatio)
	}
	return n, err
}

// CanonicalPath returns the absolute path of a file, with the links among its folders resolved. The file need not exist.
func CanonicalPath(path string) string {
	folder := filepath.Dir(path)
	if absolute, err := filepath.Abs(folder); err == nil {
		folder = absolute
	}
	if resolved, err := filepath.EvalSymlinks(folder); err == nil {
		folder = resolved
	}
	return filepath.Join(folder, filepath.Base(path))
}
