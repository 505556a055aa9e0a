package clients

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apiextensionsv1 "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-api/pkg/client/clientset/clientset"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"ksim/simtest"
)

func configOf(t *testing.T, c *simtest.Cluster) *rest.Config {
	config, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig)
	require.NoError(t, err)
	return config
}

type roundTripper func(*http.Request) (*http.Response, error)

func (rt roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return rt(r) }

// An informer receives its objects as the initial events of a protobuf watch, and stays in sync when all API servers
// restart. On releases without WatchList, that request is rejected and the informer falls back to a list.
func TestAnInformerFollowsPodsThroughARestart(t *testing.T) {
	for _, tt := range []struct {
		release string
		want    []string
	}{
		{"v1.36", []string{"initial events: 200 OK application/vnd.kubernetes.protobuf;stream=watch"}},
		{"v1.33", []string{"initial events: 422 Unprocessable Entity application/json",
			"list: 200 OK application/vnd.kubernetes.protobuf"}},
	} {
		t.Run(tt.release, func(t *testing.T) {
			c := simtest.Start(t, simtest.Options{Speed: 20, Set: []string{"kubernetes=" + tt.release}})
			c.Run("kubectl create deployment web --image nginx --replicas 2; kubectl rollout status deployment web")
			var lock sync.Mutex
			var seen []string
			config := configOf(t, c)
			config.Wrap(func(next http.RoundTripper) http.RoundTripper {
				return roundTripper(func(r *http.Request) (*http.Response, error) {
					resp, err := next.RoundTrip(r)
					lock.Lock()
					defer lock.Unlock()
					if q := r.URL.Query(); err == nil && q.Has("sendInitialEvents") {
						seen = append(seen, "initial events: "+resp.Status+" "+resp.Header.Get("Content-Type"))
					} else if err == nil && !q.Has("watch") {
						seen = append(seen, "list: "+resp.Status+" "+resp.Header.Get("Content-Type"))
					}
					return resp, err
				})
			})
			factory := informers.NewSharedInformerFactoryWithOptions(kubernetes.NewForConfigOrDie(config), 0,
				informers.WithNamespace("default"))
			lister := factory.Core().V1().Pods().Lister()
			factory.Start(t.Context().Done())
			has := func(n int) {
				require.EventuallyWithT(t, func(check *assert.CollectT) {
					pods, _ := lister.List(labels.Everything())
					assert.Len(check, pods, n)
				}, time.Minute, 20*time.Millisecond)
			}
			has(2)
			lock.Lock()
			assert.Equal(t, tt.want, seen)
			lock.Unlock()
			c.Run("for m in cp-1 cp-2 cp-3; do fault kill kube-apiserver@$m; done; sleep 30")
			c.Run("kubectl scale deployment web --replicas 5")
			has(5)
		})
	}
}

// The apiextensions clientset sends CustomResourceDefinitions as protobuf, which ksim decodes without importing their
// Go types.
func TestADefinitionSurvivesProtobuf(t *testing.T) {
	var sent apiextensionsv1.CustomResourceDefinition
	require.NoError(t, yaml.UnmarshalStrict([]byte(`
metadata: {name: widgets.example.com, labels: {a: b}}
spec:
  group: example.com
  scope: Cluster
  names: {plural: widgets, singular: widget, kind: Widget, listKind: Widgets, shortNames: [w], categories: [all]}
  conversion: {strategy: None}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}, scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}}
    additionalPrinterColumns: [{name: Size, type: integer, priority: 1, jsonPath: .spec.size}]
    selectableFields: [{jsonPath: .spec.size}]
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        properties:
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}
          spec:
            type: object
            x-kubernetes-validations: [{rule: self.size < 9, message: too large}]
            properties:
              size: {type: integer, minimum: 0, maximum: 9.5, default: 1}
              colour: {type: string, enum: [red, blue], minLength: 0, nullable: true}
              tags: {type: array, items: {type: string}, x-kubernetes-list-type: set}
              named: {type: object, additionalProperties: {type: string}}
              closed: {type: object, additionalProperties: false}
              port: {x-kubernetes-int-or-string: true, anyOf: [{type: integer}, {type: string}]}
  - {name: v2, served: false, storage: false, deprecated: true, schema: {openAPIV3Schema: {type: object}}}
`), &sent))
	config := configOf(t, simtest.Start(t, simtest.Options{}))
	config.ContentType = "application/vnd.kubernetes.protobuf"
	definitions := clientset.NewForConfigOrDie(config).ApiextensionsV1().CustomResourceDefinitions()
	stored, err := definitions.Create(t.Context(), &sent, metav1.CreateOptions{})
	require.NoError(t, err)
	assert.Equal(t, sent.Spec, stored.Spec)
	assert.Equal(t, sent.Labels, stored.Labels)
}
