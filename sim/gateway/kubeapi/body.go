package kubeapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"ksim/sim/api"
	"ksim/sim/api/fields"
)

// Models how an API server decodes request bodies (apiserver pkg/endpoints/handlers: create.go, update.go, patch.go,
// delete.go, v0.36). Leaves out: CBOR, and protobuf for kinds and versions that have no Go type in ksim.

// maxBodyBytes is the request size limit, MaxRequestBodyBytes (apiserver pkg/server/config.go, v0.36).
const maxBodyBytes = 3 << 20

// readBody decodes the request body into e.request.
func (e *httpExchange) readBody() error {
	if len(e.call.Body) > maxBodyBytes {
		return apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("limit is %d", maxBodyBytes))
	}
	switch e.request.Verb {
	case api.Create, api.Update:
		return e.readObject()
	case api.Patch:
		e.request.Patch, e.request.PatchType = []byte(e.call.Body), types.PatchType(e.contentType())
	case api.Delete, api.DeleteCollection:
		return e.readDeleteOptions()
	}
	return nil
}

// contentType returns the body's media type without its parameters.
func (e *httpExchange) contentType() string {
	media, _, _ := strings.Cut(e.call.Header.Get("Content-Type"), ";")
	return strings.TrimSpace(media)
}

func unsupportedMediaTypeError(accepted ...string) error {
	return newStatusError(415, metav1.StatusReasonUnsupportedMediaType,
		"the body of the request was in an unknown format - accepted media types include: "+strings.Join(accepted, ", "))
}

// bodyAsJSON converts the body to JSON. duplicateKeys reports duplicate keys in a YAML body. A protobuf body is decoded
// into wire, and is unsupported if wire is nil.
func (e *httpExchange) bodyAsJSON(wire protoDecodable) (text []byte, duplicateKeys, err error) {
	body := []byte(e.call.Body)
	switch media := cmp.Or(e.contentType(), mediaJSON); {
	case media == mediaJSON:
		return body, nil, nil
	case media == mediaYAML:
		text, duplicateKeys = yaml.YAMLToJSONStrict(body)
		if duplicateKeys != nil {
			text, err = yaml.YAMLToJSON(body)
		}
	case wire == nil:
		return nil, nil, unsupportedMediaTypeError(mediaJSON, mediaYAML)
	case media == mediaProtobuf:
		if err = decodeProtobufEnvelope(body, wire); err == nil {
			text, err = json.Marshal(wire)
		}
	default:
		return nil, nil, unsupportedMediaTypeError(mediaJSON, mediaYAML, mediaProtobuf)
	}
	if err != nil {
		return nil, nil, apierrors.NewBadRequest(err.Error())
	}
	return text, duplicateKeys, nil
}

// decodeProtobufEnvelope decodes an object and its kind from a Kubernetes protobuf envelope.
func decodeProtobufEnvelope(body []byte, into protoDecodable) error {
	rest, ok := bytes.CutPrefix(body, []byte(protobufMagic))
	if !ok {
		return errors.New("provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]")
	}
	var envelope runtime.Unknown
	if err := envelope.Unmarshal(rest); err != nil {
		return err
	}
	err := into.Unmarshal(envelope.Raw)
	into.GetObjectKind().SetGroupVersionKind(envelope.GroupVersionKind())
	return err
}

func (e *httpExchange) readObject() error {
	var wire protoDecodable = e.newProtoObject()
	if e.resourceMapping.GVK == api.CustomResourceDefinitions.GVK {
		wire = &apiextensionsv1.CustomResourceDefinition{}
	}
	text, duplicateKeys, err := e.bodyAsJSON(wire)
	if err != nil {
		return err
	}
	if err := e.checkKind(text); err != nil {
		return err
	}
	read, err := e.decodeToStorageVersion(text)
	if err != nil {
		return e.undecodableBodyError(err.Error())
	}
	if duplicateKeys != nil {
		// the first line of the error is a heading
		for _, line := range slices.Backward(strings.Split(duplicateKeys.Error(), "\n")[1:]) {
			read.StrictErrors = slices.Insert(read.StrictErrors, 0, errors.New(strings.TrimSpace(line)))
		}
	}
	if err := e.applyFieldValidation(read); err != nil {
		return err
	}
	r, obj := e.request, read.Object
	if r.Verb == api.Update && obj.GetName() == "" {
		return apierrors.NewBadRequest(fmt.Sprintf(
			"the name of the object (%s based on URL) was undeterminable: name must be provided", r.Name))
	}
	r.Object, r.Name = obj, cmp.Or(r.Name, obj.GetName())
	return nil
}

// checkKind rejects an object whose kind or apiVersion does not match the URL.
func (e *httpExchange) checkKind(text []byte) error {
	var named metav1.TypeMeta
	if err := json.Unmarshal(text, &named); err != nil {
		return apierrors.NewBadRequest("the object provided is unrecognized (must be of type " + e.kind().Kind +
			"): couldn't get version/kind; json parse error: " + err.Error())
	}
	kind := e.kind()
	switch version := kind.GroupVersion().String(); {
	case named.Kind != "" && named.Kind != kind.Kind:
		return apierrors.NewBadRequest(fmt.Sprintf("%s in version %q cannot be handled as a %s: it is another kind",
			named.Kind, named.GroupVersionKind().Version, kind.Kind))
	case named.APIVersion != "" && named.APIVersion != version && kind.Kind != "Eviction": // an Eviction may also be v1beta1
		return apierrors.NewBadRequest(fmt.Sprintf(
			"the API version in the data (%s) does not match the expected API version (%s)", named.APIVersion, version))
	}
	return nil
}

func (e *httpExchange) undecodableBodyError(why string) error {
	kind := e.kind()
	return apierrors.NewBadRequest(fmt.Sprintf("%s in version %q cannot be handled as a %s: %s", kind.Kind, kind.Version,
		kind.Kind, why))
}

// applyFieldValidation handles unknown and duplicate fields according to fieldValidation, and warns about fields that ksim
// cannot store.
func (e *httpExchange) applyFieldValidation(read *api.DecodeResult) error {
	var problems []string
	for _, problem := range read.StrictErrors {
		problems = append(problems, problem.Error())
	}
	for _, f := range read.IneffectiveFields {
		switch {
		case f.Kind == fields.KindUnknownField && e.contentType() != mediaProtobuf:
			problems = append(problems, fmt.Sprintf("unknown field %q", f.Path))
		case f.Kind == fields.KindMissingFromGoTypes:
			e.addWarnings(f.String())
		}
	}
	switch mode := e.request.FieldValidation; {
	case mode == metav1.FieldValidationStrict && len(problems) > 0:
		return e.undecodableBodyError("strict decoding error: " + strings.Join(problems, ", "))
	case mode == metav1.FieldValidationWarn:
		e.addWarnings(problems...)
	}
	return nil
}

// readDeleteOptions reads the DeleteOptions from the body, or from the query if there is no body.
func (e *httpExchange) readDeleteOptions() error {
	var text []byte
	if e.call.Body != "" {
		var err error
		if text, _, err = e.bodyAsJSON(&metav1.DeleteOptions{}); err != nil {
			return err
		}
	}
	o, err := e.route.ReadDeleteOptions(e.request, text)
	if err != nil {
		return err
	}
	//lint:ignore SA1019 old clients still send it
	e.orphanDependentsFalse = !ptr.Deref(o.OrphanDependents, true)
	return nil
}
