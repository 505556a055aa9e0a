package incident

import (
	"fmt"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
)

// CauseTrial is an incident with a single cause, made to test that cause. Unlike a drawn incident, it is not replaced if it fails.
type CauseTrial struct {
	// Description names the kind of cluster and the seed.
	Description string
	candidate   *candidateIncident
}

// CauseTrials generates at least count incidents that test the root cause which file defines. Together they cover each kind of cluster
// that the cause allows and each value of its variables. The cause may be new, but the symptom that it names as its complaint must
// already be in the library.
func (l *Library) CauseTrials(file scenario.Source, count int) ([]CauseTrial, error) {
	extended, err := l.WithFiles(file)
	if err != nil {
		return nil, err
	}
	var tried *cause
	for _, c := range extended.causes { // any order: only one cause is from this file
		if c != l.causes[c.Name] {
			tried = c
		}
	}
	if tried == nil {
		return nil, fmt.Errorf("%s:1:1: want the file of a cause, which has the key cause:", file.Name)
	}
	count = max(count, len(tried.Clusters))
	for _, param := range tried.Vary {
		count = max(count, len(param.Values))
	}
	var trials []CauseTrial
	for n := range count {
		r := Request{Seed: uint64(n + 1), Causes: []string{tried.Name}}
		kind := tried.Clusters[n%len(tried.Clusters)]
		c := extended.candidateInCluster(r, newHealthyCluster(seededChooser{seed: r.Seed}, kind))
		values := c.causes[0].values
		for _, param := range tried.Vary {
			values[param.Name] = values.expand(param.Values[n%len(param.Values)])
		}
		trials = append(trials, CauseTrial{Description: fmt.Sprintf("%s cluster, seed %d", kind, r.Seed), candidate: c})
	}
	return trials, nil
}

// Drill returns the test incident as a drill file. It also returns an error if the file is invalid.
func (t CauseTrial) Drill() (scenario.Source, error) {
	file, _, err := t.candidate.parse()
	return file, err
}

// selfRecoveryWait is how long CauseTrial.Run waits to see whether a root cause goes away by itself. A heuristic: longer than the eviction
// timeout, the longest container back-off and the volume force-detach timeout combined.
const selfRecoveryWait = 20 * time.Minute

// Run tests the cause: waiting must not repair it, the reference repair must earn all points, the evidence commands must reveal it, and no
// wrong repair may pass. The error describes the first of these that does not hold.
func (t CauseTrial) Run() error {
	_, s, err := t.candidate.parse()
	if err != nil {
		return err
	}
	if err := verifyIdleSession(s, selfRecoveryWait); err != nil {
		return err
	}
	if err := verifyRepair(s); err != nil {
		return err
	}
	if err := verifyEvidence(s); err != nil {
		return err
	}
	for _, wrong := range s.WrongSolutions {
		result, err := drill.Replay(s, drill.SessionFromScript(wrong.Run), drill.Options{})
		if err != nil {
			return err
		}
		if result.Passed {
			return fmt.Errorf("the wrong repair %q passes", wrong.Name)
		}
	}
	return nil
}
