package fields

import "testing"

// SetFutureReleaseFields replaces the text of later.txt until the end of a test, which must not be parallel.
func SetFutureReleaseFields(t *testing.T, text string) {
	original := futureReleaseFieldsText
	futureReleaseFieldsText = text
	t.Cleanup(func() { futureReleaseFieldsText = original })
}

// SupportLevelsByField returns the support level of each field, keyed by Type.field.
func SupportLevelsByField() map[string]string {
	all := map[string]string{}
	for name, rows := range supportTable {
		for field, r := range rows {
			all[name+"."+field] = [...]string{"", "acts", "harmless", "warns"}[r.level]
		}
	}
	return all
}

// UnmodeledReasonsByField returns the explanation for each field that is not modeled, keyed by Type.field.
func UnmodeledReasonsByField() map[string]string {
	all := map[string]string{}
	for name, rows := range supportTable {
		for field, r := range rows {
			if r.level != supportModeled {
				all[name+"."+field] = r.unmodeledReason
			}
		}
	}
	return all
}
