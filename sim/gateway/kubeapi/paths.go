package kubeapi

import (
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/api/metrics"
	"ksim/sim/api/route"
	"ksim/sim/gateway/kubeapi/openapi"
)

// serveNonResourcePath serves non-resource paths: health, version, discovery, OpenAPI and metrics.
func (x *httpExchange) serveNonResourcePath() error {
	if x.route.Method != "GET" && x.route.Method != "HEAD" {
		if x.route.Resource != "" {
			return route.NotFound()
		}
		return route.MethodNotAllowed()
	}
	path := strings.TrimSuffix(x.route.Path, "/")
	if strings.HasPrefix(path, "/openapi/") {
		return x.serveOpenAPI(path)
	}
	if path == "/metrics" {
		return x.serveMetrics()
	}
	if _, query, has := strings.Cut(x.route.URL, "?"); has {
		path += "?" + query
	}
	if q, ok := metrics.ParseQuery(path); ok && q.Resource != "" && x.acceptedFormats()[0].convertToKind == kindTable {
		return x.serveMetricsTable(q)
	}
	return x.relayTextResponse(&api.Request{Verb: api.Get, Path: path, Accept: strings.Join(x.call.Header["Accept"], ",")})
}

// serveMetricsTable serves the tables for kubectl get podmetrics and kubectl get nodemetrics.
func (x *httpExchange) serveMetricsTable(q metrics.Query) error {
	t, err := q.Table(x.sendToAPIServer)
	if err != nil {
		return err
	}
	x.format = x.acceptedFormats()[0]
	x.format.mediaType = mediaJSON
	if t, err = x.buildTableResponse(t, metav1.ListMeta{}); err != nil {
		return err
	}
	body, err := x.encodeJSONOrYAML(t)
	if err == nil {
		x.send(200, mediaJSON, body)
	}
	return err
}

// relayTextResponse sends a request whose response is text and relays that text to the client.
func (x *httpExchange) relayTextResponse(r *api.Request) error {
	resp, err := x.sendToAPIServer(r)
	if err != nil {
		return err
	}
	media := "text/plain; charset=utf-8"
	switch {
	case resp.Status == 404 && r.Resource == nil && x.route.Resource != "":
		return route.NotFound()
	case resp.ContentType != "":
		media = resp.ContentType
	case strings.HasPrefix(resp.Body, "{"):
		media = mediaJSON
	}
	x.send(resp.Status, media, []byte(resp.Body))
	return nil
}

// mediaOpenAPIProtobuf is the media type of OpenAPI v2 as protobuf. Some clients write "v2@v1.0" instead of "v2.v1.0".
const mediaOpenAPIProtobuf = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"

// serveOpenAPI responds with an OpenAPI document for the resources that the server serves.
func (x *httpExchange) serveOpenAPI(path string) error {
	served, err := x.fetchDiscovery(path)
	if err != nil || !x.call.HasRealClient() {
		return err
	}
	media := ""
	for _, f := range x.acceptedFormats() {
		name := strings.Replace(f.mediaType, "@", ".", 1)
		if media == "" && (name == mediaJSON || name == mediaOpenAPIProtobuf && path == "/openapi/v2") {
			media = name
		}
	}
	var body []byte
	documents := openapi.ForRelease(x.proc.Kernel(), x.release)
	switch below, v3 := strings.CutPrefix(path, "/openapi/v3"); {
	case media == "":
		return notAcceptableError("ksim serves OpenAPI as " + mediaJSON + ", and version 2 also as " + mediaOpenAPIProtobuf)
	case path == "/openapi/v2":
		body, err = documents.V2(served.CustomResources, media != mediaJSON)
	case !v3 || !x.release.OpenAPIV3:
	case below == "":
		body, err = documents.V3Index(served.CustomResources)
	default:
		body, err = documents.V3(served.CustomResources, below)
	}
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	if body == nil {
		return route.NotFound()
	}
	x.send(200, media, body)
	return nil
}
