//go:build ignore

// Command kubectl prints kubectl's commands, flags and help texts as JSON, in the format that sim/shell/kubectl/usage
// reads. Like the api extractor, it is compiled and run by the upstream command.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/component-base/logs"
	"k8s.io/kubectl/pkg/cmd"
)

func main() {
	log.SetFlags(0)
	// Flag defaults depend on the environment and the home directory, so pin both.
	for _, name := range []string{"KUBECONFIG", "KUBECACHEDIR", "KUBECTL_KUBERC", "COLUMNS"} {
		os.Unsetenv(name)
	}
	os.Setenv("HOME", "/root")
	os.Setenv("PATH", "")
	out := &bytes.Buffer{}
	root := cmd.NewKubectlCommand(cmd.KubectlOptions{
		ConfigFlags: genericclioptions.NewConfigFlags(true).WithDeprecatedPasswordFlag(),
		IOStreams:   genericiooptions.IOStreams{In: &bytes.Buffer{}, Out: out, ErrOut: out},
	})
	logs.AddFlags(root.PersistentFlags())
	root.SetOut(out)
	root.SetErr(out)
	root.InitDefaultHelpCmd()
	var tree, texts bytes.Buffer
	help := map[string]string{}
	collect(root, out, &tree, help)
	encoder := json.NewEncoder(&texts)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", " ")
	if err := encoder.Encode(help); err != nil {
		log.Fatal(err)
	}
	err := json.NewEncoder(os.Stdout).Encode(map[string]string{"Commands": tree.String(), "Help": texts.String()})
	if err != nil {
		log.Fatal(err)
	}
}

// collect writes the lines of commands.txt for c and its subcommands to tree, and adds their help texts to help. out is the
// buffer that the commands print to.
func collect(c *cobra.Command, out, tree *bytes.Buffer, help map[string]string) {
	c.InitDefaultHelpFlag()
	out.Reset()
	if err := c.Help(); err != nil {
		log.Fatal(err)
	}
	if out.Len() == 0 { // "kubectl options" has a usage text but no help text
		if err := c.Usage(); err != nil {
			log.Fatal(err)
		}
	}
	help[c.CommandPath()] = out.String()
	fmt.Fprintf(tree, "%s\t%s\n", c.CommandPath(), strings.Join(c.Aliases, ","))
	flags := c.NonInheritedFlags()
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" {
			fmt.Fprintf(tree, "\t%s\t%s\t%s\t%s\t%s\n", f.Name, f.Shorthand, f.Value.Type(), f.DefValue, f.NoOptDefVal)
		}
	})
	for _, sub := range c.Commands() {
		collect(sub, out, tree, help)
	}
}
