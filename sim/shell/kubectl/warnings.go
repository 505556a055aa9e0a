package kubectl

import (
	"ksim/sim/api/warnings"
)

// warn prints warnings of API servers, each once (client-go rest/warnings.go, Deduplicate).
func (k *kubectl) warn(list ...string) {
	for _, warning := range list {
		if !k.warned[warning] {
			k.Failf(0, "Warning: %s", warning)
		}
		if k.warned == nil {
			k.warned = map[string]bool{}
		}
		k.warned[warning] = true
	}
}

// warnOfVersion says that a file is written in a deprecated version. API servers do that with every answer; here
// kubectl alone knows the version, which it converts.
func (k *kubectl) warnOfVersion(d *document) {
	gvk := d.mapping.GVK
	if release := k.release(); release != nil && gvk.Version != "v1" {
		if deprecated := warnings.OfVersion(release.Minor, gvk.GroupVersion().String(), gvk.Kind); deprecated != "" {
			k.warn(deprecated)
		}
	}
}

// klog writes a line as klog does: severity, time, process, the line of the source that it comes from.
func (k *kubectl) klog(severity, at, message string) {
	now := k.Env.Machine.Clock().Now().UTC()
	k.Failf(0, "%s%s %7d %s] %s", severity, now.Format("0102 15:04:05.000000"), k.process.PID, at, message)
}
