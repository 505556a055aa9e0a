package v1beta1

import (
	"encoding/json"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// SchemeGroupVersion is the API group and version of the types in this package.
var SchemeGroupVersion = schema.GroupVersion{Group: "kubelet.config.k8s.io", Version: "v1beta1"}

// TimeOrMetaDuration is a duration written as text ("5s") or as a number of nanoseconds
// (k8s.io/component-base, logs/api/v1/types.go, v0.37).
type TimeOrMetaDuration struct{ metav1.Duration }

// UnmarshalJSON accepts a duration string or a number of nanoseconds.
func (t *TimeOrMetaDuration) UnmarshalJSON(text []byte) error {
	if len(text) > 0 && text[0] == '"' {
		return t.Duration.UnmarshalJSON(text)
	}
	var nanoseconds int64
	if err := json.Unmarshal(text, &nanoseconds); err != nil {
		return err
	}
	t.Duration.Duration = time.Duration(nanoseconds)
	return nil
}
