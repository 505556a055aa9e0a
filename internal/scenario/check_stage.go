package scenario

import (
	"regexp"
	"strings"

	"ksim/internal/scenario/source"
)

// checkStage validates the "stage" section, which customizes a run's animation. It cannot check that the animation's step IDs exist,
// because they are derived from the finished run.
func (c *validator) checkStage() {
	seen := map[string]bool{}
	for i := range c.Stage.Steps {
		step := &c.Stage.Steps[i]
		if c.NodeOf(step).Kind != source.KindMap {
			continue
		}
		if step.ID != "" && seen[step.ID] {
			c.errorf(&step.ID, "step: %q is listed twice; put all its changes into one entry", step.ID)
		}
		seen[step.ID] = true
		c.checkOneLine(&step.Sentence, "sentence")
		c.checkOneLine(&step.Reason, "reason")
		if step.Sentence == "" && step.Reason == "" && step.InLesson == nil && step.Deciding == "" {
			c.errorf(step, "this entry changes nothing; want sentence, reason, lesson or deciding")
		}
		if _, err := regexp.Compile(step.Deciding); err != nil {
			c.errorf(&step.Deciding, "deciding: %v", err)
		}
	}
}

// checkOneLine trims a text, and reports an error if it has several lines.
func (c *validator) checkOneLine(text *string, key string) {
	*text = strings.TrimSpace(*text)
	if strings.Contains(*text, "\n") {
		c.errorf(text, "%s: more than one line", key)
	}
}
