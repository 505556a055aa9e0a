package integration_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/thorough"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/discovery"
	"ksim/sim/gateway/kubeapi/openapi"
	"ksim/simtest"
)

func TestDiscoveryFollowsTheRelease(t *testing.T) {
	const accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList," +
		"application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList,application/json"
	for _, c := range []struct {
		minor            int
		path, has, lacks string
	}{
		{26, "/apis", `"kind":"APIGroupList"`, "flowcontrol.apiserver.k8s.io/v1beta1"},
		{27, "/apis", `"apidiscovery.k8s.io/v2beta1"`, `"resource.k8s.io"`},
		{36, "/api", `"apidiscovery.k8s.io/v2"`, `"apps"`},
		{32, "/api/v1", `"pods/ephemeralcontainers"`, `"pods/resize"`},
		{36, "/api/v1", `"storageVersionHash":"xPOwRZ+Yhw8="`, `"apiVersion"`},
		{15, "/apis/extensions/v1beta1", `"deployments/scale"`, `"singularName":"deployment"`},
		{16, "/apis/extensions/v1beta1", `"ingresses"`, `"deployments"`},
		{36, "/apis/autoscaling", `"preferredVersion":{"groupVersion":"autoscaling/v2"`, "v2beta2"},
		{36, "/apis/extensions", "404 page not found", "kind"},
	} {
		target, ok := discovery.ParseDocumentPath(c.path)
		require.True(t, ok)
		body := discovery.BuiltinCatalog(api.ReleaseOf(c.minor)).Serve(target, accept, "").Body
		assert.Contains(t, body, c.has, c)
		assert.NotContains(t, body, c.lacks, c)
	}
}

func TestAnUnavailableAPIServiceIsListedAsStale(t *testing.T) {
	service := discovery.APIService{GroupPriority: 100}
	service.Group, service.Version = "metrics.k8s.io", "v1beta1"
	listed := func() string {
		return discovery.BuiltinCatalog(api.ReleaseOf(36)).WithAPIExtensions(nil, []discovery.APIService{service}).Serve(discovery.DocumentRef{},
			"application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList", "").Body
	}
	assert.Contains(t, listed(), `"metrics.k8s.io"},"versions":[{"version":"v1beta1","freshness":"Stale"}]}]}`)
	service.Available = true
	assert.Contains(t, listed(), `"kind":"PodMetrics"`)
}

func TestOpenAPIHasNoDanglingReferences(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	reference := regexp.MustCompile(`"\$ref":"#/(?:definitions|parameters|components/schemas)/([^"]+)"`)
	for _, minor := range []int{api.OldestMinor, 15, 21, 24, api.NewestMinor} {
		release := api.ReleaseOf(minor)
		documents := openapi.ForRelease(sim.New(1), release)
		check := func(text []byte, err error) {
			require.NoError(t, err)
			var doc struct {
				Definitions, Parameters map[string]json.RawMessage
				Components              struct{ Schemas map[string]json.RawMessage }
			}
			require.NoError(t, json.Unmarshal(text, &doc))
			found := reference.FindAllSubmatch(text, -1)
			require.NotEmpty(t, found)
			for _, match := range found {
				name := string(match[1])
				require.True(t, doc.Definitions[name] != nil || doc.Parameters[name] != nil ||
					doc.Components.Schemas[name] != nil, "v1.%d lacks %s", minor, name)
			}
			if doc.Definitions != nil {
				assert.Equal(t, minor >= 25, strings.Contains(string(text), `"name":"fieldValidation"`))
				assert.Equal(t, minor >= 16, strings.Contains(string(text), `"startupProbe":`))
				assert.True(t, strings.Contains(string(text), corev1.ServiceList{}.SwaggerDoc()["items"]))
			}
		}
		check(documents.V2(nil, false))
		_, err := documents.V2(nil, true)
		require.NoError(t, err)
		for _, v := range discovery.BuiltinCatalog(release).Versions {
			check(documents.V3(nil, discovery.GroupVersionPath(v.GroupVersion)))
		}
	}
}

// TestKindsAreServedInEveryVersion expects the responses of a real v1.34 API server.
func TestKindsAreServedInEveryVersion(t *testing.T) {
	cluster := simtest.Start(t, simtest.Options{Speed: simtest.OnDemand, Set: []string{"workers=1"}})
	c := clientForKubeconfigContext(t, cluster.Kubeconfig, "cp-1")
	const v1 = "/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers"
	v2 := strings.Replace(v1, "v1", "v2", 1)
	c.mustDo(t, "POST", v2, `{"metadata":{"name":"a"},"spec":{"scaleTargetRef":{"kind":"Deployment","name":"web",
		"apiVersion":"apps/v1"},"maxReplicas":5,"metrics":[{"type":"External","external":{"metric":{"name":"e"},
		"target":{"type":"Value","value":"3"}}}]}}`)
	patched := c.mustDo(t, "PATCH", v1+"/a", `{"spec":{"targetCPUUtilizationPercentage":70}}`)
	assert.Contains(t, patched, `[{\"type\":\"External\",\"external\":{\"metricName\":\"e\",\"targetValue\":\"3\"}}]`)
	assert.Contains(t, patched, `"f:targetCPUUtilizationPercentage"`)
	assert.Regexp(t, `"value":"3".*"averageUtilization":70`, c.mustDo(t, "GET", v2+"/a", ""))

	const events = "/apis/events.k8s.io/v1/namespaces/default/events"
	c.mustDo(t, "POST", events, `{"metadata":{"name":"e"},"eventTime":"2026-01-01T00:00:00.000000Z","action":"Do",
		"reportingController":"a.io/b","reportingInstance":"i","reason":"Did","type":"Normal","note":"hello",
		"regarding":{"kind":"Pod","name":"p","namespace":"default"}}`)
	assert.Contains(t, c.mustDo(t, "GET", "/api/v1/namespaces/default/events/e", ""), `"message":"hello"`)
	assert.Contains(t, c.mustDo(t, "GET", events+"?fieldSelector=regarding.name=p", ""), `"note":"hello"`)
	_, err := c.do(t.Context(), "PATCH", events+"/e", `{"note":"bye"}`)
	assert.ErrorContains(t, err, "field is immutable")
	_, err = c.do(t.Context(), "GET", events+"/none", "")
	assert.ErrorContains(t, err, "events.events.k8s.io")
}

const gadgetCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gadgets.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {plural: gadgets, kind: Gadget}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {
        size: {type: integer, description: How large it is.}, color: {type: string, default: red}}}}}
    - {name: v1beta1, served: true, storage: false, schema: {openAPIV3Schema: {type: object, properties: {
        size: {type: integer}}}}}
`

func TestRealKubectlExplainsAndValidates(t *testing.T) {
	for _, kubectl := range findProgramsOnPath(t, "kubectl") {
		t.Run(kubectl, func(t *testing.T) {
			c := simtest.Start(t, simtest.Options{Speed: 10, Set: versionSettingForKubectl(kubectl, "topology=single", "workers=1")})
			folder := t.TempDir()
			k := func(line string) string {
				return runRealProgram(t, c, kubectl, append(strings.Fields(line), "--cache-dir", folder)...)
			}
			apply := func(text string, flags ...string) string {
				file := filepath.Join(folder, "objects.yaml")
				require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
				return k("apply -f " + file + " " + strings.Join(flags, " "))
			}
			assert.Contains(t, k("explain deployment.spec.strategy"), "enum: Recreate, RollingUpdate")
			apply(gadgetCRD)
			k("wait --for condition=established crd/gadgets.example.com")
			assert.Contains(t, k("explain gadget.size"), "How large it is.")
			// kubectl validates the items of a List on the client side, using OpenAPI v2.
			apply("apiVersion: v1\nkind: List\nitems: [{apiVersion: example.com/v1beta1, kind: Gadget, metadata: {name: a}}]")
			assert.Contains(t, k("get gadgets.v1.example.com -o yaml"), "color: red")
			assert.NotContains(t, k("get gadgets.v1beta1.example.com -o yaml"), "color: red")
			apply("apiVersion: example.com/v1beta1\nkind: Gadget\nmetadata: {name: a}\nsize: 2", "--server-side")
			assert.Contains(t, k("explain gadget.size -o plaintext-openapiv2"), "How large it is.")
		})
	}
}
