package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// releaseFeature records that a range of Kubernetes releases has a kind, field, feature gate, command or flag. The name starts
// with the category, as in "flag kubectl get --watch". The detail describes it, as in "bool, default false". When the detail
// changes, the range ends and a new releaseFeature with the same name begins.
type releaseFeature struct {
	firstMinor, lastMinor int // first and last minor release; lastMinor is 0 if the newest release still has it
	name, detail          string
}

func (f releaseFeature) existsIn(minor int) bool {
	return f.firstMinor <= minor && (f.lastMinor == 0 || minor <= f.lastMinor)
}

// releaseHistory holds the features of all releases read so far. It is stored in known.txt, so that only new releases need
// to be compiled.
type releaseHistory struct {
	newestMinor int
	features    []releaseFeature
}

const releaseHistoryFileHeader = "# Written by tools/upstream; do not edit. It has read the releases up to v1.%d.\n"

const releaseHistoryColumnComment = "# The first release that was seen to have it; the last one, or 0; what it is; details.\n"

func parseHistory(text string) (*releaseHistory, error) {
	h := &releaseHistory{}
	if _, err := fmt.Sscanf(text, releaseHistoryFileHeader, &h.newestMinor); err != nil {
		return nil, fmt.Errorf("%s: the first line is damaged: %w", releaseHistoryFile, err)
	}
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		columns := append(strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", 4), "", "", "")
		first, firstErr := strconv.Atoi(columns[0])
		last, lastErr := strconv.Atoi(columns[1])
		if firstErr != nil || lastErr != nil {
			return nil, fmt.Errorf("%s: this line is damaged: %q", releaseHistoryFile, line)
		}
		h.features = append(h.features, releaseFeature{first, last, columns[2], columns[3]})
	}
	return h, nil
}

func (h *releaseHistory) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, releaseHistoryFileHeader+releaseHistoryColumnComment, h.newestMinor)
	for _, f := range h.features {
		b.WriteString(strings.TrimRight(fmt.Sprintf("%d\t%d\t%s\t%s", f.firstMinor, f.lastMinor, f.name, f.detail), "\t") + "\n")
	}
	return b.String()
}

// add records the features of the next release. The newest release may be added again, for example for a later patch.
func (h *releaseHistory) add(minor int, details map[string]string) {
	h.features = slices.DeleteFunc(h.features, func(f releaseFeature) bool { return f.firstMinor == minor })
	added := maps.Clone(details)
	for i := range h.features {
		f := &h.features[i]
		if !f.existsIn(minor - 1) {
			continue
		}
		if detail, exists := details[f.name]; exists && detail == f.detail {
			f.lastMinor = 0
			delete(added, f.name)
		} else {
			f.lastMinor = minor - 1
		}
	}
	for name, detail := range added { // any order: the features are sorted below
		h.features = append(h.features, releaseFeature{minor, 0, name, detail})
	}
	slices.SortFunc(h.features, func(a, b releaseFeature) int {
		return cmp.Or(strings.Compare(a.name, b.name), a.firstMinor-b.firstMinor)
	})
	h.newestMinor = minor
}

// featuresInRelease returns the features of a minor release, as a map from name to detail.
func (h *releaseHistory) featuresInRelease(minor int) map[string]string {
	details := map[string]string{}
	for _, f := range h.features {
		if f.existsIn(minor) {
			details[f.name] = f.detail
		}
	}
	return details
}

// changes lists how a release differs from the previous one in one category of features, such as "kind".
func (h *releaseHistory) changes(category string, minor int) (lines []string) {
	before, now := h.featuresInRelease(minor-1), h.featuresInRelease(minor)
	all := maps.Clone(before)
	maps.Copy(all, now)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		short, wanted := strings.CutPrefix(name, category+" ")
		old, was := before[name]
		detail, is := now[name]
		switch {
		case !wanted:
		case !is:
			lines = append(lines, "removed: "+short)
		case !was:
			lines = append(lines, strings.TrimSuffix("new: "+short+" ("+detail+")", " ()"))
		case old != detail:
			lines = append(lines, fmt.Sprintf("changed: %s (%s; before: %s)", short, cmp.Or(detail, "-"), cmp.Or(old, "-")))
		}
	}
	return lines
}

// formatFeaturesAddedAfter returns the contents of a file that lists the features of one category that were added after the given
// release. Each line has the first minor release with the feature, a tab, and the feature's name.
func (h *releaseHistory) formatFeaturesAddedAfter(minor int, category string) string {
	text := fmt.Sprintf("# Written by tools/upstream; do not edit. These came after v1.%d.\n", minor)
	listed := h.featuresInRelease(minor)
	for _, f := range h.features {
		name, wanted := strings.CutPrefix(f.name, category+" ")
		if _, skip := listed[f.name]; !skip && f.firstMinor > minor && wanted {
			text += fmt.Sprintf("%d\t%s\n", f.firstMinor, name)
			listed[f.name] = ""
		}
	}
	return text
}

// parseKubectlCommandList returns the features in a commands.txt file, as a map from name to detail. The file has one line per
// command and one indented line per flag.
func parseKubectlCommandList(commands string) map[string]string {
	features, command := map[string]string{}, ""
	for line := range strings.Lines(commands) {
		columns := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if columns[0] != "" {
			command = columns[0]
			features["command "+command] = columns[1]
		} else {
			features["flag "+command+" --"+columns[1]] = strings.TrimSuffix(columns[3]+", default "+columns[4], ", default ")
		}
	}
	return features
}
