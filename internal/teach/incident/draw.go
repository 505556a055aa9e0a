package incident

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
)

// maxAttempts limits the number of candidates for one incident. A heuristic: few candidates are rejected, so this many
// rejections in a row mean that a cause is broken.
const maxAttempts = 12

// Generate returns the requested incident as the file of an ordinary drill. It verifies the drill by running it: doing nothing must earn no
// points, the evidence commands must reveal each cause, and the reference repair must earn all points. A candidate that fails, usually
// because its causes interfere with each other, is replaced by the next one. Drawing takes about a second, and is done only once for each
// request.
func (l *Library) Generate(r Request) (scenario.Source, error) {
	draw, _ := l.generatedByName.LoadOrStore(r.Name(), sync.OnceValues(func() (scenario.Source, error) { return l.generate(r, nil) }))
	return draw.(func() (scenario.Source, error))()
}

// generate implements Generate. It calls onRejected, if that is not nil, with each candidate that is replaced.
func (l *Library) generate(r Request, onRejected func(*candidateIncident, error)) (scenario.Source, error) {
	var rejection error
	for attempt := range maxAttempts {
		c, err := l.randomCandidate(r, attempt)
		if err != nil {
			return scenario.Source{}, fmt.Errorf("%s: %w", r.Name(), err)
		}
		file, err := c.verify()
		if err == nil {
			return file, nil
		}
		rejection = fmt.Errorf("with %s, %w", strings.Join(c.causeNames(), " and "), err)
		if onRejected != nil {
			onRejected(c, err)
		}
	}
	return scenario.Source{}, fmt.Errorf("%s: none of %d attempts gave an incident that works; %w", r.Name(), maxAttempts, rejection)
}

// FirstCandidateCauses returns the sorted names of the root causes that Generate tries first for a request, without running a simulation.
// Generate ends up with the same causes unless that first incident fails verification.
func (l *Library) FirstCandidateCauses(r Request) ([]string, error) {
	c, err := l.randomCandidate(r, 0)
	if err != nil {
		return nil, err
	}
	return c.causeNames(), nil
}

// parse composes the candidate's drill and validates it. The user has no file of that drill, so the error quotes its lines.
func (c *candidateIncident) parse() (scenario.Source, *scenario.Scenario, error) {
	file, err := c.compose()
	if err != nil {
		return file, nil, err
	}
	s, err := scenario.Parse(file)
	var problems *source.Problems
	if !errors.As(err, &problems) {
		return file, s, err
	}
	lines := strings.Split(string(file.Data), "\n")
	var texts []string
	for _, problem := range problems.List() {
		line := lines[min(max(problem.Line, 1), len(lines))-1]
		texts = append(texts, fmt.Sprintf("%s, in the line %q", problem.Message, strings.TrimSpace(line)))
	}
	return file, nil, fmt.Errorf("the drill is not valid: %s", strings.Join(slices.Compact(texts), "; "))
}

// verify runs the candidate's drill and returns it, or an error that says why it must not be handed out.
func (c *candidateIncident) verify() (scenario.Source, error) {
	file, s, err := c.parse()
	if err != nil {
		return file, err
	}
	var untouched, repaired, evidence error
	var runs sync.WaitGroup
	runs.Go(func() { untouched = verifyIdleSession(s, 0) })
	runs.Go(func() { repaired = verifyRepair(s) })
	runs.Go(func() { evidence = verifyEvidence(s) })
	runs.Wait()
	return file, cmp.Or(untouched, repaired, evidence)
}

// verifyIdleSession checks that the setup steps succeed, and that a learner who only waits for the given time neither earns nor
// loses points.
func verifyIdleSession(s *scenario.Scenario, wait time.Duration) error {
	d, err := drill.Open(s, drill.Options{})
	if err != nil {
		return err
	}
	defer d.Close()
	if len(d.SetupFailures) > 0 {
		return fmt.Errorf("the %s fails: %s", d.SetupFailures[0].Name, d.SetupFailures[0].Detail)
	}
	if notices := d.Kernel.Notices(); len(notices) > 0 {
		return fmt.Errorf("the steps rely on something that is not modelled: %s", d.Notices(0)[0].String())
	}
	if err := d.EndLearnerPhase(wait); err != nil {
		return err
	}
	result, err := d.Finish()
	if err != nil {
		return err
	}
	for _, entry := range result.Grade {
		if entry.Got > 0 {
			return fmt.Errorf("%q holds without a repair", entry.Name)
		}
	}
	for _, entry := range result.Harm {
		if !entry.Held {
			return fmt.Errorf("%q is lost without a command: %s", entry.Name, entry.Saw)
		}
	}
	return nil
}

// verifyRepair checks that the reference repair earns all points, and needs no review.
func verifyRepair(s *scenario.Scenario) error {
	result, err := drill.Replay(s, drill.SessionFromScript(s.Solutions[0].Run), drill.Options{})
	if err != nil {
		return err
	}
	for _, entry := range slices.Concat(result.Grade, result.Harm) {
		if !entry.Held {
			return fmt.Errorf("the reference repair misses %q: %s", entry.Name, entry.Detail)
		}
	}
	if len(result.Unmodeled) > 0 {
		return fmt.Errorf("the reference repair is marked for review: %s", result.Unmodeled[0].String())
	}
	return nil
}

// verifyEvidence checks that each cause can be found: its evidence commands print what they should.
func verifyEvidence(s *scenario.Scenario) error {
	outputs, err := drill.GatherEvidence(s, drill.Options{})
	if err != nil {
		return err
	}
	for i, cause := range s.Causes {
		for j, output := range outputs[i] {
			if !output.ShowsCause() {
				return fmt.Errorf("the evidence %q prints no line that matches %q", cause.Evidence[j].Run, cause.Evidence[j].Shows)
			}
		}
	}
	return nil
}
