package dump

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/api"
)

// caveatSet collects messages about what the simulated copy does not model and how that affects the results.
type notes struct{ all []note }

// caveat is a message that applies to one or more objects. Its format has a %s where their names are inserted.
type note struct {
	what  string
	names []string
	named map[string]bool
}

// add records that a message applies to the named object, merging it with earlier uses of the same message.
func (n *notes) add(what, name string) {
	i := slices.IndexFunc(n.all, func(one note) bool { return one.what == what })
	if i < 0 {
		i, n.all = len(n.all), append(n.all, note{what: what, named: map[string]bool{}})
	}
	if one := &n.all[i]; !one.named[name] {
		one.names, one.named[name] = append(one.names, name), true
	}
}

// addUnknownKind records a caveat for an object whose kind is not built into Kubernetes.
func (n *notes) unknown(apiVersion, kind string) {
	n.add("custom resources (%s): no operator runs in the copy, so what one would do in a failure is missing",
		kind+"."+strings.Split(apiVersion, "/")[0])
}

// maxNamesPerCaveat limits how many objects a caveat lists by name. A heuristic: that many fit on two lines.
const maxNamed = 4

// list returns the caveats as formatted sentences.
func (n *notes) list() []string {
	list := []string{}
	for _, one := range n.all {
		names := strings.Join(one.names[:min(maxNamed, len(one.names))], ", ")
		if more := len(one.names) - maxNamed; more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		if strings.Contains(one.what, "%s") {
			list = append(list, fmt.Sprintf(one.what, names))
		} else {
			list = append(list, one.what)
		}
	}
	return list
}

// addUnmodeledKind records a caveat if the object's kind affects pods in the real cluster but behaves differently in
// the copy.
func (n *notes) aboutKind(resource *api.Resource, obj api.Object) {
	why := ""
	switch resource {
	case api.HorizontalPodAutoscalers:
		why = "workloads keep their numbers of replicas"
	case api.NetworkPolicies:
		why = "machines and pods have other addresses in the copy, and API servers reach every pod"
	case api.ResourceClaims:
		why = "devices are not allocated: a replacement may find none in the real cluster"
	default:
		return
	}
	n.add(resource.GVK.Kind+" (%s): "+why, api.KeyOf(obj).String())
}
