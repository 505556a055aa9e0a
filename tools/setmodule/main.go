// Setmodule changes the path of ksim's Go module. Run it in the repository's root:
//
//	go run ./tools/setmodule example.com/you/ksim
//
// It rewrites the go.mod files, the imports, and package paths in string constants, linker flags, scripts and
// documents. The word "ksim" is left unchanged where it names the program or the file format.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/format"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	moduleDirective   = regexp.MustCompile(`(?m)^module (\S+)`)
	modulePathPattern = regexp.MustCompile(`^\w[\w.~-]*(/\w[\w.~-]*)*$`)
)

func main() {
	if len(os.Args) != 2 || !modulePathPattern.MatchString(os.Args[1]) {
		fmt.Fprintln(os.Stderr, "usage: go run ./tools/setmodule example.com/you/ksim")
		os.Exit(2)
	}
	changed, err := setModule(".", os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "setmodule:", err)
		os.Exit(1)
	}
	fmt.Printf("The module is now %s. Changed %d files.\n", os.Args[1], changed)
}

// setModule renames the module in the directory root, and returns how many files it changed.
// If a file cannot be read or parsed, nothing is written.
func setModule(root, newPath string) (int, error) {
	r, err := newRenamer(root, newPath)
	if err != nil {
		return 0, err
	}
	type edit struct {
		path string
		text []byte
	}
	var edits []edit
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && entry.Name() == ".git" {
			return filepath.SkipDir
		}
		if !entry.Type().IsRegular() || entry.Name() == ".git" { // In a worktree, .git is a file.
			return nil
		}
		before, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		after, err := r.rewrite(path, before)
		if err != nil {
			return err
		}
		if !bytes.Equal(before, after) {
			edits = append(edits, edit{path, after})
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	for i, e := range edits {
		if err := os.WriteFile(e.path, e.text, 0o644); err != nil { // An existing file keeps its mode.
			return i, err
		}
	}
	return len(edits), nil
}

// A renamer replaces one module path with another in the text of files.
type renamer struct {
	oldPath string
	newPath string
	// Each pattern matches oldPath, and captures the text before and after it.
	patterns []*regexp.Regexp
	// docImportPattern matches an import of the root package in a document's example.
	docImportPattern *regexp.Regexp
}

func newRenamer(root, newPath string) (*renamer, error) {
	goMod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return nil, fmt.Errorf("run this in the repository's root: %w", err)
	}
	match := moduleDirective.FindSubmatch(goMod)
	if match == nil {
		return nil, errors.New("go.mod has no module directive")
	}
	entries, err := os.ReadDir(root)
	if err != nil {
		return nil, err
	}
	var dirs []string
	for _, entry := range entries {
		if entry.IsDir() {
			dirs = append(dirs, regexp.QuoteMeta(entry.Name()))
		}
	}
	oldPath := string(match[1])
	old := regexp.QuoteMeta(oldPath)
	return &renamer{
		oldPath: oldPath,
		newPath: newPath,
		patterns: []*regexp.Regexp{
			// Match a package path. Requiring a top-level directory distinguishes it from file names such as /run/NAME/lock.
			regexp.MustCompile(`(^|[^\w./-])` + old + `(/(?:` + strings.Join(dirs, "|") + `)\b)`),
			// Match go.mod directives, including those quoted in documents.
			regexp.MustCompile(`(?m)^(module )` + old + `(\r?)$`),
			regexp.MustCompile(`(?m)^(require |replace |\t)` + old + `( v\d\S*(?: // indirect)?\r?$| => )`),
			// Match a constant that holds the module path, such as the one in test/rules.
			regexp.MustCompile(`(\bmodule(?:Path)? += ")` + old + `(")`),
		},
		docImportPattern: regexp.MustCompile(`(?m)^((?:import |\t)")` + old + `("\r?)$`),
	}, nil
}

// rewrite returns the new content of a file. Binary files are returned unchanged.
func (r *renamer) rewrite(path string, original []byte) ([]byte, error) {
	if bytes.IndexByte(original, 0) >= 0 || !bytes.Contains(original, []byte(r.oldPath)) {
		return original, nil
	}
	replacement := []byte("${1}" + r.newPath + "${2}")
	text := original
	for _, pattern := range r.patterns {
		text = pattern.ReplaceAll(text, replacement)
	}
	switch filepath.Ext(path) {
	case ".md":
		return r.docImportPattern.ReplaceAll(text, replacement), nil
	case ".go":
		text, err := r.rewriteRootImport(path, text)
		if err != nil || bytes.Equal(text, original) {
			return text, err
		}
		return format.Source(text) // The new path may sort differently among the imports.
	}
	return text, nil
}

// rewriteRootImport rewrites imports of the module's root package. It parses the file, because a pattern cannot
// distinguish them from other strings.
func (r *renamer) rewriteRootImport(path string, text []byte) ([]byte, error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, text, parser.ImportsOnly)
	if err != nil {
		return nil, err
	}
	for _, spec := range slices.Backward(file.Imports) {
		if spec.Path.Value == strconv.Quote(r.oldPath) {
			start := fset.Position(spec.Path.Pos()).Offset
			end := start + len(spec.Path.Value)
			text = slices.Concat(text[:start], []byte(strconv.Quote(r.newPath)), text[end:])
		}
	}
	return text, nil
}
