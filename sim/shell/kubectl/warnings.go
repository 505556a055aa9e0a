package kubectl

import (
	"ksim/sim/api/warnings"
)

// warnFromServer prints API server warnings, and counts them for --warnings-as-errors. ksim's own warnings do not count.
func (k *kubectl) warnFromServer(list ...string) {
	before := len(k.printedWarnings)
	k.warn(list...)
	k.serverWarningCount += len(k.printedWarnings) - before
}

// warn prints warnings, each only once (Deduplicate in client-go rest/warnings.go).
func (k *kubectl) warn(list ...string) {
	for _, warning := range list {
		if !k.printedWarnings[warning] {
			k.Failf(0, "Warning: %s", warning)
		}
		if k.printedWarnings == nil {
			k.printedWarnings = map[string]bool{}
		}
		k.printedWarnings[warning] = true
	}
}

// warningsAsError returns the error for --warnings-as-errors, or nil if there were no warnings.
func (k *kubectl) warningsAsError() error {
	switch k.serverWarningCount {
	case 0:
		return nil
	case 1:
		return usageErrorf("1 warning received")
	}
	return usageErrorf("%d warnings received", k.serverWarningCount)
}

// warnIfDeprecatedAPI prints a warning if a manifest uses a deprecated API version. Real API servers send this warning; in
// ksim only kubectl sees the original version, because it converts the object.
func (k *kubectl) warnIfDeprecatedAPI(d *manifestDocument) {
	gvk := d.mapping.GVK
	if release := k.serverRelease(); release != nil && gvk.Version != "v1" {
		if deprecated := warnings.ForVersion(release, gvk.GroupVersion().String(), gvk.Kind); deprecated != "" {
			k.warnFromServer(deprecated)
		}
	}
}

// klog writes a log line in klog format: severity, time, PID, source location and message.
func (k *kubectl) klog(severity, at, message string) {
	now := k.Env.Machine.Clock().Now().UTC()
	k.Failf(0, "%s%s %7d %s] %s", severity, now.Format("0102 15:04:05.000000"), k.process.PID, at, message)
}
