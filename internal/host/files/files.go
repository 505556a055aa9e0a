// Package files reads files, folders and archives as strangers hand them in: packed with gzip or not, in UTF-8 or
// UTF-16. Of an etcd snapshot it reads the Kubernetes objects. And it writes files.
//
// What always holds: a small file costs little. Nothing is read beyond a limit, and a packed file that unpacks to far
// more than a text would is refused after a few MiB. A file is written as a whole, or what was there before stays.
//
// Start reading at Read and at Replace.
package files

import (
	"archive/tar"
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

	"golang.org/x/text/encoding/unicode"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/source"
	"ksim/sim/raft/dbfile"
)

// Replace writes a file. If that fails, for example because the disk is full, an older file of that name stays as it
// was.
func Replace(path string, text []byte) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	mode := fs.FileMode(0o644)
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm()
		if !info.Mode().IsRegular() { // a pipe or a device
			return os.WriteFile(path, text, mode)
		}
		old, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil { // it may not be written
			return err
		}
		_ = old.Close() // nothing was written
	}
	part := fmt.Sprintf("%s.%d.part", path, os.Getpid())
	err := create(part, text, mode)
	if err == nil {
		err = os.Rename(part, path)
	}
	if errors.Is(err, fs.ErrPermission) { // the file may be written, but its folder may not
		return os.WriteFile(path, text, mode)
	}
	return err
}

// New writes a file that does not exist yet; otherwise the error is fs.ErrExist. If writing fails, no file is left.
func New(path string, text []byte) error { return create(path, text, 0o644) }

func create(path string, text []byte, mode fs.FileMode) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	if err = errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(path) // a part of a file is of no use
	}
	return err
}

// Reason returns an error of a file without the path, which the message around it has already.
func Reason(err error) string {
	var path *fs.PathError
	if errors.As(err, &path) {
		return path.Err.Error()
	}
	return fmt.Sprint(err)
}

// Edit has the user change a text in their own editor, on this terminal: the one that KUBE_EDITOR or EDITOR names, else
// the program that they asked for, else vi. The file has the extension of the name.
func Edit(program, name, text string) (string, error) {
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
	run := exec.Command("sh", "-c", program+` "$1"`, "sh", file.Name())
	run.Stdin = os.Stdin
	run.Stdout = os.Stdout
	run.Stderr = os.Stderr
	if err := run.Run(); err != nil {
		return "", fmt.Errorf("the editor %q: %w; EDITOR names another", program, err)
	}
	after, err := os.ReadFile(file.Name())
	return string(after), err
}

const (
	// Most is how many bytes are read of a file, once it is unpacked.
	Most = source.MaxBeside
	// MostInAll is how many bytes are read of the files of a folder or an archive; chosen: support bundles of large
	// clusters have less in YAML and JSON.
	MostInAll = 1 << 30
	// MostOfSnapshot is the size of the largest etcd snapshot that is read: the largest quota that etcd's documentation
	// suggests. Most of such a file is history and free pages, which are not kept in memory.
	MostOfSnapshot = 8 << 30
	// Ratio is how many times larger than the packed file a text may be. chosen: names and UIDs differ, so the objects of
	// a cluster stay below 100; gzip can pack a thousand equal bytes into one.
	Ratio = 250
	// unsuspected is how many bytes may be unpacked whatever the ratio. chosen: they cost nothing.
	unsuspected = 4 << 20
)

// Read reads a file, or the Kubernetes objects in the files of a folder, up to a limit in bytes. Its error says what is
// wrong, without the path.
func Read(file string, most int64) ([]byte, error) {
	if file == "/dev/stdin" || strings.HasPrefix(file, "/dev/fd/") { // others that are not ordinary may never end
		from, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer from.Close()
		return Text(from, most)
	}
	file, err := filepath.Abs(file)
	if err != nil {
		return nil, err
	}
	return In(os.DirFS(filepath.Dir(file)), filepath.Base(file), most)
}

// In is Read for a file in a folder.
func In(folder fs.FS, name string, most int64) ([]byte, error) {
	info, err := fs.Stat(folder, name)
	if err != nil {
		return nil, err
	}
	switch {
	case info.IsDir():
		if folder, err = fs.Sub(folder, name); err != nil {
			return nil, err
		}
		return objects(folder)
	case !info.Mode().IsRegular():
		return nil, errors.New("not an ordinary file")
	}
	from, err := folder.Open(name)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	if file, ok := from.(io.ReaderAt); ok && dbfile.Is(file) {
		return fromSnapshot(file, info.Size(), most)
	}
	if info.Size() > most {
		return nil, tooLong(info.Size(), most)
	}
	return Text(from, most)
}

func tooLong(size, most int64) error {
	return fmt.Errorf("the file has %d bytes; at most %d are read", size, most)
}

// archives are formats that are not read, by how their files begin.
var archives = map[string]string{"PK\x03\x04": "zip", "\xfd7zXZ": "xz", "BZh": "bzip2", "\x28\xb5\x2f\xfd": "zstd"}

// Text reads a text up to a limit in bytes. gzip may have packed it; of an archive of tar it reads the files with
// Kubernetes objects, and of an etcd snapshot its objects.
func Text(from io.Reader, most int64) ([]byte, error) {
	text := bufio.NewReader(from)
	if begin, _ := text.Peek(2); string(begin) == "\x1f\x8b" { // of gzip
		packed := &counter{Reader: text}
		inside, err := gzip.NewReader(packed)
		if err != nil {
			return nil, err
		}
		text = bufio.NewReader(&counter{Reader: inside, packed: packed})
	}
	begin, _ := text.Peek(262) // all there is of a shorter text
	if bytes.HasSuffix(begin, []byte("ustar")) {
		return archive(text)
	}
	for magic, name := range archives { // any order: a file begins in one way
		if bytes.HasPrefix(begin, []byte(magic)) {
			return nil, fmt.Errorf("packed with %s; unpack it first", name)
		}
	}
	data, err := upTo(text, most)
	if err != nil {
		return nil, err
	}
	if file := bytes.NewReader(data); dbfile.Is(file) {
		return fromSnapshot(file, file.Size(), most)
	}
	// PowerShell writes the output of commands to files in UTF-16.
	if bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff")) {
		return unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(data)
	}
	return data, nil
}

// upTo reads all of a text that is not too long.
func upTo(text io.Reader, most int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(text, most+1))
	if err == nil && int64(len(data)) > most {
		return nil, fmt.Errorf("it has more than %d bytes, which is the limit", most)
	}
	return data, err
}

// counter counts what is read. It stops where that is far more than a text unpacks to.
type counter struct {
	io.Reader
	read   int64
	packed *counter // nil: it was not packed
}

func (c *counter) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.read += int64(n)
	if c.packed != nil && c.read > unsuspected && c.read > Ratio*c.packed.read {
		return 0, fmt.Errorf("it unpacks to more than %d times its size, as no text does", Ratio)
	}
	return n, err
}

// gathering collects the Kubernetes objects of several files.
type gathering struct {
	dump.Folder
	read int64
}

func (g *gathering) add(name string, from io.Reader) error {
	data, err := upTo(from, Most)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	g.read += int64(len(data))
	g.Add(name, data)
	switch size := len(g.Text()); {
	case size > Most:
		return fmt.Errorf("its objects have more than %d bytes, which is the limit", Most)
	case g.read > MostInAll:
		return fmt.Errorf("its files have more than %d bytes, which is the limit", MostInAll)
	}
	return nil
}

// archive reads the Kubernetes objects in the files of an archive.
func archive(text io.Reader) ([]byte, error) {
	var all gathering
	files := tar.NewReader(text)
	for {
		file, err := files.Next()
		if errors.Is(err, io.EOF) {
			return all.Text(), nil
		}
		if err != nil {
			return nil, err
		}
		if file.Typeflag != tar.TypeReg || !all.Wants(file.Name) {
			continue
		}
		if err := all.add(file.Name, files); err != nil {
			return nil, err
		}
	}
}

// objects reads the Kubernetes objects in the files of a folder.
func objects(from fs.FS) ([]byte, error) {
	var all gathering
	err := fs.WalkDir(from, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || !all.Wants(name) {
			return err
		}
		if info, err := entry.Info(); err == nil && info.Size() > Most { // a file with holes has hardly anything on the disk
			return fmt.Errorf("%s: %w", path.Clean(strings.ToValidUTF8(name, "?")), tooLong(info.Size(), Most))
		}
		file, err := from.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		return all.add(name, file)
	})
	return all.Text(), err
}
