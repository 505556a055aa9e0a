package apiserver

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/api/jsonpath"
)

// Models label and field selectors (pkg/registry/*/strategy.go and pkg/apis/*/v1/conversion.go, v1.36).

// selectorFilter holds the label and field requirements of a list or watch that its selectorScope does not cover.
type selectorFilter struct {
	labels labels.Selector // nil matches every object
	fields []fieldRequirement
}

type fieldRequirement struct {
	getField    func(api.Object) string
	wantedValue string
	negated     bool
}

// newFilter splits a request's selectors into a scope, for an exact namespace, name or node, and a filter for the rest.
// It returns a 400 error for an unsupported field.
func newFilter(r *api.Request) (f selectorFilter, scope selectorScope, err error) {
	scope = selectorScope{namespace: r.Namespace, name: r.Name}
	if r.LabelSelector != nil && !r.LabelSelector.Empty() {
		f.labels = r.LabelSelector
	}
	if r.FieldSelector == nil || r.FieldSelector.Empty() {
		return f, scope, nil
	}
	for _, req := range r.FieldSelector.Requirements() {
		if req.Operator != selection.NotEquals && narrowScopeByField(&scope, r.Resource, req) {
			continue
		}
		value := fieldGetter(r.Resource, req.Field)
		if value == nil {
			return f, scope, unknownFieldError(r.Resource, req.Field)
		}
		f.fields = append(f.fields, fieldRequirement{value, req.Value, req.Operator == selection.NotEquals})
	}
	if scope.node != "" && scope.name != "" { // watchers are not indexed by both name and node, so filter on the node instead
		f.fields = append(f.fields, fieldRequirement{getField: podFieldGetter("spec.nodeName"), wantedValue: scope.node})
		scope.node = ""
	}
	return f, scope, nil
}

// narrowScopeByField moves an equality requirement into the scope if the scope has a matching unset field. It reports whether
// the scope now covers the requirement.
func narrowScopeByField(scope *selectorScope, r *api.Resource, req fields.Requirement) bool {
	var place *string
	switch {
	case req.Field == "metadata.name":
		place = &scope.name
	case req.Field == "metadata.namespace" && r.Namespaced:
		place = &scope.namespace
	case req.Field == "spec.nodeName" && r == api.Pods && scope.name == "":
		place = &scope.node
	default:
		return false
	}
	if *place != "" || req.Value == "" {
		return *place == req.Value && req.Value != ""
	}
	*place = req.Value
	return true
}

func (f *selectorFilter) empty() bool { return f.labels == nil && len(f.fields) == 0 }

// matches reports whether an object version passes the filter.
func (f *selectorFilter) matches(c *watchCache, v *objectVersion) bool {
	return f.empty() || f.matchesObject(c.decodeObject(v))
}

func (f *selectorFilter) matchesObject(obj api.Object) bool {
	if f.labels != nil && !f.labels.Matches(labels.Set(obj.GetLabels())) {
		return false
	}
	for i := range f.fields {
		if req := &f.fields[i]; (req.getField(obj) == req.wantedValue) == req.negated {
			return false
		}
	}
	return true
}

// checkSelectorsOfRelease returns a 400 error for a field selector that only later releases support.
func (q *request) checkSelectorsOfRelease() error {
	if q.Resource != api.Services || q.FieldSelector == nil || q.server.release.ServiceFieldSelectors {
		return nil
	}
	for _, req := range q.FieldSelector.Requirements() {
		if req.Field != "metadata.name" && req.Field != "metadata.namespace" {
			return metadataFieldsOnlyError(req.Field)
		}
	}
	return nil
}

func unknownFieldError(r *api.Resource, field string) error {
	if r.Definition != nil || slices.Contains([]*api.Resource{api.Pods, api.Nodes, api.Events, api.Namespaces, api.Secrets,
		api.Services, api.ReplicationControllers, api.CertificateSigningRequests}, r) {
		return apierrors.NewBadRequest("field label not supported: " + field)
	}
	return metadataFieldsOnlyError(field)
}

func metadataFieldsOnlyError(field string) error {
	return apierrors.NewBadRequest(fmt.Sprintf("%q is not a known field selector: only %q, %q", field, "metadata.name",
		"metadata.namespace"))
}

// fieldGetter returns a function that reads a selectable field, or nil if the field does not support selectors.
func fieldGetter(r *api.Resource, field string) func(api.Object) string {
	switch field {
	case "metadata.name":
		return func(o api.Object) string { return o.GetName() }
	case "metadata.namespace":
		return func(o api.Object) string { return o.GetNamespace() }
	}
	switch r {
	case api.Pods:
		return podFieldGetter(field)
	case api.Events:
		return eventFieldGetter(field)
	case api.Nodes:
		if field == "spec.unschedulable" {
			return func(o api.Object) string { return strconv.FormatBool(o.(*corev1.Node).Spec.Unschedulable) }
		}
	case api.Namespaces:
		if field == "status.phase" {
			return func(o api.Object) string { return string(o.(*corev1.Namespace).Status.Phase) }
		}
	case api.Secrets:
		if field == "type" {
			return func(o api.Object) string { return string(o.(*corev1.Secret).Type) }
		}
	case api.Services:
		switch field {
		case "spec.clusterIP":
			return func(o api.Object) string { return o.(*corev1.Service).Spec.ClusterIP }
		case "spec.type":
			return func(o api.Object) string { return string(o.(*corev1.Service).Spec.Type) }
		}
	case api.Jobs:
		if field == "status.successful" {
			return func(o api.Object) string { return strconv.Itoa(int(o.(*batchv1.Job).Status.Succeeded)) }
		}
	case api.ReplicationControllers:
		if field == "status.replicas" {
			return func(o api.Object) string { return fmt.Sprint(o.(*corev1.ReplicationController).Status.Replicas) }
		}
	case api.CertificateSigningRequests:
		if field == "spec.signerName" {
			return func(o api.Object) string { return o.(*certificatesv1.CertificateSigningRequest).Spec.SignerName }
		}
	}
	return customFieldGetter(r.Version, field)
}

// customFieldGetter returns a function that reads one of a custom resource's selectableFields, or nil.
func customFieldGetter(v *crd.Version, field string) func(api.Object) string {
	if v == nil || !slices.Contains(v.SelectableFields, crd.SelectableField{JSONPath: "." + field}) {
		return nil
	}
	path, err := jsonpath.ParseField("." + field)
	if err != nil {
		return nil
	}
	return func(o api.Object) string {
		if value := path.First(o.(*unstructured.Unstructured).Object); value != nil {
			return fmt.Sprint(value)
		}
		return ""
	}
}

func podFieldGetter(field string) func(api.Object) string {
	get := func(read func(*corev1.Pod) string) func(api.Object) string {
		return func(o api.Object) string { return read(o.(*corev1.Pod)) }
	}
	switch field {
	case "spec.nodeName":
		return get(func(p *corev1.Pod) string { return p.Spec.NodeName })
	case "spec.restartPolicy":
		return get(func(p *corev1.Pod) string { return string(p.Spec.RestartPolicy) })
	case "spec.schedulerName":
		return get(func(p *corev1.Pod) string { return p.Spec.SchedulerName })
	case "spec.serviceAccountName":
		return get(func(p *corev1.Pod) string { return p.Spec.ServiceAccountName })
	case "spec.hostNetwork":
		return get(func(p *corev1.Pod) string { return strconv.FormatBool(p.Spec.HostNetwork) })
	case "status.phase":
		return get(func(p *corev1.Pod) string { return string(p.Status.Phase) })
	case "status.podIP":
		return get(func(p *corev1.Pod) string { return p.Status.PodIP })
	case "status.podIPs": // accepted as a selector, but always empty
		return func(api.Object) string { return "" }
	case "status.nominatedNodeName":
		return get(func(p *corev1.Pod) string { return p.Status.NominatedNodeName })
	}
	return nil
}

func eventFieldGetter(field string) func(api.Object) string {
	get := func(read func(*corev1.Event) string) func(api.Object) string {
		return func(o api.Object) string { return read(o.(*corev1.Event)) }
	}
	switch field {
	case "involvedObject.kind":
		return get(func(e *corev1.Event) string { return e.InvolvedObject.Kind })
	case "involvedObject.namespace":
		return get(func(e *corev1.Event) string { return e.InvolvedObject.Namespace })
	case "involvedObject.name":
		return get(func(e *corev1.Event) string { return e.InvolvedObject.Name })
	case "involvedObject.uid":
		return get(func(e *corev1.Event) string { return string(e.InvolvedObject.UID) })
	case "involvedObject.apiVersion":
		return get(func(e *corev1.Event) string { return e.InvolvedObject.APIVersion })
	case "involvedObject.resourceVersion":
		return get(func(e *corev1.Event) string { return e.InvolvedObject.ResourceVersion })
	case "involvedObject.fieldPath":
		return get(func(e *corev1.Event) string { return e.InvolvedObject.FieldPath })
	case "reason":
		return get(func(e *corev1.Event) string { return e.Reason })
	case "reportingComponent", "reportingController":
		return get(func(e *corev1.Event) string { return e.ReportingController })
	case "source":
		return get(func(e *corev1.Event) string {
			if e.Source.Component != "" {
				return e.Source.Component
			}
			return e.ReportingController
		})
	case "type":
		return get(func(e *corev1.Event) string { return e.Type })
	}
	return nil
}

// splitKey returns the namespace and name encoded in a resource's etcd key.
func splitKey(r *api.Resource, key string) (namespace, name string) {
	rest := key[len(r.EtcdPrefix):]
	if !r.Namespaced {
		return "", rest
	}
	namespace, name, _ = strings.Cut(rest, "/")
	return namespace, name
}

// prefixEnd returns the etcd range end for all keys with the given prefix (clientv3.GetPrefixRangeEnd).
func prefixEnd(prefix string) []byte {
	end := []byte(prefix)
	end[len(end)-1]++ // prefixes end in a slash, so this cannot overflow
	return end
}
