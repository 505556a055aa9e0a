package story

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/sim"
)

// SettingsAffectingTimeline returns the names of the settings that determined the timing of a timeline event, in order of first
// use.
func (r *RunRecord) SettingsAffectingTimeline() []string {
	var names []string
	for e := range elementPointers(r.Trace) {
		if e.Setting == "" || e.Level < sim.LevelSignificant || e.T < r.Start {
			continue
		}
		name, _, _ := strings.Cut(e.Setting, " ") // some settings include their value, as in "fall 3" and "hairpin: fails"
		name = strings.TrimSuffix(name, ":")
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// WriteSettings writes a table of the settings that affect a scenario, followed by how to change them.
func WriteSettings(w io.Writer, run *RunRecord, settings []scenario.Setting, style Style) {
	page := layout.Page{Writer: w, Width: style.Width}
	rows := [][]string{{"SETTING", "VALUE", "MEANING"}}
	for _, s := range settings {
		value := printable.EscapeLine(s.Value)
		switch {
		case s.ReadOnly:
			value = "fixed"
		case value == "":
			value = `""`
		}
		rows = append(rows, []string{printable.EscapeLine(s.Name), value, s.Description})
	}
	page.Table(rows)
	page.Print("\n--set also takes any other field of cluster:, such as disk.fsync, and any flag of a component.")
	if run.Suggestion != "" {
		fmt.Fprintf(w, "For example:  %s\n", run.Suggestion)
	}
}
