package kubectl

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
	"ksim/sim/api/metrics"
	"ksim/sim/shell/kubectl/output"
)

// Models kubectl top (pkg/cmd/top, pkg/metricsutil, v0.36): displaying data from the metrics API. Leaves out: swap.

func runTop(k *kubectl, args []string) error {
	if len(args) == 0 {
		return runParentCommand(k, args)
	}
	sortBy := k.stringFlag("sort-by")
	if sortBy != "" && sortBy != "cpu" && sortBy != "memory" {
		return usageErrorf("--sort-by accepts only cpu or memory")
	}
	top := k.topPods
	kind := "pod"
	selector := "selector"
	switch args[0] {
	case "node", "nodes", "no":
		top = k.topNodes
		kind = "node"
		selector = "--selector"
	case "pod", "pods", "po":
	default:
		return runParentCommand(k, args)
	}
	switch {
	case len(args) > 2:
		return usageErrorWithHelpf("top "+kind, "%s [NAME | -l label]", kind)
	case len(args) == 2 && k.hasFlag("selector"):
		return usageErrorf("only one of NAME or %s can be provided", selector)
	}
	return top(strings.Join(args[1:], ""))
}

// queryMetrics queries the metrics API. The real kubectl detects a missing API through discovery; ksim infers it from
// the response status.
func (k *kubectl) queryMetrics(q metrics.Query) ([]metrics.Metrics, error) {
	absent := false
	found, err := q.Get(func(r *api.Request) (*api.Response, error) {
		resp, err := k.sendRequest(r)
		absent = err == nil && (resp.Status == 404 || resp.Status == 503)
		return resp, err
	})
	if absent {
		return nil, usageErrorf("Metrics API not available")
	}
	return found, err
}

// resourceUsageRow is a row of kubectl top: the resource usage of a node, pod or container.
type resourceUsageRow struct {
	nameCells             string // the leading name cells, separated by tabs
	milliCPU, memoryBytes int64
	containers            []resourceUsageRow // for a pod, the rows of its containers
}

func newUsageRow(names string, usage corev1.ResourceList) resourceUsageRow {
	return resourceUsageRow{nameCells: names, milliCPU: usage.Cpu().MilliValue(), memoryBytes: usage.Memory().Value()}
}

func (k *kubectl) sortUsage(list []resourceUsageRow) {
	slices.SortStableFunc(list, func(a, b resourceUsageRow) int {
		switch k.stringFlag("sort-by") {
		case "cpu":
			return cmp.Compare(b.milliCPU, a.milliCPU)
		case "memory":
			return cmp.Compare(b.memoryBytes, a.memoryBytes)
		}
		return strings.Compare(a.nameCells, b.nameCells)
	})
}

func (k *kubectl) topNodes(name string) error {
	byLabel, _, err := k.parseSelectorFlags()
	if err != nil {
		return err
	}
	found, err := k.queryMetrics(metrics.Query{Resource: "nodes", Name: name, Labels: k.stringFlag("selector")})
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return errors.New("metrics not available yet")
	}
	nodes, err := k.list(api.Nodes, byLabel, nil)
	if err != nil {
		return err
	}
	var list []resourceUsageRow
	var withoutMetrics []string
	available := map[string]corev1.ResourceList{}
	for _, obj := range nodes {
		node := obj.(*corev1.Node)
		available[node.Name] = node.Status.Allocatable
		if k.boolFlag("show-capacity") {
			available[node.Name] = node.Status.Capacity
		}
		if at := slices.IndexFunc(found, func(m metrics.Metrics) bool { return m.Name == node.Name }); at >= 0 {
			list = append(list, newUsageRow(node.Name, found[at].Usage))
		} else if name == "" {
			withoutMetrics = append(withoutMetrics, node.Name)
		}
	}
	k.sortUsage(list)
	w := output.NewTabWriter(k.Stdout)
	defer w.Flush()
	if !k.boolFlag("no-headers") {
		fmt.Fprint(w, "NAME\tCPU(cores)\tCPU(%)\tMEMORY(bytes)\tMEMORY(%)\n")
	}
	for _, u := range list {
		of := newUsageRow("", available[u.nameCells])
		fmt.Fprintf(w, "%s\t%dm\t%d%%\t%dMi\t%d%%\n", u.nameCells, u.milliCPU, u.milliCPU*100/max(of.milliCPU, 1), u.memoryBytes>>20,
			u.memoryBytes*100/max(of.memoryBytes, 1))
	}
	for _, node := range withoutMetrics {
		fmt.Fprint(w, node+strings.Repeat("\t<unknown>", 4)+"\n")
	}
	return nil
}

func (k *kubectl) topPods(name string) error {
	found, err := k.queryMetrics(metrics.Query{Resource: "pods", Namespace: k.namespaceToList(api.Pods), Name: name,
		Labels: k.stringFlag("selector"), Fields: k.stringFlag("field-selector")})
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return k.reportMissingPodMetrics()
	}
	head := "NAME"
	if k.boolFlag("containers") {
		head = "POD\tNAME"
	}
	if k.boolFlag("all-namespaces") {
		head = "NAMESPACE\t" + head
	}
	var list []resourceUsageRow
	var total resourceUsageRow
	for _, m := range found {
		pod := resourceUsageRow{nameCells: m.Name}
		if k.boolFlag("all-namespaces") {
			pod.nameCells = m.Namespace + "\t" + m.Name
		}
		for _, c := range m.Containers {
			part := newUsageRow(pod.nameCells+"\t"+c.Name, c.Usage)
			pod.milliCPU = pod.milliCPU + part.milliCPU
			pod.memoryBytes = pod.memoryBytes + part.memoryBytes
			pod.containers = append(pod.containers, part)
		}
		list = append(list, pod)
		total.milliCPU = total.milliCPU + pod.milliCPU
		total.memoryBytes = total.memoryBytes + pod.memoryBytes
	}
	k.sortUsage(list)
	w := output.NewTabWriter(k.Stdout)
	defer w.Flush()
	if !k.boolFlag("no-headers") {
		fmt.Fprint(w, head+"\tCPU(cores)\tMEMORY(bytes)\n")
	}
	for _, pod := range list {
		k.sortUsage(pod.containers)
		if !k.boolFlag("containers") {
			pod.containers = []resourceUsageRow{pod}
		}
		for _, u := range pod.containers {
			fmt.Fprintf(w, "%s\t%dm\t%dMi\n", u.nameCells, u.milliCPU, u.memoryBytes>>20)
		}
	}
	if k.boolFlag("sum") {
		indent := strings.Repeat("\t", strings.Count(head, "\t")+1)
		fmt.Fprintf(w, "%s________\t________\n%[1]s%dm\t%dMi\n", indent, total.milliCPU, total.memoryBytes>>20)
	}
	return nil
}

// reportMissingPodMetrics reports why the metrics API returned no pods (verifyEmptyMetrics).
func (k *kubectl) reportMissingPodMetrics() error {
	byLabel, byField, err := k.parseSelectorFlags()
	if err != nil {
		return err
	}
	pods, err := k.list(api.Pods, byLabel, byField)
	switch {
	case err != nil:
		return err
	case len(pods) > 0:
		return errors.New("metrics not available yet")
	case k.boolFlag("all-namespaces"):
		k.Failf(0, "No resources found")
	default:
		k.Failf(0, "No resources found in %s namespace.", k.namespace)
	}
	return nil
}

// metricsResource returns the metrics API resource that a kubectl get argument names, such as podmetrics or
// nodes.metrics.k8s.io. It returns nil if there is no match or the cluster has no metrics API.
func (k *kubectl) metricsResource(plain, group string) *api.Resource {
	for _, of := range [...]*api.Resource{api.Pods, api.Nodes} {
		gvk := schema.FromAPIVersionAndKind(metrics.GroupVersion, of.GVK.Kind+"Metrics")
		inGroup := strings.TrimPrefix(group, gvk.Version+".") == metrics.Group
		named := plain == strings.ToLower(gvk.Kind) && (inGroup || group == "") || plain == of.Plural && inGroup
		if !named || k.verb != "get" {
			continue
		}
		if resp, err := k.sendRequest(&api.Request{Verb: api.Get, Path: "/apis/" + metrics.Group}); err == nil && resp.Status == 200 {
			return &api.Resource{GVK: gvk, Plural: of.Plural, Namespaced: of.Namespaced}
		}
	}
	return nil
}

// fetchMetrics implements fetchTarget for resources of the metrics API.
func (k *kubectl) fetchMetrics(t resourceTarget) (fetchResult, error) {
	table, err := metrics.Query{Resource: t.resource.Plural, Namespace: k.namespaceToList(t.resource), Name: t.name,
		Labels: k.stringFlag("selector"), Fields: k.stringFlag("field-selector")}.Table(k.sendRequest)
	found := fetchResult{resource: t.resource, table: table}
	for i := 0; err == nil && i < len(table.Rows); i++ {
		found.objects = append(found.objects, table.Rows[i].Object.Object.(api.Object))
	}
	return found, err
}
