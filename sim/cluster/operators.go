package cluster

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models the main effect of three operators that ksim does not run: cert-manager, External Secrets and Sealed Secrets
// each create a Secret for every one of their custom resources (cert-manager.io/docs/usage/certificate,
// external-secrets.io/latest/api/externalsecret, github.com/bitnami-labs/sealed-secrets). Leaves out: the contents of
// these Secrets other than the keys that the custom resource names, issuers and stores, Secrets that are deleted later,
// and all other operators.

// secretOperatorSpec describes an operator that creates a Secret for each of its custom resources.
type secretOperatorSpec struct {
	image              string   // substring that identifies the operator's image
	crdName            string   // name of the CRD that the operator watches
	secretNamePath     []string // path of the field that names the Secret; if unset, the custom resource's name is used
	secretType         corev1.SecretType
	keys               func(spec map[string]any) []string
	setsOwnerReference bool // the Secret is owned by, and deleted with, the custom resource
	readyCondition     map[string]any
}

// secretOperators lists the operators that ksim simulates.
var secretOperators = [...]secretOperatorSpec{
	{image: "cert-manager-controller", crdName: "certificates.cert-manager.io", secretNamePath: []string{"spec", "secretName"},
		secretType: corev1.SecretTypeTLS, keys: func(map[string]any) []string { return []string{"ca.crt", "tls.crt", "tls.key"} },
		readyCondition: map[string]any{"type": "Ready", "status": "True", "reason": "Ready",
			"message": "Certificate is up to date and has not expired"}},
	{image: "external-secrets", crdName: "externalsecrets.external-secrets.io",
		secretNamePath: []string{"spec", "target", "name"}, secretType: corev1.SecretTypeOpaque, keys: externalSecretKeys, setsOwnerReference: true,
		readyCondition: map[string]any{"type": "Ready", "status": "True", "reason": "SecretSynced", "message": "secret synced"}},
	{image: "sealed-secrets", crdName: "sealedsecrets.bitnami.com", secretType: corev1.SecretTypeOpaque, keys: sealedSecretKeys,
		setsOwnerReference: true, readyCondition: map[string]any{"type": "Synced", "status": "True"}},
}

func externalSecretKeys(spec map[string]any) []string {
	var keys []string
	list, _, _ := unstructured.NestedSlice(spec, "data")
	for _, item := range list {
		if entry, ok := item.(map[string]any); ok {
			key, _ := entry["secretKey"].(string)
			keys = append(keys, key)
		}
	}
	return keys
}

func sealedSecretKeys(spec map[string]any) []string {
	data, _, _ := unstructured.NestedMap(spec, "encryptedData")
	return slices.Sorted(maps.Keys(data))
}

// secretIssueDelay is how long an operator takes to create a Secret. An estimate for a certificate that needs no
// external CA; not measured.
const secretIssueDelay = 2 * time.Second

// secretOperator is a running stand-in for the part of an operator that creates Secrets.
type secretOperator struct {
	secretOperatorSpec
	process                 *hardware.Process
	container               *containerd.Container
	readClient, writeClient api.Client
	resource                *api.Resource // the custom resource it watches; nil until the CRD is established
}

// runSecretOperator starts the stand-in for an operator. It runs as long as the container does.
func (c *Cluster) runSecretOperator(p *hardware.Process, container *containerd.Container, m secretOperatorSpec) {
	o := &secretOperator{secretOperatorSpec: m, process: p, container: container}
	o.readClient, o.writeClient = c.containerAPIClients(p, container)
	definitions := controlplane.NewInformer[api.Object](o.readClient, controlplane.InformerConfig{
		Resource: api.CustomResourceDefinitions, Fields: fields.OneTermEqualSelector("metadata.name", m.crdName)})
	definitions.AddHandler(controlplane.InformerHandler[api.Object]{OnAdd: o.onCRD,
		OnUpdate: func(_, obj api.Object) { o.onCRD(obj) }})
	definitions.Start()
}

// onCRD starts watching the custom resources once their CRD is established.
func (o *secretOperator) onCRD(definition api.Object) {
	d, _, err := crd.Parse(definition.(*unstructured.Unstructured))
	if err != nil || !d.IsConditionTrue(crd.Established) || d.PreferredVersion() == nil || o.resource != nil {
		return
	}
	o.resource = api.CustomResource(d, d.PreferredVersion())
	resources := controlplane.NewInformer[api.Object](o.readClient, controlplane.InformerConfig{Resource: o.resource})
	resources.AddHandler(controlplane.InformerHandler[api.Object]{OnAdd: o.onResourceChanged, OnUpdate: func(old, obj api.Object) {
		if old.GetGeneration() != obj.GetGeneration() {
			o.onResourceChanged(obj)
		}
	}})
	resources.Start()
}

func (o *secretOperator) onResourceChanged(obj api.Object) {
	if o.container.State != containerd.ContainerRunning {
		o.process.Exit(0, "its container has ended")
		return
	}
	o.process.Go("issue", func(p *sim.Proc) {
		p.Sleep(secretIssueDelay)
		o.createSecret(p, obj.(*unstructured.Unstructured))
	})
}

// createSecret creates the Secret for a custom resource, if the operator's ServiceAccount is allowed to, and reports success
// in the resource's status.
func (o *secretOperator) createSecret(p *sim.Proc, obj *unstructured.Unstructured) {
	name := obj.GetName()
	if len(o.secretNamePath) > 0 {
		if named, _, _ := unstructured.NestedString(obj.Object, o.secretNamePath...); named != "" {
			name = named
		}
	}
	spec, _, _ := unstructured.NestedMap(obj.Object, "spec")
	secret := &corev1.Secret{Namespace: obj.GetNamespace(), Name: name,
		Annotations: generatedSecretAnnotations(o.container), Type: o.secretType, Data: map[string][]byte{}}
	for _, key := range o.keys(spec) {
		secret.Data[key] = []byte("ksim")
	}
	if o.setsOwnerReference {
		secret.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(obj, obj.GroupVersionKind())}
	}
	if _, err := api.CreateObject(p, o.writeClient, secret); err != nil && !api.IsAlreadyExists(err) {
		return // the ServiceAccount is not authorized to create the Secret
	}
	next := obj.DeepCopy()
	done := maps.Clone(o.readyCondition)
	done["lastTransitionTime"] = o.process.Machine().Clock().Now().UTC().Format(time.RFC3339)
	if unstructured.SetNestedSlice(next.Object, []any{done}, "status", "conditions") != nil {
		return
	}
	_, _ = o.writeClient.Do(p, &api.Request{Verb: api.Update, Resource: o.resource, Subresource: "status",
		// errors are ignored: the update may be forbidden or may conflict
		Namespace: obj.GetNamespace(), Name: obj.GetName(), Object: next})
}
