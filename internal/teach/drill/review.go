package drill

import (
	"cmp"
	"slices"

	"ksim/internal/scenario/runner"
)

// unmodeledInputs returns, oldest first, the reasons why the grade needs a review: the inputs that ksim has accepted without
// modelling their effect, and those that it has refused although a real machine would accept them. It never returns nil.
func (d *Drill) unmodeledInputs() []runner.Notice {
	all := d.Notices(d.promptOpenedAt)
	for i := range d.noticesBeforeExamination {
		all[i].Line = d.lastCommand(func(line inputLine) bool { return line.priorNoticeCount <= i })
	}
	// Drop the notices about input that ksim refused during setup: they concern the scenario, not the learner.
	for i, notice := range slices.Backward(d.Kernel.Notices()) {
		if notice.RefusalError != "" {
			all = slices.Delete(all, i, i+1)
		}
	}
	for i, refusal := range d.Cluster.Supervisor().Refusals() {
		notice := runner.NewNotice(refusal, d.promptOpenedAt)
		notice.Line = d.lastCommand(func(line inputLine) bool { return line.priorRefusalCount <= i })
		all = append(all, notice)
	}
	slices.SortStableFunc(all, func(a, b runner.Notice) int { return cmp.Compare(a.T, b.T) })
	return all
}

// lastCommand returns the last typed command for which matches is true, or "" if there is none.
func (d *Drill) lastCommand(matches func(inputLine) bool) string {
	for _, line := range slices.Backward(d.inputLines) {
		if line.command != nil && matches(line) {
			return line.command.Recorded().Run
		}
	}
	return ""
}
