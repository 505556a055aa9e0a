package interactive

import (
	"cmp"
	"fmt"
	"math/rand/v2"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/teach/exam"
	"ksim/internal/ui/cli"
)

// mockExamSeed returns the seed of the mock exam that can be resumed, or else a new one.
func (o *DrillOptions) mockExamSeed(s *cli.Streams) uint64 {
	if !o.StartNewAttempt && isTypedAtTerminal(s, o.ReplayFile) {
		if seed, found := session.UnfinishedSeed(exam.MockName); found {
			return seed
		}
	}
	return 1 + rand.Uint64N(largestRandomSeed)
}

// printDebriefs prints the debrief of each drill of a mock exam that was started, and the time that it took.
func (at *examAttempt) printDebriefs() {
	out, style := at.interactiveStreams.Out, at.interactiveStreams.Style(cmp.Or(at.options.Color, "auto"))
	for i, d := range at.debriefs {
		if d == nil {
			continue
		}
		heading := fmt.Sprintf("== Debrief of drill %d of %d: %s", i+1, len(at.Drills), at.Drills[i].Scenario.Name)
		fmt.Fprintln(out, style.Colorize(story.ToneAction, heading))
		d.WriteText(out, style)
		fmt.Fprintln(out)
	}
	if at.script == nil {
		fmt.Fprintf(out, "You took %d of the %d minutes.\n\n", at.usedMinutes(), at.Minutes)
	}
}
