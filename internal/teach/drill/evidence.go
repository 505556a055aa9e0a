package drill

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// evidenceTimeout is how long an evidence command may run before it is interrupted. A heuristic: long enough for kubectl to give
// up on an API server that does not answer.
const evidenceTimeout = 3 * time.Minute

// EvidenceOutput is what an evidence command printed before its cause was repaired.
type EvidenceOutput struct {
	Command string
	// Pattern matches the lines that point to the cause.
	Pattern *regexp.Regexp
	// Lines holds standard output and standard error, in the order in which a terminal shows them.
	Lines []string
}

// ShowsCause reports whether the output has a line that points to the cause.
func (e EvidenceOutput) ShowsCause() bool { return slices.ContainsFunc(e.Lines, e.Pattern.MatchString) }

// GatherEvidence opens a drill in a run of its own, and types the evidence commands of its causes at the prompt, one after the
// other. One cause may hide the next, so each cause's repair follows its evidence. The result has an element for each of the
// scenario's causes.
func GatherEvidence(s *scenario.Scenario, o Options) ([][]EvidenceOutput, error) {
	all := make([][]EvidenceOutput, len(s.Causes))
	if !slices.ContainsFunc(s.Causes, func(c scenario.RootCause) bool { return len(c.Evidence) > 0 }) {
		return all, nil
	}
	d, err := Open(s, o)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	for i, cause := range d.scenario.Causes {
		// Each repair gets the learner's time limit, since it may wait forever for something that another cause prevents.
		d.EndAfter(time.Duration(len(cause.Evidence))*evidenceTimeout + d.TimeLimit())
		for _, evidence := range cause.Evidence {
			output, err := d.runEvidence(evidence)
			if err != nil {
				return nil, err
			}
			all[i] = append(all[i], output)
		}
		if i == len(all)-1 {
			break
		}
		for _, line := range SessionFromScript(cause.Repair).RecordedCommands() {
			if err := d.RunLine(line); err != nil {
				return nil, err
			}
		}
		if d.Ended() {
			return all, listUnreachedEvidence(all[i+1:], d.scenario.Causes[i+1:])
		}
	}
	return all, nil
}

// listUnreachedEvidence adds an entry without output for each evidence command of the given causes. It is used when those commands could
// not be run because an earlier repair did not finish.
func listUnreachedEvidence(outputs [][]EvidenceOutput, causes []scenario.RootCause) error {
	for i, cause := range causes {
		for _, e := range cause.Evidence {
			pattern, err := regexp.Compile(e.Shows)
			if err != nil {
				return err
			}
			outputs[i] = append(outputs[i], EvidenceOutput{Command: strings.TrimSpace(e.Run), Pattern: pattern})
		}
	}
	return nil
}

// runEvidence types an evidence command and waits for its output.
func (d *Drill) runEvidence(e scenario.Evidence) (EvidenceOutput, error) {
	pattern, err := regexp.Compile(e.Shows)
	if err != nil {
		return EvidenceOutput{}, err
	}
	timeout := evidenceTimeout
	command := d.Type(e.Run)
	command.ReplayInput(runner.RecordedCommand{InterruptAfter: &timeout})
	if err := command.Wait(nil); err != nil {
		return EvidenceOutput{}, err
	}
	return EvidenceOutput{Command: strings.TrimSpace(e.Run), Pattern: pattern, Lines: TerminalLines(command.Result())}, nil
}

// TerminalLines returns the lines that a command printed to the terminal.
func TerminalLines(step runner.StepResult) []string {
	var lines []string
	for _, output := range step.TerminalOutput {
		for line := range strings.Lines(output) {
			lines = append(lines, strings.TrimRight(line, " \r\n"))
		}
	}
	return lines
}
