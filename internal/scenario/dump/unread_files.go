package dump

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"ksim/sim/api"
)

// MaxSniffedBytes is how much of a file StartsWithObject examines. A heuristic: an object's kind and metadata come early.
const MaxSniffedBytes = 4 << 10

// unreadFilePlaceholder is the placeholder in a FileConcatenator's text for a file whose objects are in an unsupported format.
const unreadFilePlaceholder = "# This file has objects that are not read.\n"

// AddUnreadFile records that a file contains Kubernetes objects but was skipped because its name or format is unsupported.
func (f *FileConcatenator) AddUnreadFile(name string) {
	f.text.WriteString(FileHeader(name) + unreadFilePlaceholder)
}

// IsUnreadFilePlaceholder reports whether a file of a folder was recorded with AddUnreadFile.
func IsUnreadFilePlaceholder(data []byte) bool { return string(data) == unreadFilePlaceholder }

var (
	// firstKeyPattern matches the first key of an object or List. Its group matches the start of an array around it.
	firstKeyPattern   = regexp.MustCompile(`\A(?:\s*(?:#.*|---.*)\n)*\s*(\[|- )?\s*\{?\s*"?(?:apiVersion|kind|metadata|items)"?\s*:`)
	kindPattern       = regexp.MustCompile(`\bkind"?\s*:\s*["']?(\w+)`)
	apiVersionPattern = regexp.MustCompile(`\bapiVersion"?\s*:\s*["']?([\w./-]+)`)
	metadataPattern   = regexp.MustCompile(`\bmetadata"?\s*:`)
)

// StartsWithObject reports whether a text begins like a Kubernetes object, a List or an array of objects. It returns false for
// look-alikes that are common in support bundles: configuration files (which have no metadata), audit logs, and arrays of custom
// resources.
func StartsWithObject(data []byte) bool {
	data = bytes.TrimPrefix(data[:min(len(data), MaxSniffedBytes)], []byte("\ufeff"))
	start := firstKeyPattern.FindSubmatch(data)
	if start == nil || !metadataPattern.Match(data) {
		return false
	}
	kind := kindPattern.FindSubmatch(data)
	apiVersion := apiVersionPattern.FindSubmatch(data)
	if kind == nil || apiVersion == nil || string(kind[1]) == "Event" || string(kind[1]) == "Status" {
		return false
	}
	group, _, _ := strings.Cut(string(apiVersion[1]), "/")
	isBuiltIn := group == "v1" || slices.ContainsFunc(api.Resources(), func(r *api.Resource) bool { return r.GVK.Group == group })
	return start[1] == nil || isBuiltIn
}

// isArrayOfObjects reports whether a text is an array of objects instead of a List.
func isArrayOfObjects(data []byte) bool {
	start := firstKeyPattern.FindSubmatch(data[:min(len(data), MaxSniffedBytes)])
	// Return false if more YAML documents follow, because they may hold objects that must be read.
	return start != nil && start[1] != nil && StartsWithObject(data) && !bytes.Contains(data[len(start[0]):], []byte("\n---"))
}
