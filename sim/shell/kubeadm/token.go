package kubeadm

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

const adminConf = phases.AdminConf

// tokenKubeconfig returns the kubeconfig file of kubeadm token: --kubeconfig, or else the first that exists of the files in
// $KUBECONFIG (by default ~/.kube/config) and admin.conf (GetKubeConfigPath in cmd/util/cmdutil.go, v1.29 to v1.37). The other
// commands that connect use admin.conf. Leaves out: that upgrade and reset of v1.13 search in the same way.
func (r *invocation) tokenKubeconfig() string {
	if given := r.stringFlag("kubeconfig"); given != "" {
		return r.Env.PathOnMachine(given)
	}
	paths, _ := r.Env.Getenv("KUBECONFIG")
	names := strings.FieldsFunc(paths, func(c rune) bool { return c == ':' })
	if len(names) == 0 {
		names = []string{program.HomeDir + "/.kube/config"}
		if r.isStalePreinstalledKubeconfig(names[0]) {
			r.process.ReportUnmodeled("kubeadm token skips the ~/.kube/config that ksim installed for the earlier cluster",
				"the real one fails with such a file, until admin.conf is copied there again")
			return adminConf
		}
	}
	for _, name := range append(names, adminConf) {
		if path := r.Env.PathOnMachine(name); r.Env.Machine.Disk().Exists(path) {
			return path
		}
	}
	return r.Env.PathOnMachine(names[0])
}

// isStalePreinstalledKubeconfig reports whether a kubeconfig file is the unmodified one that ksim installed, and trusts a different CA
// than admin.conf, as after a cluster has been rebuilt. The user did not create that file and may not know about it.
func (r *invocation) isStalePreinstalledKubeconfig(path string) bool {
	if r.Env.Machine.Disk().ModTime(path) != 0 {
		return false
	}
	trustedKey := func(path string) (key hardware.KeyID, ok bool) {
		config, err := controlplane.ReadKubeconfig(r.process, path)
		if err != nil || config.TLS == nil || len(config.TLS.RootCAs) == 0 {
			return key, false
		}
		return config.TLS.RootCAs[0].Key, true
	}
	installed, hasInstalled := trustedKey(path)
	current, hasCurrent := trustedKey(adminConf)
	return hasInstalled && hasCurrent && installed != current
}

// storeToken creates the Secret of a token. Up to v1.29, kubeadm retries for 75 s and hides the cause of a failure
// (UpdateOrCreateTokens in phases/bootstraptoken/node/token.go, v1.29 and v1.30). Leaves out: the exponential backoff.
func (r *invocation) storeToken(secret *corev1.Secret) error {
	timeout, interval := time.Minute, apiRetryInterval
	if r.version.Kubeadm.TokenWritesBackOff {
		timeout, interval = 75*time.Second, 15*time.Second
	}
	var err error
	r.pollUntil(timeout, interval, func() bool {
		_, err = api.CreateObject(r.proc, r.client, secret)
		return err == nil || apierrors.IsAlreadyExists(err)
	})
	switch {
	case err == nil:
		return nil
	case apierrors.IsAlreadyExists(err):
		return fmt.Errorf("a token with id %q already exists", secret.Data["token-id"])
	case r.version.Kubeadm.TokenWritesBackOff:
		return errors.New("timed out waiting for the condition")
	}
	return fmt.Errorf("failed to create or update bootstrap token with name %s: %w", secret.Name, err)
}

func (r *invocation) createToken() error {
	if err := r.connect(r.tokenKubeconfig()); err != nil {
		return err
	}
	token := r.localNode().NewToken()
	if len(r.operands) > 0 {
		token = r.operands[0]
		if !validToken(token) {
			return fmt.Errorf("the bootstrap token %q was not of the form %q", token, tokenPattern)
		}
	}
	if r.stringFlag("config") != "" {
		r.process.ReportUnmodeled("kubeadm token create --config has no effect", "the real kubeadm creates the file's bootstrapTokens")
	}
	secret := r.localNode().TokenSecret(token, r.durationFlag("ttl"), "")
	if err := r.customizeToken(secret); err != nil {
		return err
	}
	if !r.boolFlag("dry-run") {
		if err := r.storeToken(secret); err != nil {
			return err
		}
	}
	// like the real kubeadm, check this only after creating the token.
	if !r.boolFlag("print-join-command") && r.stringFlag("certificate-key") != "" {
		return errors.New("cannot use --certificate-key without --print-join-command")
	}
	if !r.boolFlag("print-join-command") {
		r.Printf("%s\n", token)
		return nil
	}
	config, err := controlplane.ReadKubeconfig(r.process, r.tokenKubeconfig())
	if err != nil {
		return err
	}
	r.Printf("kubeadm join %s --token %s --discovery-token-ca-cert-hash %s ",
		strings.TrimPrefix(config.Server, "https://"), token, caHash(config.CA()))
	if key := r.stringFlag("certificate-key"); key != "" {
		r.Printf("--control-plane --certificate-key %s", key)
	}
	r.Printf("\n")
	return nil
}

// customizeToken applies --description, --groups and --usages to the Secret of a token.
func (r *invocation) customizeToken(secret *corev1.Secret) error {
	if description := r.stringFlag("description"); description != "" {
		secret.Data["description"] = []byte(description)
	}
	if groups := r.listFlag("groups"); len(groups) > 0 {
		for _, group := range groups {
			if !regexp.MustCompile(groupPattern).MatchString(group) {
				return fmt.Errorf("bootstrap group %q is invalid (must match %s)", group, groupPattern)
			}
		}
		secret.Data["auth-extra-groups"] = []byte(strings.Join(groups, ","))
	}
	if usages := r.listFlag("usages"); len(usages) > 0 {
		delete(secret.Data, "usage-bootstrap-authentication")
		delete(secret.Data, "usage-bootstrap-signing")
		for _, usage := range usages {
			if usage != "authentication" && usage != "signing" {
				return fmt.Errorf("invalid bootstrap token usage string: %s, valid usage options: signing,authentication", usage)
			}
			secret.Data["usage-bootstrap-"+usage] = []byte("true")
		}
	}
	return nil
}

// generateToken implements kubeadm token generate, which prints a token without creating it.
func (r *invocation) generateToken() error {
	r.Printf("%s\n", r.localNode().NewToken())
	return nil
}

// deleteTokens implements kubeadm token delete, which takes tokens or their IDs.
func (r *invocation) deleteTokens() error {
	if len(r.operands) == 0 {
		return errors.New("missing argument; 'token delete' is missing token of form \"^([a-z0-9]{6})$\"")
	}
	if err := r.connect(r.tokenKubeconfig()); err != nil || r.boolFlag("dry-run") {
		return err
	}
	for _, token := range r.operands {
		id, _, _ := strings.Cut(token, ".")
		if _, err := r.client.Do(r.proc, &api.Request{Verb: api.Delete, Resource: api.Secrets, Namespace: metav1.NamespaceSystem,
			Name: phases.TokenSecretNamePrefix + id, Timeout: requestTimeout}); err != nil {
			return fmt.Errorf("failed to delete bootstrap token %q: %w", id, err)
		}
		r.Printf("bootstrap token %q deleted\n", id)
	}
	return nil
}

// tokenPattern matches a bootstrap token (BootstrapTokenPattern in k8s.io/cluster-bootstrap token/api/types.go).
const tokenPattern = `\A([a-z0-9]{6})\.([a-z0-9]{16})\z`

// groupPattern matches an extra group of a bootstrap token (BootstrapGroupPattern in k8s.io/cluster-bootstrap token/api/types.go).
const groupPattern = `\Asystem:bootstrappers:[a-z0-9:-]{0,255}[a-z0-9]\z`

func validToken(token string) bool { return regexp.MustCompile(tokenPattern).MatchString(token) }

// caHash returns the discovery hash of a cluster's CA, which is that of its public key.
func caHash(authority hardware.Certificate) string {
	sum := sha256.Sum256([]byte(authority.Key))
	return "sha256:" + hex.EncodeToString(sum[:])
}

func (r *invocation) listTokens() error {
	if err := r.connect(r.tokenKubeconfig()); err != nil {
		return err
	}
	secrets, _, err := api.ListObjects[*corev1.Secret](r.proc, r.client, metav1.NamespaceSystem, api.ListOptions{})
	if err != nil {
		return fmt.Errorf("failed to list bootstrap tokens: %w", err)
	}
	w := tabwriter.NewWriter(r.Stdout, 10, 4, 3, ' ', 0)
	fmt.Fprintln(w, "TOKEN\tTTL\tEXPIRES\tUSAGES\tDESCRIPTION\tEXTRA GROUPS")
	for _, s := range secrets {
		if s.Type != corev1.SecretTypeBootstrapToken {
			continue
		}
		ttl, expires := "<forever>", string(s.Data["expiration"])
		if at, err := time.Parse(time.RFC3339, expires); err == nil {
			ttl = duration.ShortHumanDuration(at.Sub(r.Env.Machine.Clock().Now()))
		} else {
			expires = "<never>"
		}
		var usages []string
		for _, usage := range []string{"authentication", "signing"} {
			if string(s.Data["usage-bootstrap-"+usage]) == "true" {
				usages = append(usages, usage)
			}
		}
		fmt.Fprintf(w, "%s.%s\t%s\t%s\t%s\t%s\t%s\n", s.Data["token-id"], s.Data["token-secret"], ttl, expires,
			textOrNone(strings.Join(usages, ",")), textOrNone(string(s.Data["description"])),
			textOrNone(string(s.Data["auth-extra-groups"])))
	}
	return w.Flush()
}

func textOrNone(text string) string { return cmp.Or(text, "<none>") }

// fetchSignedClusterInfo waits until the controller manager has signed the cluster-info ConfigMap with the discovery token, and
// returns the kubeconfig file in it. A token that does not exist never gets a signature, so it fails only after the whole timeout
// (getClusterInfo and validateClusterInfoToken in discovery/token/token.go, v1.21 to v1.36).
func (r *invocation) fetchSignedClusterInfo() (kubeconfig []byte, err error) {
	id, secret, _ := strings.Cut(r.discoveryToken(), ".")
	signatureKey := controlplane.ClusterInfoSignaturePrefix + id
	var info map[string]string
	r.pollUntil(discoveryTimeout, discoveryRetryInterval, func() bool {
		var object api.Object
		if object, err = r.getObject(api.ConfigMaps, metav1.NamespacePublic, phases.ClusterInfoConfigMap); err != nil {
			return false
		}
		if info = object.(*corev1.ConfigMap).Data; info[signatureKey] == "" {
			err = fmt.Errorf("could not find a JWS signature in the cluster-info ConfigMap for token ID %q", id)
		}
		return err == nil
	})
	if err != nil {
		return nil, err
	}
	if info[signatureKey] != controlplane.SignClusterInfo(info["kubeconfig"], id, secret) {
		return nil, errors.New("failed to verify JWS signature of received cluster info object, can't trust this API Server")
	}
	return []byte(info["kubeconfig"]), nil
}

// authenticateWithToken returns an error if the discovery token has been deleted or has expired. Such a token keeps its signature in
// cluster-info until a controller manager removes it.
func (r *invocation) authenticateWithToken() error {
	id, _, _ := strings.Cut(r.discoveryToken(), ".")
	errUnauthorized := errors.New("Unauthorized")
	object, err := r.getObjectWithRetries(api.Secrets, metav1.NamespaceSystem, phases.TokenSecretNamePrefix+id)
	if api.IsNotFound(err) {
		return errUnauthorized
	}
	if err != nil {
		return err
	}
	token := object.(*corev1.Secret)
	if expiry, err := time.Parse(time.RFC3339, string(token.Data["expiration"])); err == nil && r.hasPassedOnAllAPIServers(expiry) {
		return errUnauthorized
	}
	r.noteIfTokenLacksPermissions(token)
	return nil
}

// hasPassedOnAllAPIServers reports whether a time has passed on the clock of every running control plane machine. Each API server
// checks a token's expiry against its own clock, and kubeadm retries until one accepts the token.
func (r *invocation) hasPassedOnAllAPIServers(t time.Time) bool {
	cluster := admin.ClusterOf(r.Env)
	return !slices.ContainsFunc(cluster.World().APIReady(), func(server truth.APIServerReadiness) bool {
		machine := cluster.Machine(server.Machine)
		return machine != nil && machine.Up() && !machine.Clock().Now().After(t)
	})
}

// noteIfTokenLacksPermissions gives a notice if kubeadm's default role bindings would not let a node join with a token.
func (r *invocation) noteIfTokenLacksPermissions(token *corev1.Secret) {
	groups := strings.Split(string(token.Data["auth-extra-groups"]), ",")
	if string(token.Data["usage-bootstrap-authentication"]) != "true" || !slices.Contains(groups, phases.DefaultTokenGroup) {
		r.process.ReportUnmodeled("kubeadm join does not check the usages and groups of its token",
			"a real join needs the usage authentication, and the permissions of the group "+phases.DefaultTokenGroup)
	}
}
