package scenario

import (
	"regexp"
	"strings"

	"ksim/sim/shell"
)

// checkCauses validates the root causes of a drill.
func (c *validator) checkCauses() {
	if len(c.Causes) > 0 && len(c.Grade) == 0 {
		c.errorf(&c.Causes, "causes: works only in a drill, which has a grade section")
	}
	seen := map[string]bool{}
	for i := range c.Causes {
		cause := &c.Causes[i]
		c.checkUnique(seen, &cause.Name, "cause")
		if cause.Name != "" && !ValidName(cause.Name) {
			c.errorf(&cause.Name, "name: %q; only lowercase letters, digits and dashes are allowed", cause.Name)
		}
		if strings.Contains(strings.TrimSpace(cause.Title), "\n") {
			c.errorf(&cause.Title, "title: more than one line; longer text belongs in explanation")
		}
		for j := range cause.Evidence {
			c.checkEvidence(&cause.Evidence[j])
		}
		c.checkDrillCommands(&cause.Repair)
	}
}

// checkEvidence validates a command whose output points to a drill's root cause, and the regular expression that selects the relevant
// lines.
func (c *validator) checkEvidence(e *Evidence) {
	c.checkDrillCommands(&e.Run)
	pattern, err := regexp.Compile(e.Shows)
	switch {
	case err != nil:
		c.errorf(&e.Shows, "shows: %v", err)
	case c.NodeOf(&e.Shows) != nil && pattern.MatchString("") && pattern.MatchString("x"):
		c.errorf(&e.Shows, "shows: %q matches every line; want a regular expression for the lines that point to the cause", e.Shows)
	}
}

// checkDrillCommands validates commands that are typed at a drill's prompt.
func (c *validator) checkDrillCommands(script *string) {
	for _, issue := range shell.CheckScript(*script, c.Spec, c.stepScripts...) {
		c.Problems.AddAtOffset(c.NodeOf(script), issue.Offset, "%s", issue.Message)
	}
}
