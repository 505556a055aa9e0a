package kubeapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/version"

	"ksim/sim/api"
	"ksim/sim/api/route"
)

// Models the API server's /metrics (apiserver pkg/storage/etcd3/metrics, component-base metrics/prometheus/version,
// v0.36): the build information and the number of objects per resource, using the metric names of the server's release.
// A real server counts objects about once a minute; ksim reports the current watch cache sizes. Leaves out: all other
// metrics, and resources without a watch cache. The help texts are ksim's own.

// mediaMetrics is the media type of the Prometheus text format.
const mediaMetrics = "text/plain; version=0.0.4; charset=utf-8"

func (e *httpExchange) serveMetrics() error {
	resp, err := e.sendToAPIServer(&api.Request{Verb: api.Get, Path: "/metrics"})
	if err != nil {
		return err
	}
	var v version.Info
	// a load balancer forwarded the request to something other than an API server
	if resp.WatchCacheObjectCounts == nil || json.Unmarshal([]byte(resp.Body), &v) != nil {
		return route.NotFound()
	}
	var text bytes.Buffer
	gauge := func(name, help string) { fmt.Fprintf(&text, "# HELP %s %s\n# TYPE %[1]s gauge\n", name, help) }
	count := func(name string, labels func(resource string) string) {
		gauge(name, "The number of stored objects of each resource.")
		for _, resource := range slices.Sorted(maps.Keys(resp.WatchCacheObjectCounts)) {
			fmt.Fprintf(&text, "%s{%s} %d\n", name, labels(resource), resp.WatchCacheObjectCounts[resource])
		}
	}
	joined := func(resource string) string { return fmt.Sprintf("resource=%q", resource) }
	if resp.Release.ResourceObjectsMetric {
		count("apiserver_resource_objects", func(resource string) string {
			plural, group, _ := strings.Cut(resource, ".")
			return fmt.Sprintf("group=%q,resource=%q", group, plural)
		})
	}
	if resp.Release.StorageObjectsMetric {
		count("apiserver_storage_objects", joined)
	}
	if resp.Release.EtcdObjectCountsMetric {
		count("etcd_object_counts", joined)
	}
	labels := "build_date=%q,compiler=%q,git_commit=%q,git_tree_state=%q,git_version=%q,go_version=%q"
	if resp.Release.CamelCaseBuildInfo {
		labels = "buildDate=%q,compiler=%q,gitCommit=%q,gitTreeState=%q,gitVersion=%q,goVersion=%q"
	}
	gauge("kubernetes_build_info", "Always 1. The labels say which version this server has, and how it was built.")
	fmt.Fprintf(&text, "kubernetes_build_info{"+labels+",major=%q,minor=%q,platform=%q} 1\n",
		v.BuildDate, v.Compiler, v.GitCommit, v.GitTreeState, v.GitVersion, v.GoVersion, v.Major, v.Minor, v.Platform)
	e.send(200, mediaMetrics, text.Bytes())
	return nil
}
