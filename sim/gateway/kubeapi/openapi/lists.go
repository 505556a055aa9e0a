package openapi

import (
	"reflect"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	certificatesv1 "k8s.io/api/certificates/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	eventsv1 "k8s.io/api/events/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	networkingv1 "k8s.io/api/networking/v1"
	nodev1 "k8s.io/api/node/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	resourcev1 "k8s.io/api/resource/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// swaggerDocumented is an API type with documentation. SwaggerDoc maps field names to descriptions; the key ""
// describes the type itself.
type swaggerDocumented interface{ SwaggerDoc() map[string]string }

// stableAPITypes returns the kinds in the stable API groups, keyed by schema name. It is needed for the list types, which
// ksim's resources do not refer to.
func stableAPITypes() map[string]swaggerDocumented {
	scheme := runtime.NewScheme()
	groups := runtime.NewSchemeBuilder(
		admissionregistrationv1.AddToScheme, appsv1.AddToScheme, autoscalingv1.AddToScheme,
		autoscalingv2.AddToScheme, batchv1.AddToScheme, certificatesv1.AddToScheme, coordinationv1.AddToScheme,
		corev1.AddToScheme, discoveryv1.AddToScheme, eventsv1.AddToScheme, flowcontrolv1.AddToScheme,
		networkingv1.AddToScheme, nodev1.AddToScheme, policyv1.AddToScheme, rbacv1.AddToScheme,
		resourcev1.AddToScheme, schedulingv1.AddToScheme, storagev1.AddToScheme)
	_ = groups.AddToScheme(scheme) // registering built-in types cannot fail
	types := map[string]swaggerDocumented{}
	for _, t := range scheme.AllKnownTypes() { // any order: the loop only fills a map
		if d, ok := reflect.New(t).Interface().(swaggerDocumented); ok {
			types[schemaName(t)] = d
		}
	}
	return types
}

// defineListSchema adds the schema of a kind's list type and returns the schema's name.
func (b *documentBuilder) defineListSchema(item string, gvk schema.GroupVersionKind, listKind string) string {
	name := strings.TrimSuffix(item, gvk.Kind) + listKind
	if b.schemas[name] == nil {
		texts := map[string]string{"": listKind + " is a list of " + gvk.Kind, "items": "The objects."}
		if t := b.stableAPITypes[name]; t != nil {
			texts = t.SwaggerDoc()
		}
		items := b.withDescription(jsonObject{"type": "array", "items": b.schemaRef(item)}, texts["items"])
		list := jsonObject{"type": "object", "required": []string{"items"}, "properties": jsonObject{"items": items}}
		b.schemas[name] = b.withTypeAndObjectMeta(b.withDescription(list, texts[""]), reflect.TypeFor[metav1.PartialObjectMetadataList]())
	}
	b.addGVKExtension(name, gvk.GroupVersion().WithKind(listKind))
	return name
}
