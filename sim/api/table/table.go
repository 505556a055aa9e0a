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
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// Models the tables that API servers print for kubectl get (pkg/printers/internalversion/printers.go, v1.36): columns
// and cells of pods, nodes, workloads, services, leases, events.

// table makes the rows of a resource.
type table struct {
	columns []string
	wide    []bool // columns that only -o wide shows
	cells   func(obj api.Object, now time.Time) []string
}

// columns makes a table: names with underscores for spaces; those between bars are wide.
func columns(names string, cells func(api.Object, time.Time) []string) table {
	t := table{cells: cells}
	for i, part := range strings.Split(names, "|") {
		for _, name := range strings.Fields(part) {
			t.columns = append(t.columns, strings.ReplaceAll(name, "_", " "))
			t.wide = append(t.wide, i%2 == 1)
		}
	}
	return t
}

// Make returns the table that an API server of a minor release makes of objects of one resource.
func Make(res *api.Resource, objects []api.Object, now time.Time, minor int) *metav1.Table {
	t := tableOf(res, minor)
	made := &metav1.Table{}
	for i, name := range t.columns {
		column := metav1.TableColumnDefinition{Name: name, Type: "string"}
		if name == "NAME" {
			column.Format = "name"
		}
		if t.wide[i] {
			column.Priority = 1
		}
		made.ColumnDefinitions = append(made.ColumnDefinitions, column)
	}
	for _, obj := range objects {
		row := metav1.TableRow{Object: runtime.RawExtension{Object: obj}}
		for i, cell := range t.cells(obj, now) {
			if created := obj.GetCreationTimestamp(); t.columns[i] == "AGE" && minor < 12 && !created.IsZero() {
				cell = duration.ShortHumanDuration(now.Sub(created.Time)) // one unit alone (translateTimestamp)
			}
			row.Cells = append(row.Cells, cell)
		}
		made.Rows = append(made.Rows, row)
	}
	return made
}

const workload = "|CONTAINERS IMAGES SELECTOR"

func tableOf(res *api.Resource, minor int) table {
	if old, has := oldTable(res, minor); has {
		return old
	}
	switch res {
	case api.Pods:
		return columns("NAME READY STATUS RESTARTS AGE|IP NODE NOMINATED_NODE READINESS_GATES",
			func(obj api.Object, now time.Time) []string {
				return podCells(obj.(*corev1.Pod), now, minor)
			}).without(minor < 13, "READINESS GATES")
	case api.Nodes:
		return columns("NAME STATUS ROLES AGE VERSION|INTERNAL-IP EXTERNAL-IP OS-IMAGE KERNEL-VERSION CONTAINER-RUNTIME",
			func(obj api.Object, now time.Time) []string { return nodeCells(obj, now, minor) })
	case api.Deployments:
		return columns("NAME READY UP-TO-DATE AVAILABLE AGE"+workload, deploymentCells)
	case api.ReplicaSets:
		return columns("NAME DESIRED CURRENT READY AGE"+workload, replicaSetCells)
	case api.DaemonSets:
		return columns("NAME DESIRED CURRENT READY UP-TO-DATE AVAILABLE NODE_SELECTOR AGE"+workload, daemonSetCells)
	case api.StatefulSets:
		return columns("NAME READY AGE|CONTAINERS IMAGES", statefulSetCells)
	case api.Leases:
		return columns("NAME HOLDER AGE", leaseCells)
	case api.Namespaces:
		return columns("NAME STATUS AGE", func(obj api.Object, now time.Time) []string {
			return []string{obj.GetName(), string(obj.(*corev1.Namespace).Status.Phase), age(obj, now)}
		})
	case api.ConfigMaps:
		return columns("NAME DATA AGE", func(obj api.Object, now time.Time) []string {
			cm := obj.(*corev1.ConfigMap)
			return []string{obj.GetName(), strconv.Itoa(len(cm.Data) + len(cm.BinaryData)), age(obj, now)}
		})
	case api.Services:
		return columns("NAME TYPE CLUSTER-IP EXTERNAL-IP PORT(S) AGE|SELECTOR", serviceCells)
	case api.Events:
		return columns("LAST_SEEN TYPE REASON OBJECT|SUBOBJECT SOURCE|MESSAGE|FIRST_SEEN COUNT NAME", eventCells)
	}
	return furtherTable(res, minor)
}

func age(obj api.Object, now time.Time) string { return since(obj.GetCreationTimestamp(), now) }

func since(t metav1.Time, now time.Time) string {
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

func nodeCells(obj api.Object, now time.Time, minor int) []string {
	node := obj.(*corev1.Node)
	status := "Unknown"
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady {
			status = map[bool]string{true: "Ready", false: "NotReady"}[c.Status == corev1.ConditionTrue]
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
	info := &node.Status.NodeInfo
	addresses := map[corev1.NodeAddressType]string{}
	for _, a := range node.Status.Addresses {
		addresses[a.Type] = a.Address
	}
	kernel := info.KernelVersion
	if kernel == "" {
		kernel = "<unknown>"
	}
	if info.Architecture != "" && minor >= 36 {
		kernel += " (" + info.Architecture + ")"
	}
	return []string{node.Name, status, orNoneCell(strings.Join(roles, ",")), age(node, now), info.KubeletVersion,
		orNoneCell(addresses[corev1.NodeInternalIP]), orNoneCell(addresses[corev1.NodeExternalIP]), unknownCell(info.OSImage),
		kernel, unknownCell(info.ContainerRuntimeVersion)}
}

func unknownCell(text string) string {
	if text == "" {
		return "<unknown>"
	}
	return text
}

// templateCells are CONTAINERS and IMAGES of a pod template.
func templateCells(spec *corev1.PodSpec) (names, images string) {
	var n, i []string
	for _, c := range spec.Containers {
		n, i = append(n, c.Name), append(i, c.Image)
	}
	return strings.Join(n, ","), strings.Join(i, ",")
}

func deploymentCells(obj api.Object, now time.Time) []string {
	d := obj.(*appsv1.Deployment)
	names, images := templateCells(&d.Spec.Template.Spec)
	return []string{
		d.Name,
		fmt.Sprintf("%d/%d", d.Status.ReadyReplicas, ptr.Deref(d.Spec.Replicas, 0)),
		count(d.Status.UpdatedReplicas),
		count(d.Status.AvailableReplicas),
		age(d, now),
		names,
		images,
		metav1.FormatLabelSelector(d.Spec.Selector),
	}
}

func replicaSetCells(obj api.Object, now time.Time) []string {
	s := obj.(*appsv1.ReplicaSet)
	names, images := templateCells(&s.Spec.Template.Spec)
	return []string{
		s.Name,
		count(ptr.Deref(s.Spec.Replicas, 0)),
		count(s.Status.Replicas),
		count(s.Status.ReadyReplicas),
		age(s, now),
		names,
		images,
		metav1.FormatLabelSelector(s.Spec.Selector),
	}
}

func daemonSetCells(obj api.Object, now time.Time) []string {
	d := obj.(*appsv1.DaemonSet)
	names, images := templateCells(&d.Spec.Template.Spec)
	return []string{d.Name, count(d.Status.DesiredNumberScheduled), count(d.Status.CurrentNumberScheduled),
		count(d.Status.NumberReady), count(d.Status.UpdatedNumberScheduled), count(d.Status.NumberAvailable),
		labels.FormatLabels(
			d.Spec.Template.Spec.NodeSelector,
		), age(d, now), names, images, metav1.FormatLabelSelector(d.Spec.Selector)}
}

func statefulSetCells(obj api.Object, now time.Time) []string {
	s := obj.(*appsv1.StatefulSet)
	names, images := templateCells(&s.Spec.Template.Spec)
	return []string{
		s.Name,
		fmt.Sprintf("%d/%d", s.Status.ReadyReplicas, ptr.Deref(s.Spec.Replicas, 0)),
		age(s, now),
		names,
		images,
	}
}

func count(n int32) string { return strconv.Itoa(int(n)) }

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
		externalCell(s),
		orNoneCell(strings.Join(ports, ",")),
		age(s, now),
		labels.FormatLabels(s.Spec.Selector),
	}
}

// externalCell is where a Service is reached from outside.
func externalCell(s *corev1.Service) string {
	list := slices.Clone(s.Spec.ExternalIPs)
	switch s.Spec.Type {
	case corev1.ServiceTypeExternalName:
		return s.Spec.ExternalName
	case corev1.ServiceTypeLoadBalancer:
		var balancers []string
		for _, i := range s.Status.LoadBalancer.Ingress {
			balancers = append(balancers, i.IP+i.Hostname)
		}
		if list = append(balancers, list...); len(list) == 0 {
			return "<pending>"
		}
	}
	return orNoneCell(strings.Join(list, ","))
}

func eventCells(obj api.Object, now time.Time) []string {
	e := obj.(*corev1.Event)
	first, last, times := since(e.FirstTimestamp, now), since(e.LastTimestamp, now), max(e.Count, 1)
	if e.FirstTimestamp.IsZero() {
		first = since(metav1.Time(e.EventTime), now)
	}
	switch {
	case e.Series != nil:
		last, times = since(metav1.Time(e.Series.LastObservedTime), now), e.Series.Count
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
		first, count(times), e.Name}
}
