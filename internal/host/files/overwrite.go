package files

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
)

// FindOverwrittenFile returns the file in read that writing to path would overwrite, or "" if there is none.
func FindOverwrittenFile(path string, read []string) string {
	info, err := os.Stat(path)
	if err != nil {
		return ""
	}
	for _, file := range read {
		if other, err := os.Stat(file); err == nil && os.SameFile(info, other) {
			return file
		}
	}
	return ""
}

// FindOverwrittenInput is like FindOverwrittenFile, but if an input is a directory, it also checks the files that Read would read from it.
func FindOverwrittenInput(path string, inputs []string) string {
	file := FindOverwrittenFile(path, inputs)
	for _, input := range inputs {
		file = cmp.Or(file, FindOverwrittenFile(path, InputPathsInFolder(input)))
	}
	return file
}

// CheckOutputPath returns an error if path is a directory, or if its folder does not exist.
func CheckOutputPath(path string) error {
	folder := filepath.Dir(path)
	if info, err := os.Stat(folder); err != nil || !info.IsDir() {
		return fmt.Errorf("%s: no such folder", folder)
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return fmt.Errorf("%s is a directory", path)
	}
	return nil
}
