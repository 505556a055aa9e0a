package kubectl

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"ksim/sim/controlplane"
	"ksim/sim/userland/program"
)

// Models kubeconfig files as kubectl reads and writes them (client-go tools/clientcmd, v0.36). Leaves out: credential plugins, token
// files, passwords, proxies, and impersonation set in a user entry, each with a notice.

type kubeconfig struct {
	Clusters       []configCluster `json:"clusters"`
	Contexts       []configContext `json:"contexts"`
	CurrentContext string          `json:"current-context"`
	Users          []configUser    `json:"users"`
	path           string
	sourceFiles    []*kubeconfig // the individual files, if $KUBECONFIG lists several
}

type configCluster struct {
	Name    string         `json:"name"`
	Cluster map[string]any `json:"cluster"`
}

type configContext struct {
	Name    string `json:"name"`
	Context struct {
		Cluster   string `json:"cluster"`
		Namespace string `json:"namespace,omitempty"`
		User      string `json:"user"`
	} `json:"context"`
}

type configUser struct {
	Name string         `json:"name"`
	User map[string]any `json:"user"`
}

// readConfig loads the kubeconfig from --kubeconfig, the files in $KUBECONFIG, or ~/.kube/config. If no file exists,
// the result is empty.
func (k *kubectl) readConfig() (*kubeconfig, error) {
	if path := k.stringFlag("kubeconfig"); path != "" {
		return k.readConfigFile(path, true)
	}
	paths, _ := k.Env.Getenv("KUBECONFIG")
	names := strings.FieldsFunc(paths, func(r rune) bool { return r == ':' })
	switch len(names) {
	case 0:
		return k.readConfigFile(program.HomeDir+"/.kube/config", false)
	case 1:
		return k.readConfigFile(names[0], false)
	}
	merged := &kubeconfig{path: k.Env.PathOnMachine(names[len(names)-1])}
	for _, name := range names {
		part, err := k.readConfigFile(name, false)
		if err != nil {
			return nil, err
		}
		if k.Env.Machine.Disk().Exists(part.path) { // missing files are skipped
			merged.merge(part)
		}
	}
	return merged, nil
}

// readConfigForCommand is like readConfig, for the named subcommand of kubectl config. Every subcommand except view treats a missing
// --kubeconfig file as empty (GetStartingConfig in client-go tools/clientcmd/config.go, v0.36).
func (k *kubectl) readConfigForCommand(name string) (*kubeconfig, error) {
	if path := k.stringFlag("kubeconfig"); path != "" && name != "view" {
		return k.readConfigFile(path, false)
	}
	return k.readConfig()
}

// readConfigFile loads one kubeconfig file. A missing file is an error only if required is true.
func (k *kubectl) readConfigFile(path string, required bool) (*kubeconfig, error) {
	config := &kubeconfig{path: k.Env.PathOnMachine(path)}
	if config.path == "/dev/null" {
		return config, nil
	}
	text, err := k.Env.Machine.Disk().ReadFile(config.path)
	switch {
	case err != nil && required:
		return nil, fmt.Errorf("stat %s: no such file or directory", path)
	case err != nil:
		return config, nil
	}
	if err := yaml.Unmarshal(text, config); err != nil {
		return nil, fmt.Errorf("error loading config file %q: %w", path, err)
	}
	return config, nil
}

// merge adds another file to the merged kubeconfig. For duplicate entries the first file wins, and new entries are
// written to the first file.
func (k *kubeconfig) merge(part *kubeconfig) {
	if len(k.sourceFiles) == 0 {
		k.path = part.path
	}
	k.sourceFiles = append(k.sourceFiles, part)
	if k.CurrentContext == "" {
		k.CurrentContext = part.CurrentContext
	}
	k.Clusters = appendMissingEntries(k.Clusters, part.Clusters, func(e configCluster) string { return e.Name })
	k.Contexts = appendMissingEntries(k.Contexts, part.Contexts, func(e configContext) string { return e.Name })
	k.Users = appendMissingEntries(k.Users, part.Users, func(e configUser) string { return e.Name })
}

// appendMissingEntries appends the entries of from whose names do not occur in to.
func appendMissingEntries[T any](to, from []T, name func(T) string) []T {
	for _, entry := range from {
		if !slices.ContainsFunc(to, func(e T) bool { return name(e) == name(entry) }) {
			to = append(to, entry)
		}
	}
	return to
}

// kubeconfigEntriesForFile returns the entries to write back to one file of a merged kubeconfig: those it already has and, for
// the first file, any new ones.
func kubeconfigEntriesForFile[T any](all []T, c *kubeconfig, part *kubeconfig, entries func(*kubeconfig) []T, name func(T) string) []T {
	var own []T
	for _, entry := range all {
		has := func(p *kubeconfig) bool {
			return slices.ContainsFunc(entries(p), func(e T) bool { return name(e) == name(entry) })
		}
		first := slices.IndexFunc(c.sourceFiles, has)
		if first >= 0 && c.sourceFiles[first] == part || first < 0 && part.path == c.path {
			own = append(own, entry)
		} else if has(part) { // the entry is shadowed by an earlier file's, so keep it unchanged
			at := slices.IndexFunc(entries(part), func(e T) bool { return name(e) == name(entry) })
			own = append(own, entries(part)[at])
		}
	}
	return own
}

// resolvedContext holds the server, credentials and namespace that a kubeconfig context selects.
type resolvedContext struct {
	server, namespace, token string
	tls                      controlplane.TLSSettings

	unmodeledFields []string // the fields of the cluster and the user that have no effect in ksim
}

// kubeconfigErrorf returns an "Error in configuration" error for a kubeconfig.
func kubeconfigErrorf(format string, args ...any) error {
	return &exitError{1, "Error in configuration: " + fmt.Sprintf(format, args...)}
}

// resolve looks up the server, user and namespace. Empty arguments default to the current context's values.
func (k *kubeconfig) resolve(context, cluster, user string) (resolvedContext, error) {
	at := resolvedContext{namespace: metav1.NamespaceDefault}
	named := user
	name := context
	if name == "" {
		name = k.CurrentContext
	}
	if name != "" {
		found := k.context(name)
		if found == nil {
			return at, kubeconfigErrorf("context was not found for specified context: %s", name)
		}
		if found.Context.Namespace != "" {
			at.namespace = found.Context.Namespace
		}
		if cluster == "" {
			cluster = found.Context.Cluster
		}
		if user == "" {
			user = found.Context.User
		}
	}
	at.tls.ClusterName = cluster
	at.tls.UserName = user
	at.tls.Dir = path.Dir(k.path)
	for _, candidate := range k.Users {
		if candidate.Name == user {
			at.token, _ = candidate.User["token"].(string)
			at.recordUnmodeledFields(candidate.User,
				"as", "as-groups", "as-uid", "as-user-extra", "auth-provider", "exec", "tokenFile", "username")
			if err := k.decodeEntry(candidate.User, &at.tls.UserTLS); err != nil {
				return at, err
			}
		}
	}
	for _, candidate := range k.Clusters {
		if candidate.Name == cluster {
			at.server, _ = candidate.Cluster["server"].(string)
			at.recordUnmodeledFields(candidate.Cluster, "proxy-url")
			if err := k.decodeEntry(candidate.Cluster, &at.tls.ClusterTLS); err != nil {
				return at, err
			}
			return at, k.checkUser(named)
		}
	}
	if cluster != "" {
		return at, kubeconfigErrorf("no server found for cluster %q", cluster)
	}
	return at, k.checkUser(named)
}

// recordUnmodeledFields records which of the named fields of a cluster or user are set.
func (at *resolvedContext) recordUnmodeledFields(fields map[string]any, names ...string) {
	for _, name := range names {
		if value := fields[name]; value != nil && value != "" {
			at.unmodeledFields = append(at.unmodeledFields, name)
		}
	}
}

// decodeEntry copies the fields of a cluster or user into a struct.
func (k *kubeconfig) decodeEntry(fields map[string]any, to any) error {
	text, err := json.Marshal(fields)
	if err == nil {
		err = json.Unmarshal(text, to)
	}
	if err != nil {
		return fmt.Errorf("error loading config file %q: %w", k.path, err)
	}
	return nil
}

// applyInClusterConfig applies the in-cluster configuration if kubectl runs in a pod without a kubeconfig (inClusterClientConfig
// in clientcmd). It targets the kubernetes Service with the token of the pod's ServiceAccount.
func (k *kubectl) applyInClusterConfig(at *resolvedContext) {
	read := func(name string) string {
		text, _ := k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine("/var/run/secrets/kubernetes.io/serviceaccount/" + name))
		return string(text) // empty if the pod does not mount its token
	}
	host := k.Env.VarValue("KUBERNETES_SERVICE_HOST")
	if at.server != "" || host == "" || k.stringFlag("server") != "" || read("token") == "" {
		return
	}
	at.token = read("token")
	at.server = "https://" + host + ":" + k.Env.VarValue("KUBERNETES_SERVICE_PORT")
	at.tls.CAData = []byte(read("ca.crt"))
	at.namespace = cmp.Or(k.Env.VarValue("POD_NAMESPACE"), read("namespace"), at.namespace)
}

// checkUser returns an error if --user names a user that the kubeconfig lacks. A missing user that only a context
// refers to is allowed, and leaves kubectl without credentials.
func (k *kubeconfig) checkUser(named string) error {
	if named == "" || slices.ContainsFunc(k.Users, func(u configUser) bool { return u.Name == named }) {
		return nil
	}
	return usageErrorf("auth info %q does not exist", named)
}

func (k *kubeconfig) context(name string) *configContext {
	for i := range k.Contexts {
		if k.Contexts[i].Name == name {
			return &k.Contexts[i]
		}
	}
	return nil
}

// writeConfig saves a kubeconfig. For a merged one, it writes each entry to the file it came from.
func (k *kubectl) writeConfig(c *kubeconfig) error {
	current := slices.IndexFunc(c.sourceFiles, func(p *kubeconfig) bool { return p.CurrentContext != "" })
	var changed []*kubeconfig
	for i, part := range c.sourceFiles {
		next := &kubeconfig{path: part.path, CurrentContext: part.CurrentContext}
		if i == max(current, 0) {
			next.CurrentContext = c.CurrentContext
		}
		next.Clusters = kubeconfigEntriesForFile(c.Clusters, c, part, func(p *kubeconfig) []configCluster { return p.Clusters },
			func(e configCluster) string { return e.Name })
		next.Contexts = kubeconfigEntriesForFile(c.Contexts, c, part, func(p *kubeconfig) []configContext { return p.Contexts },
			func(e configContext) string { return e.Name })
		next.Users = kubeconfigEntriesForFile(c.Users, c, part, func(p *kubeconfig) []configUser { return p.Users },
			func(e configUser) string { return e.Name })
		changed = append(changed, next)
	}
	for _, part := range changed {
		if err := k.writeConfig(part); err != nil {
			return err
		}
	}
	if len(c.sourceFiles) > 0 {
		return nil
	}
	text, err := yaml.Marshal(c.toManifest())
	if err != nil {
		return err
	}
	if k.Env.Machine.Disk().WriteFile(c.path, text) != nil {
		return errors.New("write " + c.path + ": no space left on device")
	}
	return nil
}

// toJSONMap converts a value to its generic JSON representation.
func toJSONMap(value any) map[string]any {
	var fields map[string]any
	if err := json.Unmarshal(mustMarshal(value), &fields); err != nil {
		panic(err) // cannot fail: the value is a JSON object
	}
	return fields
}

// toManifest returns the content of the kubeconfig file, including apiVersion and kind.
func (k *kubeconfig) toManifest() map[string]any {
	return map[string]any{"apiVersion": "v1", "kind": "Config", "clusters": k.Clusters, "contexts": k.Contexts,
		"current-context": k.CurrentContext, "users": k.Users}
}
