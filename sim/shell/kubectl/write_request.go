package kubectl

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/discovery"
	"ksim/sim/api/route"
	"ksim/sim/userland/program"
)

// ErrWriteNotModeled is returned by NewWriteRequest for a path that is not that of a resource.
var ErrWriteNotModeled = sim.Refusalf("ksim sends methods other than GET and HEAD only to the resources of the Kubernetes API")

// NewWriteRequest is like NewGetRequest for POST, PUT, PATCH and DELETE. If the API server would refuse the path or the
// body, the error is the server's *errors.StatusError.
func NewWriteRequest(c *program.Call, method, path, contentType, body string) (*api.Request, func(*api.Response) string, error) {
	k := &kubectl{Call: c}
	k.memoizedServerRelease = k.initialClusterRelease()
	r, err := k.requestForPath(method, path)
	switch {
	case err != nil:
		return nil, nil, err
	case r.Resource == nil || r.Subresource == "exec" || r.Subresource == "attach" || r.Subresource == "portforward":
		return nil, nil, ErrWriteNotModeled
	}
	asked, _ := route.Parse(method, path) // cannot fail: requestForPath has already parsed the path
	mediaType, _, _ := strings.Cut(contentType, ";")
	if err := setRequestBody(r, asked, k.mappingForRoute(asked), strings.TrimSpace(mediaType), []byte(body)); err != nil {
		return nil, nil, err
	}
	return r, func(resp *api.Response) string {
		var result any = &metav1.Status{Kind: "Status", APIVersion: "v1", Status: metav1.StatusSuccess,
			Code: int32(resp.Status)}
		if resp.Object != nil {
			result = k.contentInRequestedVersion(r, resp.Object)
		}
		text, _ := json.MarshalIndent(result, "", "  ") // cannot fail: API objects are always serializable
		return string(text)
	}, nil
}

// setRequestBody decodes a body into a request, as the API server's handlers do (apiserver pkg/endpoints/handlers, v0.36).
func setRequestBody(r *api.Request, asked *route.Route, m *api.KindMapping, mediaType string, body []byte) error {
	switch {
	case r.Verb == api.Patch:
		r.Patch, r.PatchType = body, types.PatchType(mediaType)
		return nil
	case len(body) == 0 && (r.Verb == api.Delete || r.Verb == api.DeleteCollection):
		_, err := asked.ReadDeleteOptions(r, nil)
		return err
	case mediaType != "" && mediaType != "application/json" && mediaType != "application/yaml":
		return &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: 415,
			Reason: metav1.StatusReasonUnsupportedMediaType, Message: "the body of the request was in an unknown format - accepted " +
				"media types include: application/json, application/yaml, application/vnd.kubernetes.protobuf"}}
	case mediaType != "application/yaml" && !json.Valid(body):
		return apierrors.NewBadRequest(fmt.Sprintf("the object provided is unrecognized (must be of type %s): couldn't get version/kind; "+
			"json parse error: %v", m.GVK.Kind, json.Unmarshal(body, new(any))))
	case r.Verb == api.Delete || r.Verb == api.DeleteCollection:
		text, err := yaml.YAMLToJSON(body)
		if err != nil {
			return apierrors.NewBadRequest(err.Error())
		}
		_, err = asked.ReadDeleteOptions(r, text)
		return err
	}
	obj, err := decodeRequestObject(m, r.Subresource, body)
	switch {
	case err != nil:
		return apierrors.NewBadRequest(err.Error())
	case r.Verb == api.Update && obj.GetName() != r.Name:
		return apierrors.NewBadRequest(fmt.Sprintf("the name of the object (%s) does not match the name on the URL (%s)", obj.GetName(), r.Name))
	}
	r.Object, r.Name = obj, cmp.Or(r.Name, obj.GetName())
	return nil
}

// decodeRequestObject decodes the object of a create or update. Its kind and version default to those of the URL.
func decodeRequestObject(m *api.KindMapping, subresource string, body []byte) (api.Object, error) {
	if obj, _ := discovery.SubresourceKind(subresource); obj != nil {
		return obj, yaml.Unmarshal(body, obj)
	}
	raw := map[string]any{}
	if err := utilyaml.Unmarshal(body, &raw); err != nil || raw == nil {
		return nil, fmt.Errorf("the object provided is unrecognized (must be of type %s)", m.GVK.Kind)
	}
	if kind, _ := raw["kind"].(string); kind != "" && kind != m.GVK.Kind {
		return nil, fmt.Errorf("%s in version %q cannot be handled as a %s", kind, m.GVK.Version, m.GVK.Kind)
	}
	raw["apiVersion"], raw["kind"] = m.GVK.ToAPIVersionAndKind()
	m.Convert(raw)
	read, err := m.Decode(mustMarshal(raw))
	if err != nil {
		return nil, fmt.Errorf("%s in version %q cannot be handled as a %[1]s: %[3]w", m.GVK.Kind, m.GVK.Version, err)
	}
	return read.Object, nil
}
