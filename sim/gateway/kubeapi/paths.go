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
func (e *httpExchange) serveNonResourcePath() error {
	if e.route.Method != "GET" && e.route.Method != "HEAD" {
		if e.route.Resource != "" {
			return route.NotFound()
		}
		return route.MethodNotAllowed()
	}
	path := strings.TrimSuffix(e.route.Path, "/")
	if strings.HasPrefix(path, "/openapi/") {
		return e.serveOpenAPI(path)
	}
	if path == "/metrics" {
		return e.serveMetrics()
	}
	if _, query, has := strings.Cut(e.route.URL, "?"); has {
		path += "?" + query
	}
	if q, ok := metrics.ParseQuery(path); ok && q.Resource != "" && e.acceptedFormats()[0].convertToKind == kindTable {
		return e.serveMetricsTable(q)
	}
	return e.relayTextResponse(&api.Request{Verb: api.Get, Path: path, Accept: strings.Join(e.call.Header["Accept"], ",")})
}

// serveMetricsTable serves the tables for kubectl get podmetrics and kubectl get nodemetrics.
func (e *httpExchange) serveMetricsTable(q metrics.Query) error {
	t, err := q.Table(e.sendToAPIServer)
	if err != nil {
		return err
	}
	e.format = e.acceptedFormats()[0]
	e.format.mediaType = mediaJSON
	if t, err = e.buildTableResponse(t, metav1.ListMeta{}); err != nil {
		return err
	}
	body, err := e.encodeJSONOrYAML(t)
	if err == nil {
		e.send(200, mediaJSON, body)
	}
	return err
}

// relayTextResponse sends a request whose response is text and relays that text to the client.
func (e *httpExchange) relayTextResponse(r *api.Request) error {
	resp, err := e.sendToAPIServer(r)
	if err != nil {
		return err
	}
	media := "text/plain; charset=utf-8"
	switch {
	case resp.Status == 404 && r.Resource == nil && e.route.Resource != "":
		return route.NotFound()
	case resp.ContentType != "":
		media = resp.ContentType
	case strings.HasPrefix(resp.Body, "{"):
		media = mediaJSON
	}
	e.send(resp.Status, media, []byte(resp.Body))
	return nil
}

// mediaOpenAPIProtobuf is the media type of OpenAPI v2 as protobuf. Some clients write "v2@v1.0" instead of "v2.v1.0".
const mediaOpenAPIProtobuf = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"

// serveOpenAPI responds with an OpenAPI document for the resources that the server serves.
func (e *httpExchange) serveOpenAPI(path string) error {
	served, err := e.fetchDiscovery(path)
	if err != nil || !e.call.HasRealClient() {
		return err
	}
	media := ""
	for _, f := range e.acceptedFormats() {
		name := strings.Replace(f.mediaType, "@", ".", 1)
		if media == "" && (name == mediaJSON || name == mediaOpenAPIProtobuf && path == "/openapi/v2") {
			media = name
		}
	}
	var body []byte
	documents := openapi.ForRelease(e.proc.Kernel(), e.release)
	switch below, v3 := strings.CutPrefix(path, "/openapi/v3"); {
	case media == "":
		return notAcceptableError("ksim serves OpenAPI as " + mediaJSON + ", and version 2 also as " + mediaOpenAPIProtobuf)
	case path == "/openapi/v2":
		body, err = documents.V2(served.CustomResources, media != mediaJSON)
	case !v3 || !e.release.OpenAPIV3:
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
	e.send(200, media, body)
	return nil
}
