package kubectl

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// Models the suffix of --append-hash (kubectl pkg/util/hash/hash.go, v0.36).

// contentHash is the hash of a ConfigMap or Secret that was just made.
func contentHash(obj api.Object) string {
	content := map[string]any{"name": obj.GetName()}
	switch obj := obj.(type) {
	case *corev1.ConfigMap:
		content["kind"], content["data"] = "ConfigMap", obj.Data
		if len(obj.BinaryData) > 0 {
			content["binaryData"] = obj.BinaryData
		}
	case *corev1.Secret:
		content["kind"] = "Secret"
		content["type"] = obj.Type
		content["data"] = obj.Data
	}
	text, err := json.Marshal(content)
	if err != nil {
		panic(err) // cannot fail: it has a form in JSON
	}
	digits := fmt.Sprintf("%x", sha256.Sum256(text))[:10]
	return strings.NewReplacer("0", "g", "1", "h", "3", "k", "a", "m", "e", "t").Replace(digits) // no bad words
}
