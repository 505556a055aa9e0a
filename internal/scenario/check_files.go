package scenario

import (
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/source"
	"ksim/sim/shell"
)

func (c *validator) checkFiles() {
	node := c.NodeOf(&c.Files)
	if node == nil || node.Kind != source.KindMap {
		return
	}
	for _, machine := range node.MapEntries {
		name := machine.Key.Text
		if !c.hasMachine(name) {
			c.Problems.AddAt(machine.Key, "files: no machine %q%s; available: %s", name, source.SuggestClosestWord(name, c.machineNames()),
				joinTruncatedList(c.machineNames()))
		}
		c.checkFilePaths(machine.Value.MapEntries)
		for _, file := range machine.Value.MapEntries {
			text := c.Files[name][file.Key.Text]
			if text.SourcePath != "" {
				data, ok := c.readTextFile(file.Value.Get("from"), text.SourcePath)
				if !ok {
					continue
				}
				text.Text = string(data)
				c.warnParamsInOtherFile(file.Value.Get("from"), text.Text)
				c.Files[name][file.Key.Text] = text
			}
			c.warnAboutFile(file.Key.Text, file.Value, text)
		}
	}
}

// preexistingMachineDirs lists directories that exist on every machine, along with their parents: those of hier(7) and those
// where ksim installs files.
var preexistingMachineDirs = [...]string{"/bin", "/etc/etcd", "/etc/kubernetes/manifests", "/etc/kubernetes/pki/etcd",
	"/etc/systemd/system", "/home", "/mnt", "/opt", "/root/.kube", "/srv", ManifestDir, "/usr/bin", "/usr/local/bin",
	"/var/lib/containerd", "/var/lib/etcd", "/var/lib/kubelet", "/var/log", "/var/tmp"}

// checkFilePaths verifies that each of a machine's files has a unique path that is not a directory.
func (c *validator) checkFilePaths(files []source.MapEntry) {
	why := map[string]string{} // maps each known directory to the reason it exists, for error messages
	holds := func(dir, because string) {
		for ; why[dir] == ""; dir = path.Dir(dir) {
			why[dir] = because
		}
	}
	for _, dir := range preexistingMachineDirs {
		holds(dir, " of the machine")
	}
	names := map[string]string{} // maps each resolved path to the first file name that refers to it
	for _, file := range files {
		name := file.Key.Text
		if names[FilePath(name)] == "" {
			names[FilePath(name)] = name
		}
		holds(path.Dir(FilePath(name)), ": "+strconv.Quote(name)+" is inside it")
	}
	for _, file := range files {
		name := file.Key.Text
		place := FilePath(name)
		switch {
		case name == "" || strings.HasSuffix(name, "/"):
			c.Problems.AddAt(file.Key, "files: %q is not a valid name for a file", name)
		case why[place] != "":
			c.Problems.AddAt(file.Key, "files: %q is a directory%s", name, why[place])
		case names[place] != name:
			c.Problems.AddAt(file.Key, "files: %q is the same file as %q", name, names[place])
		}
	}
}

// ReferencedFiles returns the files that were read from the scenario's directory while parsing it.
func (s *Scenario) ReferencedFiles() []string { return s.referencedFiles }

// ReferencedData returns the contents of ReferencedFiles, in the same order.
func (s *Scenario) ReferencedData() [][]byte { return s.referencedData }

// readTextFile reads a file from the scenario's directory, and reports an error if it is an etcd snapshot.
func (c *validator) readTextFile(at *source.Node, name string) (data []byte, ok bool) {
	data, ok = c.readReferencedFile(at, name)
	if ok && dump.IsSnapshot(data) {
		c.Problems.AddAt(at, "%q is an etcd snapshot, which can only be the state of a cluster; want cluster: {from: %s}", name,
			name)
		return nil, false
	}
	return data, ok
}

// readReferencedFile reads a file from the scenario's directory. On failure it reports a problem at the given node and
// returns false.
func (c *validator) readReferencedFile(at *source.Node, name string) (data []byte, ok bool) {
	if !filepath.IsLocal(name) || strings.Contains(name, `\`) {
		c.Problems.AddAt(at, "%q is outside the scenario's folder; paths are relative to it and stay in it", name)
		return nil, false
	}
	if c.sourceFile.ReadFile == nil {
		c.Problems.AddAt(at, "%q: this scenario has no folder to read files from", name)
		return nil, false
	}
	data, err := c.sourceFile.ReadFile(name)
	if err != nil {
		c.Problems.AddAt(at, "%q cannot be read: %v", name, err)
		return nil, false
	}
	c.Scenario.referencedFiles = append(c.Scenario.referencedFiles, name)
	c.Scenario.referencedData = append(c.Scenario.referencedData, data)
	return data, true
}

// ManifestDir is the directory on the admin machine that holds the scenario's manifests. It is deliberately outside the
// home directory.
const ManifestDir = "/tmp/scenario"

// FilePath returns the absolute path of an entry in the "files" section. Relative names are resolved against the home
// directory.
func FilePath(name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join(shell.HomeDir, strings.TrimPrefix(name, "~/"))
}
