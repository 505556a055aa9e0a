package program

// Policy says how far a shell, and the programs that it runs, trust what they find on a machine and in the cluster. The zero value
// is an ordinary shell, which trusts everything. The other values are for shells that inspect a cluster after somebody else has
// worked on it.
type Policy struct {
	// PreferBuiltinPrograms runs ksim's own program even if the machine has a file of the same name.
	PreferBuiltinPrograms bool
	// StartupFiles says what an interactive shell takes from ~/.bashrc and ~/.bash_aliases.
	StartupFiles StartupFileMode
	// PinnedScript, if not nil, returns the content to run in place of the file at an absolute path. ok is false if the shell should
	// run the file's current content.
	PinnedScript func(path string) (script Script, ok bool)
	// DistrustScripts revokes the Grant of a shell that runs commands from a pipe, or from a file that is not pinned.
	DistrustScripts bool
	// IgnoreContextNamespace makes kubectl use the namespace "default" instead of that of the kubeconfig's current context.
	IgnoreContextNamespace bool
	// SurvivesCAReplacement lets etcdctl connect after etcd's CA has been replaced, as if its certificates had been reissued.
	SurvivesCAReplacement bool
	// VerifyLeaseHolders resolves a fault target such as holder/kube-scheduler to an instance that is actually acting as leader, even if the
	// Lease names a different holder.
	VerifyLeaseHolders bool
}

// StartupFileMode says what an interactive shell takes from its startup files.
type StartupFileMode uint8

// The modes of reading startup files.
const (
	StartupFilesRun         StartupFileMode = iota // the shell runs them, as bash does
	StartupFilesSkipped                            // the shell does not read them, as with bash --norc
	StartupFilesExportsOnly                        // the shell takes their exported variables, but not their functions and aliases
)

// Policy returns the policy of the shell on its current machine.
func (e *Environment) Policy() Policy {
	if e.Host == nil {
		return Policy{}
	}
	return e.Host.ShellPolicy(e.Machine)
}

// PinnedScript returns the content that the shell must run in place of the file at path. ok is false if the shell should run the
// file's current content.
func (e *Environment) PinnedScript(path string) (script Script, ok bool) {
	pinned := e.Policy().PinnedScript
	if pinned == nil {
		return Script{}, false
	}
	return pinned(path)
}

// RevokeGrantIfUntrusted is called before a shell runs commands from a pipe, or from a file that is not pinned. See Policy.DistrustScripts.
func (e *Environment) RevokeGrantIfUntrusted() {
	if e.Policy().DistrustScripts {
		e.Grant = nil
	}
}
