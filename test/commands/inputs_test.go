package commands

import (
	"os"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/raft"
	"ksim/sim/raft/dbfile"
)

// cmdWriteEtcdSnapshot is a testscript command that writes an etcd snapshot from a file with one key and value per line, as in
// "snapshot keys.txt out.db". YAML values are stored as JSON.
func cmdWriteEtcdSnapshot(ts *testscript.TestScript, _ bool, args []string) {
	db := raft.NewDatabase(sim.New(1), "3.6.5", func(yield func(string, []byte) bool) {
		for line := range strings.Lines(ts.ReadFile(args[0])) {
			key, text, _ := strings.Cut(line, " ")
			value, err := []byte(text), error(nil)
			if text[0] == '{' {
				value, err = yaml.YAMLToJSON(value)
			}
			ts.Check(err)
			if !yield(key, value) {
				return
			}
		}
	})
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), dbfile.Write(db, nil), 0o644))
}

// cmdExtractDocExample is a testscript command that copies the first scenario in a document to a file, as in "example whatif.md
// out.yaml".
func cmdExtractDocExample(ts *testscript.TestScript, _ bool, args []string) {
	page, err := os.ReadFile("../../docs/" + args[0])
	ts.Check(err)
	_, text, _ := strings.Cut(string(page), "```yaml\nksim: 1\n")
	text, _, _ = strings.Cut(text, "```")
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), []byte("ksim: 1\n"+text), 0o644))
}
