package kubeapi

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"ksim/sim/api"
	"ksim/sim/gateway"
)

// Models how an API server encodes objects, lists and errors (apiserver pkg/endpoints/handlers/response.go and
// responsewriters, v0.36). Leaves out: compression, audit headers, and API Priority and Fairness headers.

// addWarnings adds warnings to the response, skipping duplicates.
func (e *httpExchange) addWarnings(list ...string) {
	for _, text := range list {
		if text != "" && !slices.Contains(e.warnings, text) {
			e.warnings = append(e.warnings, text)
		}
	}
}

// writeHeader sends the response header, including any warnings.
func (e *httpExchange) writeHeader(status int, header gateway.Header) {
	header["Cache-Control"] = []string{"no-cache, private"}
	for _, text := range e.warnings {
		line, err := utilnet.NewWarningHeader(299, "", strings.Join(strings.Fields(text), " "))
		if err == nil { // a real API server also drops warnings that contain control characters
			header["Warning"] = append(header["Warning"], line)
		}
	}
	e.headerSent = true
	e.call.WriteHeader(status, header)
}

// send writes a complete response.
func (e *httpExchange) send(status int, media string, body []byte) {
	e.writeHeader(status, gateway.Header{"Content-Type": {media}})
	e.call.Write(body)
}

func newStatusError(code int32, reason metav1.StatusReason, message string) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: code, Reason: reason,
		Message: message}}
}

// errorToStatus converts an error to a Status. Errors that are not API errors come from the simulated TLS handshake. The
// real handshake has already completed, so they are reported as a proxy would report them, with code 502.
func errorToStatus(err error) *metav1.Status {
	status := metav1.Status{Code: 502, Message: err.Error()}
	var apiStatus apierrors.APIStatus
	if errors.As(err, &apiStatus) {
		status = apiStatus.Status()
	}
	status.TypeMeta, status.Status = statusTypeMeta, metav1.StatusFailure
	status.Code = cmp.Or(status.Code, 500)
	return &status
}

var statusTypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}

// writeError responds with the Status for an error.
func (e *httpExchange) writeError(why error) error {
	status := errorToStatus(why)
	// during discovery, client-go displays only plain-text errors
	if apiStatus := apierrors.APIStatus(nil); !errors.As(why, &apiStatus) {
		e.send(int(status.Code), "text/plain; charset=utf-8", []byte(status.Message+"\n"))
		return nil
	}
	body, err := e.encode(status)
	if err != nil {
		return err
	}
	header := gateway.Header{"Content-Type": {e.format.mediaType}}
	if d := status.Details; d != nil && d.RetryAfterSeconds > 0 {
		header["Retry-After"] = []string{strconv.Itoa(int(d.RetryAfterSeconds))}
	}
	e.writeHeader(int(status.Code), header)
	e.call.Write(body)
	return nil
}

// writeResponse encodes and sends the server's response to a resource request.
func (e *httpExchange) writeResponse(resp *api.Response) error {
	if !e.call.HasRealClient() {
		return nil
	}
	body, err := e.encodeResponse(resp)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	status := resp.Status
	// Upstream returns 202 for a pending deletion only if the request has the deprecated orphanDependents=false (handlers/delete.go).
	if e.orphanDependentsFalse && e.request.Verb == api.Delete && resp.Object != nil && isStillTerminating(resp.Object) {
		status = 202
	}
	e.send(status, e.format.mediaType, body)
	return nil
}

// isStillTerminating reports whether finalizers or a grace period keep an object that was deleted.
func isStillTerminating(obj api.Object) bool {
	grace := obj.GetDeletionGracePeriodSeconds()
	return obj.GetDeletionTimestamp() != nil && (grace == nil || *grace > 0 || len(obj.GetFinalizers()) > 0)
}

func (e *httpExchange) encodeResponse(resp *api.Response) ([]byte, error) {
	switch r := e.request; {
	case r.Verb == api.List || r.Verb == api.DeleteCollection:
		return e.encodeList(resp)
	case resp.Object == nil: // a binding or an eviction returns no object
		return e.encode(&metav1.Status{TypeMeta: statusTypeMeta, Status: metav1.StatusSuccess, Code: int32(resp.Status)})
	case r.Verb == api.Delete && resp.Object.GetDeletionTimestamp() == nil && !returnsDeletedObject(r.Resource):
		return e.encode(&metav1.Status{TypeMeta: statusTypeMeta, Status: metav1.StatusSuccess, Details: &metav1.StatusDetails{
			Name: r.Name, Group: e.route.Group, Kind: r.Resource.Plural, UID: resp.Object.GetUID()}})
	}
	obj, err := e.transformObject(resp.Object, resp.Table)
	if err != nil {
		return nil, err
	}
	return e.encode(obj)
}

// returnsDeletedObject reports whether deleting the resource returns the deleted object instead of a Status
// (ReturnDeletedObject in pkg/registry/*/storage, v1.36).
func returnsDeletedObject(r *api.Resource) bool {
	switch r {
	case api.Pods, api.PodTemplates, api.Namespaces, api.Services, api.ServiceAccounts, api.ResourceQuotas,
		api.PersistentVolumes, api.PersistentVolumeClaims, api.StorageClasses, api.VolumeAttachments, api.CSIDrivers,
		api.CSINodes, api.VolumeAttributesClasses:
		return true
	}
	return r.GVK.Group == api.ResourceClaims.GVK.Group
}

// transformObject converts an object to the representation that the client requested: a table, metadata only, or the
// full object.
func (e *httpExchange) transformObject(obj api.Object, t *metav1.Table) (runtime.Object, error) {
	switch e.format.convertToKind {
	case kindTable:
		return e.buildTableResponse(t, metav1.ListMeta{ResourceVersion: obj.GetResourceVersion()})
	case kindPartialMetadata, kindPartialMetadataList:
		return e.partialObjectMetadata(obj), nil
	}
	return e.toRequestVersion(obj)
}

func (e *httpExchange) partialObjectMetadata(obj api.Object) *metav1.PartialObjectMetadata {
	partial := meta.AsPartialObjectMetadata(obj)
	partial.TypeMeta = e.format.typeMeta(kindPartialMetadata)
	return partial
}

// buildTableResponse completes the server's table and reduces each row's object to what the includeObject parameter requests.
func (e *httpExchange) buildTableResponse(t *metav1.Table, list metav1.ListMeta) (*metav1.Table, error) {
	t.TypeMeta, t.ListMeta = e.format.typeMeta(kindTable), list
	for i := range t.Rows {
		var err error
		obj := t.Rows[i].Object.Object.(api.Object)
		switch row := &t.Rows[i].Object; metav1.IncludeObjectPolicy(e.route.Query.Get("includeObject")) {
		case metav1.IncludeNone:
			row.Object = nil
		case metav1.IncludeObject:
			if row.Object, err = e.toRequestVersion(obj); err != nil {
				return nil, err
			}
		default:
			row.Object = e.partialObjectMetadata(obj)
		}
	}
	return t, nil
}

// genericList is an API list whose items may be of any kind.
type genericList struct {
	metav1.TypeMeta `json:",inline"`
	Metadata        metav1.ListMeta  `json:"metadata"`
	Items           []runtime.Object `json:"items"`
}

func (e *httpExchange) encodeList(resp *api.Response) ([]byte, error) {
	l := genericList{Items: make([]runtime.Object, len(resp.Items)), Metadata: metav1.ListMeta{
		ResourceVersion: resp.ResourceVersion, Continue: resp.Continue, RemainingItemCount: resp.RemainingItems}}
	l.APIVersion, l.Kind = e.resourceMapping.GVK.GroupVersion().String(), e.resourceMapping.GVK.Kind+"List"
	switch d := e.resourceMapping.Resource.Definition; {
	case e.format.convertToKind == kindTable:
		t, err := e.buildTableResponse(resp.Table, l.Metadata)
		if err != nil {
			return nil, err
		}
		return e.encode(t)
	case e.format.convertToKind == kindPartialMetadataList:
		l.TypeMeta = e.format.typeMeta(kindPartialMetadataList)
		if len(l.Items) == 0 {
			l.Items = nil // upstream encodes the items of an empty PartialObjectMetadataList as null
		}
	case d != nil:
		l.Kind = d.Spec.Names.ListKind
	}
	for i, item := range resp.Items {
		obj, err := e.transformObject(item, nil)
		if err != nil {
			return nil, err
		}
		if _, untyped := obj.(*unstructured.Unstructured); !untyped && e.format.convertToKind == "" {
			obj.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{}) // the list's kind implies the kind of its items
		}
		l.Items[i] = obj
	}
	if e.format.mediaType == mediaProtobuf {
		return l.marshalProtobuf()
	}
	return e.encodeJSONOrYAML(&l)
}

// marshalProtobuf encodes the list in the layout shared by all API lists: field 1 is the metadata and field 2 holds the
// items.
func (l *genericList) marshalProtobuf() ([]byte, error) {
	var raw []byte
	add := func(number byte, m interface{ Marshal() ([]byte, error) }) error {
		data, err := m.Marshal()
		raw = append(binary.AppendUvarint(append(raw, number<<3|2), uint64(len(data))), data...)
		return err
	}
	err := add(1, &l.Metadata)
	for i := 0; err == nil && i < len(l.Items); i++ {
		err = add(2, l.Items[i].(protoObject))
	}
	if err != nil {
		return nil, err
	}
	return encodeProtobufEnvelope(l.TypeMeta, raw)
}
