package table

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	networkingv1 "k8s.io/api/networking/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim/api"
)

// adminResourceTable returns the tables of administrative resources: storage drivers, policies, flow control and devices.
func adminResourceTable(res *api.Resource, release *api.Release) table {
	switch res {
	case api.PodTemplates:
		return newTable("Name Containers Images Pod_Labels", podTemplateCells)
	case api.VolumeAttachments:
		if release.Printers.VolumeAttachmentDetails {
			return newTable("Name Attacher PV Node Attached:bool Age", attachmentCells)
		}
	case api.VolumeAttributesClasses:
		return newTable("Name DriverName Age", func(obj api.Object, now time.Time) []string {
			return []string{obj.GetName(), obj.(*storagev1.VolumeAttributesClass).DriverName, age(obj, now)}
		})
	case api.CSINodes:
		return newTable("Name Drivers:int Age", func(obj api.Object, now time.Time) []string {
			return []string{obj.GetName(), strconv.Itoa(len(obj.(*storagev1.CSINode).Spec.Drivers)), age(obj, now)}
		}).withoutColumnsIf(!release.Printers.CSINodeDrivers, "Drivers")
	case api.CSIDrivers:
		return newTable("Name AttachRequired:bool PodInfoOnMount:bool StorageCapacity:bool TokenRequests "+
			"RequiresRepublish:bool Modes Age",
			csiDriverCells).withoutColumnsIf(!release.Printers.CSIDriverCapacity, "StorageCapacity").
			withoutColumnsIf(!release.Printers.CSIDriverTokens, "TokenRequests", "RequiresRepublish").
			withoutColumnsIf(!release.Printers.CSIDriverModes, "AttachRequired", "PodInfoOnMount", "Modes")
	}
	return policyTable(res)
}

func policyTable(res *api.Resource) table {
	switch res {
	case api.ServiceCIDRs:
		return newTable("Name CIDRs Age", func(obj api.Object, now time.Time) []string {
			return []string{obj.GetName(), strings.Join(obj.(*networkingv1.ServiceCIDR).Spec.CIDRs, ","), age(obj, now)}
		})
	case api.APIServices:
		return newTable("Name Service Available Age", apiServiceCells)
	case api.FlowSchemas:
		return newTable("Name PriorityLevel MatchingPrecedence# DistinguisherMethod Age MissingPL", flowSchemaCells)
	case api.PriorityLevelConfigurations:
		return newTable("Name Type NominalConcurrencyShares# Queues# HandSize# QueueLengthLimit# Age", priorityLevelCells)
	case api.ValidatingAdmissionPolicies:
		return newTable("Name Validations:int ParamKind Age", func(obj api.Object, now time.Time) []string {
			p := obj.(*admissionv1.ValidatingAdmissionPolicy)
			kind := "<unset>"
			if k := p.Spec.ParamKind; k != nil {
				kind = k.APIVersion + "/" + k.Kind
			}
			return []string{p.Name, strconv.Itoa(len(p.Spec.Validations)), kind, age(obj, now)}
		})
	case api.ValidatingAdmissionPolicyBindings:
		return newTable("Name PolicyName ParamRef Age", func(obj api.Object, now time.Time) []string {
			b := obj.(*admissionv1.ValidatingAdmissionPolicyBinding)
			param := "<unset>"
			if r := b.Spec.ParamRef; r != nil && r.Name != "" {
				param = strings.TrimPrefix(r.Namespace+"/"+r.Name, "/")
			} else if r != nil {
				param = "*"
			}
			return []string{b.Name, b.Spec.PolicyName, param, age(obj, now)}
		})
	case api.ResourceClaims:
		return newTable("Name State Age", resourceClaimCells)
	case api.ResourceSlices:
		return newTable("Name Node Driver Pool Age", func(obj api.Object, now time.Time) []string {
			s := obj.(*resourcev1.ResourceSlice)
			node := ""
			if s.Spec.NodeName != nil {
				node = *s.Spec.NodeName
			}
			return []string{s.Name, node, s.Spec.Driver, s.Spec.Pool.Name, age(obj, now)}
		})
	}
	return newTable("Name Age", func(obj api.Object, now time.Time) []string {
		return []string{obj.GetName(), age(obj, now)}
	})
}

func apiServiceCells(obj api.Object, now time.Time) []string {
	content := obj.(*unstructured.Unstructured).Object
	service := "Local"
	available := "Unknown"
	if ref, found, _ := unstructured.NestedMap(content, "spec", "service"); found && ref != nil {
		service = fmt.Sprintf("%v/%v", ref["namespace"], ref["name"])
	}
	conditions, _, _ := unstructured.NestedSlice(content, "status", "conditions")
	for _, item := range conditions {
		if c, _ := item.(map[string]any); c["status"] == "True" {
			available = "True"
		} else {
			available = fmt.Sprintf("%v (%v)", c["status"], c["reason"])
		}
	}
	return []string{obj.GetName(), service, available, age(obj, now)}
}

func podTemplateCells(obj api.Object, _ time.Time) []string {
	t := obj.(*corev1.PodTemplate)
	var names, images, labels []string
	for i := range t.Template.Spec.Containers {
		names = append(names, t.Template.Spec.Containers[i].Name)
		images = append(images, t.Template.Spec.Containers[i].Image)
	}
	for _, key := range slices.Sorted(maps.Keys(t.Template.Labels)) {
		labels = append(labels, key+"="+t.Template.Labels[key])
	}
	return []string{t.Name, strings.Join(names, ","), strings.Join(images, ","), orNoneCell(strings.Join(labels, ","))}
}

func attachmentCells(obj api.Object, now time.Time) []string {
	a := obj.(*storagev1.VolumeAttachment)
	volume := ""
	if name := a.Spec.Source.PersistentVolumeName; name != nil {
		volume = *name
	}
	return []string{a.Name, a.Spec.Attacher, volume, a.Spec.NodeName, strconv.FormatBool(a.Status.Attached), age(obj, now)}
}

// formatOptionalBool formats a boolean, using the value of unset if it is nil.
func formatOptionalBool(value *bool, unset bool) string {
	if value == nil {
		return strconv.FormatBool(unset)
	}
	return strconv.FormatBool(*value)
}

func csiDriverCells(obj api.Object, now time.Time) []string {
	d := obj.(*storagev1.CSIDriver)
	var modes, audiences []string
	for _, mode := range d.Spec.VolumeLifecycleModes {
		modes = append(modes, string(mode))
	}
	for _, request := range d.Spec.TokenRequests {
		audiences = append(audiences, request.Audience)
	}
	tokens := "<unset>"
	if d.Spec.TokenRequests != nil {
		tokens = strings.Join(audiences, ",")
	}
	return []string{d.Name, formatOptionalBool(d.Spec.AttachRequired, true), formatOptionalBool(d.Spec.PodInfoOnMount, false),
		formatOptionalBool(d.Spec.StorageCapacity, false), tokens, formatOptionalBool(d.Spec.RequiresRepublish, false),
		orNoneCell(strings.Join(modes, ",")), age(obj, now)}
}

func flowSchemaCells(obj api.Object, now time.Time) []string {
	f := obj.(*flowcontrolv1.FlowSchema)
	method, missing := "<none>", "?"
	if d := f.Spec.DistinguisherMethod; d != nil {
		method = string(d.Type)
	}
	for _, c := range f.Status.Conditions {
		if c.Type == flowcontrolv1.FlowSchemaConditionDangling {
			missing = string(c.Status)
		}
	}
	return []string{f.Name, f.Spec.PriorityLevelConfiguration.Name, fmt.Sprint(f.Spec.MatchingPrecedence), method,
		age(obj, now), missing}
}

func priorityLevelCells(obj api.Object, now time.Time) []string {
	p := obj.(*flowcontrolv1.PriorityLevelConfiguration)
	shares := "<none>"
	queues := "<none>"
	hand := "<none>"
	length := "<none>"
	if limited := p.Spec.Limited; limited != nil {
		if limited.NominalConcurrencyShares != nil {
			shares = fmt.Sprint(*limited.NominalConcurrencyShares)
		}
		if q := limited.LimitResponse.Queuing; q != nil {
			queues = fmt.Sprint(q.Queues)
			hand = fmt.Sprint(q.HandSize)
			length = fmt.Sprint(q.QueueLengthLimit)
		}
	}
	return []string{p.Name, string(p.Spec.Type), shares, queues, hand, length, age(obj, now)}
}

func resourceClaimCells(obj api.Object, now time.Time) []string {
	c := obj.(*resourcev1.ResourceClaim)
	var states []string
	if c.DeletionTimestamp != nil {
		states = append(states, "deleted")
	}
	switch {
	case c.Status.Allocation == nil && c.DeletionTimestamp == nil:
		states = append(states, "pending")
	case c.Status.Allocation != nil:
		states = append(states, "allocated")
		if len(c.Status.ReservedFor) > 0 {
			states = append(states, "reserved")
		}
	}
	return []string{c.Name, strings.Join(states, ","), age(obj, now)}
}
