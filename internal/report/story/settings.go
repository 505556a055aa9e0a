package story

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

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

// overriddenWait returns the duration that the run's timers had for a setting, if none of them had the scenario's own value. That happens
// if pods have their own tolerations, or a step changes a flag. isOverridden is false for settings whose events do not record their value.
func (r *RunRecord) overriddenWait(name string) (wait time.Duration, isOverridden bool) {
	setting, _ := r.Scenario.Setting(name)
	value := setting.Value
	switch name {
	case "tolerationSeconds":
		value += "s"
	case "node-monitor-grace-period":
	default:
		return 0, false
	}
	configured, err := time.ParseDuration(value)
	if err != nil {
		return 0, false
	}
	// The default applies to a pod even if its node returns before the pod is evicted.
	end := r.Start.Add(r.Duration)
	usesDefault := func(p *PodLifecycle) bool {
		return !p.IsSystemPod() && p.UnreachableToleration(end) == configured
	}
	if name == "tolerationSeconds" && slices.ContainsFunc(r.Pods, usesDefault) {
		return 0, false
	}
	for e := range elementPointers(r.Trace) {
		if e.Setting != name || e.Level < sim.LevelSignificant || e.T < r.Start || e.Wait == 0 {
			continue
		}
		if e.Wait == configured {
			return 0, false
		}
		wait = e.Wait
	}
	return wait, wait != 0
}

// SettingsWorthChanging is like SettingsAffectingTimeline, without the settings that the scenario's manifests or steps override.
func (r *RunRecord) SettingsWorthChanging() []string {
	return slices.DeleteFunc(r.SettingsAffectingTimeline(), func(name string) bool {
		_, isOverridden := r.overriddenWait(name)
		return isOverridden
	})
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
		meaning := s.Description
		if wait, isOverridden := run.overriddenWait(s.Name); isOverridden {
			meaning += "; the scenario's manifests or steps override it with " + FormatDuration(wait)
		}
		rows = append(rows, []string{printable.EscapeLine(s.Name), value, meaning})
	}
	page.Table(rows)
	page.Print("\n--set also takes any other field of cluster:, such as disk.fsync, and any flag of a component.")
	if run.Suggestion != "" {
		fmt.Fprintf(w, "For example:  %s\n", run.Suggestion)
	}
}
