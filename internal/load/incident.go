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
	if !incident.IsIncidentName(nameOrPath) {
		return false
	}
	info, err := os.Stat(nameOrPath)
	return err != nil || info.IsDir()
}

// IncidentCauseFolder returns the folder that an incident's name gives with causes=. It returns "" if there is none, or if the argument
// does not name a valid incident.
func IncidentCauseFolder(nameOrPath string) string {
	if !IsIncident(nameOrPath) {
		return ""
	}
	request, err := incident.ParseName(nameOrPath)
	if err != nil {
		return ""
	}
	return request.CauseFolder
}

// generateIncident generates the drill for an incident name such as incident?seed=4711.
func generateIncident(name string) (scenario.Source, error) {
	request, err := incident.ParseName(name)
	if err != nil {
		return scenario.Source{}, err
	}
	library, err := CauseLibrary(request.CauseFolder)
	if err != nil {
		return scenario.Source{}, err
	}
	return library.Generate(request)
}

// CauseLibrary returns the root causes from which incidents are generated: the built-in ones and, unless folder is "", those defined
// in that folder.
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

// CauseTrials generates at least count incidents that test the root cause defined in file. The complaint (the symptom reported to
// the learner) that the cause refers to may be built in, in the file's folder, or in ../complaints.
func CauseTrials(file scenario.Source, count int) ([]incident.CauseTrial, error) {
	builtin, err := incident.Builtin()
	if err != nil {
		return nil, err
	}
	library, err := builtin.WithFiles(ComplaintFilesForCause(file.Name)...)
	if err != nil {
		return nil, err
	}
	return library.CauseTrials(file, count)
}

// ComplaintFilesForCause returns the complaint files that the root cause in the given file can refer to: those in its folder and in
// ../complaints.
func ComplaintFilesForCause(causePath string) []scenario.Source {
	folder := filepath.Dir(causePath)
	return append(complaintFilesIn(folder), complaintFilesIn(filepath.Join(folder, "..", "complaints"))...)
}

// complaintFilesIn returns the complaint files in a folder. It ignores other files, unreadable files and a missing folder.
func complaintFilesIn(folder string) []scenario.Source {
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
