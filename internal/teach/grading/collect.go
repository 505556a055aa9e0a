package grading

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ksim/internal/host/files"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/ui/cli"
)

// collectedFiles holds what was found in the files and folders on the command line.
type collectedFiles struct {
	submissions        []*submission // in the order of the arguments, and sorted by name within each folder
	hiddenPaths        []string      // hidden files and folders that might hold a student's work
	earlierReportPaths []string      // pages that an earlier ksim grade has written
	emptyFolders       []string      // arguments that are folders without submissions

	args            []string        // the files and folders named on the command line
	instructorFiles []string        // the instructor's files
	seen            map[string]bool // the absolute paths of the files already added
}

// collectSubmissions lists the session files in the given files and folders, each once. It skips the instructor's own files.
func collectSubmissions(words []string, own ...string) (*collectedFiles, error) {
	c := &collectedFiles{args: words, instructorFiles: own, seen: map[string]bool{}}
	infos := make([]fs.FileInfo, len(words))
	for i, word := range words {
		var err error
		if infos[i], err = os.Stat(word); err != nil {
			return nil, fmt.Errorf("%s: %s", word, files.ErrorTextWithoutPath(err))
		}
	}
	// Leading folders that all arguments share cannot identify a student, so they are dropped.
	common := 0
	if slices.ContainsFunc(infos, fs.FileInfo.IsDir) {
		common = commonPathSegmentCount(words)
	}
	for i, word := range words {
		argumentParts := pathSegments(word)[common:]
		if !infos[i].IsDir() {
			c.add(&submission{File: word, pathParts: pathElements(filepath.Join(argumentParts...)), Written: infos[i].ModTime()})
		} else if err := c.addFolder(i, argumentParts); err != nil {
			return nil, fmt.Errorf("%s: %s", word, files.ErrorTextWithoutPath(err))
		}
	}
	return c, nil
}

// pathSegments returns the names of the folders and the file in a path, without "." and "..".
func pathSegments(path string) []string {
	names := strings.Split(filepath.ToSlash(filepath.Clean(path)), "/")
	return slices.DeleteFunc(names, func(name string) bool { return name == "" || name == "." || name == ".." })
}

// commonPathSegmentCount returns how many leading names all paths have in common.
func commonPathSegmentCount(paths []string) int {
	common := pathSegments(paths[0])
	for _, path := range paths[1:] {
		names := pathSegments(path)
		n := 0
		for n < min(len(common), len(names)) && common[n] == names[n] {
			n++
		}
		common = common[:n]
	}
	return len(common)
}

// addFolder adds the files in and below the folder that is argument i. argumentParts are the names in its path that set it apart from
// the other arguments.
func (c *collectedFiles) addFolder(i int, argumentParts []string) error {
	word := c.args[i]
	folder := word + string(filepath.Separator) // the separator makes WalkDir follow a symlink to a folder
	isEmpty := true
	hiddenBefore := len(c.hiddenPaths)
	err := filepath.WalkDir(folder, func(path string, e fs.DirEntry, err error) error {
		if path == folder {
			return err
		}
		below, _ := filepath.Rel(folder, path) // cannot fail: path is inside folder
		h := &submission{File: path, argFolderNames: argumentParts, folderArgPosition: i + 1, pathParts: pathElements(below)}
		switch {
		case err != nil:
			h.Error = files.ErrorTextWithoutPath(err)
		case strings.HasPrefix(e.Name(), "."):
			if !isToolMetadataFile(e.Name()) && files.FindOverwrittenFile(path, c.args) == "" {
				c.hiddenPaths = append(c.hiddenPaths, path)
			}
			if e.IsDir() {
				return filepath.SkipDir
			}
			return nil
		case e.IsDir():
			return nil
		case !e.Type().IsRegular(): // a student could point a symlink at any file
			h.Error = "not a regular file, but a link or a device"
		case files.FindOverwrittenFile(path, c.instructorFiles) != "":
			return nil
		}
		if info, err := e.Info(); err == nil {
			h.Written = info.ModTime()
		}
		isEmpty = false
		c.add(h)
		return nil
	})
	if err == nil && isEmpty && len(c.hiddenPaths) == hiddenBefore {
		c.emptyFolders = append(c.emptyFolders, word)
	}
	return err
}

// add adds a file, unless it was named before or is a report.
func (c *collectedFiles) add(h *submission) {
	// Do not resolve symlinks. Otherwise, a student's link to a classmate's folder would get the classmate's files skipped as duplicates.
	path, err := filepath.Abs(h.File)
	if err != nil {
		path = h.File
	}
	if c.seen[path] {
		return
	}
	c.seen[path] = true
	if h.Error == "" && isGradingReport(h.File) {
		c.earlierReportPaths = append(c.earlierReportPaths, h.File)
	} else {
		c.submissions = append(c.submissions, h)
	}
}

// isToolMetadataFile reports whether a hidden name is one that Git, macOS or ksim itself leaves in a folder.
func isToolMetadataFile(name string) bool {
	return name == ".git" || name == ".DS_Store" || strings.HasPrefix(name, "._") || strings.HasSuffix(name, ".part")
}

// isGradingReport reports whether a file is a page of --debriefs or -o html. These quote commands, so they would pass for scripts.
func isGradingReport(path string) bool {
	if !strings.EqualFold(filepath.Ext(path), ".html") {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false // the grading worker reports unreadable files
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, 1<<20)) // enough to reach <main>, past the embedded style sheet and fonts
	return bytes.HasPrefix(head, []byte("<!doctype html>")) &&
		(bytes.Contains(head, []byte(`<main class="debriefs">`)) || bytes.Contains(head, []byte(`<main class="class">`)))
}

// reportSkipped prints the files and folders that were skipped. It returns an error if nothing is left to grade.
func (c *collectedFiles) reportSkipped(s *cli.Streams) error {
	noteIgnored(s, "hidden", c.hiddenPaths)
	noteIgnored(s, "reports of ksim grade", c.earlierReportPaths)
	if len(c.submissions) > 0 {
		noteIgnored(s, "folders without submissions", c.emptyFolders)
		return nil
	}
	if len(c.emptyFolders) > 0 {
		return fmt.Errorf("%s: there is no file in this folder", c.emptyFolders[0])
	}
	return fmt.Errorf("%s: there is no file to grade", layout.JoinTruncatedList(c.args, 5))
}

// noteIgnored prints a note listing the ignored paths, if there are any. what gives the reason, such as "hidden".
func noteIgnored(s *cli.Streams, what string, paths []string) {
	if len(paths) > 0 {
		s.PrintNote("ignored, as these are %s: %s", what, printable.EscapeLine(layout.JoinTruncatedList(paths, 10)))
	}
}
