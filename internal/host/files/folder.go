package files

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/flate"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"ksim/internal/scenario/dump"
)

// objectCollector collects the Kubernetes objects from several files.
type objectCollector struct {
	dump.FileConcatenator
	bytesRead int64
}

// add reads one file. A damaged file is recorded as such. An error means that a size limit is exceeded, or that the
// archive ends within the file.
func (c *objectCollector) add(name string, from io.Reader) error {
	if strings.EqualFold(path.Ext(name), ".gz") {
		c.addCompressed(name, from)
		return c.checkLimits()
	}
	data, err := readLimited(from, SizeLimit())
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	c.bytesRead += int64(len(data))
	c.addText(name, data)
	return c.checkLimits()
}

func (c *objectCollector) addText(name string, data []byte) {
	if text, err := fromUTF16(data); err != nil {
		c.AddUnreadable(name, err.Error())
	} else {
		c.Add(name, text)
	}
}

// maxSniffedArchiveBytes is how much of a compressed file or a nested archive is read to decide whether it contains Kubernetes objects. A
// heuristic: support bundles have gigabytes of compressed logs and metrics, which must be skipped quickly.
const maxSniffedArchiveBytes = 64 << 10

// addCompressed reads a gzip-compressed file, unless its beginning shows no sign of objects.
func (c *objectCollector) addCompressed(name string, from io.Reader) {
	inside, err := decompress(from)
	if err != nil {
		c.AddUnreadable(name, err.Error())
		return
	}
	counted := &countingReader{Reader: inside}
	data, err := io.ReadAll(io.LimitReader(counted, maxSniffedArchiveBytes))
	begin, _ := fromUTF16(data) // addText reports any decoding error later
	switch {
	case err != nil:
	case !dump.MayHaveObjects(begin):
		data = nil
	default:
		data, err = readLimited(io.MultiReader(bytes.NewReader(data), counted), SizeLimit())
	}
	c.bytesRead += counted.bytesRead
	if err != nil {
		c.AddUnreadable(name, err.Error())
		return
	}
	c.addText(name, data)
}

// isWorthSniffing reports whether to check a skipped file for Kubernetes objects, in order to warn that it was not read. Hidden files,
// backups and examples are not checked.
func isWorthSniffing(name string) bool {
	name = path.Clean(name)
	isSideFile := slices.ContainsFunc([]string{"~", "#", ".bak", ".orig", ".old", ".example", ".sample"}, func(suffix string) bool {
		return strings.HasSuffix(name, suffix)
	})
	return !strings.Contains("/"+name, "/.") && !isSideFile
}

// startsWithObject reports whether a file, or one of the first files in it if it is a tar archive, starts as a Kubernetes object.
func startsWithObject(from io.Reader) bool {
	text, err := decompress(from)
	if err != nil {
		return false
	}
	if !isTar(text) {
		return textStartsWithObject(text)
	}
	archive := tar.NewReader(io.LimitReader(text, maxSniffedArchiveBytes))
	for {
		if _, err := archive.Next(); err != nil {
			return false
		}
		if textStartsWithObject(archive) {
			return true
		}
	}
}

// textStartsWithObject applies dump.StartsWithObject to the beginning of a text.
func textStartsWithObject(text io.Reader) bool {
	begin, _ := io.ReadAll(io.LimitReader(text, dump.MaxSniffedBytes)) // after a read error, sniff the bytes read so far
	begin, err := fromUTF16(begin)
	return err == nil && dump.StartsWithObject(begin)
}

// checkLimits returns an error if the files so far are too large.
func (c *objectCollector) checkLimits() error {
	switch totalLimit := max(MaxTotalSize, SizeLimit()); {
	case int64(len(c.Text())) > SizeLimit():
		return fmt.Errorf("its objects have more than %d bytes, which is the limit", SizeLimit())
	case c.bytesRead > totalLimit:
		return fmt.Errorf("its files have more than %d bytes, which is the limit", totalLimit)
	}
	return nil
}

// readTar reads the Kubernetes objects in the files of a tar archive. If the archive is truncated or corrupt, the files before that point
// are kept, and the rest is recorded as unreadable.
func readTar(text *bufio.Reader) ([]byte, error) {
	var all objectCollector
	input := &eofTrackingReader{from: text}
	files := tar.NewReader(input)
	for {
		file, err := files.Next()
		if errors.Is(err, io.EOF) {
			if input.reachedEOF && len(all.Text()) > 0 { // A complete archive has an end marker, at which the tar reader stops before it reaches EOF.
				all.AddUnreadable("", "the archive lacks its end marker, so files may have been cut off")
			}
			if !skipToNextArchive(text) {
				return all.Text(), nil
			}
			files = tar.NewReader(input)
			continue
		}
		if err == nil {
			err = all.addTarEntry(file, files)
		}
		if isDamagedArchive(err) && len(all.Text()) > 0 {
			all.AddUnreadable("", "the rest of the archive cannot be read: "+err.Error())
			return all.Text(), nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// eofTrackingReader is a reader that records whether its caller has tried to read beyond the end.
type eofTrackingReader struct {
	from       io.Reader
	reachedEOF bool
}

func (r *eofTrackingReader) Read(buffer []byte) (int, error) {
	n, err := r.from.Read(buffer)
	r.reachedEOF = n == 0 && errors.Is(err, io.EOF)
	return n, err
}

// addTarEntry is like add for an entry of a tar archive.
func (c *objectCollector) addTarEntry(file *tar.Header, content io.Reader) error {
	isAccepted := dump.AcceptsFileName(file.Name)
	switch {
	case file.Typeflag == tar.TypeSymlink && isAccepted && symlinkEscapesArchive(file.Name, file.Linkname):
		c.AddUnreadable(file.Name, "it is a link to a file that is not in the archive")
	case file.Typeflag != tar.TypeReg:
	case isAccepted:
		return c.add(file.Name, content)
	case isWorthSniffing(file.Name) && startsWithObject(content):
		c.AddUnreadFile(file.Name)
		return c.checkLimits()
	}
	return nil
}

// skipToNextArchive skips the padding at the end of a tar archive, and reports whether another archive is concatenated to it.
func skipToNextArchive(text *bufio.Reader) bool {
	const blockSize, maxPaddingBlocks = 512, 2048 // tar pads to 20 blocks by default
	for range maxPaddingBlocks {
		if isTar(text) {
			return true
		}
		if _, err := text.Discard(blockSize); err != nil {
			break
		}
	}
	return false
}

// isDamagedArchive reports whether an error means that an archive is truncated or corrupt.
func isDamagedArchive(err error) bool {
	var corrupt flate.CorruptInputError
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, tar.ErrHeader) || errors.Is(err, gzip.ErrChecksum) ||
		errors.As(err, &corrupt)
}

// readDirectory reads the Kubernetes objects in the files of a directory tree. Like kubectl, it follows symbolic links to files but
// not to directories. A link to a directory outside the tree is recorded as unreadable. A link to a file that is read anyway,
// as in a mounted ConfigMap, is skipped.
func readDirectory(from fs.FS) ([]byte, error) {
	var all objectCollector
	// Computed lazily, because the set is needed only to check symbolic links.
	covered := sync.OnceValue(func() *fileSet { return foldersAndAcceptedFiles(from) })
	err := fs.WalkDir(from, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil && name == "." {
			return err
		}
		if err != nil {
			all.AddUnreadable(name, ErrorTextWithoutPath(err))
			return nil
		}
		if entry.Type() == fs.ModeSymlink {
			target, err := fs.Stat(from, name)
			switch {
			case err != nil: // addFile reports the broken link
			case covered().contains(target):
				return nil
			case target.IsDir():
				all.AddUnreadable(name, "it is a link to a folder, which is not followed; "+
					"copy that folder here, or name the folders one by one")
				return nil
			case dump.AcceptsFileName(name):
				covered().add(target)
			}
		}
		switch {
		case entry.IsDir():
		case dump.AcceptsFileName(name):
			return all.addFile(from, name)
		case isWorthSniffing(name) && fileStartsWithObject(from, name):
			all.AddUnreadFile(name)
		}
		return nil
	})
	return all.Text(), err
}

// fileSet is a set of files and directories. They are compared with os.SameFile, not by path.
type fileSet struct{ bySize map[int64][]fs.FileInfo }

func (s *fileSet) add(file fs.FileInfo) { s.bySize[file.Size()] = append(s.bySize[file.Size()], file) }

func (s *fileSet) contains(file fs.FileInfo) bool {
	return slices.ContainsFunc(s.bySize[file.Size()], func(other fs.FileInfo) bool { return os.SameFile(file, other) })
}

// foldersAndAcceptedFiles returns the directories and files that readDirectory reaches without following symbolic links.
func foldersAndAcceptedFiles(from fs.FS) *fileSet {
	set := &fileSet{bySize: map[int64][]fs.FileInfo{}}
	_ = fs.WalkDir(from, ".", func(name string, entry fs.DirEntry, err error) error { // readDirectory reports the errors
		if err != nil || !entry.IsDir() && !dump.AcceptsFileName(name) {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			set.add(info)
		}
		return nil
	})
	return set
}

// fileStartsWithObject is like startsWithObject for a file of a directory tree.
func fileStartsWithObject(from fs.FS, name string) bool {
	if info, err := fs.Stat(from, name); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return false
	}
	file, err := from.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()
	return startsWithObject(file)
}

// InputPathsInFolder returns the paths of the files that Read reads in a directory tree, or nil if folder is not a directory.
func InputPathsInFolder(folder string) []string {
	var paths []string
	_ = fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error { // Read reports the errors
		if err == nil && !entry.IsDir() && dump.AcceptsFileName(name) {
			paths = append(paths, filepath.Join(folder, filepath.FromSlash(name)))
		}
		return nil
	})
	return paths
}

// symlinkEscapesArchive reports whether a symbolic link in an archive points out of it. name is the link's path in the archive.
func symlinkEscapesArchive(name, target string) bool {
	return path.IsAbs(target) || !filepath.IsLocal(path.Join(path.Dir(name), target))
}

// addFile is like add for a file of a directory tree.
func (c *objectCollector) addFile(from fs.FS, name string) error {
	info, err := fs.Stat(from, name)
	switch {
	case err != nil:
		c.AddUnreadable(name, ErrorTextWithoutPath(err))
		return nil
	case !info.Mode().IsRegular():
		c.AddUnreadable(name, "it is not an ordinary file")
		return nil
	case info.Size() > SizeLimit(): // a sparse file can be huge while using almost no disk space
		return fmt.Errorf("%s: %w", path.Clean(strings.ToValidUTF8(name, "?")), tooLargeError(info.Size(), SizeLimit()))
	}
	file, err := from.Open(name)
	if err != nil {
		c.AddUnreadable(name, ErrorTextWithoutPath(err))
		return nil
	}
	defer file.Close()
	return c.add(name, file)
}
