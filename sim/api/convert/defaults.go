package convert

import "math"

// Models defaults that exist only in an older version or differ from those of the storage version
// (pkg/apis/extensions/v1beta1/defaults.go and pkg/apis/apps/v1beta1/defaults.go, v1.14;
// pkg/apis/policy/v1beta1/conversion.go, v1.24; pkg/apis/admissionregistration/v1beta1/defaults.go and
// pkg/apis/certificates/v1beta1/defaults.go, v1.20).

// matchNoneLabel is the label required by a selector that must match no pods (pkg/apis/policy/types.go
// PDBV1beta1Label).
const matchNoneLabel = "pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match"

func matchNoneSelector() map[string]any {
	return map[string]any{"matchExpressions": []any{map[string]any{"key": matchNoneLabel, "operator": "Exists"}}}
}

// ApplyLegacyDefaults fills in omitted fields whose default in an older API version differs from that of the storage version.
func ApplyLegacyDefaults(apiVersion, kind string, raw map[string]any) {
	spec, _ := raw["spec"].(map[string]any)
	switch apiVersion {
	case "extensions/v1beta1", "apps/v1beta1":
		if spec != nil {
			defaultLabelsFromTemplate(raw, spec)
			defaultWorkload(apiVersion, kind, spec)
		}
	case "policy/v1beta1":
		if s, ok := spec["selector"].(map[string]any); ok && kind == "PodDisruptionBudget" && isEmptySelector(s) {
			spec["selector"] = matchNoneSelector()
		}
	case "admissionregistration.k8s.io/v1beta1":
		forEachMap(raw["webhooks"], func(w map[string]any) {
			setDefault(w, "failurePolicy", "Ignore")
			setDefault(w, "matchPolicy", "Exact")
			setDefault(w, "sideEffects", "Unknown")
			setDefault(w, "timeoutSeconds", 30)
			setDefault(w, "admissionReviewVersions", []any{"v1beta1"})
		})
	case "certificates.k8s.io/v1beta1":
		if spec != nil {
			setDefault(spec, "usages", []any{"digital signature", "key encipherment"})
			setDefault(spec, "signerName", "kubernetes.io/legacy-unknown")
		}
	}
}

func setDefault(m map[string]any, key string, value any) {
	if m[key] == nil {
		m[key] = value
	}
}

func isEmptySelector(selector map[string]any) bool {
	labels, _ := selector["matchLabels"].(map[string]any)
	expressions, _ := selector["matchExpressions"].([]any)
	return len(labels) == 0 && len(expressions) == 0
}

// defaultLabelsFromTemplate defaults a workload's labels and selector to the labels of its pod template.
func defaultLabelsFromTemplate(raw, spec map[string]any) {
	template, _ := spec["template"].(map[string]any)
	meta, _ := template["metadata"].(map[string]any)
	labels, _ := meta["labels"].(map[string]any)
	if len(labels) == 0 {
		return
	}
	setDefault(spec, "selector", map[string]any{"matchLabels": labels})
	if own, ok := raw["metadata"].(map[string]any); ok {
		if set, _ := own["labels"].(map[string]any); len(set) == 0 {
			own["labels"] = labels
		}
	}
}

// defaultWorkload sets the default update strategy and limits of a workload. math.MaxInt32 means no limit.
func defaultWorkload(apiVersion, kind string, spec map[string]any) {
	switch kind {
	case "Deployment":
		if apiVersion == "apps/v1beta1" {
			setDefault(spec, "revisionHistoryLimit", 2)
			return
		}
		setDefault(spec, "revisionHistoryLimit", math.MaxInt32)
		setDefault(spec, "progressDeadlineSeconds", math.MaxInt32)
		strategy := ensureMap(spec, "strategy")
		if t := strategy["type"]; t == nil || t == "RollingUpdate" {
			rolling := ensureMap(strategy, "rollingUpdate")
			setDefault(rolling, "maxUnavailable", 1)
			setDefault(rolling, "maxSurge", 1)
		}
	case "DaemonSet", "StatefulSet":
		setDefault(ensureMap(spec, "updateStrategy"), "type", "OnDelete")
	}
}

// ensureMap returns the map stored under key, creating it if necessary.
func ensureMap(m map[string]any, key string) map[string]any {
	inner, ok := m[key].(map[string]any)
	if !ok {
		inner = map[string]any{}
		if m[key] == nil {
			m[key] = inner
		}
	}
	return inner
}
