package serve

import (
	"ksim/cmd/ksim/session"
	"ksim/cmd/ksim/story"
	"ksim/scenarios"
)

// Judge plays the scenario of a session again with what real clients have done in it, and judges its steps and
// expectations. The run lasts as long as the scenario says, or as the session has lasted if that is longer. Errors are
// those of story.Play.
func Judge(f *session.Session) (*story.Run, error) {
	s, seed := *f.Scenario, f.Seed()
	s.Messages = f.Received()
	run, err := story.Play(&s, seed, scenarios.Options{})
	if now := f.Now(); err == nil && run.Duration < now {
		s.Duration = &now
		return story.Play(&s, seed, scenarios.Options{})
	}
	return run, err
}
