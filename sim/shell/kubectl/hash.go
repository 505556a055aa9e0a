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

// contentHash returns the --append-hash suffix for a new ConfigMap or Secret.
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
		panic(err) // cannot fail: the content is always serializable
	}
	digits := fmt.Sprintf("%x", sha256.Sum256(text))[:10]
	// upstream replaces these characters to avoid forming offensive words
	return strings.NewReplacer("0", "g", "1", "h", "3", "k", "a", "m", "e", "t").Replace(digits)
}
