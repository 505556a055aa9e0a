package table

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// Models the tables that API servers return for kubectl get (pkg/printers/internalversion/printers.go, v1.36): the
// columns and cells of pods, nodes, workloads, Services, Leases and Events.

// table defines the columns of a resource and how to compute an object's cells.
type table struct {
	columns []column
	cells   func(obj api.Object, now time.Time) []string
}

type column struct {
	metav1.TableColumnDefinition
	isNumberOrBool bool // numeric and boolean cells are sent with their JSON type rather than as strings
}

// newTable builds a table from a space-separated list of column names. Underscores stand for spaces, and columns
// between "|" separators appear only in wide output. A name may end in a type (:int, :bool, :date), or in "#" for a
// string column whose cells are numbers or booleans, as some upstream columns are.
func newTable(names string, cells func(api.Object, time.Time) []string) table {
	t := table{cells: cells}
	for i, part := range strings.Split(names, "|") {
		for word := range strings.FieldsSeq(part) {
			word, typed := strings.CutSuffix(word, "#")
			name, kind, has := strings.Cut(word, ":")
			c := stringColumn(strings.ReplaceAll(name, "_", " "))
			if has {
				c.Type = map[string]string{"int": "integer", "bool": "boolean", "date": "date"}[kind]
			}
			c.Priority = int32(i % 2)
			t.columns = append(t.columns, column{c, typed || has})
		}
	}
	return t
}

// stringColumn returns the definition of a string column with the given name.
func stringColumn(name string) metav1.TableColumnDefinition {
	c := metav1.TableColumnDefinition{Name: name, Type: "string"}
	switch name {
	case "Name":
		c.Format, c.Description = "name", metav1.ObjectMeta{}.SwaggerDoc()["name"]
	case "Age", "Created At":
		c.Description = metav1.ObjectMeta{}.SwaggerDoc()["creationTimestamp"]
	}
	return c
}

// value converts a cell to the value that is sent to the client.
func (c *column) value(cell string) any {
	if !c.isNumberOrBool {
		return cell
	}
	if n, err := strconv.ParseInt(cell, 10, 64); err == nil {
		return n
	}
	if cell == "true" || cell == "false" {
		return cell == "true"
	}
	return cell
}

// Make returns the table that an API server of the given release builds for objects of one resource or of its
// scale subresource. Each row includes its full object.
func Make(res *api.Resource, objects []api.Object, now time.Time, release *api.Release) *metav1.Table {
	var t table
	switch {
	case len(objects) == 1 && isScale(objects[0]):
		t = newTable("Name Desired:int Available:int Age", scaleCells)
	case res.Version != nil:
		return customTable(res.Version.Columns, objects, now)
	default:
		t = tableOf(res, release)
	}
	result := &metav1.Table{Rows: make([]metav1.TableRow, 0, len(objects))}
	for _, c := range t.columns {
		result.ColumnDefinitions = append(result.ColumnDefinitions, c.TableColumnDefinition)
	}
	for _, obj := range objects {
		row := metav1.TableRow{Object: runtime.RawExtension{Object: obj}}
		for i, cell := range t.cells(obj, now) {
			if created := obj.GetCreationTimestamp(); t.columns[i].Name == "Age" && !release.Printers.PreciseAges && !created.IsZero() {
				cell = duration.ShortHumanDuration(now.Sub(created.Time))
			}
			row.Cells = append(row.Cells, t.columns[i].value(cell))
		}
		result.Rows = append(result.Rows, row)
	}
	return result
}

func isScale(obj api.Object) bool {
	_, is := obj.(*autoscalingv1.Scale)
	return is
}

func scaleCells(obj api.Object, now time.Time) []string {
	s := obj.(*autoscalingv1.Scale)
	return []string{s.Name, formatInt32(s.Spec.Replicas), formatInt32(s.Status.Replicas), age(s, now)}
}

const workloadWideColumns = "|Containers Images Selector"

func tableOf(res *api.Resource, release *api.Release) table {
	if old, has := legacyReleaseTable(res, release); has {
		return old
	}
	switch res {
	case api.Pods:
		return newTable("Name Ready Status Restarts Age|IP Node Nominated_Node Readiness_Gates",
			func(obj api.Object, now time.Time) []string {
				return podCells(obj.(*corev1.Pod), now, release)
			}).withoutColumnsIf(!release.Printers.PodReadinessGates, "Readiness Gates")
	case api.Nodes:
		return newTable("Name Status Roles Age Version|Internal-IP External-IP OS-Image Kernel-Version Container-Runtime",
			func(obj api.Object, now time.Time) []string { return nodeCells(obj, now, release) })
	case api.Deployments:
		return newTable("Name Ready Up-to-date# Available# Age"+workloadWideColumns, deploymentCells)
	case api.ReplicaSets:
		return newTable("Name Desired:int Current:int Ready:int Age"+workloadWideColumns, replicaSetCells)
	case api.DaemonSets:
		return newTable("Name Desired:int Current:int Ready:int Up-to-date:int Available:int Node_Selector Age"+workloadWideColumns,
			daemonSetCells)
	case api.StatefulSets:
		return newTable("Name Ready Age|Containers Images", statefulSetCells)
	case api.Leases:
		return newTable("Name Holder Age", leaseCells)
	case api.Namespaces:
		return newTable("Name Status Age", func(obj api.Object, now time.Time) []string {
			return []string{obj.GetName(), string(obj.(*corev1.Namespace).Status.Phase), age(obj, now)}
		})
	case api.ConfigMaps:
		return newTable("Name Data# Age", func(obj api.Object, now time.Time) []string {
			cm := obj.(*corev1.ConfigMap)
			return []string{obj.GetName(), strconv.Itoa(len(cm.Data) + len(cm.BinaryData)), age(obj, now)}
		})
	case api.Services:
		return newTable("Name Type Cluster-IP External-IP Port(s) Age|Selector", serviceCells)
	case api.Events:
		return newTable("Last_Seen Type Reason Object|Subobject Source|Message|First_Seen Count# Name", eventCells)
	}
	return lessCommonResourceTable(res, release)
}

func age(obj api.Object, now time.Time) string {
	return formatAgeSince(obj.GetCreationTimestamp(), now)
}

func formatAgeSince(t metav1.Time, now time.Time) string {
	if t.IsZero() {
		return "<unknown>"
	}
	return duration.HumanDuration(now.Sub(t.Time))
}

func orNoneCell(text string) string {
	if text == "" {
		return "<none>"
	}
	return text
}

func nodeCells(obj api.Object, now time.Time, release *api.Release) []string {
	node := obj.(*corev1.Node)
	status := "Unknown"
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady {
			if c.Status == corev1.ConditionTrue {
				status = "Ready"
			} else {
				status = "NotReady"
			}
		}
	}
	if node.Spec.Unschedulable {
		status += ",SchedulingDisabled"
	}
	var roles []string
	for _, key := range slices.Sorted(maps.Keys(node.Labels)) {
		if role, ok := strings.CutPrefix(key, "node-role.kubernetes.io/"); ok && role != "" {
			roles = append(roles, role)
		} else if key == "kubernetes.io/role" && node.Labels[key] != "" {
			roles = append(roles, node.Labels[key])
		}
	}
	roles = slices.Compact(slices.Sorted(slices.Values(roles)))
	info := &node.Status.NodeInfo
	addresses := map[corev1.NodeAddressType]string{}
	for _, a := range node.Status.Addresses {
		addresses[a.Type] = a.Address
	}
	kernel := info.KernelVersion
	if kernel == "" {
		kernel = "<unknown>"
	}
	if info.Architecture != "" && release.Printers.KernelArchitecture {
		kernel += " (" + info.Architecture + ")"
	}
	return []string{node.Name, status, orNoneCell(strings.Join(roles, ",")), age(node, now), info.KubeletVersion,
		orNoneCell(addresses[corev1.NodeInternalIP]), orNoneCell(addresses[corev1.NodeExternalIP]), orUnknownCell(info.OSImage),
		kernel, orUnknownCell(info.ContainerRuntimeVersion)}
}

func orUnknownCell(text string) string {
	if text == "" {
		return "<unknown>"
	}
	return text
}

// containerAndImageCells returns the CONTAINERS and IMAGES cells of a pod template.
func containerAndImageCells(spec *corev1.PodSpec) (names, images string) {
	var n, i []string
	for _, c := range spec.Containers {
		n, i = append(n, c.Name), append(i, c.Image)
	}
	return strings.Join(n, ","), strings.Join(i, ",")
}

func deploymentCells(obj api.Object, now time.Time) []string {
	d := obj.(*appsv1.Deployment)
	names, images := containerAndImageCells(&d.Spec.Template.Spec)
	return []string{
		d.Name,
		fmt.Sprintf("%d/%d", d.Status.ReadyReplicas, ptr.Deref(d.Spec.Replicas, 0)),
		formatInt32(d.Status.UpdatedReplicas),
		formatInt32(d.Status.AvailableReplicas),
		age(d, now),
		names,
		images,
		metav1.FormatLabelSelector(d.Spec.Selector),
	}
}

func replicaSetCells(obj api.Object, now time.Time) []string {
	s := obj.(*appsv1.ReplicaSet)
	names, images := containerAndImageCells(&s.Spec.Template.Spec)
	return []string{
		s.Name,
		formatInt32(ptr.Deref(s.Spec.Replicas, 0)),
		formatInt32(s.Status.Replicas),
		formatInt32(s.Status.ReadyReplicas),
		age(s, now),
		names,
		images,
		metav1.FormatLabelSelector(s.Spec.Selector),
	}
}

func daemonSetCells(obj api.Object, now time.Time) []string {
	d := obj.(*appsv1.DaemonSet)
	names, images := containerAndImageCells(&d.Spec.Template.Spec)
	return []string{d.Name, formatInt32(d.Status.DesiredNumberScheduled), formatInt32(d.Status.CurrentNumberScheduled),
		formatInt32(d.Status.NumberReady), formatInt32(d.Status.UpdatedNumberScheduled), formatInt32(d.Status.NumberAvailable),
		labels.FormatLabels(
			d.Spec.Template.Spec.NodeSelector,
		), age(d, now), names, images, metav1.FormatLabelSelector(d.Spec.Selector)}
}

func statefulSetCells(obj api.Object, now time.Time) []string {
	s := obj.(*appsv1.StatefulSet)
	names, images := containerAndImageCells(&s.Spec.Template.Spec)
	return []string{
		s.Name,
		fmt.Sprintf("%d/%d", s.Status.ReadyReplicas, ptr.Deref(s.Spec.Replicas, 0)),
		age(s, now),
		names,
		images,
	}
}

func formatInt32(n int32) string { return strconv.Itoa(int(n)) }

func leaseCells(obj api.Object, now time.Time) []string {
	holder := ""
	if h := obj.(*coordinationv1.Lease).Spec.HolderIdentity; h != nil {
		holder = *h
	}
	return []string{obj.GetName(), holder, age(obj, now)}
}

func serviceCells(obj api.Object, now time.Time) []string {
	s := obj.(*corev1.Service)
	var ports []string
	for _, p := range s.Spec.Ports {
		port := fmt.Sprintf("%d/%s", p.Port, p.Protocol)
		if p.NodePort > 0 {
			port = fmt.Sprintf("%d:%d/%s", p.Port, p.NodePort, p.Protocol)
		}
		ports = append(ports, port)
	}
	return []string{
		s.Name,
		string(s.Spec.Type),
		orNoneCell(s.Spec.ClusterIP),
		externalIPCell(s),
		orNoneCell(strings.Join(ports, ",")),
		age(s, now),
		labels.FormatLabels(s.Spec.Selector),
	}
}

// externalIPCell returns the EXTERNAL-IP cell of a Service.
func externalIPCell(s *corev1.Service) string {
	list := slices.Clone(s.Spec.ExternalIPs)
	switch s.Spec.Type {
	case corev1.ServiceTypeExternalName:
		return s.Spec.ExternalName
	case corev1.ServiceTypeLoadBalancer:
		var balancers []string
		for _, i := range s.Status.LoadBalancer.Ingress {
			balancers = append(balancers, i.IP+i.Hostname)
		}
		list = append(balancers, list...)
		if len(list) == 0 {
			return "<pending>"
		}
	}
	return orNoneCell(strings.Join(list, ","))
}

func eventCells(obj api.Object, now time.Time) []string {
	e := obj.(*corev1.Event)
	first := formatAgeSince(e.FirstTimestamp, now)
	last := formatAgeSince(e.LastTimestamp, now)
	times := max(e.Count, 1)
	if e.FirstTimestamp.IsZero() {
		first = formatAgeSince(metav1.Time(e.EventTime), now)
	}
	switch {
	case e.Series != nil:
		last, times = formatAgeSince(metav1.Time(e.Series.LastObservedTime), now), e.Series.Count
	case e.LastTimestamp.IsZero():
		last = first
	}
	object := strings.ToLower(e.InvolvedObject.Kind)
	if e.InvolvedObject.Name != "" {
		object += "/" + e.InvolvedObject.Name
	}
	source := cmp.Or(e.Source.Component, e.ReportingController)
	if host := cmp.Or(e.Source.Host, e.ReportingInstance); host != "" {
		source += ", " + host
	}
	return []string{last, e.Type, e.Reason, object, e.InvolvedObject.FieldPath, source, strings.TrimSpace(e.Message),
		first, formatInt32(times), e.Name}
}
