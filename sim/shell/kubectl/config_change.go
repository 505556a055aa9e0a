package kubectl

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Models kubectl config set, unset, set-*, delete-*, use-context, rename-context (pkg/cmd/config, v0.36). Leaves out:
// exec credential plugins.

func useContext(k *kubectl, c *kubeconfig, args []string) error {
	switch {
	case len(args) != 1:
		return k.rejectUnexpectedArgs(args)
	case args[0] == "":
		return errors.New("empty context names are not allowed")
	case c.context(args[0]) == nil:
		return fmt.Errorf("no context exists with the name: %q", args[0])
	}
	c.CurrentContext = args[0]
	k.Printf("Switched to context %q.\n", args[0])
	return k.writeConfig(c)
}

func renameContext(k *kubectl, c *kubeconfig, args []string) error {
	if len(args) != 2 {
		return k.rejectUnexpectedArgs(args)
	}
	context := c.context(args[0])
	switch {
	case args[1] == "":
		return errors.New("You must specify a new non-empty context name")
	case context == nil:
		return fmt.Errorf("cannot rename the context %q, it's not in %s", args[0], c.path)
	case c.context(args[1]) != nil:
		return fmt.Errorf("cannot rename the context %q, the context %q already exists in %s", args[0], args[1], c.path)
	}
	context.Name = args[1]
	if c.CurrentContext == args[0] {
		c.CurrentContext = args[1]
	}
	k.Printf("Context %q renamed to %q.\n", args[0], args[1])
	return k.writeConfig(c)
}

func setContext(k *kubectl, c *kubeconfig, args []string) error {
	name := c.CurrentContext
	switch {
	case len(args) > 1:
		return k.rejectUnexpectedArgs(args)
	case !k.boolFlag("current") && (len(args) == 0 || args[0] == ""):
		return errors.New("you must specify a non-empty context name or --current")
	case k.boolFlag("current") && len(args) > 0:
		return errors.New("you cannot specify both a context name and --current")
	case k.boolFlag("current") && name == "":
		return errors.New("no current context is set")
	case len(args) > 0:
		name = args[0]
	}
	context, done := c.context(name), "modified"
	if context == nil {
		done, context = "created", c.addContext(name)
	}
	// any order: each iteration sets a different field
	for flag, to := range map[string]*string{"namespace": &context.Context.Namespace,
		"cluster": &context.Context.Cluster, "user": &context.Context.User} {
		if k.flags.Changed(flag) {
			*to = k.stringFlag(flag)
		}
	}
	k.Printf("Context %q %s.\n", name, done)
	return k.writeConfig(c)
}

func (k *kubeconfig) addContext(name string) *configContext {
	k.Contexts = append(k.Contexts, configContext{Name: name})
	return &k.Contexts[len(k.Contexts)-1]
}

// ensureCluster returns the fields of the named cluster entry, creating it if necessary.
func (k *kubeconfig) ensureCluster(name string) map[string]any {
	i := slices.IndexFunc(k.Clusters, func(x configCluster) bool { return x.Name == name })
	if i < 0 {
		i = len(k.Clusters)
		k.Clusters = append(k.Clusters, configCluster{Name: name, Cluster: map[string]any{"server": ""}})
	}
	if k.Clusters[i].Cluster == nil {
		k.Clusters[i].Cluster = map[string]any{}
	}
	return k.Clusters[i].Cluster
}

// ensureUser returns the fields of the named user entry, creating it if necessary.
func (k *kubeconfig) ensureUser(name string) map[string]any {
	i := slices.IndexFunc(k.Users, func(x configUser) bool { return x.Name == name })
	if i < 0 {
		i = len(k.Users)
		k.Users = append(k.Users, configUser{Name: name, User: map[string]any{}})
	}
	if k.Users[i].User == nil {
		k.Users[i].User = map[string]any{}
	}
	return k.Users[i].User
}

func setCluster(k *kubectl, c *kubeconfig, args []string) error {
	switch {
	case len(args) != 1:
		return k.rejectUnexpectedArgs(args)
	case k.boolFlag("insecure-skip-tls-verify") && k.hasFlag("certificate-authority"):
		return errors.New("you cannot specify a certificate authority and insecure mode at the same time")
	case k.boolFlag("embed-certs") && !k.hasFlag("certificate-authority"):
		return errors.New("you must specify a --certificate-authority to embed")
	}
	fields := c.ensureCluster(args[0])
	if k.flags.Changed("server") {
		delete(fields, "tls-server-name")
	}
	for _, flag := range [...]string{"server", "tls-server-name", "proxy-url"} {
		k.setConfigFieldFromFlag(fields, flag)
	}
	if k.boolFlag("insecure-skip-tls-verify") {
		fields["insecure-skip-tls-verify"] = true
		delete(fields, "certificate-authority")
		delete(fields, "certificate-authority-data")
	}
	if k.hasFlag("certificate-authority") || k.flags.Changed("insecure-skip-tls-verify") && !k.boolFlag("insecure-skip-tls-verify") {
		delete(fields, "insecure-skip-tls-verify")
	}
	if err := k.setConfigFileFromFlag(fields, "certificate-authority"); err != nil {
		return err
	}
	k.Printf("Cluster %q set.\n", args[0])
	return k.writeConfig(c)
}

// setConfigFieldFromFlag copies a flag's value to the kubeconfig field of the same name, if the flag was given.
func (k *kubectl) setConfigFieldFromFlag(fields map[string]any, flag string) {
	if k.flags.Changed(flag) {
		fields[flag] = k.stringFlag(flag)
	}
}

// setConfigFileFromFlag stores the file path given by a flag or, with --embed-certs, the file's content.
func (k *kubectl) setConfigFileFromFlag(fields map[string]any, flag string) error {
	if !k.hasFlag(flag) {
		return nil
	}
	path := k.stringFlag(flag)
	delete(fields, flag)
	delete(fields, flag+"-data")
	if !k.boolFlag("embed-certs") {
		fields[flag] = k.Env.PathOnMachine(path)
		return nil
	}
	data, err := k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine(path))
	if err != nil {
		return fmt.Errorf("could not stat %s file %s: stat %s: no such file or directory", flag, path, path)
	}
	fields[flag+"-data"] = base64.StdEncoding.EncodeToString(data)
	return nil
}

func setCredentials(k *kubectl, c *kubeconfig, args []string) error {
	var methods []string
	if k.hasFlag("token") {
		methods = append(methods, "--token")
	}
	if k.hasFlag("username") || k.hasFlag("password") {
		methods = append(methods, "--username/--password")
	}
	switch {
	case len(args) != 1:
		k.printHelp()
		return fmt.Errorf("unexpected args: %v", args)
	case len(methods) > 1:
		return fmt.Errorf("you cannot specify more than one authentication method at the same time: %s",
			strings.Join(methods, ", "))
	case k.boolFlag("embed-certs") && !k.hasFlag("client-certificate") && !k.hasFlag("client-key"):
		return errors.New("you must specify a --client-certificate or --client-key to embed")
	}
	fields := c.ensureUser(args[0])
	if k.hasFlag("token") {
		delete(fields, "username")
		delete(fields, "password")
	} else if len(methods) > 0 {
		delete(fields, "token")
	}
	for _, flag := range [...]string{"token", "username", "password"} {
		k.setConfigFieldFromFlag(fields, flag)
	}
	for _, flag := range [...]string{"client-certificate", "client-key"} {
		if err := k.setConfigFileFromFlag(fields, flag); err != nil {
			return err
		}
	}
	k.Printf("User %q set.\n", args[0])
	return k.writeConfig(c)
}

// deleteConfigEntryCommand returns the command that deletes a context, cluster or user.
func deleteConfigEntryCommand(what string) func(*kubectl, *kubeconfig, []string) error {
	return func(k *kubectl, c *kubeconfig, args []string) error {
		switch {
		case len(args) != 1 && what == "user":
			return usageErrorWithHelpf("config delete-user", "user to delete is required")
		case len(args) != 1:
			k.printHelp()
			return nil
		}
		name := args[0]
		before := len(c.Contexts) + len(c.Clusters) + len(c.Users)
		switch what {
		case "context":
			c.Contexts = slices.DeleteFunc(c.Contexts, func(x configContext) bool { return x.Name == name })
		case "cluster":
			c.Clusters = slices.DeleteFunc(c.Clusters, func(x configCluster) bool { return x.Name == name })
		case "user":
			c.Users = slices.DeleteFunc(c.Users, func(x configUser) bool { return x.Name == name })
		}
		if len(c.Contexts)+len(c.Clusters)+len(c.Users) == before {
			return fmt.Errorf("cannot delete %s %s, not in %s", what, name, c.path)
		}
		if what == "context" && c.CurrentContext == name {
			k.Failf(0, "warning: this removed your active context, use \"kubectl config use-context\" to select a different one")
		}
		k.Printf("deleted %s %s from %s\n", what, name, c.path)
		return k.writeConfig(c)
	}
}

func setConfigProperty(k *kubectl, c *kubeconfig, args []string) error {
	switch {
	case len(args) != 2:
		return k.rejectUnexpectedArgs(args)
	case args[1] == "":
		return errors.New("you cannot use set to unset a property")
	case args[0] == "":
		return errors.New("you must specify a property")
	}
	if err := c.setByPath(args[0], args[1], k.boolFlag("set-raw-bytes")); err != nil {
		return err
	}
	k.Printf("Property %q set.\n", args[0])
	return k.writeConfig(c)
}

func unsetConfigProperty(k *kubectl, c *kubeconfig, args []string) error {
	if len(args) != 1 {
		return k.rejectUnexpectedArgs(args)
	}
	if err := c.setByPath(args[0], "", true); err != nil {
		return err
	}
	k.Printf("Property %q unset.\n", args[0])
	return k.writeConfig(c)
}

// setByPath sets a property such as contexts.NAME.namespace, or removes it if value is "". NAME may contain dots.
func (k *kubeconfig) setByPath(property, value string, raw bool) error {
	parseErr := fmt.Errorf("unable to parse %s after [] at api.Config", property)
	kind, rest, _ := strings.Cut(property, ".")
	if kind == "current-context" {
		k.CurrentContext = value
		return nil
	}
	if kind != "clusters" && kind != "contexts" && kind != "users" {
		return parseErr
	}
	name, field := rest, ""
	if i := strings.LastIndex(rest, "."); i >= 0 && isConfigField(kind, rest[i+1:]) {
		name, field = rest[:i], rest[i+1:]
	}
	switch {
	case field != "" && value == "" && !k.hasEntry(kind, name):
		return fmt.Errorf("current map key `%s` is invalid", name)
	case field == "" && value != "":
		return fmt.Errorf("can't set a map to a value: map[%s]", name)
	case field == "" && kind == "contexts":
		k.Contexts = slices.DeleteFunc(k.Contexts, func(x configContext) bool { return x.Name == name })
		return nil
	case field == "" && kind == "clusters":
		k.Clusters = slices.DeleteFunc(k.Clusters, func(x configCluster) bool { return x.Name == name })
		return nil
	case field == "":
		k.Users = slices.DeleteFunc(k.Users, func(x configUser) bool { return x.Name == name })
		return nil
	case kind == "contexts":
		context := k.context(name)
		if context == nil {
			context = k.addContext(name)
		}
		switch field {
		case "namespace":
			context.Context.Namespace = value
		case "cluster":
			context.Context.Cluster = value
		case "user":
			context.Context.User = value
		}
		return nil
	}
	fields := k.ensureUser
	if kind == "clusters" {
		fields = k.ensureCluster
	}
	return setKubeconfigField(fields(name), field, value, raw)
}

// hasEntry reports whether the list of the given kind (clusters, contexts or users) has an entry of that name.
func (k *kubeconfig) hasEntry(kind, name string) bool {
	switch kind {
	case "clusters":
		return slices.ContainsFunc(k.Clusters, func(x configCluster) bool { return x.Name == name })
	case "users":
		return slices.ContainsFunc(k.Users, func(x configUser) bool { return x.Name == name })
	}
	return k.context(name) != nil
}

// isConfigField reports whether entries of the given kind (clusters, contexts or users) have a settable field of that
// name.
func isConfigField(kind, field string) bool {
	fields := map[string]string{"contexts": "cluster user namespace",
		"clusters": "server tls-server-name insecure-skip-tls-verify certificate-authority certificate-authority-data " +
			"proxy-url disable-compression",
		"users": "client-certificate client-certificate-data client-key client-key-data token tokenFile username password"}
	return slices.Contains(strings.Fields(fields[kind]), field)
}

func setKubeconfigField(fields map[string]any, field, value string, raw bool) error {
	switch {
	case value == "":
		delete(fields, field)
	case field == "insecure-skip-tls-verify" || field == "disable-compression":
		yes, err := strconv.ParseBool(value)
		if err != nil {
			return err
		}
		fields[field] = yes
		if !yes {
			delete(fields, field)
		}
	case strings.HasSuffix(field, "-data") && raw:
		fields[field] = base64.StdEncoding.EncodeToString([]byte(value))
	case strings.HasSuffix(field, "-data"):
		if _, err := base64.StdEncoding.DecodeString(value); err != nil {
			return fmt.Errorf("error decoding input value: %v", err)
		}
		fields[field] = value
	default:
		fields[field] = value
	}
	return nil
}
