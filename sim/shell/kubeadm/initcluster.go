package kubeadm

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/hardware"
)

// Models what kubeadm stores in the cluster (cmd/kubeadm/app/phases/uploadconfig, copycerts, bootstraptoken, v1.13 to
// v1.36): its configuration, the encrypted CA certificates, bootstrap tokens and the cluster-info ConfigMap.

// uploadKubeadmConfigPhase implements the upload-config/kubeadm phase.
func (i *initRun) uploadKubeadmConfigPhase() error {
	i.logStoringConfig()
	if i.dryRun {
		return nil
	}
	own, _ := i.firstNode().ConfigMaps()
	return i.uploadConfigMap(own.Name, own.Data)
}

// uploadKubeletConfigPhase implements the upload-config/kubelet phase.
func (i *initRun) uploadKubeletConfigPhase() error {
	if i.dryRun {
		return nil
	}
	return i.uploadKubeletConfig(i.firstNode())
}

// uploadKubeletConfig stores the configuration of all kubelets in a ConfigMap.
func (r *invocation) uploadKubeletConfig(n *phases.Node) error {
	_, kubelets := n.ConfigMaps()
	r.Printf("[kubelet] Creating a ConfigMap %q in namespace kube-system with the configuration for the kubelets in the "+
		"cluster\n", kubelets.Name)
	return r.uploadConfigMap(kubelets.Name, kubelets.Data)
}

// downloadKubeletConfig returns the kubelet configuration that the cluster stores for a release.
func (r *invocation) downloadKubeletConfig(release *api.Release) (string, error) {
	name := config.KubeletConfigMap(release)
	object, err := r.getObjectWithRetries(api.ConfigMaps, metav1.NamespaceSystem, name)
	if err != nil {
		return "", err
	}
	text, found := object.(*corev1.ConfigMap).Data["kubelet"]
	if !found {
		return "", fmt.Errorf("unexpected error when reading %s ConfigMap: kubelet key value pair missing", name)
	}
	return text, nil
}

// getObjectWithRetries reads an object, and retries for up to a minute while no API server can answer.
func (r *invocation) getObjectWithRetries(res *api.Resource, namespace, name string) (object api.Object, err error) {
	r.pollUntil(time.Minute, apiRetryInterval, func() bool {
		object, err = r.getObject(res, namespace, name)
		return err == nil || api.IsNotFound(err)
	})
	return object, err
}

// logStoringConfig prints the message that the configuration is being stored.
func (r *invocation) logStoringConfig() {
	tag, storing := "upload-config", "Storing"
	if !r.version.Kubeadm.HyphenatedLogTags {
		tag = "uploadconfig"
	}
	if !r.version.Kubeadm.CapitalizedMessages {
		storing = "storing"
	}
	r.Printf("[%s] %s the configuration used in ConfigMap \"kubeadm-config\" in the \"kube-system\" Namespace\n", tag,
		storing)
}

// clusterConfiguration returns the ClusterConfiguration from the kubeadm-config ConfigMap, unless --config overrides
// it.
func (r *invocation) clusterConfiguration() (*config.ClusterConfiguration, error) {
	if known := cmp.Or(r.configOverride, r.storedConfig); known != nil {
		given := *known
		return &given, nil
	}
	object, err := r.getObject(api.ConfigMaps, metav1.NamespaceSystem, "kubeadm-config")
	if err != nil {
		return nil, fmt.Errorf("failed to get config map: %w", err)
	}
	text, exists := object.(*corev1.ConfigMap).Data["ClusterConfiguration"]
	if !exists {
		return nil, errors.New("unexpected error when reading kubeadm-config ConfigMap: ClusterConfiguration key value " +
			"pair missing")
	}
	stored, err := config.ParseClusterConfiguration(text)
	if err != nil {
		return nil, fmt.Errorf("failed to decode cluster configuration data: %w", err)
	}
	stored.SetDefaults(r.version)
	if r.version.Kubeadm.MigratesImageRegistry && strings.HasPrefix(r.command, "upgrade") && stored.ImageRepository == "k8s.gcr.io" {
		stored.ImageRepository = r.version.Kubeadm.ImageRegistry
	}
	r.certValidity = phases.CertValidity(stored)
	r.reportUnmodeledSettings(stored.UnmodeledSettings())
	r.storedConfig = stored
	given := *stored
	return &given, nil
}

// uploadCertsPhase implements the upload-certs phase.
func (i *initRun) uploadCertsPhase() error {
	if !i.boolFlag("upload-certs") && !i.boolFlag("experimental-upload-certs") {
		flag := "upload-certs"
		if i.version.Kubeadm.ExperimentalHAFlags {
			flag = "experimental-upload-certs"
		}
		i.Printf("[upload-certs] Skipping phase. Please see --%s\n", flag)
		return nil
	}
	if i.certificateKey == "" {
		i.certificateKey = i.newCertificateKey()
	}
	if !i.dryRun {
		if err := i.uploadCerts(i.clusterConfig, i.certificateKey); err != nil {
			return err
		}
	}
	if !i.boolFlag("skip-certificate-key-print") {
		i.Printf("[upload-certs] Using certificate key:\n%s\n", i.certificateKey)
	}
	return nil
}

// newCertificateKey returns a random 32-byte certificate key in hexadecimal.
func (r *invocation) newCertificateKey() string {
	random := r.localNode().Random()
	key := make([]byte, 32)
	for i := range key {
		key[i] = byte(random.IntN(256))
	}
	return hex.EncodeToString(key)
}

// uploadCerts encrypts the shared certificates and stores them in the kubeadm-certs Secret.
func (r *invocation) uploadCerts(cluster *config.ClusterConfiguration, key string) error {
	r.Printf("[upload-certs] Storing the certificates in Secret \"kubeadm-certs\" in the \"kube-system\" Namespace\n")
	aead, err := newCertificateCipher(key)
	if err != nil {
		return err
	}
	owner, err := r.createShortLivedToken()
	if err != nil {
		return err
	}
	ref := metav1.NewControllerRef(owner, corev1.SchemeGroupVersion.WithKind("Secret"))
	secret := &corev1.Secret{Name: "kubeadm-certs", Namespace: metav1.NamespaceSystem,
		OwnerReferences: []metav1.OwnerReference{*ref},
		Data:            map[string][]byte{}}
	for _, file := range phases.SharedCertFiles(cluster) {
		text, err := r.Env.Machine.Disk().ReadFile(file.Path)
		if err != nil { // an external CA has no key, and kubeadm uploads an empty value for any missing file
			secret.Data[file.Name] = nil
			continue
		}
		nonce := []byte(r.newCertificateKey())[:aead.NonceSize()]
		secret.Data[file.Name] = aead.Seal(nonce, nonce, text, nil)
	}
	_, err = api.CreateObject(r.proc, r.client, secret.DeepCopy())
	if api.IsAlreadyExists(err) {
		_, err = api.UpdateObject(r.proc, r.client, secret)
	}
	return err
}

// createShortLivedToken creates the token that owns the kubeadm-certs Secret, so that the Secret is deleted when the
// token expires (createShortLivedBootstrapToken in phases/copycerts).
func (r *invocation) createShortLivedToken() (*corev1.Secret, error) {
	const term = 2 * time.Hour // kubeadm's constants.DefaultCertTokenDuration
	return api.CreateObject(r.proc, r.client, r.localNode().TokenSecretWithoutUsages(r.localNode().NewToken(), term,
		"Proxy for managing TTL for the kubeadm-certs secret"))
}

// newCertificateCipher returns the AES-GCM cipher for a certificate key (phases/copycerts, util/crypto).
func newCertificateCipher(key string) (cipher.AEAD, error) {
	bytes, err := hex.DecodeString(key)
	if err != nil {
		return nil, fmt.Errorf("error decoding certificate key: %w", err)
	}
	block, err := aes.NewCipher(bytes)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// downloadCerts decrypts the shared certificates in the kubeadm-certs Secret and writes them to disk.
func (r *invocation) downloadCerts(cluster *config.ClusterConfiguration, key string) error {
	r.Printf("[download-certs] Downloading the certificates in Secret \"kubeadm-certs\" in the \"kube-system\" " +
		"Namespace\n")
	object, err := r.getObject(api.Secrets, metav1.NamespaceSystem, "kubeadm-certs")
	secret, ok := object.(*corev1.Secret)
	switch {
	case api.IsNotFound(err):
		return errors.New("error downloading certs: Secret \"kubeadm-certs\" was not found in the \"kube-system\" " +
			"Namespace. This Secret might have expired. Please, run `kubeadm init phase upload-certs --upload-certs` on a " +
			"control plane to generate a new one")
	case err != nil || !ok:
		return fmt.Errorf("error downloading certs: %w", err)
	}
	aead, err := newCertificateCipher(key)
	if err != nil {
		return fmt.Errorf("error downloading certs: %w", err)
	}
	if r.version.Kubeadm.DownloadCertsNamesFolder {
		r.Printf("[download-certs] Saving the certificates to the folder: \"/etc/kubernetes/pki\"\n")
	}
	for _, file := range phases.SharedCertFiles(cluster) {
		sealed, found := secret.Data[file.Name]
		if found && len(sealed) == 0 {
			continue
		}
		if len(sealed) < aead.NonceSize() {
			return fmt.Errorf("error downloading certs: the Secret does not include the required certificate or key - name: "+
				"%s, path: %s", file.Name, file.Path)
		}
		text, err := aead.Open(nil, sealed[:aead.NonceSize()], sealed[aead.NonceSize():], nil)
		if err != nil {
			return fmt.Errorf("error downloading certs: error decoding secret data with provided key: %w", err)
		}
		if err := r.Env.Machine.Disk().WriteWithMode(file.Path, hardware.FileBytes(text), phases.FileMode(file.Path)); err != nil {
			return err
		}
	}
	return nil
}

// bootstrapTokenPhase implements the bootstrap-token phase.
func (i *initRun) bootstrapTokenPhase() error {
	tag, first := "bootstrap-token", "Configured"
	if !i.version.Kubeadm.HyphenatedLogTags {
		tag = "bootstraptoken"
	}
	if !i.version.Kubeadm.CapitalizedRBACMessages {
		first = "configured"
	}
	if !i.boolFlag("skip-token-print") {
		i.printMessageForRelease("[bootstraptoken] using token: %s", "[bootstrap-token] Using token: %s", i.token)
	}
	if i.version.Kubeadm.InitPhases {
		i.Printf("[bootstrap-token] Configuring bootstrap tokens, cluster-info ConfigMap, RBAC Roles\n")
	}
	if i.version.Kubeadm.ReportsGetNodesRule {
		i.Printf("[%s] %s RBAC rules to allow Node Bootstrap tokens to get nodes\n", tag, first)
	}
	creating := "Creating"
	if !i.version.Kubeadm.CapitalizedMessages {
		creating = "creating"
	}
	i.Printf("[%s] %s RBAC rules to allow Node Bootstrap tokens to post CSRs in order for nodes to get long term "+
		"certificate credentials\n[%[1]s] %[2]s RBAC rules to allow the csrapprover controller automatically approve CSRs "+
		"from a Node Bootstrap Token\n[%[1]s] %[2]s RBAC rules to allow certificate rotation for all node client "+
		"certificates in the cluster\n[%[1]s] %[3]s the \"cluster-info\" ConfigMap in the \"kube-public\" namespace\n", tag,
		first, creating)
	if i.dryRun {
		return nil
	}
	requests, err := i.firstNode().BootstrapTokenRequests(i.token, i.durationFlag("token-ttl"))
	if err != nil {
		return fmt.Errorf("failed to load the certificate of the cluster's authority: %w", err)
	}
	if err := i.customizeToken(requests[0].Object.(*corev1.Secret)); err != nil {
		return err
	}
	return i.createOrUpdate(requests)
}

// createOrUpdate sends requests that create objects, and replaces the objects that exist.
func (r *invocation) createOrUpdate(requests []*api.Request) error {
	for _, request := range requests {
		request.Timeout = requestTimeout
		update := *request
		update.Verb, update.Object = api.Update, request.Object.DeepCopyObject().(api.Object)
		_, err := r.client.Do(r.proc, request)
		if api.IsAlreadyExists(err) {
			_, err = r.client.Do(r.proc, &update)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
