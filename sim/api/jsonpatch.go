package api

import jsonpatch "gopkg.in/evanphx/json-patch.v4"

// maxPatchCopyBytes is JSONPatchMaxCopyBytes in k8s.io/apiserver/pkg/server/config.go, v0.36.
const maxPatchCopyBytes = 3 << 20

// ApplyJSONPatch applies a JSON patch (RFC 6902) to a document. It fails if copy operations, each of which can double
// the document, add more than 3 MiB in total.
//
// The real API server leaves this limit to the library, which keeps it in a global variable. Setting that would affect
// every program that imports ksim, so each copy is applied separately here and its growth is measured.
func ApplyJSONPatch(patch jsonpatch.Patch, document []byte) ([]byte, error) {
	var copied int64
	next := 0 // the first operation that has not been applied
	for i, operation := range patch {
		if operation.Kind() != "copy" {
			continue
		}
		before, err := patch[next:i].Apply(document)
		if err != nil {
			return nil, err
		}
		document, err = patch[i : i+1].Apply(before)
		if err != nil {
			return nil, err
		}
		copied += int64(max(len(document)-len(before), 0))
		if copied > maxPatchCopyBytes {
			return nil, jsonpatch.NewAccumulatedCopySizeError(maxPatchCopyBytes, copied)
		}
		next = i + 1
	}
	return patch[next:].Apply(document)
}
