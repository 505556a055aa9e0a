package load

import (
	"fmt"
	"os"
	"path/filepath"

	"ksim/internal/host/files"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/incident"
)

// IsIncident reports whether an argument names a generated incident. An existing file of that name takes precedence.
func IsIncident(nameOrPath string) bool {
	if !incident.IsName(nameOrPath) {
		return false
	}
	info, err := os.Stat(nameOrPath)
	return err != nil || info.IsDir()
}

// drawIncident returns the drill of the incident with the given name.
func drawIncident(name string) (scenario.Source, error) {
	request, err := incident.ParseName(name)
	if err != nil {
		return scenario.Source{}, err
	}
	library, err := CauseLibrary(request.CauseFolder)
	if err != nil {
		return scenario.Source{}, err
	}
	return library.Draw(request)
}

// CauseLibrary returns the built-in causes together with those in a folder, unless that is "".
func CauseLibrary(folder string) (*incident.Library, error) {
	builtin, err := incident.Builtin()
	if err != nil || folder == "" {
		return builtin, err
	}
	if info, err := os.Stat(folder); err != nil {
		return nil, &fileError{location: folder, cause: err}
	} else if !info.IsDir() {
		return nil, fmt.Errorf("%s is a file; want the folder that holds your causes", folder)
	}
	return builtin.With(os.DirFS(folder), folder)
}

// CauseTrials returns at least count incidents that test the cause in a file. Its complaint is a built-in one, or a file in
// the same folder or in a folder named complaints beside that.
func CauseTrials(file scenario.Source, count int) ([]incident.Trial, error) {
	builtin, err := incident.Builtin()
	if err != nil {
		return nil, err
	}
	folder := filepath.Dir(file.Name)
	library, err := builtin.WithFiles(append(complaintsIn(folder), complaintsIn(filepath.Join(folder, "..", "complaints"))...)...)
	if err != nil {
		return nil, err
	}
	return library.Trials(file, count)
}

// complaintsIn returns the readable files of complaints in a folder, which may hold anything else or may not exist.
func complaintsIn(folder string) []scenario.Source {
	entries, _ := os.ReadDir(folder)
	var complaints []scenario.Source
	for _, entry := range entries {
		name := filepath.Join(folder, entry.Name())
		if entry.IsDir() || !incident.IsLibraryFileName(name) {
			continue
		}
		if data, err := files.Read(name, source.MaxFileBytes); err == nil && incident.IsComplaint(data) {
			complaints = append(complaints, scenario.Source{Name: name, Data: data})
		}
	}
	return complaints
}
