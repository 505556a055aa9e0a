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

// EvidenceOutput is the output of a diagnostic command for a drill's root cause, captured before that cause was repaired.
type EvidenceOutput struct {
	Command string
	// Pattern matches the lines that point to the cause.
	Pattern *regexp.Regexp
	// Lines holds standard output and standard error, in the order in which a terminal shows them.
	Lines []string
}

// ShowsCause reports whether the output has a line that points to the cause.
func (e EvidenceOutput) ShowsCause() bool { return slices.ContainsFunc(e.Lines, e.Pattern.MatchString) }

// GatherEvidence starts a separate run of a drill and collects the output of the diagnostic commands that reveal each root cause. One cause
// may hide the next, so each is repaired before moving on. The result has one element per cause.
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
		// Apply the drill's time limit to each repair script, since it may block forever while another root cause remains.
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
			return all, addEmptyEvidenceOutputs(all[i+1:], d.scenario.Causes[i+1:])
		}
	}
	return all, nil
}

// addEmptyEvidenceOutputs adds an entry without output for each evidence command of the given causes. It is used when those commands could
// not be run because an earlier repair did not finish.
func addEmptyEvidenceOutputs(outputs [][]EvidenceOutput, causes []scenario.RootCause) error {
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
	command := d.StartLearnerCommand(e.Run)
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
