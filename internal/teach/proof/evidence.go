package proof

import (
	"fmt"
	"strings"
)

// checkEvidence reports each evidence command whose output does not match its pattern, once, with the first seed for which it fails.
func (v *ScenarioVerifier) checkEvidence() []Finding {
	var findings []Finding
	reported := map[string]bool{}
	for _, run := range v.Runs {
		for i, outputs := range run.evidence {
			for j, output := range outputs {
				path := fmt.Sprintf("causes[%d].evidence[%d]", i, j)
				if output.ShowsCause() || reported[path] {
					continue
				}
				reported[path] = true
				finding := v.newFinding(path, run.Seed, "correct the command or shows:, which is matched against each line",
					"before the cause is repaired, %q prints no line that matches %q; %s", output.Command, output.Pattern,
					describeOutput(output.Lines))
				finding.Subcommand = "drill"
				findings = append(findings, finding)
			}
		}
	}
	return findings
}

// describeOutput quotes the end of a command's output.
func describeOutput(lines []string) string {
	const quotedLines = 3
	if len(lines) == 0 {
		return "it prints nothing"
	}
	return fmt.Sprintf("its output ends with %q", strings.Join(lines[max(len(lines)-quotedLines, 0):], "\n"))
}
