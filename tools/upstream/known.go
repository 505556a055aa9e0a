package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// releaseFact records that a range of Kubernetes releases has a kind, field, feature gate, command or flag. When its
// detail changes, the range ends and a new fact with the same name begins.
type releaseFact struct {
	first, last  int // first and last minor release; last is 0 if the newest release still has it
	name, detail string
}

func (f releaseFact) existsIn(minor int) bool {
	return f.first <= minor && (f.last == 0 || minor <= f.last)
}

// releaseHistory holds the facts of all releases read so far. It is stored in known.txt, so that only new releases need
// to be compiled.
type releaseHistory struct {
	newest int
	facts  []releaseFact
}

const historyHeader = "# Written by tools/upstream; do not edit. It has read the releases up to v1.%d.\n"

const historyColumns = "# The first release that was seen to have it; the last one, or 0; what it is; details.\n"

func parseHistory(text string) (*releaseHistory, error) {
	h := &releaseHistory{}
	if _, err := fmt.Sscanf(text, historyHeader, &h.newest); err != nil {
		return nil, fmt.Errorf("%s: the first line is damaged: %w", knownFile, err)
	}
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		columns := append(strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", 4), "", "", "")
		first, noFirst := strconv.Atoi(columns[0])
		last, noLast := strconv.Atoi(columns[1])
		if noFirst != nil || noLast != nil {
			return nil, fmt.Errorf("%s: this line is damaged: %q", knownFile, line)
		}
		h.facts = append(h.facts, releaseFact{first, last, columns[2], columns[3]})
	}
	return h, nil
}

func (h *releaseHistory) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, historyHeader+historyColumns, h.newest)
	for _, f := range h.facts {
		b.WriteString(strings.TrimRight(fmt.Sprintf("%d\t%d\t%s\t%s", f.first, f.last, f.name, f.detail), "\t") + "\n")
	}
	return b.String()
}

// add records the facts of the next release. The newest release may be added again, for example for a later patch.
func (h *releaseHistory) add(minor int, offered map[string]string) {
	h.facts = slices.DeleteFunc(h.facts, func(f releaseFact) bool { return f.first == minor })
	fresh := maps.Clone(offered)
	for i := range h.facts {
		f := &h.facts[i]
		if !f.existsIn(minor - 1) {
			continue
		}
		if detail, there := offered[f.name]; there && detail == f.detail {
			f.last = 0
			delete(fresh, f.name)
		} else {
			f.last = minor - 1
		}
	}
	for name, detail := range fresh { // any order: the facts are sorted below
		h.facts = append(h.facts, releaseFact{minor, 0, name, detail})
	}
	slices.SortFunc(h.facts, func(a, b releaseFact) int { return cmp.Or(strings.Compare(a.name, b.name), a.first-b.first) })
	h.newest = minor
}

// factsIn returns the facts of a minor release, as a map from name to detail.
func (h *releaseHistory) factsIn(minor int) map[string]string {
	offered := map[string]string{}
	for _, f := range h.facts {
		if f.existsIn(minor) {
			offered[f.name] = f.detail
		}
	}
	return offered
}

// changes lists how a release differs from the previous one in one category of facts, such as "kind".
func (h *releaseHistory) changes(sort string, minor int) (lines []string) {
	before, now := h.factsIn(minor-1), h.factsIn(minor)
	all := maps.Clone(before)
	maps.Copy(all, now)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		short, wanted := strings.CutPrefix(name, sort+" ")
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

// formatLaterFacts returns the contents of a file that lists the facts of one category that were added after the given
// release. Each line has the first minor release with the fact, a tab, and the fact's name.
func (h *releaseHistory) formatLaterFacts(minor int, sort string) string {
	text := fmt.Sprintf("# Written by tools/upstream; do not edit. These came after v1.%d.\n", minor)
	listed := h.factsIn(minor)
	for _, f := range h.facts {
		name, wanted := strings.CutPrefix(f.name, sort+" ")
		if _, skip := listed[f.name]; !skip && f.first > minor && wanted {
			text += fmt.Sprintf("%d\t%s\n", f.first, name)
			listed[f.name] = ""
		}
	}
	return text
}

// commandFacts parses the facts in a commands.txt file, which has one line per command and one indented line per flag.
func commandFacts(commands string) map[string]string {
	facts, command := map[string]string{}, ""
	for line := range strings.Lines(commands) {
		columns := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if columns[0] != "" {
			command = columns[0]
			facts["command "+command] = columns[1]
		} else {
			facts["flag "+command+" --"+columns[1]] = strings.TrimSuffix(columns[3]+", default "+columns[4], ", default ")
		}
	}
	return facts
}
