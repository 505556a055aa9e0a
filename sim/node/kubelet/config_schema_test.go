package kubelet

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/controlplane/flagtable"
	"ksim/sim/node/kubelet/configfile/v1beta1"
)

// otherValues calls try with the path of each field below a type, and with values of which at least one is not its default.
func otherValues(typ reflect.Type, path []string, try func(path []string, values ...any)) {
	switch kind := typ.Kind(); {
	case kind == reflect.Pointer:
		otherValues(typ.Elem(), path, try)
	case typ == reflect.TypeFor[metav1.Duration]() || typ == reflect.TypeFor[v1beta1.TimeOrMetaDuration]():
		try(path, (7 * time.Second).String())
	case typ.Name() == "Quantity":
		try(path, "7")
	case kind == reflect.Struct:
		for field := range typ.Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
				otherValues(field.Type, append(path[:len(path):len(path)], name), try)
			}
		}
	case kind == reflect.Bool:
		try(path, true, false)
	case kind == reflect.String:
		try(path, "/other")
	case kind == reflect.Slice && typ.Elem().Kind() == reflect.Struct:
		try(path, []any{map[string]any{}})
	case kind == reflect.Slice:
		try(path, []any{"other"})
	case kind == reflect.Map:
		try(path, map[string]any{"memory": "7"}, map[string]any{"memory.available": "7"})
	default:
		try(path, 7)
	}
}

func TestEveryConfigFieldIsReadRefusedOrReported(t *testing.T) {
	load := func(path []string, value any) (config, error) {
		var file map[string]any
		require.NoError(t, yaml.Unmarshal([]byte(packages.KubeletConfigYAML), &file))
		file["evictionHard"] = map[string]any{"memory.available": "1Mi"} // mergeDefaultEvictionSettings acts on it
		object := file
		for i, name := range path {
			if i == len(path)-1 {
				object[name] = value
				break
			}
			if object[name] == nil {
				object[name] = map[string]any{}
			}
			object = object[name].(map[string]any)
		}
		text, err := yaml.Marshal(file)
		require.NoError(t, err)
		c, err := loadConfig(newProcessWithConfig(t, string(text)), []string{"--config=/config", "--kubeconfig=/k"}, api.ReleaseOf(36))
		c.file = nil
		return c, err
	}
	installed, err := load(nil, nil)
	require.NoError(t, err)
	require.Empty(t, installed.unmodeled)
	otherValues(reflect.TypeFor[v1beta1.KubeletConfiguration](), nil, func(path []string, values ...any) {
		for _, value := range values {
			if c, err := load(path, value); err != nil || !reflect.DeepEqual(c, installed) {
				return
			}
		}
		assert.Fail(t, "the field is silently ignored", strings.Join(path, "."))
	})
}

func TestFlagsOfTheSchemaExist(t *testing.T) {
	for name := range configSchema.FieldByFlag { // any order: each flag is checked independently
		_, ok := flagtable.Lookup("kubelet", name)
		assert.True(t, ok, name)
	}
}
