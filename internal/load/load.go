// Package load finds scenarios and topologies by name or by path, and parses their files. The Go API and the commands
// share it, so that an input means the same to both. Start reading at FindScenario and ParseScenario.
package load

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"ksim/internal/host/files"
	"ksim/internal/scenario"
	"ksim/internal/scenario/manifest"
	"ksim/internal/teach/drill"
)

// defaultScenarioFiles holds the sandbox and playground scenarios, which "ksim shell" and "ksim play" open when no scenario is
// named. They have no steps and are not part of the scenario library.
//
//go:embed clusters/*.yaml
var defaultScenarioFiles embed.FS // read-only

// FindScenario returns the source file of a scenario. It tries the scenario library first, then the names of generated
// incidents, then the file system, then the embedded sandbox and playground scenarios. The error for an unknown name suggests similar names.
func FindScenario(nameOrPath string) (scenario.Source, error) {
	if slices.Contains(scenario.Builtins(), nameOrPath) {
		return scenario.Builtin(nameOrPath)
	}
	if IsIncident(nameOrPath) {
		return generateIncident(nameOrPath)
	}
	if nameOrPath == "-" {
		return readStdinOnce()
	}
	if IsPipe(nameOrPath) {
		return readPipeOnce(nameOrPath)
	}
	if IsFilePath(nameOrPath) {
		return ReadFile(nameOrPath, "a scenario file")
	}
	from, err := DefaultScenario(nameOrPath)
	if err != nil {
		return scenario.Source{}, fmt.Errorf("%w (or name a file)", err)
	}
	return from, nil
}

// DefaultScenario returns the embedded scenario "sandbox" or "playground", even if the current folder has a file of that name. The error
// for any other name suggests similar names from the library.
func DefaultScenario(name string) (scenario.Source, error) {
	data, err := defaultScenarioFiles.ReadFile("clusters/" + name + ".yaml")
	if err != nil {
		return scenario.Source{}, scenario.UnknownScenarioError(name)
	}
	return scenario.Source{Name: name, Data: data, Embedded: true}, nil
}

// readStdinOnce returns the scenario on standard input. A scenario may be loaded again with other settings, but a pipe can be read only once.
var readStdinOnce = sync.OnceValues(func() (scenario.Source, error) { return ReadFile(StdinName, "a scenario file") })

// IsPipe reports whether an argument is "-", or names a pipe such as /dev/stdin or the result of <(COMMAND).
func IsPipe(name string) bool {
	info, err := os.Stat(name)
	return name == "-" || err == nil && info.Mode()&fs.ModeNamedPipe != 0
}

// pipeContent is what was read from a pipe.
type pipeContent struct {
	pipe fs.FileInfo
	read func() (scenario.Source, error)
}

// pipeContents holds the pipes that readPipeOnce has read.
var pipeContents struct {
	sync.Mutex
	all []pipeContent
}

// readPipeOnce is like readStdinOnce, for a pipe with a name.
func readPipeOnce(name string) (scenario.Source, error) {
	info, err := os.Stat(name)
	if err != nil {
		return scenario.Source{}, &fileError{location: name, cause: err}
	}
	pipeContents.Lock()
	defer pipeContents.Unlock()
	i := slices.IndexFunc(pipeContents.all, func(c pipeContent) bool { return os.SameFile(c.pipe, info) })
	if i < 0 {
		i = len(pipeContents.all)
		read := sync.OnceValues(func() (scenario.Source, error) { return ReadFile(name, "a scenario file") })
		pipeContents.all = append(pipeContents.all, pipeContent{info, read})
	}
	return pipeContents.all[i].read()
}

// StdinName is the file name that messages use for the argument "-".
const StdinName = "/dev/stdin"

// IsFilePath reports whether an argument is a path: it is not the name of a built-in scenario, and either the file exists
// or the argument contains a separator or a dot.
func IsFilePath(nameOrPath string) bool {
	if nameOrPath == "" || slices.Contains(scenario.Builtins(), nameOrPath) || IsIncident(nameOrPath) {
		return false
	}
	if _, err := os.Stat(nameOrPath); err == nil {
		return true
	}
	return strings.ContainsRune(nameOrPath, filepath.Separator) || strings.Contains(filepath.Base(nameOrPath), ".")
}

// fileError is a file system error with a user-friendly message. It wraps the cause, so errors.Is still matches
// fs.ErrNotExist and similar errors.
type fileError struct {
	location string
	cause    error
}

func (e *fileError) Error() string { return e.location + ": " + files.ErrorTextWithoutPath(e.cause) }
func (e *fileError) Unwrap() error { return e.cause }

// ReadFile reads a file or, if name is a directory, the Kubernetes objects in the files it contains. A sealed drill (a
// learner's copy) is unpacked. wanted describes the expected file for error messages, as in "a scenario
// file".
func ReadFile(name, wanted string) (scenario.Source, error) {
	data, err := files.Read(name, files.SizeLimit())
	if errors.Is(err, fs.ErrNotExist) {
		return scenario.Source{}, &fileError{location: name, cause: err}
	}
	if err != nil {
		return scenario.Source{}, &fileError{location: name + ":1:1", cause: err}
	}
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		if !manifest.FolderHasObjects(data) {
			return scenario.Source{}, fmt.Errorf("%s:1:1: the folder contains no Kubernetes objects; want %s", name, wanted)
		}
		name = filepath.Clean(name) // removes a trailing slash
	}
	if unsealed, sealed, err := drill.DecodeSealedDrill(name, data); sealed {
		return unsealed, err
	}
	return scenario.Source{Name: name, Data: data, ReadFile: fileReaderForDir(filepath.Dir(name))}, nil
}

// fileReaderForDir returns a function that reads files in the given directory. The function follows symbolic links only if they
// stay inside that directory.
func fileReaderForDir(folder string) func(name string) ([]byte, error) {
	if !filepath.IsAbs(folder) {
		folder = files.CanonicalPath(folder) // Make the path absolute now, because the working directory may change later.
	}
	return func(name string) ([]byte, error) {
		root, err := os.OpenRoot(folder)
		if err != nil {
			return nil, err
		}
		defer root.Close()
		data, err := files.ReadFS(root.FS(), path.Clean(name), files.SizeLimit())
		if err != nil {
			return nil, errors.New(files.ErrorTextWithoutPath(err))
		}
		return data, nil
	}
}

// Topology returns the built-in topology with the given name, or the topology in the cluster section of a file.
func Topology(nameOrPath string) (*scenario.Topology, error) {
	if scenario.IsTopology(nameOrPath) {
		return scenario.NamedTopology(nameOrPath)
	}
	if !IsFilePath(nameOrPath) {
		return nil, fmt.Errorf("unknown topology %q%s; ksim topology list shows all (or name a file with a cluster: section)",
			nameOrPath, scenario.SuggestTopologies(nameOrPath))
	}
	file, err := ReadFile(nameOrPath, "a file with a cluster: section")
	if err != nil {
		return nil, err
	}
	if file.HiddenFromLearner {
		return nil, SealedDrillError(nameOrPath)
	}
	topology, err := scenario.ParseTopology(file)
	if err != nil {
		return nil, err
	}
	topology.Name = nameOrPath
	return topology, nil
}

// parseSettings parses the NAME=VALUE arguments of the --set flag. If the value of "topology" is a path, it is replaced
// by the cluster section of that file. Giving one name two different values is an error.
func parseSettings(pairs []string) ([]scenario.Param, error) {
	var params []scenario.Param
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--set: %q, want param=value", pair)
		}
		if name == "topology" && !scenario.IsTopology(value) && !strings.HasPrefix(value, "{") && IsFilePath(value) {
			topology, err := Topology(value)
			if err != nil {
				return nil, err
			}
			value = topology.Value
		}
		for _, earlier := range params {
			if earlier.Name == name && earlier.Value != value {
				return nil, fmt.Errorf("--set: %s is set twice; to try several values, use ksim sweep with --set %[1]s=A,B", name)
			}
		}
		params = append(params, scenario.Param{Name: name, Value: value})
	}
	return params, nil
}
