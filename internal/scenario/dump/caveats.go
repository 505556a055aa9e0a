package dump

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	kjson "sigs.k8s.io/json"

	"ksim/sim/api"
	"ksim/sim/api/fields"
	"ksim/sim/api/provisioner"
)

// caveatSet collects messages about how the simulated copy may differ from the real cluster.
type caveatSet struct {
	unmodeled caveatList // features in the dump that the simulation does not reproduce
	assumed   caveatList // assumptions made where the dump lacks information
}

// add records that something about the named object is not modeled. what is the message, with a %s for the names of the objects.
func (s *caveatSet) add(what, name string) { s.unmodeled.add(what, name) }

// assume records that an assumption applies to the named object.
func (s *caveatSet) assume(what, name string) { s.assumed.add(what, name) }

// list returns what is not modeled, as sentences.
func (s *caveatSet) list() []string { return s.unmodeled.sentences() }

// assumptions returns what has been assumed, as sentences.
func (s *caveatSet) assumptions() []string { return s.assumed.sentences() }

// caveatList holds messages in the order of their first use.
type caveatList struct{ all []caveat }

// caveat is a message that applies to one or more objects. Its format has a %s where their names are inserted.
type caveat struct {
	format string
	names  []string
	seen   map[string]bool
}

// add records that a message applies to the named object, merging it with earlier uses of the same message.
func (l *caveatList) add(what, name string) {
	i := slices.IndexFunc(l.all, func(one caveat) bool { return one.format == what })
	if i < 0 {
		i, l.all = len(l.all), append(l.all, caveat{format: what, seen: map[string]bool{}})
	}
	if one := &l.all[i]; !one.seen[name] {
		one.names, one.seen[name] = append(one.names, name), true
	}
}

// withoutNamespace returns a copy of the list that does not mention the objects of a namespace.
func (l *caveatList) withoutNamespace(namespace string) *caveatList {
	rest := &caveatList{}
	for _, one := range l.all {
		for _, name := range one.names {
			if !strings.HasPrefix(name, namespace+"/") {
				rest.add(one.format, name)
			}
		}
	}
	return rest
}

// addUnknownKind records a caveat for an object whose kind is not built into Kubernetes.
func (s *caveatSet) addUnknownKind(apiVersion, kind string) {
	s.add("custom resources (%s): no operator runs in the copy, so their reaction to a failure is not simulated",
		kind+"."+strings.Split(apiVersion, "/")[0])
}

// listIndexPattern matches an index in the path of a field, as in spec.containers[0].image.
var listIndexPattern = regexp.MustCompile(`\[\d+\]`)

// addUnknownFields records a caveat for each field that strict decoding dropped from an object. Such a field is either newer than ksim or
// misspelled. Status fields are ignored, because the simulated controllers write their own status.
func (s *caveatSet) addUnknownFields(obj api.Object, strictErrors []error) {
	for _, err := range strictErrors {
		var unknown kjson.FieldError
		if !errors.As(err, &unknown) || strings.HasPrefix(unknown.FieldPath(), "status.") {
			continue
		}
		path := strconv.Quote(listIndexPattern.ReplaceAllString(unknown.FieldPath(), "[]"))
		s.add(api.ResourceOf(obj).GVK.Kind+" (%s): the unknown field "+strings.ReplaceAll(path, "%", "%%")+" has no effect",
			api.KeyOf(obj).String())
	}
}

// addUnmodeledFields records a caveat for each workload field that ksim does not model. It skips objects owned by a Deployment or
// CronJob, because the owner's template has the same fields.
func (s *caveatSet) addUnmodeledFields(obj api.Object, release *api.Release) {
	resource := api.ResourceOf(obj)
	checked := []*api.Resource{api.Deployments, api.ReplicaSets, api.ReplicationControllers, api.StatefulSets, api.DaemonSets,
		api.Jobs, api.CronJobs}
	if !slices.Contains(checked, resource) || slices.Contains([]string{"Deployment", "CronJob"}, managerOf(obj).Kind) {
		return
	}
	for _, f := range fields.FindIneffective(obj, release.Minor) {
		if f.Kind == fields.KindUnmodeled && !f.ConcernsOnlyProcesses() {
			s.add(f.Notice(resource.GVK.Kind)+" (%s)", api.KeyOf(obj).String())
		}
	}
}

// maxNamesPerCaveat limits how many objects a caveat lists by name. A heuristic: that many fit on two lines.
const maxNamesPerCaveat = 4

// joinNames joins up to maxNamesPerCaveat names, and summarizes the rest as "and N more".
func joinNames(names []string) string {
	if len(names) <= maxNamesPerCaveat {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamesPerCaveat], ", "), len(names)-maxNamesPerCaveat)
}

// sentences returns the caveats as formatted sentences.
func (l *caveatList) sentences() []string {
	list := []string{}
	for _, one := range l.all {
		if strings.Contains(one.format, "%s") {
			list = append(list, fmt.Sprintf(one.format, joinNames(one.names)))
		} else {
			list = append(list, one.format)
		}
	}
	return list
}

// addUnmodeledKind records a caveat if the object's kind affects pods in the real cluster but behaves differently in the simulation.
func (s *caveatSet) addUnmodeledKind(resource *api.Resource, obj api.Object) {
	why := ""
	switch resource {
	case api.HorizontalPodAutoscalers:
		why = "workloads are not scaled by their load"
	case api.NetworkPolicies:
		why = "machines and pods have different addresses in the copy, and API servers reach every pod"
	case api.CSIDrivers:
		if obj.GetName() != provisioner.SyntheticDiskDriver {
			return
		}
		why = "it has no effect, because the volumes of ksim's own driver are always attached"
	case api.ResourceClaims:
		why = "devices are not allocated: a replacement may find none in the real cluster"
	case api.ValidatingAdmissionPolicies, api.MutatingAdmissionPolicies, api.PodSecurityPolicies:
		if !mayApplyToWorkloads(obj) {
			return
		}
		why = "it is not applied, so a new pod that the real cluster would refuse is admitted"
	default:
		return
	}
	s.add(resource.GVK.Kind+" (%s): "+why, api.KeyOf(obj).String())
}

// mayApplyToWorkloads reports whether an admission policy may match pods, their controllers or PDBs. It is false only for a
// ValidatingAdmissionPolicy whose rules are all for other API groups.
func mayApplyToWorkloads(obj api.Object) bool {
	policy, isValidating := obj.(*admissionv1.ValidatingAdmissionPolicy)
	if !isValidating || policy.Spec.MatchConstraints == nil {
		return true
	}
	for _, rule := range policy.Spec.MatchConstraints.ResourceRules {
		for _, group := range rule.APIGroups {
			if slices.Contains([]string{"*", "", "apps", "batch", "policy"}, group) {
				return true
			}
		}
	}
	return false
}
