package kubectl

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"
	"unicode/utf8"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"ksim/sim/api"
)

// Models kubectl create configmap, secret, serviceaccount, quota (pkg/cmd/create, v0.36). Leaves out: checking that a
// certificate matches its key.

func newServiceAccount(*kubectl, string, []string) (api.Object, error) {
	return &corev1.ServiceAccount{}, nil
}

func newQuota(k *kubectl, _ string, _ []string) (api.Object, error) {
	hard, err := parseResourceList(k.stringFlag("hard"))
	if err != nil {
		return nil, err
	}
	quota := &corev1.ResourceQuota{}
	quota.Spec.Hard = hard
	if scopes := k.stringFlag("scopes"); scopes != "" {
		for scope := range strings.SplitSeq(scopes, ",") {
			if scope == "" {
				return nil, errors.New("invalid resource quota scope \"\"")
			}
			quota.Spec.Scopes = append(quota.Spec.Scopes, corev1.ResourceQuotaScope(scope))
		}
	}
	return quota, nil
}

func newConfigMap(k *kubectl, name string, _ []string) (api.Object, error) {
	m := &corev1.ConfigMap{}
	err := k.forEachDataEntry(func(key string, value []byte) error {
		if wrong := validation.IsConfigMapKey(key); len(wrong) > 0 {
			return fmt.Errorf("%q is not a valid key name for a ConfigMap: %s", key, strings.Join(wrong, ","))
		}
		_, text := m.Data[key]
		_, binary := m.BinaryData[key]
		switch {
		case text:
			return fmt.Errorf("cannot add key %q, another key by that name already exists in Data for ConfigMap %q", key, name)
		case binary:
			return fmt.Errorf("cannot add key %q, another key by that name already exists in BinaryData for ConfigMap %q", key,
				name)
		case utf8.Valid(value):
			if m.Data == nil {
				m.Data = map[string]string{}
			}
			m.Data[key] = string(value)
		default:
			if m.BinaryData == nil {
				m.BinaryData = map[string][]byte{}
			}
			m.BinaryData[key] = value
		}
		return nil
	})
	return m, err
}

func newSecret(k *kubectl, _ string, _ []string) (api.Object, error) {
	s := &corev1.Secret{Type: corev1.SecretType(k.stringFlag("type"))}
	err := k.forEachDataEntry(func(key string, value []byte) error {
		if wrong := validation.IsConfigMapKey(key); len(wrong) > 0 {
			return fmt.Errorf("%q is not valid key name for a Secret %s", key, strings.Join(wrong, ";"))
		}
		if _, found := s.Data[key]; found {
			return fmt.Errorf("cannot add key %s, another key by that name already exists", key)
		}
		if s.Data == nil {
			s.Data = map[string][]byte{}
		}
		s.Data[key] = value
		return nil
	})
	return s, err
}

func newTLSSecret(k *kubectl, _ string, _ []string) (api.Object, error) {
	if k.stringFlag("key") == "" || k.stringFlag("cert") == "" {
		return nil, errors.New("key and cert must be specified")
	}
	s := &corev1.Secret{Type: corev1.SecretTypeTLS, Data: map[string][]byte{}}
	for _, pair := range [...][2]string{{corev1.TLSCertKey, "cert"}, {corev1.TLSPrivateKeyKey, "key"}} {
		key, flag := pair[0], pair[1]
		data, err := k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine(k.stringFlag(flag)))
		if err != nil {
			return nil, fmt.Errorf("Cannot read file %v, open %v: no such file or directory", k.stringFlag(flag), k.stringFlag(flag))
		}
		s.Data[key] = data
	}
	if err := checkPEMInput(s.Data[corev1.TLSCertKey], "certificate", "CERTIFICATE"); err != nil {
		return nil, err
	}
	return s, checkPEMInput(s.Data[corev1.TLSPrivateKeyKey], "key", "PRIVATE KEY")
}

// checkPEMInput returns an error unless data holds a PEM block whose type ends in blockType. input names the data in the error. Whether
// a key belongs to its certificate is not checked.
func checkPEMInput(data []byte, input, blockType string) error {
	switch text := string(data); {
	case !strings.Contains(text, "-----BEGIN "):
		return fmt.Errorf("tls: failed to find any PEM data in %s input", input)
	case !strings.Contains(text, " "+blockType+"-----"):
		return fmt.Errorf("tls: failed to find %q PEM block in %s input; PEM inputs may have been switched", blockType, input)
	}
	return nil
}

func newRegistrySecret(k *kubectl, _ string, _ []string) (api.Object, error) {
	user, password := k.stringFlag("docker-username"), k.stringFlag("docker-password")
	if user == "" || password == "" {
		return nil, errors.New("either --from-file or the combination of --docker-username, --docker-password and " +
			"--docker-server is required")
	}
	entry := struct { // the field order follows kubectl's DockerConfigEntry
		Username string `json:"username,omitempty"`
		Password string `json:"password,omitempty"`
		Email    string `json:"email,omitempty"`
		Auth     string `json:"auth,omitempty"`
	}{user, password, k.stringFlag("docker-email"), base64.StdEncoding.EncodeToString([]byte(user + ":" + password))}
	text, err := json.Marshal(map[string]any{"auths": map[string]any{k.stringFlag("docker-server"): entry}})
	return &corev1.Secret{Type: corev1.SecretTypeDockerConfigJson,
		Data: map[string][]byte{corev1.DockerConfigJsonKey: text}}, err
}

// forEachDataEntry calls add for every key and value from --from-file, --from-literal and --from-env-file.
func (k *kubectl) forEachDataEntry(add func(key string, value []byte) error) error {
	files, _ := k.flags.GetStringSlice("from-file") // cannot fail: the command defines this flag
	literals := k.stringArrayFlag("from-literal")
	envFiles, _ := k.flags.GetStringSlice("from-env-file") // cannot fail: the command defines this flag
	if len(envFiles) > 0 && len(files)+len(literals) > 0 {
		return errors.New("from-env-file cannot be combined with from-file or from-literal")
	}
	for _, source := range files {
		if err := k.addFromFile(source, add); err != nil {
			return err
		}
	}
	for _, literal := range literals {
		key, value, ok := strings.Cut(literal, "=")
		if !ok || key == "" {
			return fmt.Errorf("invalid literal source %v, expected key=value", literal)
		}
		if err := add(key, []byte(value)); err != nil {
			return err
		}
	}
	for _, file := range envFiles {
		if err := k.addFromEnvFile(file, add); err != nil {
			return err
		}
	}
	return nil
}

// addFromFile adds one file, given as FILE or KEY=FILE, or all files in a directory.
func (k *kubectl) addFromFile(source string, add func(string, []byte) error) error {
	key, file, named := strings.Cut(source, "=")
	switch {
	case !named:
		key, file = path.Base(source), source
	case key == "":
		return fmt.Errorf("key name for file path %v missing", file)
	case file == "":
		return fmt.Errorf("file path for key name %v missing", key)
	case strings.Contains(file, "="):
		return errors.New("key names or file paths cannot contain '='")
	}
	disk, at := k.Env.Machine.Disk(), k.Env.PathOnMachine(file)
	if disk.IsDir(at) {
		if named {
			return errors.New("cannot give a key name for a directory path")
		}
		for _, name := range disk.DirEntries(at) {
			data, err := disk.ReadFile(path.Join(at, name))
			if err != nil { // skip subdirectories
				continue
			}
			if err := add(name, data); err != nil {
				return err
			}
		}
		return nil
	}
	data, err := disk.ReadFile(at)
	if err != nil {
		return fmt.Errorf("error reading %s: no such file or directory", file)
	}
	return add(key, data)
}

// addFromEnvFile adds the KEY=VALUE lines of a file. A bare KEY takes its value from the environment.
func (k *kubectl) addFromEnvFile(file string, add func(string, []byte) error) error {
	data, err := k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine(file))
	if err != nil {
		return fmt.Errorf("error reading %s: no such file or directory", file)
	}
	for line := range strings.SplitSeq(string(data), "\n") {
		line = strings.TrimLeft(strings.TrimSuffix(line, "\r"), " \t")
		if line == "" || line[0] == '#' {
			continue
		}
		key, value, given := strings.Cut(line, "=")
		if !given {
			value, _ = k.Env.Getenv(key)
		}
		if wrong := validation.IsEnvVarName(key); len(wrong) > 0 {
			return fmt.Errorf("%q is not a valid key name: %s", key, strings.Join(wrong, ";"))
		}
		if err := add(key, []byte(value)); err != nil {
			return err
		}
	}
	return nil
}
