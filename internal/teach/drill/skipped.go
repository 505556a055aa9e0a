package drill

import (
	"fmt"
	"slices"
	"strings"

	"ksim/internal/scenario/runner"
)

// DescribeSkipped explains why the given lines, which follow the end of the drill, are not run. It returns "" if none of them is a
// command for the cluster.
func (d *Drill) DescribeSkipped(lines []runner.RecordedCommand) string {
	end := "the time limit"
	if d.done {
		end = "done"
	} else if d.Shell().Closed() {
		end = "the shell exited"
	}
	return describeSkipped(lines, end)
}

// describeSkipped returns a message saying that the cluster commands among lines were not run, or "" if there are none. end names the event
// that ended the drill, such as "the time limit".
func describeSkipped(lines []runner.RecordedCommand, end string) string {
	commands := slices.DeleteFunc(slices.Clone(lines), func(line runner.RecordedCommand) bool { return !isClusterCommand(line) })
	if len(commands) == 0 {
		return ""
	}
	first, _, _ := strings.Cut(strings.TrimSpace(commands[0].Run), "\n")
	if len(commands) == 1 {
		return fmt.Sprintf("1 command was not run, because it comes after %s: %.80s", end, first)
	}
	return fmt.Sprintf("%d commands were not run, because they come after %s; the first is: %.80s", len(commands), end, first)
}
