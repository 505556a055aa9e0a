package debrief

import (
	"slices"
	"strings"
	"time"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
)

// EntryKind says what a timeline entry is about.
type EntryKind string

// The kinds of timeline entries.
const (
	KindCommand  EntryKind = "command"  // the learner typed a command
	KindEnd      EntryKind = "end"      // the prompt closed
	KindStep     EntryKind = "step"     // the examiner did something
	KindFailure  EntryKind = "failure"  // something failed or was lost
	KindRecovery EntryKind = "recovery" // something works again
	KindChange   EntryKind = "change"   // anything else changed
	KindOmitted  EntryKind = "omitted"  // stands for entries that are left out
)

// Entry is a line of a timeline.
type Entry struct {
	T        runner.Seconds `json:"t"`
	Kind     EntryKind      `json:"kind"`
	Subject  string         `json:"subject,omitempty"` // what changed, such as worker-1
	Text     string         `json:"text"`
	ExitCode int            `json:"exit,omitempty"` // the exit status of a command that failed
}

func (e Entry) isAction() bool {
	return e.Kind == KindCommand || e.Kind == KindEnd || e.Kind == KindStep
}

// The length limits of timelines. They are heuristics: as much as a reader takes in at a glance.
const (
	maxChangesInARow      = 5
	maxExaminationEntries = 21
)

// learnerTimeline returns the learner's commands, each followed by what changed next. It inserts the entry end, which marks when the
// learner finished.
func learnerTimeline(work *story.RunRecord, end Entry) []Entry {
	var entries []Entry
	for _, reported := range story.BuildTimeline(work) {
		if !reported.Act {
			entries = append(entries, newChange(reported))
		} else if reported.Step.Event != 0 { // Skip actions that are not steps of their own, such as the later commands of a running script.
			entries = append(entries, Entry{T: runner.Seconds(reported.T), Kind: KindCommand, Text: abbreviate(reported.Step.Command),
				ExitCode: max(reported.Step.ExitCode, 0)})
		}
	}
	position := len(entries)
	for position > 0 && entries[position-1].T > end.T && entries[position-1].Kind != KindCommand {
		position--
	}
	return shortenChanges(slices.Insert(entries, position, end))
}

// withFailedHarmCriteria adds an entry to a timeline for each harm criterion that was not met.
func withFailedHarmCriteria(entries []Entry, harm []drill.CriterionResult) []Entry {
	for _, c := range harm {
		if c.Held {
			continue
		}
		position, commands := 0, 0
		for ; position < len(entries) && entries[position].T <= c.DecidedAt; position++ {
			if entries[position].Kind != KindCommand {
				continue
			}
			commands++
			// Several commands can have the same timestamp, so also stop at the first one that started after the harm was done.
			if c.StepsStarted > 0 && commands > c.StepsStarted {
				break
			}
		}
		entries = slices.Insert(entries, position, Entry{T: c.DecidedAt, Kind: KindFailure, Text: `"` + c.Name + `" does not hold`})
	}
	return entries
}

// examinationTimeline returns the examiner's steps and what changed, up to the last change or failed step. Steps with no immediate effect
// are included, because their later effects would otherwise seem to come from another step.
func examinationTimeline(examination *story.RunRecord) []Entry {
	var entries []Entry
	notable := 0
	for _, reported := range story.BuildTimeline(examination) {
		if reported.Act {
			entries = append(entries, newStep(reported))
		} else {
			entries = append(entries, newChange(reported))
		}
		if !reported.Act || reported.Step.Failed != "" {
			notable = len(entries)
		}
	}
	return omitMiddle(shortenChanges(entries[:notable]), maxExaminationEntries)
}

// newStep converts a step in the story's timeline to an Entry.
func newStep(reported story.TimelineEntry) Entry {
	step := reported.Step
	entry := Entry{T: runner.Seconds(reported.T), Kind: KindStep, Text: step.Headline()}
	if entry.Text == "" {
		entry.Text = abbreviate(step.Command)
	}
	switch {
	case step.Failed == "":
	case step.EndedAt-reported.T >= time.Second:
		entry.Text = `the check "` + entry.Text + `" began; it failed at ` + story.FormatClock(step.EndedAt)
	default:
		entry.Text = `the check "` + entry.Text + `" failed`
	}
	return entry
}

// newChange converts an entry of the story's timeline to an Entry. It keeps only the first line, and appends "(and more)" if it drops a
// line that is not just a detail.
func newChange(reported story.TimelineEntry) Entry {
	first := reported.Lines[0]
	entry := Entry{T: runner.Seconds(reported.T), Kind: KindChange, Subject: reported.Who, Text: first.Text}
	if slices.ContainsFunc(reported.Lines[1:], func(line story.Line) bool { return line.Tone != story.ToneDetail }) {
		entry.Text += " (and more)"
	}
	switch first.Tone {
	case story.ToneFailure:
		entry.Kind = KindFailure
	case story.ToneRecovery:
		entry.Kind = KindRecovery
	}
	return entry
}

// shortenChanges leaves out the middle of each long sequence of consecutive changes.
func shortenChanges(entries []Entry) []Entry {
	short := []Entry{}
	for {
		action := slices.IndexFunc(entries, Entry.isAction)
		if action < 0 {
			return append(short, omitMiddle(entries, maxChangesInARow)...)
		}
		short = append(short, omitMiddle(entries[:action], maxChangesInARow)...)
		short = append(short, entries[action])
		entries = entries[action+1:]
	}
}

// omitMiddle returns at most limit entries: the first ones, one that stands for the middle, and the last ones.
func omitMiddle(entries []Entry, limit int) []Entry {
	if len(entries) <= limit {
		return entries
	}
	kept := (limit - 1) / 2
	middle := entries[kept : len(entries)-kept]
	gap := Entry{T: middle[0].T, Kind: KindOmitted, Text: "... and more"}
	if until := formatClock(middle[len(middle)-1].T); until != formatClock(gap.T) {
		gap.Text += " until " + until
	}
	return slices.Concat(entries[:kept], []Entry{gap}, entries[len(entries)-kept:])
}

// abbreviate returns the first line of a command, followed by " ..." if there are more lines.
func abbreviate(command string) string {
	first, _, more := strings.Cut(strings.TrimSpace(command), "\n")
	if more {
		return first + " ..."
	}
	return first
}
