package pages

import (
	"ksim/internal/report/stage"
	"ksim/internal/report/steps"
	"ksim/internal/report/story"
)

// NewScene returns the scene that shows all steps of a run, or nil if the run has no recording or never began.
func NewScene(run *story.RunRecord) *stage.Scene {
	if run.Recording == nil || run.Duration == 0 {
		return nil
	}
	return stage.NewScene(run.Recording, steps.Derive(run))
}
