package drill

import (
	"cmp"
	"fmt"
	"time"

	"ksim/internal/scenario"
)

// defaultReleaseForOldSessions is the release assumed for old sessions that do not record one. It was the default at the time.
const defaultReleaseForOldSessions = "v1.36.0"

// WithRecordedRelease returns the drill set to the Kubernetes release in which the session was recorded, unless the
// drill pins its own. It fails if this version of ksim does not know that release or the drill is invalid in it.
func (s *SavedSession) WithRecordedRelease(in *scenario.Scenario) (*scenario.Scenario, error) {
	if s.Drill == "" && s.Kubernetes == "" { // a plain script records no release
		return in, nil
	}
	return in.WithDefaultRelease(cmp.Or(s.Kubernetes, defaultReleaseForOldSessions))
}

// Grade is like Replay for a submitted session, but uses the Kubernetes release that the session records. A student can edit that field. So
// if the session scores better in the recorded release than in the current default, that score counts only if the recorded release does not
// make the drill easier. The result's Notes explain this to the instructor.
func Grade(s *scenario.Scenario, session *SavedSession, o Options) (*Result, error) {
	usual, err := Replay(s, session, o)
	if err != nil {
		return nil, err
	}
	typedIn, err := session.WithRecordedRelease(s)
	if err != nil {
		return usual.addNote("was recorded with Kubernetes %s, on which this ksim cannot run %s; it is graded with %s",
			session.Kubernetes, s.Name, usual.Kubernetes), nil
	} else if typedIn == s {
		if session.Kubernetes != "" && !s.RunsRelease(session.Kubernetes) {
			usual.addNote("was recorded with Kubernetes %s; it is graded with %s, which the drill %s requires", session.Kubernetes,
				usual.Kubernetes, s.Name)
		}
		return usual, nil
	}
	recorded, err := Replay(typedIn, session, o)
	if err != nil {
		return usual.addNote("was recorded with Kubernetes %s, on which %s does not start; it is graded with %s",
			typedIn.Release(), s.Name, usual.Kubernetes), nil
	}
	if recorded.IsBetterThan(usual) {
		o.Seed, o.IdleBeforeGrading = &recorded.Seed, time.Duration(recorded.Duration)
		why, err := explainWhyVariantIsEasier(typedIn, s, o)
		if err != nil {
			return nil, err
		} else if why != "" {
			return usual.addNote("claims to be recorded with Kubernetes %s, where %s; it is graded with %s",
				recorded.Kubernetes, why, usual.Kubernetes), nil
		}
	}
	if recorded.IsBetterThan(usual) || usual.IsBetterThan(recorded) {
		recorded.addNote("is graded with Kubernetes %s, as recorded; with %s it would get %d of %d points in %s",
			recorded.Kubernetes, usual.Kubernetes, usual.Score, usual.Max, s.Name)
	}
	return recorded, nil
}

// explainWhyVariantIsEasier reports why other is easier than the usual form of the drill: doing nothing, or one of the author's
// wrong solutions, gets a better result. It returns "" if other is not easier.
func explainWhyVariantIsEasier(other, usual *scenario.Scenario, o Options) (string, error) {
	seeded, err := usual.ForSeed(*o.Seed)
	if err != nil {
		return "", err
	}
	for i, attempt := range append([]scenario.Solution{{}}, seeded.WrongSolutions...) {
		var results [2]*Result
		for j, s := range []*scenario.Scenario{other, usual} {
			if results[j], err = Replay(s, SessionFromScript(attempt.Run), o); err != nil {
				return "", err
			}
		}
		switch {
		case !results[0].IsBetterThan(results[1]):
			o.IdleBeforeGrading = 0 // only the first attempt, which runs no commands, waits before grading
		case i == 0:
			return "doing nothing earns points in " + usual.Name, nil
		default:
			return "a wrong solution earns points in " + usual.Name, nil
		}
	}
	return "", nil
}

// IsBetterThan reports whether r is better than another result of the same drill.
func (r *Result) IsBetterThan(other *Result) bool {
	return r.Passed && !other.Passed || r.Passed == other.Passed && r.Score > other.Score
}

func (r *Result) addNote(format string, args ...any) *Result {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
	return r
}
