// Package metrics defines the types and paths of the resource metrics API, metrics.k8s.io/v1beta1, and the readings
// that kubelets serve to a metrics server. None of this is stored: API servers forward the requests by path.
package metrics

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
)

// Names and path prefix of the resource metrics API.
const (
	Group        = "metrics.k8s.io"
	GroupVersion = Group + "/v1beta1"
	APIService   = "v1beta1." + Group
	pathPrefix   = "/apis/" + GroupVersion + "/"
)

// Metrics is a PodMetrics or NodeMetrics object (k8s.io/metrics pkg/apis/metrics/v1beta1). It holds the average CPU
// usage over Window and the memory usage at Timestamp.
type Metrics struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`

	Timestamp  metav1.Time         `json:"timestamp"`
	Window     metav1.Duration     `json:"window"`
	Containers []Container         `json:"containers,omitempty"` // set for PodMetrics
	Usage      corev1.ResourceList `json:"usage,omitempty"`      // set for NodeMetrics
}

// Container holds the resource usage of one container.
type Container struct {
	Name  string              `json:"name"`
	Usage corev1.ResourceList `json:"usage"`
}

// List is a PodMetricsList or a NodeMetricsList.
type List struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`

	Items []Metrics `json:"items"`
}

// Query is a request to the resource metrics API.
type Query struct {
	Resource        string // either "pods" or "nodes"
	Namespace, Name string // an empty value selects all namespaces or names
	Labels, Fields  string // label and field selectors
}

// ParseQuery parses a request path. ok is false if the path does not belong to the metrics API.
func ParseQuery(path string) (q Query, ok bool) {
	rest, ok := strings.CutPrefix(path, pathPrefix)
	if !ok {
		return q, false
	}
	rest, text, _ := strings.Cut(rest, "?")
	values, _ := url.ParseQuery(text) // like a real server, ignore malformed query parameters
	q.Labels, q.Fields = values.Get("labelSelector"), values.Get("fieldSelector")
	if below, namespaced := strings.CutPrefix(rest, "namespaces/"); namespaced {
		q.Namespace, rest, _ = strings.Cut(below, "/")
	}
	q.Resource, q.Name, _ = strings.Cut(strings.TrimSuffix(rest, "/"), "/")
	return q, true
}

// Verb returns the RBAC verb of the request.
func (q Query) Verb() api.Verb {
	if q.Name == "" {
		return api.List
	}
	return api.Get
}

// GroupResource returns the group and resource name used in API errors.
func (q Query) GroupResource() schema.GroupResource {
	return schema.GroupResource{Group: Group, Resource: q.Resource}
}

func (q Query) path() string {
	path := pathPrefix
	if q.Namespace != "" {
		path += "namespaces/" + q.Namespace + "/"
	}
	path = strings.TrimSuffix(path+q.Resource+"/"+q.Name, "/")
	if q.Labels+q.Fields == "" {
		return path
	}
	return path + "?" + url.Values{"labelSelector": {q.Labels}, "fieldSelector": {q.Fields}}.Encode()
}

// Get sends the query through do and returns the metrics in the response.
func (q Query) Get(do func(*api.Request) (*api.Response, error)) ([]Metrics, error) {
	resp, err := do(&api.Request{Verb: api.Get, Path: q.path()})
	switch {
	case err != nil:
		return nil, err
	case resp.Status == 403:
		return nil, apierrors.NewForbidden(q.GroupResource(), q.Name, fmt.Errorf("%s", resp.Body))
	case resp.Status >= 400:
		return nil, apierrors.NewGenericServerResponse(resp.Status, "get", q.GroupResource(), q.Name, "", 0, true)
	case q.Name != "":
		one := make([]Metrics, 1)
		return one, json.Unmarshal([]byte(resp.Body), &one[0])
	}
	var list List
	err = json.Unmarshal([]byte(resp.Body), &list)
	return list.Items, err
}

// Table is like Get, but returns a table in which each row includes its full object (metrics-server pkg/api/table.go,
// v0.7).
func (q Query) Table(do func(*api.Request) (*api.Response, error)) (*metav1.Table, error) {
	all, err := q.Get(do)
	if err != nil {
		return nil, err
	}
	t := &metav1.Table{Rows: []metav1.TableRow{}, ColumnDefinitions: []metav1.TableColumnDefinition{
		{Name: "Name", Type: "string", Format: "name", Description: "Name of the resource"},
		{Name: "cpu", Type: "string", Format: "quantity"}, {Name: "memory", Type: "string", Format: "quantity"},
		{Name: "Window", Type: "string", Format: "duration"}}}
	for _, m := range all {
		cpu, memory := m.Usage.Cpu(), m.Usage.Memory()
		for _, c := range m.Containers {
			cpu.Add(*c.Usage.Cpu())
			memory.Add(*c.Usage.Memory())
		}
		m.APIVersion, m.Kind = GroupVersion, map[string]string{"pods": "PodMetrics", "nodes": "NodeMetrics"}[q.Resource]
		text, _ := json.Marshal(m) // cannot fail: the metrics were parsed from JSON
		obj := &unstructured.Unstructured{}
		if err := obj.UnmarshalJSON(text); err != nil {
			return nil, err
		}
		t.Rows = append(t.Rows, metav1.TableRow{Object: runtime.RawExtension{Object: obj},
			Cells: []any{m.Name, cpu.String(), memory.String(), m.Window.Duration.String()}})
	}
	return t, nil
}

// KubeletPath is the URL path at which a kubelet serves its NodeScrape.
const KubeletPath = "/metrics/resource"

// UsageSample is a sample of the resource counters of a container or machine.
type UsageSample struct {
	Namespace, Pod, Container string
	StartTime                 sim.Time
	CPU                       time.Duration // cumulative CPU time since StartTime
	Memory                    int64         // working set in bytes
}

// NodeScrape is a kubelet's response to a resource metrics scrape.
type NodeScrape struct {
	ScrapeTime    sim.Time
	NodeClockTime time.Time // the sample time according to the node's clock
	Node          UsageSample
	Containers    []UsageSample
}

// HTTPStatus returns status 200 and the readings in the Prometheus text format.
func (s *NodeScrape) HTTPStatus() (status int, body string) {
	var b strings.Builder
	write := func(of, labels string, one UsageSample) {
		ms := one.CPU.Milliseconds()
		fmt.Fprintf(&b, "%s_cpu_usage_seconds_total%s %d.%03d %d\n", of, labels, ms/1000, ms%1000, s.NodeClockTime.UnixMilli())
		fmt.Fprintf(&b, "%s_memory_working_set_bytes%s %d %d\n", of, labels, one.Memory, s.NodeClockTime.UnixMilli())
	}
	for _, c := range s.Containers {
		write("container", fmt.Sprintf("{container=%q,namespace=%q,pod=%q}", c.Container, c.Namespace, c.Pod), c)
	}
	write("node", "", s.Node)
	return 200, b.String()
}
