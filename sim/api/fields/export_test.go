package fields

// Rows returns the support level of each field, keyed by Type.field.
func Rows() map[string]string {
	all := map[string]string{}
	for name, rows := range table {
		for field, r := range rows {
			all[name+"."+field] = [...]string{"", "acts", "harmless", "warns"}[r.support]
		}
	}
	return all
}

// Reasons returns the explanation for each field that is not modeled, keyed by Type.field.
func Reasons() map[string]string {
	all := map[string]string{}
	for name, rows := range table {
		for field, r := range rows {
			if r.support != modeled {
				all[name+"."+field] = r.reason
			}
		}
	}
	return all
}
