package session

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ksim/internal/host/files"
	"ksim/internal/load"
	"ksim/internal/report/printable"
)

// dumpReference says how a saved session refers to one of the files from which its cluster was copied. A scenario cannot refer to files
// outside its folder, so the user has to copy those.
type dumpReference struct {
	name     string // relative to the folder of the saved session
	copyFrom string // the path to copy; "" if the file is in that folder already
	isFolder bool
}

// pipePlaceholder stands for an input that cannot be read again, such as a pipe, in a command that is shown to the user.
const pipePlaceholder = "THE-PIPED-INPUT"

// dumpReferences returns a reference to each dump or snapshot file, for a session that is saved in the given file. The result does not
// change during a session.
func (s *Session) dumpReferences(file string) []dumpReference {
	if references, isKnown := s.dumpReferencesByFile[file]; isKnown {
		return references
	}
	folder, _ := filepath.Abs(filepath.Dir(file)) // If Abs fails, all files are treated as being outside the folder.
	var references []dumpReference
	takenNames := []string{filepath.Base(file)}
	for _, path := range s.Scenario.DumpAndSnapshotPaths() {
		whole, _ := filepath.Abs(path)
		name, err := filepath.Rel(folder, whole)
		info, statErr := os.Stat(path)
		reference := dumpReference{name: name}
		switch {
		case path == load.StdinName || strings.HasPrefix(path, "/dev/fd/"):
			reference = dumpReference{name: "piped.yaml", copyFrom: pipePlaceholder}
		case err != nil || !filepath.IsLocal(name):
			reference = dumpReference{name: filepath.Base(whole), copyFrom: path, isFolder: statErr == nil && info.IsDir()}
		}
		if reference.copyFrom != "" {
			reference = withUnusedName(folder, reference, takenNames)
		}
		references = append(references, reference)
		takenNames = append(takenNames, reference.name)
	}
	if s.dumpReferencesByFile == nil {
		s.dumpReferencesByFile = map[string][]dumpReference{}
	}
	s.dumpReferencesByFile[file] = references
	return references
}

// withUnusedName gives a file a name under which it can be copied into folder without replacing anything: its own, or one with a number,
// such as cluster-2.yaml. If the folder already has the same objects under such a name, the result needs no copy.
func withUnusedName(folder string, file dumpReference, takenNames []string) dumpReference {
	stem, extensions, hasExtension := strings.Cut(file.name, ".")
	if hasExtension {
		extensions = "." + extensions
	}
	for number := 2; ; number++ {
		if path := filepath.Join(folder, file.name); !slices.Contains(takenNames, file.name) {
			if _, err := os.Lstat(path); err != nil {
				return file
			}
			if haveSameObjects(path, file.copyFrom) {
				return dumpReference{name: file.name}
			}
		}
		file.name = fmt.Sprintf("%s-%d%s", stem, number, extensions)
	}
}

// haveSameObjects reports whether ksim reads the same from two files or folders.
func haveSameObjects(a, b string) bool {
	textA, errA := files.Read(a, files.SizeLimit())
	textB, errB := files.Read(b, files.SizeLimit())
	return errA == nil && errB == nil && bytes.Equal(textA, textB)
}

// dumpNames returns the names by which a session that is saved in file refers to its dump and snapshot files.
func (s *Session) dumpNames(file string) []string {
	var names []string
	for _, reference := range s.dumpReferences(file) {
		names = append(names, filepath.ToSlash(reference.name))
	}
	return names
}

// commandOnScenarioFile returns the shell command that runs a subcommand of ksim on a session that is saved in file. It first copies the
// files that the session needs.
func (s *Session) commandOnScenarioFile(subcommand, file string) string {
	var commands []string
	folder := filepath.Dir(file)
	for _, reference := range s.dumpReferences(file) {
		if reference.copyFrom == "" {
			continue
		}
		program, from := "cp", reference.copyFrom
		if reference.isFolder { // With "/.", the command does the same if the copy already exists.
			program, from = "cp -R", filepath.Clean(from)+"/."
		}
		commands = append(commands, program+" "+printable.ShellQuote(from)+" "+printable.ShellQuote(filepath.Join(folder, reference.name)))
	}
	return strings.Join(append(commands, "ksim "+subcommand+" "+PathAsShellArg(file)), " && ")
}
