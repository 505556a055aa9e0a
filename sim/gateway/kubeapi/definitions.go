package kubeapi

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Models the protobuf form of a CustomResourceDefinition (apiextensions-apiserver
// pkg/apis/apiextensions/v1/generated.proto, v0.37), which its clientset sends. The module with its Go types would
// force newer versions of etcd's libraries on ksim. Leaves out: writing that form; the clientset accepts JSON, too.

// wireDefinition is a definition that is read from protobuf.
type wireDefinition struct{ unstructured.Unstructured }

// Unmarshal reads the protobuf form.
func (d *wireDefinition) Unmarshal(data []byte) (err error) {
	d.Object, err = readMessage("Definition", data, 0)
	return err
}

// fieldsOf lists the fields of a message as NUMBER:NAME:TYPE. A field without a type is a string. The zero value of a
// field is left out unless its type begins with *. [] begins the type of a list, and {} that of a map.
func fieldsOf(message string) string {
	return map[string]string{
		"Definition": "1:metadata:metadata 2:spec:Spec 3:status:Status",
		"Spec": "1:group 3:names:Names 4:scope 7:versions:[]Version 9:conversion:Conversion " +
			"10:preserveUnknownFields:bool",
		"Names":      "1:plural 2:singular 3:shortNames:[] 4:kind 5:listKind 6:categories:[]",
		"Conversion": "1:strategy 2:webhook:Webhook",
		"Webhook":    "2:clientConfig:Client 3:conversionReviewVersions:[]",
		"Client":     "1:service:Service 2:caBundle:bytes 3:url",
		"Service":    "1:namespace 2:name 3:path 4:port:int",
		"Version": "1:name 2:served:*bool 3:storage:*bool 4:schema:Validation 5:subresources:Subresources " +
			"6:additionalPrinterColumns:[]Column 7:deprecated:bool 8:deprecationWarning 9:selectableFields:[]Selectable",
		"Validation":   "1:openAPIV3Schema:Schema",
		"Subresources": "1:status:Empty 2:scale:Scale",
		"Scale":        "1:specReplicasPath 2:statusReplicasPath 3:labelSelectorPath",
		"Column":       "1:name 2:type 3:format 4:description 5:priority:int 6:jsonPath",
		"Selectable":   "1:jsonPath",
		"Status":       "1:conditions:[]Condition 2:acceptedNames:Names 3:storedVersions:[] 4:observedGeneration:int",
		"Condition":    "1:type 2:status 3:lastTransitionTime:time 4:reason 5:message 6:observedGeneration:int",
		"Schema": "1:id 2:$schema 3:$ref 4:description 5:type 6:format 7:title 8:default:JSON 9:maximum:*number " +
			"10:exclusiveMaximum:bool 11:minimum:*number 12:exclusiveMinimum:bool 13:maxLength:*int 14:minLength:*int " +
			"15:pattern 16:maxItems:*int 17:minItems:*int 18:uniqueItems:bool 19:multipleOf:*number 20:enum:[]JSON " +
			"21:maxProperties:*int 22:minProperties:*int 23:required:[] 24:items:OrList 25:allOf:[]Schema " +
			"26:oneOf:[]Schema 27:anyOf:[]Schema 28:not:Schema 29:properties:{}Property 30:additionalProperties:OrBool " +
			"31:patternProperties:{}Property 32:dependencies:Empty 33:additionalItems:OrBool 34:definitions:{}Property " +
			"35:externalDocs:Docs 36:example:JSON 37:nullable:bool 38:x-kubernetes-preserve-unknown-fields:*bool " +
			"39:x-kubernetes-embedded-resource:bool 40:x-kubernetes-int-or-string:bool 41:x-kubernetes-list-map-keys:[] " +
			"42:x-kubernetes-list-type 43:x-kubernetes-map-type 44:x-kubernetes-validations:[]Rule",
		"Property": "1:key 2:entry:Schema",
		"Docs":     "1:description 2:url",
		"Rule":     "1:rule 2:message 3:messageExpression 4:reason 5:fieldPath 6:optionalOldSelf:*bool",
		// In JSON, each of these is the last of its fields that is set.
		"JSON":   "1:value:json",
		"OrList": "1:value:Schema 2:value:[]Schema",
		"OrBool": "1:value:*bool 2:value:Schema",
	}[message]
}

// maxNesting is how deep messages may lie in each other. chosen.
const maxNesting = 1000

// readMessage returns a message as its JSON has it.
func readMessage(message string, data []byte, depth int) (map[string]any, error) {
	if depth > maxNesting {
		return nil, fmt.Errorf("messages are nested more than %d deep", maxNesting)
	}
	read, fields := map[string]any{}, " "+fieldsOf(message)+" "
	for len(data) > 0 {
		number, wireType, size := protowire.ConsumeField(data)
		if size < 0 {
			return nil, protowire.ParseError(size)
		}
		raw := data[protowire.SizeTag(number):size]
		data = data[size:]
		if wireType == protowire.BytesType {
			raw, _ = protowire.ConsumeBytes(raw)
		}
		_, rest, known := strings.Cut(fields, " "+strconv.Itoa(int(number))+":")
		if !known {
			continue
		}
		name, kind, _ := strings.Cut(rest[:strings.Index(rest, " ")], ":")
		value, err := readValue(strings.TrimLeft(kind, "*[]{}"), raw, depth)
		if err != nil {
			return nil, err
		}
		setField(read, name, kind, value)
	}
	return read, nil
}

func setField(message map[string]any, name, kind string, value any) {
	switch {
	case strings.HasPrefix(kind, "[]"):
		list, _ := message[name].([]any)
		message[name] = append(list, value)
	case strings.HasPrefix(kind, "{}"):
		if message[name] == nil {
			message[name] = map[string]any{}
		}
		entry := value.(map[string]any)
		key, _ := entry["key"].(string)
		message[name].(map[string]any)[key] = entry["entry"]
	case strings.HasPrefix(kind, "*") || kind == "OrBool" || value != "" && value != false && value != int64(0):
		message[name] = value
	}
}

func readValue(kind string, raw []byte, depth int) (any, error) {
	number, _ := protowire.ConsumeVarint(raw)
	switch kind {
	case "":
		return string(raw), nil
	case "bytes":
		return raw, nil
	case "json":
		return json.RawMessage(raw), nil
	case "bool":
		return number != 0, nil
	case "int":
		return int64(number), nil
	case "number":
		bits, _ := protowire.ConsumeFixed64(raw)
		return math.Float64frombits(bits), nil
	case "time":
		at := &metav1.Time{}
		return at, at.Unmarshal(raw)
	case "metadata":
		meta := &metav1.ObjectMeta{}
		return meta, meta.Unmarshal(raw)
	}
	read, err := readMessage(kind, raw, depth+1)
	if kind == "JSON" || kind == "OrList" || kind == "OrBool" {
		return read["value"], err
	}
	return read, err
}
