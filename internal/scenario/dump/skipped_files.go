package dump

import (
	"bytes"
	"slices"
	"strings"

	"ksim/sim/api"
)

// SkippedFile is a damaged file in a directory or archive.
type SkippedFile struct {
	Name string // the path of the directory or archive, followed by the path within it
	Why  string
}

// String says that the file is skipped, and why.
func (f SkippedFile) String() string { return f.Name + " is skipped: " + f.Why }

// unreadablePrefix starts the comment that stands for an unreadable file in a FileConcatenator's text. The reason
// follows it.
const unreadablePrefix = "# This file cannot be read: "

// AddUnreadable records that a file cannot be read, so that it is listed in Dump.SkippedFiles. An empty name stands for
// the rest of the archive itself.
func (f *FileConcatenator) AddUnreadable(name, why string) {
	f.text.WriteString(FileHeader(name) + unreadablePrefix + strings.Join(strings.Fields(why), " ") + "\n")
}

// unreadKindPrefix starts a comment line at the beginning of a file. The rest of the line names a kind that kubectl could not read.
const unreadKindPrefix = "# kubectl could not read: "

// UnreadKindComment returns a line for the beginning of a file, which says that the objects of a kind could not be read.
func UnreadKindComment(kind string) string { return unreadKindPrefix + kind + "\n" }

// noteUnreadKinds records the kinds that kubectl could not list, as named by UnreadKindComment lines at the start of a file. Most
// kinds can be inferred from the pods, but PodDisruptionBudgets cannot, and without them every drain would succeed. They are
// therefore reported as a skipped file.
func (d *Dump) noteUnreadKinds(f File, notes *caveatSet) {
	const budgets = "poddisruptionbudgets"
	var kinds []string
	for line := range bytes.Lines(f.Data) {
		kind, ok := bytes.CutPrefix(bytes.TrimSpace(line), []byte(unreadKindPrefix))
		if !ok {
			break
		}
		d.unreadKinds = append(d.unreadKinds, string(kind))
		if string(kind) == budgets {
			d.SkippedFiles = addSkippedFile(d.SkippedFiles, budgets, "kubectl could not list them")
			notes.add("kubectl could not list the %s, so none of them blocks a drain or implies a quorum", budgets)
			continue
		}
		kinds = append(kinds, string(kind))
	}
	if kinds != nil {
		notes.assume("what kubectl could not read (%s) does not exist, unless pods refer to it", strings.Join(kinds, ", "))
	}
}

// HPAsWereListed reports whether the dump was made by a command that lists HorizontalPodAutoscalers. If so, an autoscaler that
// the dump lacks does not exist in the cluster.
func (d *Dump) HPAsWereListed() bool { return d.hpasWereListed }

// guessHPAsWereListed guesses whether the command that made the dump listed HorizontalPodAutoscalers. It must be called before objects are
// removed or synthesized. A heuristic: every cluster has PriorityClasses, so a dump that contains them was probably made with the
// documented kubectl command or with ksim's --context flag, both of which also list autoscalers.
func (d *Dump) guessHPAsWereListed() bool {
	if slices.Contains(d.unreadKinds, api.HorizontalPodAutoscalers.Plural) {
		return false
	}
	return slices.ContainsFunc(d.objectStore.all, func(obj api.Object) bool {
		resource := api.ResourceOf(obj)
		return resource == api.HorizontalPodAutoscalers || resource == api.PriorityClasses
	})
}

// addSkippedFile appends a file to a list, unless it is already there.
func addSkippedFile(skipped []SkippedFile, name, why string) []SkippedFile {
	if isSkipped(skipped, name) {
		return skipped
	}
	return append(skipped, SkippedFile{Name: name, Why: why})
}

func isSkipped(skipped []SkippedFile, name string) bool {
	return slices.ContainsFunc(skipped, func(f SkippedFile) bool { return f.Name == name })
}
