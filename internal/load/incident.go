package load

import (
	"fmt"
	"io/fs"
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

// LibraryFilesIn returns the files at or below a folder that define root causes and complaints. It ignores what it cannot read;
// CauseLibrary reports that.
func LibraryFilesIn(folder string) (causes, complaints []scenario.Source) {
	_ = fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !incident.IsLibraryFileName(name) {
			return nil
		}
		name = filepath.Join(folder, name)
		switch data, err := files.Read(name, source.MaxFileBytes); {
		case err != nil:
		case incident.IsCause(data):
			causes = append(causes, scenario.Source{Name: name, Data: data})
		case incident.IsComplaint(data):
			complaints = append(complaints, scenario.Source{Name: name, Data: data})
		}
		return nil
	})
	return causes, complaints
}

// CauseTrials generates at least count incidents that test the root cause defined in file. The complaint (the symptom reported to
// the learner) that the cause refers to may be built in, or one of the given files.
func CauseTrials(file scenario.Source, complaints []scenario.Source, count int) ([]incident.CauseTrial, error) {
	builtin, err := incident.Builtin()
	if err != nil {
		return nil, err
	}
	library, err := builtin.WithFiles(complaints...)
	if err != nil {
		return nil, err
	}
	return library.CauseTrials(file, count)
}

// WarningsAboutComplaintsBeside returns a warning for each file in ../complaints, as seen from a root cause's file, that is not built in.
// The cause is tested with these complaints, but a library made from the cause's own folder lacks them.
func WarningsAboutComplaintsBeside(causePath string) ([]source.Problem, error) {
	builtin, err := incident.Builtin()
	if err != nil {
		return nil, err
	}
	folder := filepath.Dir(causePath)
	var warnings []source.Problem
	for _, complaint := range ComplaintFilesForCause(causePath) {
		if filepath.Dir(complaint.Name) != folder && !builtin.HasComplaintFile(complaint.Data) {
			warnings = append(warnings, source.Problem{File: causePath, Line: 1, Column: 1, Message: fmt.Sprintf(
				"this check uses %s, but incidents do so only if their folder of causes contains it, which %s does not", complaint.Name, folder)})
		}
	}
	return warnings, nil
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
