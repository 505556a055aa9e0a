package etcdctl

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ksim/sim"
)

// Models the help of etcdctl (pkg/cobrautl/help.go, v3.6).

// command is an alias for cobra.Command. The real programs also use cobra, so errors about invalid flags and unknown
// commands match theirs.
type command = cobra.Command

// exactlyOneArg is a cobra argument validator that requires one argument.
func exactlyOneArg(cmd *command, args []string) error { return cobra.ExactArgs(1)(cmd, args) }

// usage prints a command's help, always to standard output.
func (c *invocation) usage(cmd *command) error {
	var b strings.Builder
	name := cmd.Name()
	if cmd.HasParent() {
		name = relativeCommandPath(cmd, cmd.Root())
	}
	fmt.Fprintf(&b, "NAME:\n%s\n\nUSAGE:\n%s\n", indent(name+" - "+cmd.Short), indent(cmd.UseLine()))
	if !cmd.HasParent() {
		fmt.Fprintf(&b, "\nVERSION:\n%s\n", indent(c.version))
	}
	if cmd.HasSubCommands() {
		fmt.Fprintf(&b, "\nAPI VERSION:\n%s\n", indent(c.apiVersion()))
	}
	if cmd.HasExample() {
		fmt.Fprintf(&b, "\nExamples:\n%s\n", cmd.Example)
	}
	if cmd.HasSubCommands() {
		b.WriteString("\nCOMMANDS:\n")
		writeSubcommandList(&b, cmd, cmd)
	}
	if cmd.Long != "" {
		b.WriteString("\nDESCRIPTION:\n")
		for line := range strings.SplitSeq(strings.Trim(cmd.Long, "\n\t "), "\n") {
			b.WriteString(indent(line) + "\n")
		}
	}
	if cmd.HasLocalFlags() {
		b.WriteString("\nOPTIONS:\n" + flagUsages(cmd.LocalFlags()))
	}
	if cmd.HasInheritedFlags() {
		b.WriteString("\nGLOBAL OPTIONS:\n" + flagUsages(cmd.InheritedFlags()))
	}
	w := tabwriter.NewWriter(c.Stdout, 0, 8, 1, '\t', 0)
	fmt.Fprintln(w, b.String())
	return w.Flush()
}

func indent(text string) string { return "  " + strings.ReplaceAll(text, "\n", "\n  ") }

// relativeCommandPath returns the command path of cmd relative to its ancestor start, such as "member list".
func relativeCommandPath(cmd, start *command) string {
	name := cmd.Name()
	for cmd.HasParent() && cmd.Parent().Name() != start.Name() {
		cmd = cmd.Parent()
		name = cmd.Name() + " " + name
	}
	return name
}

func writeSubcommandList(b *strings.Builder, cmd, start *command) {
	for _, sub := range cmd.Commands() {
		if sub.Runnable() {
			fmt.Fprintf(b, "%s\n", indent(relativeCommandPath(sub, start)+"\t"+sub.Short))
		}
		writeSubcommandList(b, sub, start)
	}
}

func flagUsages(flags *pflag.FlagSet) string {
	var b strings.Builder
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Deprecated != "" {
			return
		}
		value := f.DefValue
		if f.Value.Type() == "string" {
			value = fmt.Sprintf("%q", value)
		}
		short := "   " + f.Shorthand + "   --"
		if f.Shorthand != "" {
			short = "  -" + f.Shorthand + ", --"
		}
		if f.NoOptDefVal != "" {
			fmt.Fprintf(&b, "%s%s[=%s]\t%s\n", short, f.Name, value, f.Usage)
		} else {
			fmt.Fprintf(&b, "%s%s=%s\t%s\n", short, f.Name, value, f.Usage)
		}
	})
	return b.String()
}

// addUnmodeledCommands adds stubs for the etcdctl commands that are not modeled. They appear in the help and fail when run. It also
// adds the check command, of which only check perf is modeled.
func (c *invocation) addUnmodeledCommands(root *command) {
	refuse := func(use, short string) *command {
		return withHelpFlags(&command{Use: use, Short: short,
			// report that the command is not modeled, rather than an unknown flag
			FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true},
			Run: c.wrapCobraRun(func(cmd *command, _ []string) error {
				return sim.Refusalf("%s is not modelled by ksim", cmd.CommandPath())
			})})
	}
	group := func(use, short string, commands ...*command) *command {
		g := &command{Use: use, Short: short}
		g.AddCommand(commands...)
		return g
	}
	root.AddCommand(refuse("make-mirror [options] <destination>", "Makes a mirror at the destination etcd cluster"),
		c.checkCommand())
	auth := group("auth <enable or disable>", "Enable or disable authentication",
		refuse("enable", "Enables authentication"),
		refuse("disable", "Disables authentication"))
	if c.etcdMinorVersion >= 5 {
		auth.AddCommand(refuse("status", "Returns authentication status"))
	}
	root.AddCommand(auth,
		group("user <subcommand>", "User related commands",
			refuse("add", "Adds a new user"),
			refuse("delete", "Deletes a user"),
			refuse("get", "Gets detailed information of a user"),
			refuse("grant-role", "Grants a role to a user"),
			refuse("list", "Lists all users"),
			refuse("passwd", "Changes password of user"),
			refuse("revoke-role", "Revokes a role from a user")),
		group("role <subcommand>", "Role related commands",
			refuse("add", "Adds a new role"),
			refuse("delete", "Deletes a role"),
			refuse("get", "Gets detailed information of a role"),
			refuse("grant-permission", "Grants a key to a role"),
			refuse("list", "Lists all roles"),
			refuse("revoke-permission", "Revokes a key from a role")))
	if c.etcdMinorVersion >= 5 {
		root.AddCommand(refuse("completion [bash|zsh|fish|powershell]", "Generate completion script"),
			group("downgrade <TARGET_VERSION>", "Downgrade related commands",
				refuse("validate <TARGET_VERSION>", "Validate downgrade capability before starting downgrade"),
				refuse("enable <TARGET_VERSION>", "Start a downgrade action to cluster"),
				refuse("cancel", "Cancel the ongoing downgrade action to cluster")))
	}
}

// withHelpFlags defines the flags of an unmodeled command so that its help is complete.
func withHelpFlags(cmd *command) *command {
	f := cmd.Flags()
	switch name, _, _ := strings.Cut(cmd.Use, " "); name {
	case "make-mirror":
		f.String("prefix", "", "Key-value prefix to mirror")
		f.Int64("rev", 0, "Specify the kv revision to start to mirror")
		f.String("dest-prefix", "", "destination prefix to mirror a prefix to a different prefix in the destination cluster")
		f.Bool("no-dest-prefix", false, "mirror key-values to the root of the destination cluster")
		f.String("dest-cert", "", "Identify secure client using this TLS certificate file for the destination cluster")
		f.String("dest-key", "", "Identify secure client using this TLS key file")
		f.String("dest-cacert", "", "Verify certificates of TLS enabled secure servers using this CA bundle")
		f.Bool("dest-insecure-transport", true, "Disable transport security for client connections")
		f.String("dest-user", "",
			"Destination username[:password] for authentication (prompt if password is not supplied)")
		f.String("dest-password", "",
			"Destination password for authentication (if this option is used, --user option shouldn't include password)")
		f.Uint("max-txn-ops", 128, "Maximum number of operations permitted in a transaction during syncing updates.")
	}
	return cmd
}
