package dump

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/api"
)

// notes collects what is not modelled, and what that means for the answer.
type notes struct{ all []note }

// note is something that holds of one or several things. what has a %s in the place of their names.
type note struct {
	what  string
	names []string
	named map[string]bool
}

// add notes that something holds of a thing, too.
func (n *notes) add(what, name string) {
	i := slices.IndexFunc(n.all, func(one note) bool { return one.what == what })
	if i < 0 {
		i, n.all = len(n.all), append(n.all, note{what: what, named: map[string]bool{}})
	}
	if one := &n.all[i]; !one.named[name] {
		one.names, one.named[name] = append(one.names, name), true
	}
}

// unknown notes an object of a kind that no API server here knows.
func (n *notes) unknown(apiVersion, kind string) {
	n.add("custom resources (%s): no operator runs in the copy, so what one would do in a failure is missing",
		kind+"."+strings.Split(apiVersion, "/")[0])
}

// maxNamed is how many things a note names. chosen: they fit on two lines.
const maxNamed = 4

// list returns the notes as sentences.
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

// aboutKind notes an object that may change what becomes of pods in the real cluster, and does nothing in the copy.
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
