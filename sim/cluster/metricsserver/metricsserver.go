// Package metricsserver simulates the metrics-server image. It scrapes all kubelets and serves the resource usage of
// pods and nodes to kubectl top and to autoscalers.
package metricsserver

import (
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/metrics"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models metrics-server (kubernetes-sigs/metrics-server pkg/server, pkg/scraper, pkg/storage, v0.8): it scrapes each
// kubelet once per --metric-resolution and reports the difference between the last two readings. Leaves out: its other
// flags, its own RBAC permissions, and the verification of kubelet certificates, which fails on a real kubeadm cluster
// without --kubelet-insecure-tls.

const (
	// DefaultResolution is the default of --metric-resolution.
	DefaultResolution = time.Minute
	// scrapeTimeout is the default of --kubelet-request-timeout. It is also the minimum resolution.
	scrapeTimeout = 10 * time.Second
	// minFreshContainerAge is how long a new container must have run before its start time can serve as its first
	// reading.
	minFreshContainerAge = 10 * time.Second
)

// Server is a running metrics server.
type Server struct {
	process          *hardware.Process
	client           api.Client
	kubeletTransport *hardware.Transport
	nodes            *controlplane.Informer[*corev1.Node]
	resolution       time.Duration
	previousScrape   map[string]*metrics.NodeScrape // the previous scrape's readings, by node name
	currentMetrics   map[api.Key]*metrics.Metrics   // current metrics of pods and nodes; node keys have no namespace
}

// Start starts a metrics server in process p.
func Start(p *hardware.Process, client api.Client, resolution time.Duration) *Server {
	s := &Server{process: p, client: client, resolution: max(resolution, scrapeTimeout),
		kubeletTransport: hardware.NewTransport(p, hardware.TransportConfig{DialTimeout: scrapeTimeout}),
		nodes:            controlplane.NewInformer[*corev1.Node](client, controlplane.InformerConfig{Resource: api.Nodes})}
	s.nodes.OnSync(s.scrape)
	s.nodes.Start()
	return s
}

// scrape queries all kubelets and stores their readings once the last one has responded or timed out.
func (s *Server) scrape() {
	s.process.Scope().After(s.resolution, "scrape", s.scrape)
	batch, pending := map[string]*metrics.NodeScrape{}, 0
	for _, node := range s.nodes.List() {
		for _, a := range node.Status.Addresses {
			if a.Type != corev1.NodeInternalIP {
				continue
			}
			pending++
			address := fmt.Sprintf("%s:%d", a.Address, node.Status.DaemonEndpoints.KubeletEndpoint.Port)
			request := &api.Request{Verb: api.Get, Path: metrics.KubeletPath}
			s.kubeletTransport.Start(address, request, scrapeTimeout, func(answer any, _ error) {
				if readings, ok := answer.(*metrics.NodeScrape); ok {
					batch[node.Name] = readings
				}
				pending--
				if pending == 0 {
					s.storeScrape(batch)
				}
			})
			break
		}
	}
}

// storeScrape replaces all metrics with those of a new scrape. A node that did not respond, and its pods, get no metrics.
func (s *Server) storeScrape(batch map[string]*metrics.NodeScrape) {
	s.currentMetrics = map[api.Key]*metrics.Metrics{}
	for _, node := range s.nodes.List() {
		now, before := batch[node.Name], s.previousScrape[node.Name]
		if now == nil {
			continue
		}
		if before == nil || before.Node.StartTime != now.Node.StartTime {
			before = &metrics.NodeScrape{}
		} else {
			window := now.ScrapeTime.Sub(before.ScrapeTime)
			s.currentMetrics[api.Key{Name: node.Name}] = &metrics.Metrics{Timestamp: metav1.NewTime(now.NodeClockTime),
				Window: metav1.Duration{Duration: window.Round(time.Millisecond)}, Usage: usageBetweenSamples(before.Node, now.Node, window)}
		}
		s.storePods(before, now)
	}
	s.previousScrape = batch
}

// storePods stores the metrics of one node's pods. It skips a pod unless all of its containers have two readings.
func (s *Server) storePods(before, now *metrics.NodeScrape) {
	run := func(r metrics.UsageSample) metrics.UsageSample {
		r.CPU, r.Memory = 0, 0
		return r
	}
	earlier := make(map[metrics.UsageSample]metrics.UsageSample, len(before.Containers))
	for _, r := range before.Containers {
		earlier[run(r)] = r
	}
	var incomplete []api.Key
	for _, r := range now.Containers {
		key := api.Key{Namespace: r.Namespace, Name: r.Pod}
		first, known := earlier[run(r)]
		window := now.ScrapeTime.Sub(before.ScrapeTime)
		if age := now.ScrapeTime.Sub(r.StartTime); age >= minFreshContainerAge && age < s.resolution {
			first = metrics.UsageSample{}
			known = true
			window = age
		}
		if !known {
			incomplete = append(incomplete, key)
			continue
		}
		if s.currentMetrics[key] == nil {
			s.currentMetrics[key] = &metrics.Metrics{Timestamp: metav1.NewTime(now.NodeClockTime),
				Window: metav1.Duration{Duration: window.Round(time.Millisecond)}}
		}
		m := s.currentMetrics[key]
		m.Containers = append(m.Containers, metrics.Container{Name: r.Container, Usage: usageBetweenSamples(first, r, window)})
	}
	for _, key := range incomplete {
		delete(s.currentMetrics, key)
	}
}

func usageBetweenSamples(first, second metrics.UsageSample, window time.Duration) corev1.ResourceList {
	microCores := int64(second.CPU-first.CPU) * 1000 / max(window.Microseconds(), 1)
	return corev1.ResourceList{corev1.ResourceCPU: *resource.NewScaledQuantity(microCores, resource.Micro),
		corev1.ResourceMemory: *resource.NewQuantity(second.Memory, resource.BinarySI)}
}

// Serve handles a request to the metrics API.
func (s *Server) Serve(call *hardware.Call, q metrics.Query) {
	s.process.Go("request", func(p *sim.Proc) {
		answer, err := s.findMetrics(p, q)
		if err != nil {
			call.Fail(err)
			return
		}
		body, _ := json.Marshal(answer) // cannot fail: metrics contain only strings, times and quantities
		call.Reply(&api.Response{Status: 200, Body: string(body) + "\n"})
	})
}

// findMetrics returns the metrics selected by a query. Labels are read from the API server, where upstream uses informers.
func (s *Server) findMetrics(p *sim.Proc, q metrics.Query) (any, error) {
	r := &api.Request{Verb: q.Verb(), Namespace: q.Namespace, Name: q.Name, ResourceVersion: "0",
		Resource: map[string]*api.Resource{"pods": api.Pods, "nodes": api.Nodes}[q.Resource]}
	if r.Resource == nil {
		return nil, apierrors.NewGenericServerResponse(404, "get", q.GroupResource(), q.Name, "", 0, true)
	}
	var err error
	if r.LabelSelector, err = labels.Parse(q.Labels); err == nil {
		r.FieldSelector, err = fields.ParseSelector(q.Fields)
	}
	if err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	kind := r.Resource.GVK.Kind + "Metrics"
	resp, err := s.client.Do(p, r)
	if err != nil {
		return nil, err
	}
	if q.Name != "" {
		m, ok := s.metricsFor(resp.Object)
		if !ok {
			return nil, apierrors.NewNotFound(q.GroupResource(), api.KeyOf(resp.Object).String())
		}
		m.Kind, m.APIVersion = kind, metrics.GroupVersion
		return m, nil
	}
	list := metrics.List{Items: []metrics.Metrics{}}
	list.Kind, list.APIVersion = kind+"List", metrics.GroupVersion
	for _, obj := range resp.Items {
		if m, ok := s.metricsFor(obj); ok {
			list.Items = append(list.Items, m)
		}
	}
	return list, nil
}

func (s *Server) metricsFor(obj api.Object) (m metrics.Metrics, ok bool) {
	found := s.currentMetrics[api.KeyOf(obj)]
	if found == nil {
		return m, false
	}
	m = *found
	m.ObjectMeta = metav1.ObjectMeta{Namespace: obj.GetNamespace(), Name: obj.GetName(), Labels: obj.GetLabels(),
		CreationTimestamp: metav1.NewTime(s.process.Machine().Clock().Now())}
	return m, true
}
