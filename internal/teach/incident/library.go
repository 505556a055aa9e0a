package incident

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/scenarios"
)

// Library is a set of root causes and complaints from which incidents are drawn. It is safe for concurrent use.
type Library struct {
	causes          map[string]*cause
	complaints      map[string]*complaint
	generatedByName sync.Map // maps an incident's name to a function that draws it and caches the result
}

// Builtin returns the library that is part of ksim.
func Builtin() (*Library, error) { return builtinLibrary() }

var builtinLibrary = sync.OnceValues(func() (*Library, error) {
	var files []libraryFile
	for _, folder := range []string{"complaints", "causes"} {
		found, err := readLibraryFiles(scenarios.Files, folder, "")
		if err != nil {
			return nil, err
		}
		files = append(files, found...)
	}
	return (&Library{}).withFiles(files)
})

// With returns a library that also has the causes and complaints in the YAML files at or below the root of folder. A file
// with the name of an existing cause or complaint replaces it. label is the folder's name in errors, which list all mistakes.
func (l *Library) With(folder fs.FS, label string) (*Library, error) {
	files, err := readLibraryFiles(folder, ".", label)
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s: the folder has no YAML files; want causes and complaints", label)
	}
	return l.withFiles(files)
}

// WithFiles is like With for files that have already been read.
func (l *Library) WithFiles(sources ...scenario.Source) (*Library, error) {
	var files []libraryFile
	for _, from := range sources {
		files = append(files, libraryFile{from.Name, from.Data})
	}
	return l.withFiles(files)
}

// HasComplaintFile reports whether one of the library's complaints comes from a file with exactly this content.
func (l *Library) HasComplaintFile(data []byte) bool {
	for _, c := range l.complaints { // any order: the result is the same
		if bytes.Equal(c.file.data, data) {
			return true
		}
	}
	return false
}

// IsLibraryFileName reports whether a name ends in .yaml or .yml, in upper or lower case.
func IsLibraryFileName(name string) bool {
	extension := strings.ToLower(path.Ext(name))
	return extension == ".yaml" || extension == ".yml"
}

// readLibraryFiles reads the YAML files at or below root. Their names in errors begin with label.
func readLibraryFiles(folder fs.FS, root, label string) ([]libraryFile, error) {
	var files []libraryFile
	err := fs.WalkDir(folder, root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !IsLibraryFileName(name) {
			return err
		}
		info, err := fs.Stat(folder, name)
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() || info.Size() > source.MaxFileBytes {
			return fmt.Errorf("%s: want a regular file of at most %d bytes", name, source.MaxFileBytes)
		}
		data, err := fs.ReadFile(folder, name)
		files = append(files, libraryFile{path.Join(label, name), data})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", label, err)
	}
	return files, nil
}

func (l *Library) withFiles(files []libraryFile) (*Library, error) {
	extended := &Library{causes: map[string]*cause{}, complaints: map[string]*complaint{}}
	maps.Copy(extended.causes, l.causes)
	maps.Copy(extended.complaints, l.complaints)
	if err := extended.addComplaints(files); err != nil {
		return nil, err
	}
	if err := extended.addCauses(files); err != nil {
		return nil, err
	}
	return extended, nil
}

// addComplaints parses the files that define symptoms (complaints) and adds them to the library. It skips root cause files.
func (l *Library) addComplaints(files []libraryFile) error {
	var errs []error
	definedIn := map[string]string{}
	for _, file := range files {
		if IsCause(file.data) {
			continue
		}
		if !IsComplaint(file.data) {
			errs = append(errs, fmt.Errorf("%s:1:1: want a cause or a complaint, which has the key cause: or complaint:", file.name))
			continue
		}
		c, err := parseComplaint(file)
		if err == nil {
			err = registerUniqueName(definedIn, c.Name, file)
			l.complaints[c.Name] = c
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// addCauses parses the files that define root causes and adds them to the library. It skips all other files.
func (l *Library) addCauses(files []libraryFile) error {
	var errs []error
	definedIn := map[string]string{}
	complaints := slices.Sorted(maps.Keys(l.complaints))
	for _, file := range files {
		if !IsCause(file.data) {
			continue
		}
		c, err := parseCause(file, complaints)
		if err == nil {
			err = registerUniqueName(definedIn, c.Name, file)
			l.causes[c.Name] = c
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// registerUniqueName records that a file defines a name, and returns an error if another file already does.
func registerUniqueName(definedIn map[string]string, name string, file libraryFile) error {
	if other, taken := definedIn[name]; taken {
		return fmt.Errorf("%s:1:1: the name %s is already used in %s; names must be unique", file.name, name, other)
	}
	definedIn[name] = file.name
	return nil
}

// PossibleCauses returns the sorted names of the causes that a request can draw, whatever its seed. It fails if the request is
// invalid, names an unknown cause, or matches no cause.
func (l *Library) PossibleCauses(r Request) ([]string, error) {
	if err := r.Validate(); err != nil {
		return nil, err
	}
	all := slices.Sorted(maps.Keys(l.causes))
	for _, name := range r.Causes {
		if l.causes[name] == nil {
			return nil, unknownValueError("cause", name, all)
		}
	}
	if len(r.Causes) > 0 {
		return slices.Sorted(slices.Values(r.Causes)), nil
	}
	possible := slices.DeleteFunc(all, func(name string) bool {
		c := l.causes[name]
		otherTopic := r.Topic != "" && !slices.Contains(c.Topics, r.Topic)
		tooHard := r.Level != "" && difficultyOf(c.Level) > difficultyOf(r.Level)
		return otherTopic || tooHard
	})
	if len(possible) == 0 {
		return nil, errors.New("no cause has this level and topic; choose a higher level or another topic")
	}
	return possible, nil
}

// difficultyOf returns 1 for beginner, 2 for intermediate and 3 for advanced.
func difficultyOf(level string) int { return 1 + slices.Index(scenario.DifficultyLevels(), level) }
