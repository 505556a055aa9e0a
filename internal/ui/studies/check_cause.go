package studies

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"ksim/internal/load"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/incident"
	"ksim/internal/teach/proof"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// trialResult is the outcome of one incident that tests a cause.
type trialResult struct {
	Failure string `json:"failure"` // empty if the cause works
}

// checkCause tests the file of a root cause in at least count generated incidents. With --shard, it runs only the
// incidents assigned to this shard, and returns nil.
func checkCause(b *batch.Batch, file scenario.Source, complaints []scenario.Source, count int) (*checkResult, error) {
	trials, err := load.CauseTrials(file, complaints, count)
	if err != nil {
		return nil, err
	}
	var identities []batch.RunIdentity
	for _, trial := range trials {
		identity := batch.RunIdentity{Name: formatCommand([]string{"check", file.Name}) + ": " + trial.Description}
		if b.KeepsResults() {
			drill, invalid := trial.Drill() // Hash the generated drill too, because it includes the symptom, which is defined in another file.
			identity.InputDigest = batch.Digest(string(file.Data), string(drill.Data), fmt.Sprint(invalid))
		}
		identities = append(identities, identity)
	}
	simulate := func(i int) (*trialResult, error) {
		if failure := trials[i].Run(); failure != nil {
			return &trialResult{Failure: failure.Error()}, nil
		}
		return &trialResult{}, nil
	}
	if b.IsShard() {
		return nil, cli.InternalError(batch.SimulateShardRuns(b, "incidents", identities, simulate))
	}
	outcomes, err := batch.LoadOrSimulate(b, "incidents", identities, simulate)
	if err != nil && !errors.Is(err, b.StopReason()) {
		return nil, cli.InternalError(err)
	}
	result := &checkResult{Scenario: file.Name, File: file.Name, Seeds: len(trials), Verdict: runner.VerdictPass, SolutionCount: 1,
		Findings: []proof.Finding{}, Warnings: []source.Problem{}}
	for i, outcome := range outcomes {
		if outcome == nil || outcome.Failure == "" {
			continue
		}
		problem := source.Problem{File: file.Name, Line: 1, Column: 1, Message: fmt.Sprintf("%s: %v", trials[i].Description, outcome.Failure)}
		result.Verdict = runner.VerdictFail
		result.Findings = append(result.Findings, proof.Finding{Problem: problem, See: saveTrialAndFormatCommand(trials[i])})
	}
	if finished := len(batch.NonNilResults(outcomes)); finished < len(trials) {
		result.markInterrupted(finished)
	}
	return result, nil
}

// saveTrialAndFormatCommand writes an incident that tests a root cause to a temporary drill file, and returns the "ksim drill" command that
// opens the file. The file is named by its content, so that the report is the same each time. It returns "" if the drill is invalid or cannot
// be written.
func saveTrialAndFormatCommand(trial incident.CauseTrial) string {
	drill, err := trial.Drill()
	if err != nil {
		return ""
	}
	file, err := os.CreateTemp("", "incident-*.yaml")
	if err != nil {
		return ""
	}
	_, err = file.Write(drill.Data)
	if errors.Join(err, file.Close()) != nil {
		return ""
	}
	// Renaming does not follow a link that another user has left under the predictable name.
	path := filepath.Join(os.TempDir(), "incident-"+batch.Digest(string(drill.Data))[:12]+".yaml")
	if os.Rename(file.Name(), path) != nil {
		path = file.Name()
	}
	return "ksim drill " + printable.ShellQuote(path)
}
