package crd

import (
	_ "embed"
	"strings"
)

//go:embed operators.txt
var knownOperatorsText string

// DescribeWhatOperatorCreates describes what the operator of a well-known CRD would create for the named object. It returns "" if
// ksim does not know the CRD, and "-" if ksim simulates its operator.
func (d *Definition) DescribeWhatOperatorCreates(object string) string {
	for line := range strings.Lines(knownOperatorsText) {
		if name, what, _ := strings.Cut(line, " "); name == d.Name {
			return strings.ReplaceAll(strings.TrimSpace(what), "NAME", object)
		}
	}
	return ""
}
