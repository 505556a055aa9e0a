package kubeadm

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models what kubeadm stores in the cluster (cmd/kubeadm/app/phases/uploadconfig, copycerts, bootstraptoken, v1.13 to
// v1.36): its configuration, the encrypted CA certificates, bootstrap tokens and the cluster-info ConfigMap.

// uploadConfigPhase implements the upload-config phase.
func (i *initRun) uploadConfigPhase() error {
	i.logStoringConfig()
	if i.dryRun {
		return nil
	}
	return i.uploadConfiguration(i.firstNode())
}

// uploadConfiguration stores the kubeadm and kubelet configurations in ConfigMaps.
func (r *invocation) uploadConfiguration(n *phases.Node) error {
	own, kubelets := n.ConfigMaps()
	if err := r.uploadConfigMap(own.Name, own.Data); err != nil {
		return err
	}
	r.Printf("[kubelet] Creating a ConfigMap %q in namespace kube-system with the configuration for the kubelets in the "+
		"cluster\n", kubelets.Name)
	return r.uploadConfigMap(kubelets.Name, kubelets.Data)
}

// logStoringConfig prints the message that the configuration is being stored.
func (r *invocation) logStoringConfig() {
	tag, storing := "upload-config", "Storing"
	if r.version.Minor < 14 {
		tag = "uploadconfig"
	}
	if r.version.Minor < 15 {
		storing = "storing"
	}
	r.Printf("[%s] %s the configuration used in ConfigMap \"kubeadm-config\" in the \"kube-system\" Namespace\n", tag,
		storing)
}

// clusterConfiguration returns the ClusterConfiguration from the kubeadm-config ConfigMap, unless --config overrides
// it.
func (r *invocation) clusterConfiguration() (*config.ClusterConfiguration, error) {
	if r.configOverride != nil {
		given := *r.configOverride
		return &given, nil
	}
	object, err := r.getObject(api.ConfigMaps, metav1.NamespaceSystem, "kubeadm-config")
	if err != nil {
		return nil, fmt.Errorf("failed to get config map: %w", err)
	}
	text, there := object.(*corev1.ConfigMap).Data["ClusterConfiguration"]
	if !there {
		return nil, errors.New("unexpected error when reading kubeadm-config ConfigMap: ClusterConfiguration key value " +
			"pair missing")
	}
	stored, err := config.ParseClusterConfiguration(text)
	if err == nil {
		r.certValidity = phases.CertValidity(stored)
	}
	return stored, err
}

// uploadCertsPhase implements the upload-certs phase.
func (i *initRun) uploadCertsPhase() error {
	if !i.boolFlag("upload-certs") && !i.boolFlag("experimental-upload-certs") {
		flag := "upload-certs"
		if i.version.Minor < 16 {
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
	i.Printf("[upload-certs] Using certificate key:\n%s\n", i.certificateKey)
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
	box, err := newCertificateCipher(key)
	if err != nil {
		return err
	}
	owner, err := r.createShortLivedToken()
	if err != nil {
		return err
	}
	ref := metav1.NewControllerRef(owner, corev1.SchemeGroupVersion.WithKind("Secret"))
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "kubeadm-certs", Namespace: metav1.NamespaceSystem,
		OwnerReferences: []metav1.OwnerReference{*ref}},
		Data: map[string][]byte{}}
	for _, file := range phases.SharedCertFiles(cluster) {
		text, err := r.Env.Machine.Disk().ReadFile(file.Path)
		if err != nil {
			return fmt.Errorf("error uploading certs: open %s: %w", file.Path, err)
		}
		nonce := []byte(r.newCertificateKey())[:box.NonceSize()]
		secret.Data[file.Name] = box.Seal(nonce, nonce, text, nil)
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
	box, err := newCertificateCipher(key)
	if err != nil {
		return fmt.Errorf("error downloading certs: %w", err)
	}
	if r.version.Minor >= 20 {
		r.Printf("[download-certs] Saving the certificates to the folder: \"/etc/kubernetes/pki\"\n")
	}
	for _, file := range phases.SharedCertFiles(cluster) {
		sealed := secret.Data[file.Name]
		if len(sealed) < box.NonceSize() {
			return fmt.Errorf("error downloading certs: the Secret does not include the required certificate or key - name: "+
				"%s", file.Name)
		}
		text, err := box.Open(nil, sealed[:box.NonceSize()], sealed[box.NonceSize():], nil)
		if err != nil {
			return fmt.Errorf("error downloading certs: error decoding secret data with provided key: %w", err)
		}
		if err := r.Env.Machine.Disk().Write(file.Path, hardware.FileBytes(text)); err != nil {
			return err
		}
	}
	return nil
}

// bootstrapTokenPhase implements the bootstrap-token phase.
func (i *initRun) bootstrapTokenPhase() error {
	tag, first := "bootstrap-token", "Configured"
	if i.version.Minor < 14 {
		tag = "bootstraptoken"
	}
	if i.version.Minor < 24 {
		first = "configured"
	}
	i.printMessageForRelease("[bootstraptoken] using token: %s", "[bootstrap-token] Using token: %s", i.token)
	if i.version.Minor >= firstMinorWithInitPhases {
		i.Printf("[bootstrap-token] Configuring bootstrap tokens, cluster-info ConfigMap, RBAC Roles\n")
	}
	if i.version.Minor >= 18 {
		i.Printf("[%s] %s RBAC rules to allow Node Bootstrap tokens to get nodes\n", tag, first)
	}
	creating := "Creating"
	if i.version.Minor < 15 {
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
	ttl, _ := i.flags.GetDuration("token-ttl") // cannot fail: the flag is always defined
	requests, err := i.firstNode().BootstrapTokenRequests(i.token, ttl)
	if err != nil {
		return fmt.Errorf("failed to load the certificate of the cluster's authority: %w", err)
	}
	for _, request := range requests {
		request.Timeout = requestTimeout
		if _, err := i.client.Do(i.proc, request); err != nil && !api.IsAlreadyExists(err) {
			return err
		}
	}
	return nil
}

// discoverCA returns the CA certificate from the cluster-info ConfigMap.
func (r *invocation) discoverCA() hardware.Certificate {
	// a missing ConfigMap is treated as empty
	object, _ := r.getObject(api.ConfigMaps, metav1.NamespacePublic, phases.ClusterInfo)
	var text string
	if info, ok := object.(*corev1.ConfigMap); ok {
		text = info.Data["kubeconfig"]
	}
	return controlplane.ReadClusterInfoCA([]byte(text))
}
