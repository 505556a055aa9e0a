package batch

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"ksim/internal/host/files"
	"ksim/internal/ui/cli"
)

// folderStore is a Store with one file per run. A file has two lines of JSON: a fileHeader and the result.
type folderStore struct {
	path           string
	buildID        string       // identifies the running build of ksim; see currentBuildID
	initialHeaders []fileHeader // the headers of the files that were there when the folder was opened
}

// fileHeader is the first line of a result file. It identifies the run and the build of ksim that produced the result.
type fileHeader struct {
	Run    string `json:"run"`
	Build  string `json:"build"`
	Input  string `json:"input"`
	Bytes  int64  `json:"bytes"`  // length of the result on the file's second line, without the newline
	SHA256 string `json:"sha256"` // checksum of the result
}

const resultExtension = ".jsonl"

// maxHeaderBytes is far more than the first line of a result file needs.
const maxHeaderBytes = 1 << 20

// openFolderStore creates the folder if it does not exist.
func openFolderStore(path, build string) (*folderStore, error) {
	if err := checkIsNotAFile(path); err != nil {
		return nil, err
	}
	f := &folderStore{path: path, buildID: build}
	if err := os.MkdirAll(path, 0o777); err != nil {
		return nil, f.unwritableError(err)
	}
	f.initialHeaders = f.readHeaders()
	return f, nil
}

// checkIsNotAFile returns an error if the path of a result folder names something other than a folder. The path need not exist.
func checkIsNotAFile(path string) error {
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return fmt.Errorf("--results: %s is a file; want a folder", path)
	}
	return nil
}

// unwritableError returns the error for a folder that cannot be created or written. A wrong path or a missing permission has the status
// ExitUsage. A full or failing volume has ExitInternal, so that a batch system tries again.
func (f *folderStore) unwritableError(err error) error {
	for _, temporary := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, syscall.ESTALE} {
		if errors.Is(err, temporary) {
			return cli.StatusErrorf(cli.ExitInternal, "%v", f.wrapError(err))
		}
	}
	return cli.StatusErrorf(cli.ExitUsage, "%v; want a folder that can be written, because runs are missing in it", f.wrapError(err))
}

// wrapError prefixes a file system error with "--results" and the folder's path.
func (f *folderStore) wrapError(err error) error {
	return fmt.Errorf("--results: %s: %s", f.path, files.ErrorTextWithoutPath(err))
}

// fileOf returns the path of a run's file. Its name has 128 bits of the hash.
func (f *folderStore) fileOf(run RunIdentity) string {
	return filepath.Join(f.path, Digest(f.buildID, run.InputDigest, run.Name)[:32]+resultExtension)
}

// headerLine returns the first line of the file for a result, without the newline.
func (f *folderStore) headerLine(run RunIdentity, result []byte) []byte {
	// Strings and numbers can always be encoded.
	line, _ := json.Marshal(fileHeader{Run: run.Name, Build: f.buildID, Input: run.InputDigest, Bytes: int64(len(result)),
		SHA256: fmt.Sprintf("%x", sha256.Sum256(result))})
	return line
}

// Load implements Store.
func (f *folderStore) Load(run RunIdentity) ([]byte, error) {
	path := f.fileOf(run)
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil && !info.Mode().IsRegular() { // Reading a pipe or a device might never end.
		return nil, fmt.Errorf("%s is not an ordinary file", path)
	}
	damaged := fmt.Errorf("%s is damaged, or belongs to another run", path)
	// Do not read a file that is far longer than its header says, because it might not fit in memory. A damaged header counts as length 0.
	if stated, _ := readHeader(path); err == nil && info.Size()-maxHeaderBytes > stated.Bytes {
		return nil, damaged
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %s", path, files.ErrorTextWithoutPath(err))
	}
	header, result, _ := bytes.Cut(bytes.TrimSuffix(data, []byte("\n")), []byte("\n"))
	if len(result) == 0 || !bytes.Equal(header, f.headerLine(run, result)) {
		return nil, damaged
	}
	return result, nil
}

// Save implements Store. It saves atomically, by writing and syncing a temporary file and then renaming it.
func (f *folderStore) Save(run RunIdentity, result []byte) error {
	file, err := f.createTemporary()
	if err != nil {
		return f.wrapError(err)
	}
	_, err = file.Write(slices.Concat(f.headerLine(run, result), []byte("\n"), result, []byte("\n")))
	if err == nil {
		err = file.Sync()
	}
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		err = os.Rename(file.Name(), f.fileOf(run))
	}
	if err != nil {
		_ = os.Remove(file.Name()) // best effort: a leftover temporary file is harmless
		return f.wrapError(err)
	}
	return nil
}

// createTemporary creates a hidden file in the folder. The name is random, because processes in different containers have the
// same ID. Unlike os.CreateTemp, it leaves the permissions to the umask, so that other users can collect the results.
func (f *folderStore) createTemporary() (*os.File, error) {
	return os.OpenFile(filepath.Join(f.path, "."+rand.Text()+".part"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
}

// checkWritable returns an error if no file can be created in the folder.
func (f *folderStore) checkWritable() error {
	file, err := f.createTemporary()
	if err != nil {
		return f.unwritableError(err)
	}
	_ = file.Close() // nothing was written, so the error does not matter
	_ = os.Remove(file.Name())
	return nil
}

// readHeaders returns the headers of the result files. They are used only for hints to the user, so unreadable files are skipped.
func (f *folderStore) readHeaders() []fileHeader {
	entries, _ := os.ReadDir(f.path)
	var headers []fileHeader
	for _, entry := range entries {
		if !entry.Type().IsRegular() || !strings.HasSuffix(entry.Name(), resultExtension) {
			continue
		}
		if header, ok := readHeader(filepath.Join(f.path, entry.Name())); ok {
			headers = append(headers, header)
		}
	}
	return headers
}

// readHeader returns the header of a result file, and false if it has none.
func readHeader(path string) (header fileHeader, ok bool) {
	file, err := os.Open(path)
	if err != nil {
		return header, false
	}
	defer file.Close()
	line, err := bufio.NewReader(io.LimitReader(file, maxHeaderBytes)).ReadBytes('\n')
	if err != nil || json.Unmarshal(line, &header) != nil {
		return header, false
	}
	return header, header.Build != ""
}

// mismatchedBuild returns the name of another build of ksim if the folder had results of that build and none of the running
// one when it was opened. Otherwise it returns "".
func (f *folderStore) mismatchedBuild() string {
	other := ""
	for _, header := range f.initialHeaders {
		if header.Build == f.buildID {
			return ""
		}
		other = header.Build
	}
	return other
}

// inputChangedFor reports whether the run's input seems to have changed: when the folder was opened, it had a result with the run's Name,
// but none with the run's InputDigest.
func (f *folderStore) inputChangedFor(run RunIdentity) bool {
	hasName := false
	for _, header := range f.initialHeaders {
		if header.Build != f.buildID {
			continue
		}
		if header.Input == run.InputDigest {
			return false
		}
		hasName = hasName || header.Run == run.Name
	}
	return hasName
}
