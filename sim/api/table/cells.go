package table

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/api/jsonpath"
)

func accessModesCell(modes []corev1.PersistentVolumeAccessMode) string {
	short := map[corev1.PersistentVolumeAccessMode]string{corev1.ReadWriteOnce: "RWO", corev1.ReadOnlyMany: "ROX",
		corev1.ReadWriteMany: "RWX", corev1.ReadWriteOncePod: "RWOP"}
	var list []string
	for _, mode := range [...]corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce, corev1.ReadOnlyMany,
		corev1.ReadWriteMany, corev1.ReadWriteOncePod} {
		if slices.Contains(modes, mode) {
			list = append(list, short[mode])
		}
	}
	return strings.Join(list, ",")
}

func optionalStringCell[T ~string](p *T, absent string) string {
	if p == nil {
		return absent
	}
	return string(*p)
}

func phaseCell[T ~string](obj api.Object, phase T) string {
	if obj.GetDeletionTimestamp() != nil {
		return "Terminating"
	}
	return string(phase)
}

func claimCells(obj api.Object, now time.Time) []string {
	c := obj.(*corev1.PersistentVolumeClaim)
	capacity, modes := "", ""
	if c.Spec.VolumeName != "" {
		storage := c.Status.Capacity[corev1.ResourceStorage]
		capacity, modes = storage.String(), accessModesCell(c.Status.AccessModes)
	}
	return []string{c.Name, phaseCell(c, c.Status.Phase), c.Spec.VolumeName, capacity, modes,
		api.StorageClassOfClaim(c), optionalStringCell(c.Spec.VolumeAttributesClassName, "<unset>"), age(c, now),
		optionalStringCell(c.Spec.VolumeMode, "<unset>")}
}

func volumeCells(obj api.Object, now time.Time) []string {
	v := obj.(*corev1.PersistentVolume)
	claim := ""
	if r := v.Spec.ClaimRef; r != nil {
		claim = r.Namespace + "/" + r.Name
	}
	storage := v.Spec.Capacity[corev1.ResourceStorage]
	return []string{v.Name, storage.String(), accessModesCell(v.Spec.AccessModes),
		string(v.Spec.PersistentVolumeReclaimPolicy), phaseCell(v, v.Status.Phase), claim, api.StorageClassOfVolume(v),
		optionalStringCell(v.Spec.VolumeAttributesClassName, "<unset>"), v.Status.Reason, age(v, now),
		optionalStringCell(v.Spec.VolumeMode, "<unset>")}
}

func storageClassCells(obj api.Object, now time.Time) []string {
	c := obj.(*storagev1.StorageClass)
	name := c.Name
	if api.IsDefaultClass(c) {
		name += " (default)"
	}
	expands := c.AllowVolumeExpansion != nil && *c.AllowVolumeExpansion
	return []string{name, c.Provisioner, optionalStringCell(c.ReclaimPolicy, string(corev1.PersistentVolumeReclaimDelete)),
		optionalStringCell(c.VolumeBindingMode, string(storagev1.VolumeBindingImmediate)), strconv.FormatBool(expands),
		age(c, now)}
}

func autoscalerCells(obj api.Object, now time.Time, release *api.Release) []string {
	h := obj.(*autoscalingv2.HorizontalPodAutoscaler)
	var targets []string
	for i, m := range h.Spec.Metrics {
		name, average := "", ""
		if m.Resource != nil && release.Printers.HPAResourceNames {
			name = string(m.Resource.Name) + ": "
		} else if m.ContainerResource != nil && release.Printers.HPAResourceNames {
			name = string(m.ContainerResource.Name) + ": "
		}
		if m.Object != nil && m.Object.Target.AverageValue != nil ||
			m.External != nil && m.External.Target.AverageValue != nil {
			average = " (avg)"
		}
		now, _, target := FormatMetric(h, i)
		targets = append(targets, name+now+"/"+target+average)
	}
	text := strings.Join(targets[:min(2, len(targets))], ", ")
	if len(targets) > 2 {
		text = fmt.Sprintf("%s + %d more...", text, len(targets)-2)
	}
	least := "<unset>"
	if h.Spec.MinReplicas != nil {
		least = formatInt32(*h.Spec.MinReplicas)
	}
	return []string{h.Name, h.Spec.ScaleTargetRef.Kind + "/" + h.Spec.ScaleTargetRef.Name, orNoneCell(text), least,
		formatInt32(h.Spec.MaxReplicas), formatInt32(h.Status.CurrentReplicas), age(h, now)}
}

// FormatMetric formats the current value and the target of an HPA's i-th metric. If the value is a percentage, amount
// is the corresponding average quantity.
func FormatMetric(h *autoscalingv2.HorizontalPodAutoscaler, i int) (now, amount, target string) {
	var wanted autoscalingv2.MetricTarget
	switch m := &h.Spec.Metrics[i]; {
	case m.Resource != nil:
		wanted = m.Resource.Target
	case m.ContainerResource != nil:
		wanted = m.ContainerResource.Target
	case m.Pods != nil:
		wanted = m.Pods.Target
	case m.Object != nil:
		wanted = m.Object.Target
	case m.External != nil:
		wanted = m.External.Target
	}
	var is autoscalingv2.MetricValueStatus
	if all := h.Status.CurrentMetrics; i < len(all) && all[i].Resource != nil {
		is = all[i].Resource.Current
	} else if i < len(all) && all[i].ContainerResource != nil {
		is = all[i].ContainerResource.Current
	}
	now = "<unknown>"
	if is.AverageValue != nil {
		now = is.AverageValue.String()
	}
	switch {
	case wanted.AverageValue != nil:
		return now, "", wanted.AverageValue.String()
	case wanted.Value != nil:
		return now, "", wanted.Value.String()
	case wanted.AverageUtilization == nil:
		return now, "", "<auto>"
	case is.AverageUtilization == nil:
		return "<unknown>", "", fmt.Sprintf("%d%%", *wanted.AverageUtilization)
	}
	return fmt.Sprintf("%d%%", *is.AverageUtilization), now, fmt.Sprintf("%d%%", *wanted.AverageUtilization)
}

func roleBindingCells(obj api.Object, now time.Time) []string {
	var ref rbacv1.RoleRef
	var subjects []rbacv1.Subject
	switch b := obj.(type) {
	case *rbacv1.RoleBinding:
		ref, subjects = b.RoleRef, b.Subjects
	case *rbacv1.ClusterRoleBinding:
		ref, subjects = b.RoleRef, b.Subjects
	}
	var users, groups, accounts []string
	for _, s := range subjects {
		switch s.Kind {
		case rbacv1.UserKind:
			users = append(users, s.Name)
		case rbacv1.GroupKind:
			groups = append(groups, s.Name)
		case rbacv1.ServiceAccountKind:
			accounts = append(accounts, s.Namespace+"/"+s.Name)
		}
	}
	return []string{obj.GetName(), ref.Kind + "/" + ref.Name, age(obj, now), strings.Join(users, ", "),
		strings.Join(groups, ", "), strings.Join(accounts, ", ")}
}

func priorityClassCells(obj api.Object, now time.Time) []string {
	c := obj.(*schedulingv1.PriorityClass)
	return []string{c.Name, formatInt32(c.Value), strconv.FormatBool(c.GlobalDefault), age(c, now),
		optionalStringCell(c.PreemptionPolicy, "")}
}

func controllerRevisionCells(obj api.Object, now time.Time) []string {
	r := obj.(*appsv1.ControllerRevision)
	controller := "<none>"
	if owner := metav1.GetControllerOf(r); owner != nil {
		group, _, _ := strings.Cut(owner.APIVersion, "/")
		controller = strings.ToLower(owner.Kind) + "." + group + "/" + owner.Name
	}
	return []string{r.Name, controller, strconv.FormatInt(r.Revision, 10), age(r, now)}
}

func ipAddressCells(obj api.Object, now time.Time) []string {
	parent := "<none>"
	if r := obj.(*networkingv1.IPAddress).Spec.ParentRef; r != nil {
		parent = r.Resource
		if r.Group != "" {
			parent += "." + r.Group
		}
		if r.Namespace != "" {
			parent += "/" + r.Namespace
		}
		parent += "/" + r.Name
	}
	return []string{obj.GetName(), parent, age(obj, now)}
}

// customTable returns the table of a custom resource (apiextensions-apiserver
// pkg/registry/customresource/tableconvertor, v0.36). It has NAME followed by the CRD's printer columns, or by AGE if
// there are none.
func customTable(printerColumns []crd.Column, objects []api.Object, now time.Time) *metav1.Table {
	if len(printerColumns) == 0 {
		printerColumns = []crd.Column{{Name: "Age", Type: "date", JSONPath: ".metadata.creationTimestamp",
			Description: stringColumn("Age").Description}}
	}
	t := &metav1.Table{ColumnDefinitions: []metav1.TableColumnDefinition{stringColumn("Name")}, Rows: []metav1.TableRow{}}
	var paths []*jsonpath.Template
	for _, c := range printerColumns {
		path, err := jsonpath.ParseField(c.JSONPath)
		if err != nil {
			break // the real server logs the error, and keeps the columns before this one
		}
		paths = append(paths, path)
		t.ColumnDefinitions = append(t.ColumnDefinitions, metav1.TableColumnDefinition{Name: c.Name, Type: c.Type,
			Format: c.Format, Priority: c.Priority,
			Description: cmp.Or(c.Description, "Custom resource definition column (in JSONPath format): "+c.JSONPath)})
	}
	for _, obj := range objects {
		row := metav1.TableRow{Cells: []any{obj.GetName()}, Object: runtime.RawExtension{Object: obj}}
		for i, path := range paths {
			value := path.First(obj.(*unstructured.Unstructured).Object)
			row.Cells = append(row.Cells, customCell(printerColumns[i].Type, value, now))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// customCell converts value to a cell of the given column type, or returns nil if the types do not match.
func customCell(kind string, value any, now time.Time) any {
	text, isText := value.(string)
	_, isBoolean := value.(bool)
	_, isInteger := value.(int64)
	switch {
	case value == nil:
	case kind == "date" && isText:
		at, err := time.Parse(time.RFC3339, text)
		if err != nil {
			return "<invalid>"
		}
		return formatAgeSince(metav1.NewTime(at), now)
	case kind == "string" && !isText:
		encoded, _ := json.Marshal(value) // cannot fail: the value was parsed from JSON
		return string(encoded)
	case kind == "string", kind == "boolean" && isBoolean, kind == "integer" && isInteger,
		kind == "number" && (isInteger || reflect.ValueOf(value).CanFloat()):
		return value
	}
	return nil
}

// quotaCells returns the row of a ResourceQuota, with used and hard amounts in one cell for requests and counts and
// another for limits.
func quotaCells(obj api.Object, now time.Time) []string {
	status := &obj.(*corev1.ResourceQuota).Status
	var requests, limits []string
	for _, name := range slices.Sorted(maps.Keys(status.Hard)) {
		used, hard := status.Used[name], status.Hard[name]
		text := fmt.Sprintf("%s: %s/%s", name, &used, &hard)
		if strings.HasPrefix(string(name), "limits.") {
			limits = append(limits, text)
		} else {
			requests = append(requests, text)
		}
	}
	return []string{obj.GetName(), strings.Join(requests, ", "), strings.Join(limits, ", "), age(obj, now)}
}
