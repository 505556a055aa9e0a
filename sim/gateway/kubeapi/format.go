package kubeapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"ksim/sim/api"
)

// Models content negotiation (apiserver pkg/endpoints/handlers/negotiation and response.go, v0.36). Leaves out: CBOR.

// The media types of the API.
const (
	mediaJSON     = "application/json"
	mediaYAML     = "application/yaml"
	mediaProtobuf = "application/vnd.kubernetes.protobuf"
	protobufMagic = "k8s\x00"
)

// The meta.k8s.io kinds that a client can request in place of the objects themselves.
const (
	kindTable               = "Table"
	kindPartialMetadata     = "PartialObjectMetadata"
	kindPartialMetadataList = "PartialObjectMetadataList"
)

// protoDecodable is an object that can be decoded from protobuf.
type protoDecodable interface {
	runtime.Object
	Unmarshal([]byte) error
}

// protoObject is an object that can be both encoded to and decoded from protobuf.
type protoObject interface {
	protoDecodable
	Marshal() ([]byte, error)
}

// responseFormat is one clause of an Accept header: a media type and an optional conversion.
type responseFormat struct {
	mediaType                     string
	convertToKind, group, version string // the requested meta.k8s.io kind, if any; empty for the objects themselves
	quality                       int    // the q parameter, in thousandths
}

// typeMeta returns the TypeMeta of a meta.k8s.io kind in the version that the client requested.
func (f *responseFormat) typeMeta(kind string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: f.group + "/" + f.version, Kind: kind}
}

// acceptedFormats returns the formats in the Accept header, most preferred first.
func (e *httpExchange) acceptedFormats() []responseFormat {
	var list []responseFormat
	for clause := range strings.SplitSeq(cmp.Or(strings.Join(e.call.Header["Accept"], ","), "*/*"), ",") {
		parts := strings.Split(clause, ";")
		f := responseFormat{mediaType: strings.TrimSpace(parts[0]), quality: 1000}
		for _, parameter := range parts[1:] {
			switch name, value, _ := strings.Cut(strings.TrimSpace(parameter), "="); name {
			case "as":
				f.convertToKind = value
			case "g":
				f.group = value
			case "v":
				f.version = value
			case "q":
				whole, fraction, _ := strings.Cut(value, ".")
				f.quality, _ = strconv.Atoi(whole + (fraction + "000")[:3]) // an invalid quality value sorts last
			}
		}
		if f.mediaType == "*/*" || f.mediaType == "application/*" {
			f.mediaType, f.quality = mediaJSON, f.quality-1
		}
		list = append(list, f)
	}
	slices.SortStableFunc(list, func(a, b responseFormat) int { return b.quality - a.quality })
	return list
}

// negotiateResponseFormat selects the response format for a resource request.
func (e *httpExchange) negotiateResponseFormat() error {
	all := e.acceptedFormats()
	i := slices.IndexFunc(all, e.supportsFormat)
	if i < 0 {
		offered := mediaJSON + ", " + mediaYAML
		if e.newProtoObject() != nil {
			offered += ", " + mediaProtobuf
		}
		return notAcceptableError("only the following media types are accepted: " + offered)
	}
	e.format = all[i]
	e.request.AsTable = e.format.convertToKind == kindTable
	many := e.request.Verb == api.List || e.request.Verb == api.DeleteCollection
	switch include := metav1.IncludeObjectPolicy(e.route.Query.Get("includeObject")); {
	case e.format.convertToKind == kindPartialMetadata && many:
		return notAcceptableError(fmt.Sprintf("you requested PartialObjectMetadata, but the requested object is a list (%sList)",
			e.kind().Kind))
	case e.format.convertToKind == kindPartialMetadataList && !many:
		return notAcceptableError(fmt.Sprintf(
			"you requested PartialObjectMetadataList, but the requested object is not a list (%s)", e.kind().Kind))
	case e.format.convertToKind == kindTable && !slices.Contains([]metav1.IncludeObjectPolicy{"", metav1.IncludeNone,
		metav1.IncludeMetadata, metav1.IncludeObject}, include):
		return apierrors.NewBadRequest(fmt.Sprintf("Unable to convert to Table as requested: includeObject: "+
			"Invalid value: %q: must be 'Metadata', 'Object', 'None', or empty", include))
	}
	return nil
}

// supportsFormat reports whether the server can respond in format f.
func (e *httpExchange) supportsFormat(f responseFormat) bool {
	text := f.mediaType == mediaJSON || f.mediaType == mediaYAML
	switch {
	case !text && f.mediaType != mediaProtobuf:
		return false
	case f.convertToKind == "":
		return text || e.newProtoObject() != nil
	case f.group != metav1.GroupName || f.version != "v1beta1" && (f.version != "v1" || !e.release.MetaV1Conversion):
		return false
	case f.convertToKind == kindTable:
		return text && !e.resourceMapping.Resource.IsReviewKind && (e.kind() == e.resourceMapping.GVK || e.route.Subresource == "scale")
	}
	return f.convertToKind == kindPartialMetadata || f.convertToKind == kindPartialMetadataList
}

func notAcceptableError(message string) error {
	return newStatusError(406, metav1.StatusReasonNotAcceptable, message)
}

// encode encodes obj, whose kind must be set, in the response's media type.
func (e *httpExchange) encode(obj runtime.Object) ([]byte, error) {
	if e.format.mediaType != mediaProtobuf {
		return e.encodeJSONOrYAML(obj)
	}
	m, ok := obj.(protoObject)
	if !ok {
		return nil, fmt.Errorf("a %T has no form in protobuf", obj)
	}
	raw, err := m.Marshal()
	if err != nil {
		return nil, err
	}
	apiVersion, kind := obj.GetObjectKind().GroupVersionKind().ToAPIVersionAndKind()
	return encodeProtobufEnvelope(metav1.TypeMeta{APIVersion: apiVersion, Kind: kind}, raw)
}

// encodeProtobufEnvelope wraps a protobuf message in the Kubernetes envelope that identifies its kind.
func encodeProtobufEnvelope(kind metav1.TypeMeta, raw []byte) ([]byte, error) {
	envelope := runtime.Unknown{APIVersion: kind.APIVersion, Kind: kind.Kind, Raw: raw}
	data, err := envelope.Marshal()
	return append([]byte(protobufMagic), data...), err
}

// encodeJSONOrYAML encodes a value as YAML if the client requested it, and otherwise as JSON.
func (e *httpExchange) encodeJSONOrYAML(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	if m := e.resourceMapping; m != nil && m.Resource.Definition == nil && m.Resource != api.CustomResourceDefinitions &&
		!e.release.OmitsZeroTimestamps {
		text = withNullCreationTimestamps(text)
	}
	if e.format.mediaType == mediaYAML {
		return yaml.JSONToYAML(text)
	}
	text = append(text, '\n')
	if !e.wantsPretty() {
		return text, nil
	}
	var indented bytes.Buffer
	err = json.Indent(&indented, text, "", "  ")
	return indented.Bytes(), err
}

// templateMetadataPattern matches the start of a template's metadata in compact JSON, including the opening brace. It cannot match within a
// string, where quotes are escaped.
var templateMetadataPattern = regexp.MustCompile(`(?:emplate":\{|"kind":"PersistentVolumeClaim","apiVersion":"v1",)"metadata":\{`)

// withNullCreationTimestamps adds "creationTimestamp":null to the metadata of the pod, Job and claim templates in compact JSON.
func withNullCreationTimestamps(text []byte) []byte {
	if !bytes.Contains(text, []byte("emplate")) {
		return text
	}
	var result []byte
	copied := 0
	for _, match := range templateMetadataPattern.FindAllIndex(text, -1) {
		inside := match[1]
		var metadata map[string]json.RawMessage
		if json.NewDecoder(bytes.NewReader(text[inside-1:])).Decode(&metadata) != nil || metadata["creationTimestamp"] != nil {
			continue
		}
		result = append(result, text[copied:inside]...)
		result = append(result, `"creationTimestamp":null`...)
		if len(metadata) > 0 {
			result = append(result, ',')
		}
		copied = inside
	}
	return append(result, text[copied:]...)
}

// wantsPretty reports whether to indent JSON, which happens if the client requests it or is curl, wget or a browser.
func (e *httpExchange) wantsPretty() bool {
	switch {
	case e.route == nil || e.route.Verb == api.Watch:
		return false
	case e.route.Query.Has("pretty"):
		return e.route.BoolParam("pretty")
	}
	return slices.Contains([]string{"curl", "Wget", "Mozilla"}, e.call.ClientProgramName())
}
