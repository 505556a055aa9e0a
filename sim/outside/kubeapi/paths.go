package kubeapi

import (
	"strings"

	"ksim/sim/api"
	"ksim/sim/api/route"
)

// servePath answers a path that is not that of a resource: health, the version, discovery, metrics.k8s.io.
func (x *exchange) servePath() error {
	if x.route.Method != "GET" && x.route.Method != "HEAD" {
		if x.route.Resource != "" {
			return route.NotFound()
		}
		return route.NotAllowed()
	}
	path := strings.TrimSuffix(x.route.Path, "/")
	if _, query, has := strings.Cut(x.route.URL, "?"); has {
		path += "?" + query
	}
	return x.passOn(&api.Request{Verb: api.Get, Path: path, Accept: strings.Join(x.call.Header["Accept"], ",")})
}

// passOn sends a request whose answer is a text, and writes that.
func (x *exchange) passOn(r *api.Request) error {
	resp, err := x.do(r)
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
