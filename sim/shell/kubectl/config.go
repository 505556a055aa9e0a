package kubectl

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ksim/sim/shell/kubectl/output"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Models kubectl config (pkg/cmd/config, v0.36): the subcommands that display a kubeconfig.

// configCommands returns the subcommands of config, which operate on the kubeconfig without contacting a server.
func configCommands() map[string]func(*kubectl, *kubeconfig, []string) error {
	return map[string]func(*kubectl, *kubeconfig, []string) error{
		"view": viewConfig, "get-contexts": listContexts, "current-context": printCurrentContext,
		"get-clusters": func(k *kubectl, c *kubeconfig, _ []string) error {
			k.Printf("NAME\n")
			for _, cluster := range c.Clusters {
				k.Printf("%s\n", cluster.Name)
			}
			return nil
		},
		"get-users": func(k *kubectl, c *kubeconfig, _ []string) error {
			k.Printf("NAME\n")
			for _, user := range c.Users {
				k.Printf("%s\n", user.Name)
			}
			return nil
		},
		"use-context": useContext, "rename-context": renameContext, "set": setConfigProperty, "unset": unsetConfigProperty,
		"set-context": setContext, "set-cluster": setCluster, "set-credentials": setCredentials,
		"delete-context": deleteConfigEntryCommand("context"), "delete-cluster": deleteConfigEntryCommand("cluster"),
		"delete-user": deleteConfigEntryCommand("user"),
	}
}

func printCurrentContext(k *kubectl, c *kubeconfig, _ []string) error {
	if c.CurrentContext == "" {
		return errors.New("current-context is not set")
	}
	k.Printf("%s\n", c.CurrentContext)
	return nil
}

// redactedKubeconfigFields maps the fields that are redacted in config view to their placeholders (client-go
// tools/clientcmd/api/helpers.go).
var redactedKubeconfigFields = map[string]string{"token": "REDACTED", "password": "REDACTED", "client-key-data": "DATA+OMITTED",
	"client-certificate-data": "DATA+OMITTED", "certificate-authority-data": "DATA+OMITTED"}

func viewConfig(k *kubectl, c *kubeconfig, args []string) error {
	if len(args) > 0 {
		return usageErrorWithHelpf("config view", "unexpected arguments: %v", args)
	}
	if !k.boolFlag("merge") && !k.hasFlag("kubeconfig") {
		return usageErrorf("if merge==false a precise file must be specified")
	}
	if k.boolFlag("minify") {
		c.CurrentContext = cmp.Or(k.stringFlag("context"), c.CurrentContext)
		current := c.context(c.CurrentContext)
		switch {
		case c.CurrentContext == "":
			return usageErrorf("current-context must exist in order to minify")
		case current == nil:
			return usageErrorf("cannot locate context %s", c.CurrentContext)
		}
		c.Contexts = []configContext{*current}
		c.Clusters = slices.DeleteFunc(c.Clusters, func(x configCluster) bool { return x.Name != current.Context.Cluster })
		c.Users = slices.DeleteFunc(c.Users, func(x configUser) bool { return x.Name != current.Context.User })
	}
	if k.boolFlag("flatten") {
		if err := k.flattenConfig(c); err != nil {
			return err
		}
	}
	hide := func(fields map[string]any) {
		for name, instead := range redactedKubeconfigFields { // any order: each field is redacted independently
			if _, ok := fields[name]; ok && !k.boolFlag("raw") && !k.boolFlag("flatten") {
				fields[name] = instead
			}
		}
	}
	for i := range c.Clusters {
		hide(c.Clusters[i].Cluster)
	}
	for i := range c.Users {
		hide(c.Users[i].User)
	}
	format := k.outputFormat()
	if format.Name == "" {
		format.Name = "yaml"
	}
	printer, err := format.Printer()
	if err != nil {
		return err
	}
	content := toJSONMap(c.toManifest())
	if k.clientRelease().Kubectl.PrintsEmptyPreferences {
		content["preferences"] = map[string]any{}
	}
	return printer.PrintObj(&unstructured.Unstructured{Object: content}, k.Stdout)
}

// flattenConfig replaces the paths of certificates and keys in a kubeconfig with the contents of the files.
func (k *kubectl) flattenConfig(c *kubeconfig) error {
	embed := func(fields map[string]any, key, origin string) error {
		file, _ := fields[key].(string)
		if file == "" {
			return nil
		}
		if !path.IsAbs(file) {
			file = path.Join(path.Dir(origin), file)
		}
		data, err := k.Env.Machine.Disk().ReadFile(k.Env.PathOnMachine(file))
		if err != nil {
			return fmt.Errorf("open %s: %w", file, err)
		}
		delete(fields, key)
		fields[key+"-data"] = base64.StdEncoding.EncodeToString(data)
		return nil
	}
	// A relative path is resolved against the first kubeconfig file that defines the cluster or user.
	for _, part := range append(slices.Clone(c.sourceFiles), c) {
		var problems []error
		for _, entry := range part.Clusters {
			if i := slices.IndexFunc(c.Clusters, func(e configCluster) bool { return e.Name == entry.Name }); i >= 0 {
				problems = append(problems, embed(c.Clusters[i].Cluster, "certificate-authority", part.path))
			}
		}
		for _, entry := range part.Users {
			if i := slices.IndexFunc(c.Users, func(e configUser) bool { return e.Name == entry.Name }); i >= 0 {
				user := c.Users[i].User
				problems = append(problems, embed(user, "client-certificate", part.path), embed(user, "client-key", part.path))
			}
		}
		if err := cmp.Or(problems...); err != nil {
			return err
		}
	}
	return nil
}

func listContexts(k *kubectl, c *kubeconfig, names []string) error {
	if format := k.stringFlag("output"); format != "" && format != "name" {
		return usageErrorf("--output %v is not available in kubectl config get-contexts; resetting to default output format",
			format)
	}
	w := output.NewTabWriter(k.Stdout)
	if k.stringFlag("output") == "" && !k.boolFlag("no-headers") {
		fmt.Fprint(w, "CURRENT\tNAME\tCLUSTER\tAUTHINFO\tNAMESPACE\n")
	}
	for _, context := range c.Contexts {
		switch {
		case len(names) > 0 && !slices.Contains(names, context.Name):
		case k.stringFlag("output") == "name":
			fmt.Fprintln(w, context.Name)
		default:
			mark := ""
			if context.Name == c.CurrentContext {
				mark = "*"
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", mark, context.Name, context.Context.Cluster, context.Context.User,
				context.Context.Namespace)
		}
	}
	w.Flush()
	for _, name := range names {
		if c.context(name) == nil {
			return usageErrorf("context %s not found", name)
		}
	}
	return nil
}

// rejectUnexpectedArgs prints the help of a config subcommand and returns the error for invalid arguments.
func (k *kubectl) rejectUnexpectedArgs(args []string) error {
	k.printHelp()
	return fmt.Errorf("Unexpected args: [%s]", strings.Join(args, " "))
}
